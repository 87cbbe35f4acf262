net_sources += files('connection_rates.c', 'quotas.c', 'throttle_time.c')
net_sources += files('../../../security/quota/buckets.c', '../../../security/quota/rate.c')
