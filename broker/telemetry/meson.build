telemetry_sources = files('clients.c', 'subscriptions.c', 'telemetry.c', 'values.c')
