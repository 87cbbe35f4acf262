security_sources += files(
  'acls.c', 'cluster.c', 'configs.c', 'credentials.c', 'loggers.c', 'partitions.c', 'reassignments.c',
  'tokens.c',
)
