manual_sources = []
