crypto = static_library('crypto', files('crypto.c', 'download.c', 'download_response.c', 'signature.c'),
  include_directories: root, dependencies: openssl, link_with: [tls, common])
