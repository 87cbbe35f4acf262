# The tests link these separately.
bench_counts = files('latencies.c', 'numbers.c')
bench_sources = bench_counts + files('consumer.c', 'processes.c', 'producer.c', 'report.c', 'run.c', 'topic.c', 'verb.c')
