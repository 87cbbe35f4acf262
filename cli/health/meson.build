health_sources = files('group_types.c', 'health.c', 'lag.c', 'lag_groups.c', 'lag_logs.c', 'late_groups.c', 'logs.c', 'mirrors.c', 'replicas.c', 'shares.c', 'tiers.c', 'transactions.c')
