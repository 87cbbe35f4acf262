metrics_sources = []
