/* Finds the committed batches. After each turn, it reads from the disk what the shard's leaders
 * have below their high watermarks. Each leadership is read from the start of the local log. */
#include <string.h>

#include "broker/partition/steps/tier.h"
#include "broker/partition/storage/directory.h"
#include "broker/shard.h"
#include "broker/state/state.h"
#include "common/base/check.h"
#include "common/base/zeroed.h"
#include "proto/meta/meta_history.h"
#include "proto/records/txn_marker.h"
#include "tests/sim/cluster/disk_log.h"
#include "tests/sim/ledger/ledger_state.h"
#include "tests/sim/world/grown.h"

struct open_entry {
    struct ledger_entry *entry;
    int64_t producer_id;
};

/* Of the n-th partition of a shard. */
struct scan {
    struct ledger_log *log; /* NULL: none. */
    int32_t leader_epoch;   /* -1: it does not lead. */
    bool was_idle;          /* After the last turn, it neither led nor followed. */
    uint32_t truncation_count;
    int64_t high_watermark;
    int64_t next; /* Earlier batches are read, or deleted. */
    struct disk_log cursor;
    const struct meta_image *image; /* The leader's, while its log is read. */
    uint32_t open_count;            /* Batches whose markers it has not read yet. */
    uint32_t open_capacity;
    struct open_entry *open;
};

struct shard_scans {
    uint32_t count;
    uint32_t capacity;
    struct scan *scans;
};

struct leader_scans {
    struct shard_scans of[CLUSTER_BROKERS_MAX][CLUSTER_SHARDS_MAX];
};

static void end_transaction(struct ledger_entry *e, bool is_commit, int64_t offset)
{
    enum ledger_outcome outcome = is_commit ? LEDGER_COMMITTED : LEDGER_ABORTED;
    if (e->latest != outcome && (e->latest != LEDGER_OPEN || e->changed_us > 0))
        e->changed_us = sim_now_us(e->log->ledger->sim);
    e->latest = outcome;
    if (is_commit) e->commit_offset = offset;
    /* After a rewind, the outcome is the source's. */
    if (e->outcome != LEDGER_OPEN && !e->log->is_mirrored) return;

    e->outcome = outcome;
    e->marker_offset = offset;
}

/* The bucket's copy of a compacted log has committed records as plain batches, without markers.
 * Such a batch repeats a commit that a leader has had. It proves none by itself. */
static void read_plain_batch(struct ledger_entry *e)
{
    if (e->latest == LEDGER_COMMITTED) return;

    for (const struct ledger_entry *x = ledger_same_id(e); x != NULL; x = x->same_id) {
        if (x->base_offset != e->base_offset || x->commit_offset == 0) continue;
        end_transaction(e, true, x->commit_offset);
        return;
    }
}

static void read_marker(struct scan *s, const struct txn_marker *marker,
                        const struct record_batch_header *header)
{
    int64_t offset = header->base_offset;
    uint32_t kept = 0;
    for (uint32_t i = 0; i < s->open_count; i++) {
        if (s->open[i].producer_id == marker->producer_id) {
            end_transaction(s->open[i].entry, marker->is_commit, offset);
        } else {
            s->open[kept++] = s->open[i];
        }
    }
    s->open_count = kept;
    struct ledger_marker read = {offset, header->partition_leader_epoch, header->max_timestamp};
    if (ledger_add_marker(s->log, read)) s->log->bytes += TXN_MARKER_SIZE;
}

static bool visit_batch(void *scan, struct slice batch, const struct record_batch_header *header)
{
    struct scan *s = scan;
    struct txn_marker marker;
    struct ledger_batch parsed;
    if (batch_last_offset(header) < s->next) return true;

    s->next = batch_last_offset(header) + 1;
    if (txn_marker_read(batch, &marker)) read_marker(s, &marker, header);
    for (struct ledger_parser p = ledger_parser(s->log->ledger, batch, s->log);
         ledger_parse_next(&p, &parsed);) {
        struct ledger_entry *e = ledger_add(s->log, &parsed, header, s->leader_epoch);
        if (e->committed_at.index == 0) e->committed_at = meta_position_of(s->image);
        if (e->lacked_until_us == UINT64_MAX) e->lacked_until_us = sim_now_us(s->log->ledger->sim);
        /* The leader has it again, but may be about to apply an older retention. */
        if (e->exception != EXCEPTION_older_retention && e->base_offset >= s->log->start)
            e->excepted &= (uint16_t)~parsed.records;
        if (e->base_offset >= s->log->start) e->followed &= (uint16_t)~parsed.records;
        if (e->base_offset >= s->log->seen_end) links_check_own_batch(e, s->image);
        if (!batch_is_transactional(header)) {
            read_plain_batch(e);
            continue;
        }

        s->open = grown32(s->open, s->open_count, &s->open_capacity, sizeof s->open[0]);
        s->open[s->open_count++] = (struct open_entry){e, header->producer_id};
    }
    s->log->seen_end = s->next > s->log->seen_end ? s->next : s->log->seen_end;
    return true;
}

