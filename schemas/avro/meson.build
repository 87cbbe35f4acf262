schemas_avro = static_library('schemas-avro', files('avro.c'), include_directories: root,
  link_with: [schemas_base, common])
