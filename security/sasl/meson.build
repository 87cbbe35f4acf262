security_sources += files('scram_keys.c')