static void lower_limit(int64_t *limit, int64_t value)
{
    if (value >= 0 && (*limit < 0 || value < *limit)) *limit = value;
}

static void note_replica(struct ledger_log *log, const struct partition *p)
{
    const struct replica *r = &p->replica;
    if (r->log_start > log->local_start_max) log->local_start_max = r->log_start;
    const struct meta_tier *tier = p->tier.committed;
    if (tier != NULL && tier->end > log->tier_end_max) log->tier_end_max = tier->end;
    if (r->role != REPLICA_LEADER && r->role != REPLICA_FOLLOWER) return;

    if (r->role == REPLICA_LEADER) {
        asked_follow_retention(log, p);
        asked_follow_backlog(log, p);
        trims_check_leader(log, p);
        links_follow_leader(log, p);
        int64_t before = log->start;
        log->start = partition_log_start(p);
        if (log->start > before && p->config.is_mirrored) links_on_start(log, before);
        if (r->isr.count == r->replicas.count) log->complete_us = sim_now_us(log->ledger->sim);
    }
    asked_follow_older_retention(log, p);
    asked_follow_tiering(log, p);
    if (p->config.is_compacted)
        lower_limit(&log->delete_retention_ms, p->config.delete_retention_ms);
    log->was_mirrored |= p->config.is_mirrored;
}

static void note_leader(struct ledger_log *log, int32_t epoch)
{
    if (epoch > log->leader_epoch_max) log->leader_epoch_max = epoch;
    if (epoch == log->leader_epoch_max) return;

    log->deposed_epoch = epoch;
    log->deposed_us = sim_now_us(log->ledger->sim);
}

static void note_election(struct ledger_log *log, const struct meta_image *image)
{
    const struct meta_partition *state = meta_partition_find(image, log->topic_id, log->number);
    if (state == NULL || meta_unclean_epoch(state) <= log->unclean_epoch) return;

    log->unclean_epoch = meta_unclean_epoch(state);
    log->unclean_at = meta_position_of(image);
    log->unclean_count = log->count;
}

/* The leader may be the last to learn that a replica has left. */
static void note_assignment(struct ledger_log *log, const struct replica *r)
{
    if (log->count > 0 && log->entries[log->count - 1]->leader_epoch > r->leader_epoch) return;

    const struct meta_partition *state = ledger_partition(log);
    bool is_late = state != NULL && state->partition_epoch > r->partition_epoch;
    for (uint32_t i = 0; i < r->replicas.count; i++) {
        if (is_late && !id_set_has(&state->replicas, r->replicas.ids[i])) continue;

        uint32_t index = (uint32_t)r->replicas.ids[i] - 1;
        if (index < CLUSTER_BROKERS_MAX) log->assigned_us[index] = sim_now_us(log->ledger->sim);
    }
}

static void read_on(struct scan *s, const struct cluster_node *n, const struct partition *p)
{
    const struct replica *r = &p->replica;
    char dir[FS_PATH_MAX];
    directory_path(n->broker.options.log_dirs[p->dir], p->topic, p->key.partition, dir);
    s->image = p->host->image;
    s->high_watermark = r->high_watermark;
    s->log->is_mirrored = p->config.is_mirrored;
    s->cursor.is_compacted = p->config.is_compacted;
    struct fs *fs = sim_node_fs(n->node);
    if (disk_log_read(&s->cursor, fs, dir, r->high_watermark, visit_batch, s)) return;

    /* The leader goes on in the open files of a directory that was deleted by hand. */
    cluster_directory(n, p->topic, p->key.topic_id, p->key.partition, dir, sizeof dir);
    (void)disk_log_read(&s->cursor, fs, dir, r->high_watermark, visit_batch, s);
}

static void begin_scan(struct scan *s, const struct cluster_node *n, const struct partition *p)
{
    s->cursor = (struct disk_log){.repair = cluster_repair, .repair_arg = (void *)(uintptr_t)n};
    s->open_count = 0;
    s->next = p->replica.log_start;
    s->leader_epoch = p->replica.leader_epoch;
    s->truncation_count = p->steps.truncation_count;
}

