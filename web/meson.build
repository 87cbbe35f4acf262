web = []
