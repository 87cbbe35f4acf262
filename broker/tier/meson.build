tier_sources = files(
  'backups.c', 'quarantine/directories.c', 'quarantine/last_copies.c', 'quarantine/leftovers.c',
  'bucket.c', 'finder.c', 'generation.c', 'lag.c', 'mark.c', 'parts.c', 'plan.c', 'request.c', 'revision.c', 'round.c',
  'copy_reader.c', 'download.c', 'inheritance.c',
  'status.c', 'sweep.c', 'transfer.c', 'upload.c',
  'recovery/bucket_verdict.c', 'recovery/object_check.c', 'recovery/open_transactions.c',
  'recovery/reconcile.c', 'recovery/repair.c', 'recovery/rewind.c', 'recovery/search.c', 'recovery/set_aside.c', 'recovery/verify.c',
)
