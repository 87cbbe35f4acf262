history_sources = files('batch.c', 'file.c', 'history.c', 'query.c', 'store.c', 'summary.c')
