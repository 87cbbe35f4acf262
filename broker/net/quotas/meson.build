net_sources += files('connection_rates.c', 'quotas.c', 'throttle_time.c')
