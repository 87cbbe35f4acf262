schemas_protobuf = static_library('schemas-protobuf', files('protobuf.c'), include_directories: root,
  link_with: [schemas_base, common])
