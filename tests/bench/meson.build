# Benchmark and verification tools; scripts and the tests in e2e/ run them.
executable('witness', 'witness.c', demo_records, include_directories: root, link_with: [cli, proto, common],
  dependencies: [rdkafka, jansson])
executable('members', 'members.c', include_directories: root, link_with: [cli, proto, common],
  dependencies: [rdkafka, jansson])
executable('echo', 'echo.c', include_directories: root, link_with: [cli, common],
  dependencies: [rdkafka, jansson])
executable('floor', 'floor.c', include_directories: root, link_with: [cli, common],
  dependencies: [rdkafka, jansson])
keys = executable('keys', 'keys.c', include_directories: root, link_with: [journal_rig, journal, world, proto, common])
executable('plans', 'plans.c', include_directories: root, link_with: [balance_fixture, meta, common])
# Sanitizers use additional memory, and replace the functions that `counting` wraps.
if get_option('b_sanitize') == 'none'
  test('keys', keys, args: ['200000', '1'])
  shared_module('counting', 'counting.c', name_prefix: '', c_args: '-U_FILE_OFFSET_BITS',
    override_options: ['b_lto=false'])
  shared_module('stopped_clock', 'stopped_clock.c', name_prefix: '')
  shared_module('turns', 'turns.c', name_prefix: '')
endif
