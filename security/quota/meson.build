security_sources += files('buckets.c', 'mutations.c', 'rate.c')
