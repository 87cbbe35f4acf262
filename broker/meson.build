# The broker's pure modules. Tests and the simulator's oracles link them separately.
replica = static_library('replica', files(
  'coordinator/partitioner.c',
  'groups/consumer/assignor.c', 'groups/consumer/changes.c', 'groups/consumer/classic.c',
  'groups/consumer/convert.c', 'groups/consumer/embedded.c', 'groups/consumer/heartbeat.c',
  'groups/consumer/flow.c', 'groups/consumer/locality.c', 'groups/consumer/racks.c',
  'groups/consumer/members.c', 'groups/consumer/part_set.c', 'groups/consumer/patterns.c',
  'groups/consumer/reconcile.c', 'groups/consumer/records.c', 'groups/consumer/results.c',
  'groups/consumer/step.c', 'groups/consumer/target.c', 'groups/consumer/topic_table.c',
  'groups/share/assignor.c', 'groups/share/members.c', 'groups/share/records.c',
  'groups/share/step.c', 'groups/share/target.c', 'groups/share/topics.c',
  'groups/streams/assignor.c', 'groups/streams/changes.c', 'groups/streams/heartbeat.c', 'groups/streams/members.c',
  'groups/streams/message_copy.c', 'groups/streams/reconcile.c', 'groups/streams/records.c', 'groups/streams/replay.c',
  'groups/streams/responses.c', 'groups/streams/step.c', 'groups/streams/tasks.c', 'groups/streams/topology.c',
  'groups/classic/group_step.c', 'groups/classic/group_value.c', 'groups/classic/members.c',
  'groups/classic/protocols.c', 'groups/classic/subscription.c', 'groups/offsets.c',
  'partition/replica/cleaned.c',
  'share/leader/acquire.c', 'share/leader/runs.c', 'share/leader/window.c',
  'partition/batch/keys.c', 'partition/producers/producers.c', 'partition/batch/recompress.c',
  'partition/producers/producers_load.c', 'partition/producers/producers_snapshot.c', 'partition/producers/producers_table.c',
  'partition/replica/replica.c', 'partition/replica/replica_record.c', 'partition/replica/replica_replay.c',
  'partition/producers/refusals.c', 'partition/replica/throttle.c', 'partition/batch/timestamps.c', 'partition/batch/validate.c',
  'share/state/snapshot.c',
  'transactions/transaction.c', 'transactions/transaction_partitions.c',
), include_directories: root, link_with: [meta, proto, pattern, common])

subdir('lag')
subdir('metrics')
subdir('net')
subdir('telemetry')
subdir('share')
subdir('tier')

