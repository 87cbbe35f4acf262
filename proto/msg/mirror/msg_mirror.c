/* The tables of the APIs of mirrors. */
#include "proto/msg/mirror/alter_mirror.h"
#include "proto/msg/mirror/copy_offsets.h"
#include "proto/msg/mirror/describe_mirrors.h"
#include "proto/msg/mirror/query_source.h"
#include "proto/msg/mirror/sync_mirror.h"

DEFINE(MIRROR_SETTING, mirror_setting_entry);
DEFINE(ALTER_MIRROR_PARTITION, alter_mirror_partition);
DEFINE(ALTER_MIRROR_TOPIC, alter_mirror_topic);
DEFINE(ALTER_MIRROR_REQUEST, alter_mirror_request);
DEFINE(ALTER_MIRROR_RESULT, alter_mirror_result);
DEFINE(ALTER_MIRROR_RESPONSE, alter_mirror_response);

DEFINE(DESCRIBE_MIRRORS_REQUEST, describe_mirrors_request);
DEFINE(DESCRIBED_MIRROR, described_mirror);
DEFINE(MIRRORED_TOPIC, mirrored_topic);
DEFINE(MIRRORED_PARTITION, mirrored_partition);
DEFINE(MIRROR_OMISSION, mirror_omission);
DEFINE(MIRROR_ROUND, mirror_round);
DEFINE(MIRROR_SHARD, mirror_shard);
DEFINE(DESCRIBE_MIRRORS_RESPONSE, describe_mirrors_response);

DEFINE(COPIED_OFFSET, copied_offset);
DEFINE(COPIED_TOPIC, copied_topic);
DEFINE(COPIED_GROUP, copied_group);
DEFINE(COPY_OFFSETS_REQUEST, copy_offsets_request);
DEFINE(COPY_OFFSETS_RESULT, copy_offsets_result);
DEFINE(COPY_OFFSETS_RESPONSE, copy_offsets_response);

DEFINE(SYNC_MIRROR_REQUEST, sync_mirror_request);
DEFINE(SYNC_MIRROR_RESPONSE, sync_mirror_response);

DEFINE(QUERY_SOURCE_REQUEST, query_source_request);
DEFINE(QUERY_SOURCE_RESPONSE, query_source_response);
