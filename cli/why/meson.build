why_sources = files('events.c', 'group.c', 'lag.c', 'nodes.c', 'replicas.c', 'report.c', 'topics.c', 'verb.c')
