security_sources += files(
  'configure.c', 'image_variables.c', 'jaas.c', 'listener_keys.c', 'listener_sasl.c',
  'listener_tls.c', 'principal_rules.c', 'principals.c', 'private_files.c', 'provider_masks.c',
  'providers.c', 'renewable_keys.c', 'settings.c',
)
