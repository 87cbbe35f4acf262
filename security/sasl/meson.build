sasl_sources = files(
  'bearer_token.c', 'mirror_login.c',
  'jwks.c', 'jwks_load.c', 'jwks_schedule.c', 'jwt.c', 'sasl.c', 'sasl_client.c', 'sasl_conn.c',
  'sasl_exchange.c', 'sasl_jobs.c', 'sasl_messages.c', 'sasl_server.c', 'scram_keys.c',
  'shared_keys.c', 'signing_keys.c', 'stored_users.c',
)
security_sources += sasl_sources
