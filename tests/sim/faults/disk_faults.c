#include "tests/sim/faults/disk_faults.h"

#include <inttypes.h>
#include <stdlib.h>
#include <string.h>

#include "broker/partition/storage/directory.h"
#include "broker/shard.h"
#include "broker/state/state.h"
#include "common/base/check.h"
#include "tests/sim/cluster/disk_log.h"
#include "tests/sim/world/grown.h"

#define CHECK_INTERVAL_MS 250
#define FULL_SLACK_BYTES 20000
#define RESTART_US 20000
#define UNLIMITED_BYTES (1ull << 40)

static bool is_filling(enum fault_kind kind)
{
    return kind == FAULT_fill_broker || kind == FAULT_fill_controller || kind == FAULT_fill_target;
}

bool disk_fault_holds(enum fault_kind kind)
{
    return !is_filling(kind) && kind != FAULT_corruption;
}

/* ---- Replica contents ---- */

/* A random batch of the segment. */
struct place {
    struct prng *prng;
    const struct disk_log *log;
    int64_t closed_below; /* The base offset of the active segment. */
    uint64_t seen;
    int64_t segment;
    uint64_t at;
    size_t size;
    struct flipped_range offsets;
    int64_t segment_end;
    bool is_valid;
};

static bool visit_batch(void *arg, struct slice batch, const struct record_batch_header *header)
{
    struct place *x = arg;
    if (kafka_batch_check_crc(batch) != BATCH_OK) x->is_valid = false;
    if (x->prng == NULL || x->log->segment >= x->closed_below) return x->is_valid;
    if (prng_range(x->prng, 0, x->seen++) > 0) return x->is_valid;
    x->segment = x->log->segment;
    x->at = x->log->at - batch.size;
    x->size = batch.size;
    x->offsets.from = header->base_offset;
    x->offsets.end = batch_last_offset(header) + 1;
    return x->is_valid;
}

/* Returns -1 for another file than a segment. */
static int64_t base_of(const struct fs_entry *entry)
{
    if (strlen(entry->name) != 24 || strcmp(entry->name + 20, ".log") != 0) return -1;
    return strtoll(entry->name, NULL, 10);
}

static void visit_segment(void *arg, const struct fs_entry *entry)
{
    int64_t *last = arg;
    if (base_of(entry) > *last) *last = base_of(entry);
}

static void visit_later_segment(void *arg, const struct fs_entry *entry)
{
    struct place *x = arg;
    int64_t base = base_of(entry);
    if (base > x->segment && base < x->segment_end) x->segment_end = base;
}

/* True if the replica has valid batches up to `end`. */
static bool is_valid(struct cluster_node *n, const struct meta_topic *t, int32_t number,
                     int64_t end)
{
    char dir[120];
    cluster_directory(n, t->name, t->id, number, dir, sizeof dir);
    struct place x = {.is_valid = true};
    struct disk_log log = {0};
    bool is_there = disk_log_read(&log, sim_node_fs(n->node), dir, INT64_MAX, visit_batch, &x);
    return is_there && x.is_valid && log.next >= end;
}

/* Any byte except the base offset and the leader epoch: the checksum does not cover those. */
static uint64_t draw_byte(struct prng *prng, uint64_t batch_at, size_t size)
{
    const uint64_t epoch_at = 12;
    uint64_t at;
    do at = prng_range(prng, 8, size - 1);
    while (at >= epoch_at && at < epoch_at + 4);
    return batch_at + at;
}

/* Picks a position below the high watermark, in a closed segment. */
static bool draw_position(struct prng *prng, struct cluster_node *n, const struct partition *p,
                          struct cluster_corruption *out, struct flipped_range *offsets)
{
    char dir[120];
    cluster_directory(n, p->topic, p->key.topic_id, p->key.partition, dir, sizeof dir);
    struct fs *fs = sim_node_fs(n->node);
    struct disk_log log = {0};
    struct place x = {.prng = prng, .log = &log, .is_valid = true};
    if (fs->ops->list(fs, dir, visit_segment, &x.closed_below) != 0) return false;
    (void)disk_log_read(&log, fs, dir, p->replica.high_watermark, visit_batch, &x);
    if (x.seen == 0 || !x.is_valid) return false;

