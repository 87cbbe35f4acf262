crypto = static_library('crypto', files('crypto.c'), include_directories: root, dependencies: openssl)
