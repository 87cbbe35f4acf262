registry = static_library('registry', files('registry.c'), include_directories: root,
  link_with: [schemas, crypto, common])
