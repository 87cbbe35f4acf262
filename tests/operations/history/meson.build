history_libraries = [controller, decide, security, meta, proto, common]

test('history', executable('test_history', 'test_history.c', include_directories: root,
  c_args: unit_args, dependencies: criterion, link_with: history_libraries))

if get_option('fuzz')
  executable('fuzz_history', 'fuzz_history.c', include_directories: root,
    link_with: history_libraries, link_args: '-fsanitize=fuzzer')
else
  test('fuzz_history', executable('fuzz_history', 'fuzz_history.c', '../../fuzz/replay.c',
    include_directories: root, link_with: history_libraries))
endif