    *out = (struct cluster_corruption){.broker = n->index, .number = p->key.partition};
    (void)snprintf(out->topic, sizeof out->topic, "%.31s", p->topic);
    (void)snprintf(out->path, sizeof out->path, "%s/%020" PRId64 ".log", dir, x.segment);
    char deleted[FS_PATH_MAX];
    directory_deleted_path(cluster_dir(n, p->dir), p->topic, p->key.partition, p->key.topic_id,
                           deleted);
    CHECK(snprintf(out->deleted_path, sizeof out->deleted_path, "%s/%020" PRId64 ".log", deleted,
                   x.segment) < (int)sizeof out->deleted_path);
    out->at = draw_byte(prng, x.at, x.size);
    out->batch_at = x.at;
    out->batch_size = x.size;
    *offsets = x.offsets;
    if (out->at >= x.at + BATCH_HEADER_SIZE) return true;

    /* A wrong header hides the later batches of its segment, and puts the previous one in doubt. */
    x.segment_end = x.closed_below;
    CHECK(fs->ops->list(fs, dir, visit_later_segment, &x) == 0);
    *offsets = (struct flipped_range){.from = x.segment, .end = x.segment_end};
    return true;
}

/* ---- Corruption ---- */

static bool read_byte(struct cluster_node *n, const struct cluster_corruption *corruption,
                      uint8_t *out)
{
    struct fs *fs = sim_node_fs(n->node);
    struct file *file = NULL;
    size_t got = 0;
    if (fs->ops->open(fs, corruption->path, FS_READ, &file) != 0) return false;
    int rc = fs->ops->pread(fs, file, out, 1, corruption->at, &got);
    fs->ops->close(fs, file);
    return rc == 0 && got == 1;
}

void disk_faults_prune(struct nemesis *n)
{
    struct cluster *c = n->cluster;
    for (uint32_t i = 0; i < c->corruption_count;) {
        uint32_t crc;
        struct cluster_node *node = &c->brokers[c->corruptions[i].broker];
        bool is_read = cluster_corruption_crc(node, &c->corruptions[i], &crc);
        if (is_read && crc == c->corruptions[i].batch_crc) {
            i++;
        } else {
            c->corruptions[i] = c->corruptions[--c->corruption_count];
        }
    }
    for (uint32_t i = 0; i < n->count; i++) {
        struct fault *f = n->faults[i];
        if (f->kind != FAULT_corruption || f->is_over) continue;
        bool is_there = false;
        for (uint32_t k = 0; k < c->corruption_count; k++) {
            is_there = is_there || c->corruptions[k].broker == f->a->index;
        }
        if (is_there) continue;
        f->is_over = true;
        f->to_us = nemesis_now_us(n);
    }
}

/* New records would exist only here, after the corrupt batch; that needs an operator. */
static bool is_alone(const struct meta_image *image, const struct cluster_corruption *corruption)
{
    const struct meta_partition *p =
        meta_partition_find(image, corruption->topic_id, corruption->number);
    int32_t id = (int32_t)corruption->broker + 1;
    if (p == NULL) return false;
    const struct id_set *last = p->isr.count > 0 ? &p->isr : &p->elr;
    /* Or no replica is known to be complete: then each last known ELR member reports its log. */
    if (last->count == 0) return id_set_has(&p->last_known_elr, id);
    return last->count == 1 && id_set_has(last, id);
}

static bool is_offline_as_corrupt(const struct cluster_node *node,
                                  const struct cluster_corruption *corruption)
{
    for (uint32_t i = 0; i < node->cluster->options.shard_count; i++) {
        const struct shard *s = node->broker.shards[i];
        const struct partition *p =
            s == NULL ? NULL : shard_partition(s, corruption->topic_id, corruption->number);
        if (p != NULL && p->state == PARTITION_FAILED && p->failure == FAILURE_CORRUPT) return true;
    }
    return false;
}

/* A start that has read the flipped bit leaves the replica offline until another one leads, and the
 * election may wait for this one. That read may complete after the bit is reverted. */
