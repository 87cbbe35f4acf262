net_sources += files('audit.c', 'authorization.c', 'staleness.c')
