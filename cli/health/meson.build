health_sources = files('lag_groups.c', 'lag_logs.c', 'late_groups.c', 'replicas.c', 'transactions.c')
