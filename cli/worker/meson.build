worker_sources = files('command.c', 'member.c', 'worker.c')