static void restart_reverted(struct nemesis *n)
{
    for (uint32_t i = 0; i < n->reverted_count;) {
        const struct cluster_corruption *corruption = &n->reverted[i];
        struct cluster_node *node = &n->cluster->brokers[corruption->broker];
        bool is_due = node->busy == 0 && sim_node_state(node->node) == SIM_RUNNING &&
                      is_offline_as_corrupt(node, corruption) &&
                      is_alone(&n->oracles->committed_image, corruption);
        if (!is_due && cluster_replica(node, corruption->topic_id, corruption->number) == NULL) {
            i++;
            continue;
        }
        n->reverted[i] = n->reverted[--n->reverted_count];
        if (is_due) nemesis_inject(n, FAULT_kill_broker, node, NULL, RESTART_US);
    }
}

void disk_faults_revert(struct nemesis *n)
{
    struct cluster *c = n->cluster;
    restart_reverted(n);
    if (c->corruption_count == 0 || n->revert_index == n->oracles->committed_image.index) return;
    n->revert_index = n->oracles->committed_image.index;
    disk_faults_prune(n); /* A corruption that no longer exists is not reverted. */
    for (uint32_t i = 0; i < c->corruption_count; i++) {
        const struct cluster_corruption *corruption = &c->corruptions[i];
        uint32_t bit = (uint32_t)__builtin_ctz((uint32_t)(corruption->was ^ corruption->byte));
        if (!is_alone(&n->oracles->committed_image, corruption)) continue;
        const struct cluster_node *node = &c->brokers[corruption->broker];
        (void)!sim_disk_flip(node->node, cluster_corruption_path(node, corruption), corruption->at,
                             bit);
        n->reverted =
            grown32(n->reverted, n->reverted_count, &n->reverted_capacity, sizeof *corruption);
        n->reverted[n->reverted_count++] = *corruption;
    }
    disk_faults_prune(n);
}

/* True if another ISR member is up, is the registered incarnation, and has all records. */
static bool has_valid_copy(struct nemesis *n, const struct meta_topic *t,
                           const struct meta_partition *p, int32_t number, int32_t id)
{
    bool has_one = false;
    for (uint32_t i = 0; i < p->isr.count; i++) {
        struct cluster_node *other = &n->cluster->brokers[p->isr.ids[i] - 1];
        if (p->isr.ids[i] == id) continue;
        if (cluster_is_corrupt(n->cluster, other, t->id, number)) return false;
        if (!nemesis_is_known(n, other)) continue;
        uint32_t part = history_part(n->oracles->history, t->id, t->name, number);
        int64_t end = n->oracles->history->parts[part].committed_end;
        has_one = has_one || is_valid(other, t, number, end);
    }
    return has_one;
}

/* A broker may have lost data that the metadata does not show. */
static bool has_unreported_loss(const struct nemesis *n)
{
    for (uint32_t i = 0; i < n->cluster->options.broker_count; i++) {
        const struct cluster_node *node = &n->cluster->brokers[i];
        if (node->has_lost || node->is_broken || node->is_mistaken) return true;
        if (!nemesis_is_known(n, node)) return true;
    }
    return false;
}

static void note_flip(struct history *h, const struct cluster_corruption *corruption,
                      struct flipped_range offsets)
{
    uint32_t part = history_part(h, corruption->topic_id, corruption->topic, corruption->number);
    struct part_info *log = &h->parts[part];
    offsets.broker_id = (int32_t)corruption->broker + 1;
    log->flips = grown32(log->flips, log->flip_count, &log->flip_capacity, sizeof offsets);
    log->flips[log->flip_count++] = offsets;
}

