health_sources = files('health.c', 'lag.c', 'lag_groups.c', 'lag_logs.c', 'late_groups.c', 'logs.c', 'replicas.c', 'transactions.c')
