web_libraries = [web, security, config, meta, proto, crypto, common]
test('web', executable('test_web', 'test_web.c', include_directories: root, c_args: unit_args,
  dependencies: [criterion, jansson], link_with: [kafka_fill] + web_libraries))

if get_option('fuzz')
  executable('fuzz_web', 'fuzz_web.c', include_directories: root, dependencies: jansson,
    link_with: web_libraries, link_args: '-fsanitize=fuzzer')
else
  test('fuzz_web', executable('fuzz_web', 'fuzz_web.c', '../../fuzz/replay.c',
    include_directories: root, dependencies: jansson, link_with: web_libraries))
endif
