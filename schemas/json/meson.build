schemas_json = static_library('schemas-json', files(
  'compare.c', 'json_schema.c', 'load.c', 'references.c', 'regex.c', 'shape.c', 'validate.c', 'value.c',
), include_directories: root, link_with: [schemas_base, pattern, common])
