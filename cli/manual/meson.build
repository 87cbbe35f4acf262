manual_sources = files('candidates.c', 'completion.c', 'names.c', 'manual.c', 'reference.c')
