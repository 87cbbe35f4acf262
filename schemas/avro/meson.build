schemas_avro = static_library('schemas-avro',
  files('avro.c', 'compare.c', 'decode.c', 'encode.c', 'fault.c', 'name_list.c', 'numbers.c', 'parse.c', 'write.c'),
  include_directories: root, link_with: [schemas_base, common])
