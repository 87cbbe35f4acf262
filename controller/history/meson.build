history_sources = files('history.c')
