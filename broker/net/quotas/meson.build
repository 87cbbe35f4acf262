net_sources += files('quotas.c')
