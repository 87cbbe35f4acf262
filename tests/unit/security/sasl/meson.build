sasl_signer = static_library('sasl_signer', files('signer.c'), include_directories: root,
  dependencies: openssl)

test('sasl_mechanisms', executable('test_sasl_mechanisms',
  'test_crypto.c', 'test_jwks_load.c', 'test_jwt.c', 'test_sasl.c',
  include_directories: root, c_args: unit_args, dependencies: [criterion, openssl],
  link_with: [sasl_signer, security, crypto, world, common]))

test('kafka_session', executable('test_kafka_session', 'test_kafka_session.c', include_directories: root,
  c_args: unit_args, dependencies: criterion, link_with: [security, proto, common]))

test('jwks_broker', executable('test_jwks_broker', 'test_jwks_broker.c', 'test_source_login.c', '../../../sim/scenarios/broker_rig.c',
  '../../../sim/security/node_security.c', include_directories: root, c_args: unit_args,
  dependencies: [criterion, openssl],
  link_with: [sasl_signer, sim_world, broker, replica, journal, meta, proto, security, common]), env: no_fill)
