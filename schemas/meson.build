schemas_base = static_library('schemas-base', files('base/fault.c', 'base/framing.c', 'base/json_tree.c', 'base/numbers.c', 'base/region.c'),
  include_directories: root, link_with: common)

subdir('avro')
subdir('json')
subdir('protobuf')

schemas = static_library('schemas', files('parse.c', 'resolved.c', 'resolved_open.c'), include_directories: root,
  link_with: [schemas_avro, schemas_json, schemas_protobuf, schemas_base, common])

subdir('registry')
