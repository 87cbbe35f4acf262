crypto = static_library('crypto', files('../err.c'), include_directories: root, dependencies: openssl)
