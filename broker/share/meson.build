share_sources = files('key.c', 'settings.c')
share_sources += files('state/coordinator.c', 'state/entries.c', 'state/requests.c', 'state/snapshot.c')
