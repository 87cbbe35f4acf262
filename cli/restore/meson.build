restore_sources = files('apply.c', 'groups.c', 'offsets.c', 'plan.c', 'report.c', 'restore.c', 'source.c', 'target.c', 'verb.c')
