test('metrics_units', executable('test_metrics', 'test_metrics.c', 'test_record.c', 'test_client_metrics.c',
  include_directories: root, c_args: unit_args, dependencies: criterion, link_with: [broker, proto, common]))

# Prints docs/metrics-reference.md. tests/e2e/monitoring/metrics compares them.
executable('reference', 'reference.c', include_directories: root,
  link_with: [broker, controller, security, proto, common])
