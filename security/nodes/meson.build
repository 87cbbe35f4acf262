security_sources += files(
  'dial.c', 'identity.c', 'metrics.c', 'node_auth.c', 'node_jobs.c', 'rpc_login.c',
)
