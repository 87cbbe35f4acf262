# The witness of the tests links these separately.
demo_records = files('numbered.c', 'reader.c')
demo_sources = demo_records + files('events.c', 'faults.c', 'report.c', 'run.c', 'screen.c', 'topic.c', 'verb.c', 'watch.c')
