clients_sources = []
