metrics_sources = files(
  'activity.c', 'collect.c', 'gauges.c', 'mirrors.c', 'names.c', 'record.c', 'report.c', 'tiers.c', 'topics.c', 'totals.c',
)
