test('first_frame', executable('test_first_frame', 'test_first_frame.c',
  include_directories: root, c_args: unit_args, dependencies: criterion,
  link_with: [controller, meta, proto, common]))

test('commit_reports', executable('test_commit_reports', 'test_commit_reports.c',
  include_directories: root, c_args: unit_args, dependencies: criterion))

libraries = [controller, security, config, meta, proto, common]
if get_option('fuzz')
  executable('fuzz_controller_client', 'fuzz_controller_client.c', include_directories: root,
    link_with: libraries, link_args: '-fsanitize=fuzzer')
else
  test('fuzz_controller_client', executable('fuzz_controller_client', 'fuzz_controller_client.c',
    '../../fuzz/replay.c', include_directories: root, link_with: libraries))
endif