static bool inject_corruption(struct nemesis *n, struct cluster_node *node, uint32_t draw)
{
    struct cluster *c = n->cluster;
    struct prng prng = prng_from_seed(draw);
    if (has_unreported_loss(n) || c->corruption_count == CLUSTER_CORRUPTIONS_MAX) return false;

    const struct meta_topic *chosen = NULL;
    int32_t number = -1;
    uint64_t seen = 0;
    int32_t id = (int32_t)node->index + 1;
    for (const struct meta_topic *t = n->oracles->committed_image.topics_by_name; t != NULL;
         t = t->by_name.next) {
        if (topic_has_dead_letters(t->name) || topic_is_restored(t->name)) continue;
        if (topic_is_unclean(t->name)) continue;
        for (uint32_t i = 0; i < t->partition_count && t->name[0] != '_'; i++) {
            if (!id_set_has(&t->partitions[i].isr, id) || t->partitions[i].isr.count < 2) continue;
            if (prng_range(&prng, 0, seen++) > 0) continue;
            chosen = t;
            number = (int32_t)i;
        }
    }
    if (chosen == NULL || cluster_is_corrupt(c, node, chosen->id, number)) return false;
    const struct partition *p = cluster_replica(node, chosen->id, number);
    if (p == NULL || !has_valid_copy(n, chosen, &chosen->partitions[number], number, id))
        return false;
    struct cluster_corruption *corruption = &c->corruptions[c->corruption_count];
    struct flipped_range offsets;
    if (!draw_position(&prng, node, p, corruption, &offsets)) return false;
    uint32_t bit = (uint32_t)prng_range(&prng, 0, 7);
    CHECK(read_byte(node, corruption, &corruption->was));
    CHECK(sim_disk_flip(node->node, corruption->path, corruption->at, bit) == 0);
    CHECK(read_byte(node, corruption, &corruption->byte));
    CHECK(cluster_corruption_crc(node, corruption, &corruption->batch_crc));
    corruption->topic_id = chosen->id;
    note_flip(n->oracles->history, corruption, offsets);
    c->corruption_count++;
    c->has_corrupt = true;
    nemesis_order(n, &(struct fault_order){.kind = FAULT_corruption, .a = node, .draw = draw});
    return true;
}

/* ---- Corruption in a controller's log ---- */

/* Picks any committed entry but the last, where corruption could look like a torn write. */
struct decision_place {
    struct prng *prng;
    const struct disk_log *log;
    uint64_t seen;
    int64_t segment;
    uint64_t at;
    size_t size;
};

static bool visit_decision(void *arg, struct slice batch, const struct record_batch_header *header)
{
    struct decision_place *x = arg;
    (void)header;
    if (prng_range(x->prng, 0, x->seen++) > 0) return true;
    x->segment = x->log->segment;
    x->at = x->log->at - batch.size;
    x->size = batch.size;
    return true;
}

static void corruption_decisions(struct fault *f)
{
    struct cluster_node *node = f->a;
    int64_t end = (int64_t)controller_commit_index(node->controller);
    sim_node_kill(node->node);
    const char *dir = CLUSTER_LOG_DIR "/__cluster_metadata-0";
    struct disk_log log = {0};
    struct decision_place x = {.prng = &f->prng, .log = &log};
    (void)disk_log_read(&log, sim_node_fs(node->node), dir, end, visit_decision, &x);
    node->is_broken = true; /* The process may halt now. */
    if (x.seen > 0) {
        char path[160];
        (void)snprintf(path, sizeof path, "%s/%020" PRId64 ".log", dir, x.segment);
        uint32_t bit = (uint32_t)prng_range(&f->prng, 0, 7);
        CHECK(sim_disk_flip(node->node, path, draw_byte(&f->prng, x.at, x.size), bit) == 0);
    }
    cluster_start(node);
}

/* ---- Other faults ---- */

void disk_fault_begin(struct fault *f)
{
    struct nemesis *n = f->nemesis;
    struct cluster_node *node = f->a;
    if (f->kind == FAULT_corruption) return; /* The fault is instantaneous. */
    if (f->kind == FAULT_corruption_controller) {
        corruption_decisions(f);
        return;
    }
    if (is_filling(f->kind)) {
        bool has_no_slack = prng_chance(&f->prng, 1, 2);
        uint64_t slack = has_no_slack ? 0 : prng_range(&f->prng, 0, FULL_SLACK_BYTES);
        node->is_full = true;
        node->full_until_us = UINT64_MAX / 2;
        sim_disk_limit(node->node, sim_disk_used(node->node) + slack);
        return;
    }
    node->is_broken = true;
    bool has_two = node->is_broker && n->cluster->options.log_dir_count > 1;
    bool is_second = has_two && prng_chance(&f->prng, 1, 2);
    sim_disk_break(node->node, is_second ? CLUSTER_LOG_DIR_2 : CLUSTER_LOG_DIR);
}

void disk_fault_end(struct fault *f)
{
    struct cluster_node *node = f->a;
    if (f->kind == FAULT_corruption) {
        f->is_over = false; /* Until the bytes are replaced. */
        f->to_us = UINT64_MAX;
        return;
    }
    if (is_filling(f->kind)) {
        node->is_full = false;
        node->full_until_us = nemesis_now_us(f->nemesis);
        sim_disk_limit(node->node, UNLIMITED_BYTES);
        /* A broker rejects writes; a controller halts. */
        f->is_harmless = node->is_broker;
        if (node->busy == 0) cluster_start(node);
        return;
    }
    node->is_broken = false;
    if (f->kind == FAULT_corruption_controller)
        nemesis_wipe(f->nemesis, node);
    else
        sim_disk_break(node->node, NULL);
    sim_node_kill(node->node);
    cluster_start(node);
}