broker = static_library('broker', net_sources, metrics_sources, telemetry_sources, lag_sources, share_sources, tier_sources, files(
  'configure.c', 'configure_tier.c', 'image.c', 'memory_budget.c', 'trim.c', 'base/options.c', 'base/peers.c', 'base/traffic.c', 'net/gate_metrics.c',
  'services.c', 'shard.c', 'state/state.c', 'unused_configs.c',
  'controller_link/boot.c', 'controller_link/directory_files.c', 'controller_link/http.c',
  'controller_link/link.c', 'controller_link/loads.c', 'controller_link/metrics.c',
  'controller_link/posts.c', 'controller_link/requests.c', 'controller_link/send.c',
  'controller_link/session.c', 'controller_link/stream.c', 'controller_link/voters.c',
  'log_dirs/boot_mark.c', 'log_dirs/cordon.c', 'log_dirs/dirs.c', 'log_dirs/duplicates.c', 'state/directory_users.c', 'state/preferences.c',
  'maintenance/checkpoint.c', 'maintenance/cleaner.c', 'maintenance/deleted_replicas.c',
  'maintenance/surplus_replicas.c',
  'maintenance/disks.c', 'maintenance/loads.c', 'maintenance/log_ends.c', 'maintenance/scrubber.c',
  'api/auto_upgrade.c', 'api/find_coordinator.c', 'api/share_state.c',
  'api/sasl.c', 'api/admin.c', 'api/alter_log_dirs.c', 'api/auto_create.c', 'api/cluster.c', 'api/common.c', 'api/config_resources.c', 'api/configs.c', 'api/fetch.c', 'api/fetch_notices.c', 'api/fetch_reports.c', 'api/fetch_sessions.c', 'api/groups.c',
  'api/handshake.c', 'api/log_dirs.c', 'api/metadata.c', 'api/reassignments.c', 'api/offsets.c', 'api/producer_ids.c', 'api/produce.c', 'api/table.c',
  'api/activity.c', 'api/node.c', 'api/alter_configs.c', 'api/coordinated.c',
  'api/acls.c', 'api/credentials.c', 'api/mirror/query_source.c', 'api/quotas.c', 'api/telemetry.c', 'api/tiers/describe.c', 'api/tiers/store_check.c', 'api/tokens.c',
  'api/share/describe.c', 'api/share/requests.c', 'api/share/responses.c', 'api/share/sessions.c', 'api/share/stages.c',
  'mirror/source/addresses.c', 'mirror/source/causes.c', 'mirror/source/credentials.c',
  'mirror/source/exchanges.c', 'mirror/source/link.c', 'mirror/source/sources.c',
  'calls/calls.c', 'calls/end_offsets.c',
  'coordinator/confirmation.c', 'coordinator/coordinator.c', 'coordinator/load.c',
  'coordinator/requests.c', 'coordinator/writes.c',
  'groups/responses.c', 'groups/consumer_responses.c', 'groups/consumer_settings.c', 'groups/coordinator.c', 'groups/entries.c', 'groups/expiry.c', 'groups/replay.c',
  'groups/results.c', 'groups/requests_commits.c', 'groups/requests_consumers.c', 'groups/requests_groups.c', 'groups/requests_members.c',
  'groups/share/calls.c', 'groups/share/change_offsets.c', 'groups/share/describe_offsets.c',
  'groups/share/kind.c', 'groups/share/requests.c', 'groups/share/tasks.c',
  'groups/kind_classic.c', 'groups/kind_consumer.c', 'groups/requests_offsets.c', 'groups/steps.c', 'groups/writes.c',
  'api/markers.c', 'api/transactions.c',
  'groups/kind_streams.c', 'groups/requests_streams.c', 'api/streams_topics.c',
  'partition/state/checkpoint_state.c', 'partition/storage/config.c', 'partition/steps/corruption.c',
  'partition/storage/directory.c', 'partition/write/early_batches.c', 'partition/read/fetch.c', 'partition/write/follow.c', 'partition/steps/idle_sessions.c', 'partition/steps/followers.c', 'partition/read/loans.c',
  'partition/read/lookups.c', 'partition/storage/loss.c', 'partition/storage/mover.c', 'partition/partition.c',
  'partition/read/batch_reader.c', 'partition/read/nearest.c', 'partition/read/position.c', 'partition/write/mirror_roles.c', 'partition/write/mirrored.c', 'partition/write/produce.c', 'partition/write/producer_lookup.c', 'partition/steps/proposal.c', 'partition/steps/recorder.c',
  'partition/write/markers.c', 'partition/read/reads.c', 'partition/write/verification.c',
  'partition/storage/shared_sync.c', 'partition/storage/space.c', 'partition/steps/stable.c', 'partition/steps/steps.c', 'partition/steps/throttling.c', 'partition/steps/tier_commit.c', 'partition/steps/waiters.c',
  'partition/remote/cache.c', 'partition/remote/item.c', 'partition/remote/locate.c', 'partition/remote/records.c', 'partition/remote/search.c',
  'partition/read/replica_start.c', 'partition/storage/retention.c', 'replication/starts.c',
  'replication/fetcher.c', 'replication/throttles.c',
  'transactions/coordinator.c', 'transactions/entries.c',
  'transactions/marker_sender.c', 'transactions/requests.c', 'transactions/requests_admin.c',
  'transactions/responses.c', 'transactions/verifier.c',
), include_directories: root, link_with: [replica, journal, store, security, config, meta, proto, common])

jackdaw_broker = executable('jackdaw-broker', 'main.c', include_directories: root,
  link_with: [broker, web, replica, journal, config, meta, proto, world, common], install: true)
