lag_sources = files('lag.c', 'report.c', 'shares.c')