bool disk_faults_maybe_inject(struct nemesis *n, const struct fault_order *order)
{
    enum fault_kind kind = order->kind;
    struct cluster_node *node = order->a;
    if (node->busy > 0 || node->is_full || node->is_broken) return false;
    if (sim_node_state(node->node) != SIM_RUNNING) return false;
    if (kind == FAULT_corruption) return inject_corruption(n, node, order->draw);
    if (kind == FAULT_corruption_controller && !nemesis_may_wipe_controller(n)) return false;
    /* One corrupt replica and another offline one would need an operator's decision. */
    if (kind == FAULT_dead_dir && n->cluster->corruption_count > 0) return false;

    nemesis_order(n, order);
    return true;
}

/* ---- The generator ---- */

static enum fault_kind draw_kind(struct nemesis *n)
{
    const uint32_t *weights = n->cluster->options.weights;
    uint64_t sum = 0;
    for (uint32_t i = FAULT_DISK_FIRST; i < FAULT_DISK_END; i++) sum += weights[i];
    uint64_t at = sum == 0 ? 0 : prng_range(&n->disk_prng, 0, sum - 1);
    for (uint32_t i = FAULT_DISK_FIRST; i < FAULT_DISK_END; i++) {
        if (at < weights[i]) return (enum fault_kind)i;
        at -= weights[i];
    }
    return FAULT_fill_broker;
}

static void inject(struct nemesis *n)
{
    struct cluster *c = n->cluster;
    enum fault_kind kind = draw_kind(n);
    bool is_broker = kind != FAULT_fill_controller && kind != FAULT_dead_controller &&
                     kind != FAULT_corruption_controller;
    uint32_t count = is_broker ? c->options.broker_count : c->options.controller_count;
    uint32_t index = (uint32_t)prng_range(&n->disk_prng, 0, count - 1);
    struct cluster_node *node = is_broker ? &c->brokers[index] : &c->controllers[index];
    uint64_t length_us = prng_range(&n->disk_prng, 20, c->options.fault_length_ms + 20) * 1000;
    uint32_t draw = (uint32_t)prng_range(&n->disk_prng, 1, NEMESIS_DRAW_MAX);
    n->done[kind] +=
        disk_faults_maybe_inject(n, &(struct fault_order){kind, node, NULL, length_us, draw});
}

static void next_injection(void *nemesis)
{
    struct nemesis *n = nemesis;
    if (n->is_over && !n->may_resume) return;

    if (!n->is_over) inject(n);
    uint64_t pause_ms = n->cluster->options.disk_pause_ms;
    uint64_t wait_us = prng_range(&n->disk_prng, 1, 2 * pause_ms) * 1000;
    sim_at(n->cluster->sim, nemesis_now_us(n) + wait_us, next_injection, n);
}

/* Restarts a process that halted on a full disk, as an operator would. */
static void start_ended(struct nemesis *n)
{
    for (uint32_t i = 0; i < n->cluster->options.controller_count; i++) {
        struct cluster_node *node = &n->cluster->controllers[i];
        if (node->busy == 0 && !node->is_full && !node->is_broken) cluster_start(node);
    }
}

static void check_again(void *nemesis)
{
    struct nemesis *n = nemesis;
    disk_faults_prune(n);
    start_ended(n);
    sim_at(n->cluster->sim, nemesis_now_us(n) + CHECK_INTERVAL_MS * 1000, check_again, n);
}

void disk_faults_open(struct nemesis *n)
{
    n->disk_prng = sim_prng(n->cluster->sim, n->cluster->options.salt + 9100);
    if (n->cluster->options.disk_pause_ms == 0) return;
    if (!n->cluster->is_scheduled)
        sim_at(n->cluster->sim, nemesis_begin_us(n, GENERATOR_DISKS, 2000), next_injection, n);
    sim_at(n->cluster->sim, nemesis_now_us(n) + 1000 * 1000, check_again, n);
}
