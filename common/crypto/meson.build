crypto = static_library('crypto', files('crypto.c', 'hasher.c', 'seal.c', 'signature.c'),
  include_directories: root, dependencies: openssl, link_with: [tls, common])
