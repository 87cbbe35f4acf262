lag_sources = files('end_offsets.c', 'lag.c', 'report.c', 'shares.c')