static void read_leader(struct scan *s, const struct cluster_node *n, const struct partition *p)
{
    const struct replica *r = &p->replica;
    note_leader(s->log, r->leader_epoch);
    if (r->high_watermark >= s->log->misled_end) s->log->misled_end = 0;
    bool is_same = s->leader_epoch == r->leader_epoch && r->high_watermark >= s->high_watermark &&
                   s->truncation_count == p->steps.truncation_count;
    if (is_same && r->high_watermark == s->high_watermark) return;

    if (!is_same) {
        note_election(s->log, p->host->image);
        failovers_on_leader(s->log, p);
        begin_scan(s, n, p);
    }
    read_on(s, n, p);
}

/* The high watermark may have risen in the turn in which the leadership has ended. Compaction uses
 * those batches before there is another leader. The leadership may also have begun in that turn. */
static void end_leadership(struct scan *s, const struct cluster_node *n, const struct partition *p)
{
    const struct replica *r = &p->replica;
    if (r->high_watermark > s->high_watermark && s->truncation_count == p->steps.truncation_count) {
        if (s->leader_epoch < 0 && s->was_idle && r->role != REPLICA_FOLLOWER) begin_scan(s, n, p);
        if (s->leader_epoch >= 0) read_on(s, n, p);
    }
    s->leader_epoch = -1;
    s->high_watermark = r->high_watermark;
    s->truncation_count = p->steps.truncation_count;
}

void commits_after_turn(struct ledger_cluster *c, const struct cluster_node *n, uint32_t shard)
{
    const struct shard *owner = n->broker.shards[shard];
    if (owner == NULL || owner->is_halted) return;
    CHECK(n->index < CLUSTER_BROKERS_MAX);
    if (c->scans == NULL) c->scans = zeroed(sizeof *c->scans);

    struct shard_scans *all = &c->scans->of[n->index][shard];
    uint32_t at = 0;
    for (const struct partition *p = owner->partitions; p != NULL; p = p->hh.next, at++) {
        if (at == all->count) {
            all->scans = grown32(all->scans, all->count, &all->capacity, sizeof all->scans[0]);
            all->scans[all->count++] = (struct scan){0};
        }
        struct scan *s = &all->scans[at];
        if (p->state != PARTITION_READY) s->leader_epoch = -1; /* It may get other files. */
        if (p->state != PARTITION_READY) s->was_idle = false;
        if (p->state != PARTITION_READY) continue;
        if (s->log == NULL || s->log->number != p->key.partition ||
            !uuid_equal(s->log->topic_id, p->key.topic_id)) {
            if (!ledger_follows(p->topic)) continue;
            s->log = ledger_log(c->cluster, p->key.topic_id, p->topic, p->key.partition);
            s->leader_epoch = -1;
            s->was_idle = false;
        }
        note_replica(s->log, p);
        if (partition_is_tiered(p)) copies_on_checkpoint(s->log, n, &p->checkpoint);
        if (p->replica.role == REPLICA_LEADER) note_assignment(s->log, &p->replica);
        if (p->replica.role == REPLICA_LEADER) read_leader(s, n, p);
        if (p->replica.role != REPLICA_LEADER) end_leadership(s, n, p);
        s->was_idle = p->replica.role != REPLICA_LEADER && p->replica.role != REPLICA_FOLLOWER;
    }
}

void commits_after_misled_turn(const struct cluster_node *n, uint32_t shard)
{
    const struct shard *owner = n->broker.shards[shard];
    if (owner == NULL || owner->is_halted) return;

    for (const struct partition *p = owner->partitions; p != NULL; p = p->hh.next) {
        if (p->state != PARTITION_READY || !ledger_follows(p->topic)) continue;

        struct ledger_log *log =
            ledger_log(n->wrong_quorum, p->key.topic_id, p->topic, p->key.partition);
        log->had_misled_replica = true;
        if (p->replica.role == REPLICA_LEADER && p->config.is_compacted)
            log->misled_end = p->replica.high_watermark;
    }
}

void commits_close(struct ledger_cluster *c)
{
    for (uint32_t i = 0; c->scans != NULL && i < CLUSTER_BROKERS_MAX * CLUSTER_SHARDS_MAX; i++) {
        struct shard_scans *all = &c->scans->of[i / CLUSTER_SHARDS_MAX][i % CLUSTER_SHARDS_MAX];
        for (uint32_t k = 0; k < all->count; k++) free(all->scans[k].open);
        free(all->scans);
    }
    free(c->scans);
    c->scans = NULL;
}
