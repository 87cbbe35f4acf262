schema_check_sources = files('check.c', 'table.c')
validation_sources = schema_check_sources + files('cache.c')
