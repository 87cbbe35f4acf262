foreach name : ['jaas', 'options', 'principal_rules', 'providers']
  test('security_config_' + name, executable('test_' + name, 'test_@0@.c'.format(name),
    include_directories: root, c_args: unit_args + ['-Wno-write-strings'], dependencies: criterion,
    link_with: name == 'options' ? [broker, controller, security, world] : [security]))
endforeach

foreach name : ['fuzz_jaas', 'fuzz_principal_rules', 'fuzz_providers']
  if get_option('fuzz')
    executable(name, name + '.c', include_directories: root, link_with: security,
      link_args: '-fsanitize=fuzzer')
  else
    test(name, executable(name, name + '.c', '../../fuzz/replay.c', include_directories: root,
      link_with: security))
  endif
endforeach

test('security_config_secrets', find_program('secrets'), args: meson.project_build_root(),
  depends: [jackdaw_broker, jackdaw_controller], timeout: 120)
