web_libraries = [web, security, config, meta, proto, crypto, common]
test('web', executable('test_web', 'test_web.c', include_directories: root, c_args: unit_args,
  dependencies: [criterion, jansson], link_with: [kafka_fill] + web_libraries))
test('produce_body', executable('test_produce_body', 'test_produce_body.c', include_directories: root,
  c_args: unit_args, dependencies: criterion, link_with: web_libraries))
