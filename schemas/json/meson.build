schemas_json = static_library('schemas-json', files('json_schema.c'), include_directories: root,
  link_with: [schemas_base, common])
