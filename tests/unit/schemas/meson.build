schemas_tests = {
  'json_schema': [schemas_json, schemas_base, pattern, common],
  'json_tree': [schemas_base, common],
  'protobuf': [schemas, common],
  'protobuf_payloads': [schemas, common],
}
foreach name, libraries : schemas_tests
  test(name, executable('test_' + name, 'test_@0@.c'.format(name), include_directories: root,
    c_args: unit_args, dependencies: criterion, link_with: libraries))
endforeach
