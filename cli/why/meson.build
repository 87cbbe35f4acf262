why_sources = files('verb.c')
