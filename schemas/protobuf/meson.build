libprotobuf = meson.get_compiler('cpp').find_library('protobuf', static: true,
  has_headers: 'google/protobuf/stubs/port.h')

# The wrapper does no work itself, and the library's headers take long to optimize.
protobuf_library = static_library('protobuf-library', 'library.cc', include_directories: root,
  dependencies: libprotobuf, override_options: ['optimization=1', 'debug=false'])

schemas_protobuf = static_library('schemas-protobuf', files('built_in.c', 'compare.c', 'descriptor_options.c',
    'descriptor_read.c', 'descriptor_write.c', 'json.c', 'link.c', 'payload.c', 'protobuf.c', 'text_read.c',
    'text_write.c', 'tree.c', 'wire.c'),
  include_directories: root, link_with: [protobuf_library, schemas_base, common])
