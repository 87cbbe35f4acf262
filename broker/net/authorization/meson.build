net_sources += files('authorization.c')
