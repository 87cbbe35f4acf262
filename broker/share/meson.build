share_sources = files('key.c', 'settings.c')
