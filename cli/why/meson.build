why_sources = files('balance.c', 'events.c', 'group.c', 'group_types.c', 'health.c', 'lag.c', 'mirrors.c', 'nodes.c', 'rebalance.c', 'replicas.c', 'report.c', 'tiers.c', 'topics.c', 'verb.c')
