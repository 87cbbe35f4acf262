net_sources += files('authentication.c')
