lag_sources = []
