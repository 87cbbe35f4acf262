/* The oracles of the requests to a bucket: [owner], [rewritten], [mixed] and [erased]. It also
 * reads the entries of the bucket's quarantine, which are statements. */
#include <string.h>

#include "broker/log_dirs/witness.h"
#include "broker/state/state.h"
#include "journal/remote/kept.h"
#include "proto/config/key_names.h"
#include "proto/config/topic_configs.h"
#include "proto/meta/meta_history.h"
#include "tests/sim/ledger/ledger_state.h"
#include "tests/sim/oracles/true_time.h"
#include "tests/sim/world/grown.h"
#include "tests/sim/world/sim_files.h"

#define SWEEP_MAX_US 5000000 /* From the listing of the entries to the last request. */

/* Returns NULL unless it is a broker. */
static const struct cluster_node *broker_of(const struct ledger *l, const struct sim_node *node)
{
    for (uint32_t i = 0; i < l->cluster_count && node != NULL; i++) {
        const struct cluster_node *n = cluster_node_of(l->clusters[i].cluster, node);
        if (n != NULL) return n->is_broker ? n : NULL;
    }
    return NULL;
}

struct cluster *buckets_sender(const struct ledger *l, const struct sim_s3 *server)
{
    const struct cluster_node *n = broker_of(l, server->sender);
    return n != NULL ? cluster_joined_by(n) : NULL;
}

/* Returns whether the metadata stem from controllers that have formed a new cluster in place of
 * `c`. That has its own directory in the bucket, and its own topics. */
static bool is_of_new_cluster(const struct ledger_cluster *c, const struct meta_image *image)
{
    return image->cluster_id[0] != '\0' && strcmp(image->cluster_id, c->id) != 0;
}

/* A copy and a restored cluster use the server of another cluster. */
static const struct sim_bucket *bucket_of(const struct cluster *c)
{
    for (uint32_t i = 0; i < c->ledger->cluster_count; i++) {
        const struct sim_s3 *server = &c->ledger->clusters[i].cluster->s3;
        if (server->sim != NULL && server->endpoint == c->s3.endpoint) return &server->bucket;
    }
    return NULL;
}

typedef void object_visit(void *arg, struct sim_object *object, int64_t end_offset);

/* Visits the data objects and pages in the manifest's own directory that exist. */
static void visit_listed(const struct sim_bucket *b, const struct manifest *m, object_visit *visit,
                         void *arg)
{
    struct object_entries data = {0};
    for (uint32_t i = 0; i < m->pages.count; i++) {
        const struct object_entry *entry = &m->pages.items[i];
        struct sim_object *page = sim_bucket_find(b, manifest_key_of(m, OBJECT_PAGE, entry).text);
        struct object_entries list = {0};
        if (page == NULL) continue;
        if (entry->origin == 0) visit(arg, page, entry->end_offset);
        bool is_intact = manifest_page_decode(m, entry, buf_slice(page->bytes), &list) == 0;
        for (uint32_t k = 0; k < list.count && is_intact; k++)
            object_entries_add(&data, &list.items[k]);
        object_entries_close(&list);
    }
    for (uint32_t i = 0; i < m->objects.count; i++) object_entries_add(&data, &m->objects.items[i]);
    for (const struct object_entry *e = data.items; e != NULL && e < data.items + data.count; e++) {
        if (e->origin != 0 || e->end_offset <= m->start) continue;
        struct sim_object *object = sim_bucket_find(b, manifest_key_of(m, OBJECT_DATA, e).text);
        if (object != NULL) visit(arg, object, e->end_offset);
    }
    object_entries_close(&data);
}

/* ---- What the harness announces. ---- */

static bool is_witness(const struct cluster_node *n)
{
    for (uint32_t k = 0; k < cluster_dir_count(n); k++) {
        char path[FS_PATH_MAX];
        (void)snprintf(path, sizeof path, "%.200s/" WITNESS_FILE, cluster_dir(n, k));
        if (!sim_files_has_written(n->node, path)) continue;

        (void)snprintf(path, sizeof path, "%.200s/meta.properties", cluster_dir(n, k));
        bool is_of_other = sim_files_has_text(n->node, path, "cluster.id=") &&
                           !sim_files_has_text(n->node, path, ledger_cluster(n->cluster)->id);
        if (!is_of_other) return true;
    }
    return false;
}

static uint32_t count_witnesses(const struct cluster *c)
{
    uint32_t count = 0;
    for (uint32_t i = 0; i < c->options.broker_count; i++) count += is_witness(&c->brokers[i]);
    return count;
}

bool ledger_has_witness(const struct cluster *c)
{
    return count_witnesses(c) > 0;
}

bool ledger_is_only_witness(const struct cluster_node *broker)
{
    return is_witness(broker) && count_witnesses(broker->cluster) == 1;
}

void ledger_needs_takeover(struct cluster *c)
{
    ledger_cluster(c)->needs_takeover = true;
}

void ledger_copy_starts(struct cluster *copy, const struct cluster *original, uint64_t generation)
{
    memcpy(ledger_cluster(copy)->id, ledger_cluster(original)->id, sizeof ledger_cluster(copy)->id);
    ledger_cluster(copy)->copied_generation = generation;
    ledger_cluster(copy)->copied_us = sim_now_us(copy->sim);
    ledger_cluster(copy)->may_adopt = ledger_cluster(original)->may_adopt;
    ledger_cluster(copy)->is_mixed = ledger_cluster(original)->is_mixed;
    ledger_cluster(copy)->recovered_us = ledger_cluster(original)->recovered_us;
    alarms_inherit(ledger_cluster(copy), ledger_cluster(original));
}

void ledger_asked_takeover(struct cluster *c, bool keeps_bucket)
{
    ledger_cluster(c)->needs_takeover = false;
    ledger_cluster(c)->may_adopt |= keeps_bucket;
}

void ledger_copies_mixed(struct cluster *c)
{
    ledger_asked_takeover(c, true);
    ledger_cluster(c)->is_mixed = true;
}

void ledger_takeover_planned(struct cluster *c, uint64_t began_us)
{
    ledger_cluster(c)->planned_us = began_us;
}

void ledger_takeover_names(struct ledger_log *log, uint64_t began_us)
{
    log->named_us = began_us;
}

/* Returns whether it is in the directory of the log's partition. */
static bool is_of_log(const struct sim_object *o, const struct ledger_log *log,
                      enum object_kind *kind, struct object_id *id)
{
    char part[32];
    struct remote_dir topic = layout_topic(&(struct remote_dir){"/"}, log->topic_id, 0);
    topic.text[strcspn(topic.text, ".")] = '\0';
    (void)snprintf(part, sizeof part, "/%d/", log->number);
    const char *at = strstr(o->key, topic.text);
    return at != NULL && strstr(at, part) != NULL && layout_parse_object(o->key, kind, id);
}

/* `o` has the name of a manifest. The caller closes `out`. */
static bool read_manifest(const struct sim_object *o, struct manifest *out)
{
    char dir[SIM_KEY_SIZE];
    (void)snprintf(dir, sizeof dir, "%.*s", (int)(strstr(o->key, "manifests/") - o->key), o->key);
    return o->bytes != NULL && !o->stays_damaged &&
           manifest_decode(buf_slice(o->bytes), dir, NULL, out) == 0;
}

/* Returns the highest end of the log's manifests that can be read. */
static int64_t readable_end(const struct sim_bucket *b, const struct ledger_log *log)
{
    int64_t end = 0;
    for (uint32_t i = 0; i < b->count; i++) {
        enum object_kind kind;
        struct object_id id;
        if (!is_of_log(b->objects[i], log, &kind, &id) || kind != OBJECT_MANIFEST) continue;

        struct manifest m = {0};
        if (read_manifest(b->objects[i], &m) && m.end > end) end = m.end;
        manifest_close(&m);
    }
    return end;
}

void ledger_excuse_unlisted(struct cluster *c)
{
    const struct ledger *l = c->ledger;
    for (uint32_t i = 0; i < l->log_count; i++) {
        const struct ledger_log *log = l->logs[i];
        if (log->rolled_us == 0 || bucket_of(log->cluster) != bucket_of(c)) continue;

        int64_t end = readable_end(bucket_of(c), log);
        for (uint32_t k = 0; k < log->count; k++) {
            struct ledger_entry *e = log->entries[k];
            bool is_forgotten =
                e->committed_us >= log->forked_us && e->committed_us <= log->rolled_us;
            if (is_forgotten && e->base_offset >= end && !copies_any_on_disk(e) &&
                copies_in_bucket(e, UINT64_MAX) == 0 && e->fault_us > 0)
                ledger_except(e, UINT16_MAX, EXCEPTION_no_witness);
        }
    }
}

/* ---- Whose objects a restore takes. ---- */

static bool ends_in_quarantine(const struct sim_bucket *b, const struct manifest *m)
{
    if (m->objects.count == 0) return false;

    const struct object_entry *last = &m->objects.items[m->objects.count - 1];
    const struct sim_object *o = sim_bucket_find(b, manifest_key_of(m, OBJECT_DATA, last).text);
    return o != NULL && o->is_last_copy && o->label->bytes != NULL;
}

/* Returns the highest name of the log's own manifests that a restore can use, and sets its end. */
static struct object_id newest_own(const struct sim_bucket *b, const struct ledger_log *log,
                                   uint64_t began_us, int64_t *end)
{
    struct object_id newest = {0}, id;
    *end = 0;
    for (uint32_t i = 0; i < b->count; i++) {
        const struct sim_object *o = b->objects[i];
        enum object_kind kind;
        if (o->written_for != log->cluster || o->created_us >= began_us) continue;
        if (!is_of_log(o, log, &kind, &id) || kind != OBJECT_MANIFEST) continue;
        if (object_id_compare(id, newest) <= 0 || o->damage_read_us >= began_us) continue;

        struct manifest m = {0};
        if (read_manifest(o, &m) && !ends_in_quarantine(b, &m)) {
            newest = id;
            *end = m.end;
        }
        manifest_close(&m);
    }
    return newest;
}

int64_t buckets_outranked_from(const struct ledger_log *log, const struct cluster *other,
                               uint64_t began_us)
{
    const struct sim_bucket *b = bucket_of(log->cluster);
    int64_t own_end, from = LEDGER_NO_END;
    struct object_id own = newest_own(b, log, began_us, &own_end);
    for (uint32_t i = 0; i < b->count; i++) {
        enum object_kind kind;
        struct object_id id;
        const struct sim_object *o = b->objects[i];
        if (o->written_for != other || !is_of_log(o, log, &kind, &id)) continue;
        if (object_id_compare(id, own) <= 0) continue;
        if (kind == OBJECT_MANIFEST) return 0;
        from = own_end; /* With --accept-loss, unlisted objects continue the manifest. */
    }
    return from;
}

/* ---- [owner] ---- */

static bool has_joined_new_cluster(const struct ledger_cluster *c, const struct cluster_node *n)
{
    for (uint32_t i = 0; i < n->cluster->options.shard_count; i++) {
        const struct shard *s = n->broker.shards[i];
        if (s != NULL && is_of_new_cluster(c, &s->image)) return true;
    }
    return false;
}

void buckets_on_change(void *ledger, const struct sim_node *node, const char *method,
                       const char *key)
{
    const struct cluster_node *n = broker_of(ledger, node);
    if (n == NULL) return;

    struct cluster *c = cluster_joined_by(n);
    const struct ledger_cluster *own = ledger_cluster(c);
    if (!own->needs_takeover || ledger_has_witness(c)) return;
    if (has_joined_new_cluster(own, n) && strstr(key, own->id) == NULL) return;

    sim_violation(c->sim,
                  "[owner] %s sends %s /%s, but its cluster has started from copies of files, and "
                  "has had no takeover",
                  sim_node_name(n->node), method, key);
}

/* ---- Committed manifests: [mixed] ---- */

/* Returns whether it was written in a history that `c` has not had. */
static bool is_foreign(const struct cluster *c, const struct sim_object *object)
{
    const struct ledger_cluster *own = ledger_cluster(c);
    const struct cluster_node *writer = broker_of(c->ledger, object->writer);
    if (writer == NULL) return false;
    if (writer->cluster != c) return object->created_us > own->copied_us;
    return object->created_us > own->saved_us && object->created_us <= own->restored_us;
}

struct following {
    struct ledger_log *log;
    const struct meta_image *image;
    bool may_adopt;
    bool lacks_fork;                    /* An adoption would have left one. */
    const struct cluster *adopted_from; /* Another one that has written a newly listed object, */
    int64_t adopted_end;                /* and where the last of those ends. */
};

static struct listed_object *find_listed(const struct ledger_log *log,
                                         const struct sim_object *object)
{
    for (uint32_t i = log->listed_count; i-- > 0;) {
        if (log->listed[i].object == object) return &log->listed[i];
    }
    return NULL;
}

bool buckets_has_listed(const struct ledger_log *log, const struct sim_object *object)
{
    return find_listed(log, object) != NULL;
}

void buckets_note_given_up(const struct ledger_log *copy)
{
    for (uint32_t i = 0; i < copy->parent->listed_count; i++) {
        const struct listed_object *o = &copy->parent->listed[i];
        if (o->is_listed || buckets_has_listed(copy, o->object)) continue;
        struct sim_object *own = sim_bucket_find(&copy->cluster->s3.bucket, o->object->key);
        if (own != NULL) own->was_given_up = true;
    }
}

static void note_adopted(struct following *f, const struct sim_object *object, int64_t end_offset)
{
    const struct cluster_node *writer =
        broker_of(f->log->ledger, object->writer != NULL ? object->writer : object->source_writer);
    if (writer == NULL || writer->cluster == f->log->cluster) return;
    if (end_offset <= f->adopted_end) return;

    f->adopted_from = writer->cluster;
    f->adopted_end = end_offset;
}

struct sought_object {
    const struct sim_object *object;
    bool is_found;
};

static void note_sought(void *sought, struct sim_object *object, int64_t end_offset)
{
    (void)end_offset;
    struct sought_object *s = sought;
    s->is_found |= object == s->object;
}

/* Returns whether the original has listed it at a position that the metadata of its copy have. The
 * copy's own leader could have stored the same manifest, and failed before the commit. */
static bool excuse_shared_position(const struct following *f, const struct sim_object *object,
                                   int64_t end_offset)
{
    const struct ledger_log *log = f->log;
    if (ledger_cluster(log->cluster)->copied_us == 0) return false;

    const struct sim_bucket *b = bucket_of(log->cluster);
    struct excused what = {log->cluster, log->topic, log->number, .to = end_offset};
    struct sought_object sought = {.object = object};
    for (uint32_t i = 0; i < b->count && !sought.is_found; i++) {
        const struct sim_object *o = b->objects[i];
        enum object_kind kind;
        struct object_id id;
        if (o->written_for == NULL || o->written_for == log->cluster) continue;
        if (!is_of_log(o, log, &kind, &id) || kind != OBJECT_MANIFEST) continue;

        struct manifest m = {0};
        if (read_manifest(o, &m) && meta_relation_to(f->image, &m.position) == META_CONTAINS)
            visit_listed(b, &m, note_sought, &sought);
        what.from = m.start;
        manifest_close(&m);
    }
    return sought.is_found && exception_use(EXCEPTION_shared_position, what);
}

static void note_listed(void *following, struct sim_object *object, int64_t end_offset)
{
    struct following *f = following;
    struct ledger_log *log = f->log;
    struct listed_object *known = find_listed(log, object);
    if (known == NULL) {
        log->listed =
            grown32(log->listed, log->listed_count, &log->listed_capacity, sizeof log->listed[0]);
        known = &log->listed[log->listed_count++];
        *known = (struct listed_object){.object = object};
    }
    known->is_listed = true;
    /* After a restore from files, the log knows the objects of the history that it has left. */
    if (known->was_listed) return;
    if (f->may_adopt && !f->lacks_fork) {
        note_adopted(f, object, end_offset);
        return;
    }
    if (!is_foreign(log->cluster, object)) return;
    if (excuse_shared_position(f, object, end_offset)) {
        note_adopted(f, object, end_offset);
        return;
    }
    sim_violation(log->ledger->sim,
                  "[mixed] %s%s-%d commits the offsets below %lld in %s, which another copy of the "
                  "cluster has written, without %s",
                  log->cluster->options.prefix, log->topic, log->number, (long long)end_offset,
                  object->key, f->may_adopt ? "a fork" : "`takeover --keep bucket`");
}

/* The leader writes a manifest of its own for an adoption. If that lists no object of the other
 * cluster, only its start shows whose deletions it has adopted. */
static void note_adopted_start(struct following *f, int64_t start)
{
    if (!f->may_adopt || f->lacks_fork) return;

    const struct sim_bucket *b = bucket_of(f->log->cluster);
    for (uint32_t i = 0; i < b->count && f->adopted_from == NULL; i++) {
        const struct sim_object *o = b->objects[i];
        enum object_kind kind;
        struct object_id id;
        if (o->written_for == NULL || o->written_for == f->log->cluster) continue;
        if (!is_of_log(o, f->log, &kind, &id) || kind != OBJECT_MANIFEST) continue;

        struct manifest m = {0};
        if (read_manifest(o, &m) && m.start == start) note_adopted(f, o, start);
        manifest_close(&m);
    }
}

static struct following following_of(struct ledger_log *log, const struct meta_image *image)
{
    const struct ledger_cluster *c = ledger_cluster(log->cluster);
    /* After a recovery, the manifest of a clone can pass as the cluster's own. */
    if (c->is_mixed || meta_last_recovery(image) != NULL)
        return (struct following){.log = log, .image = image, .may_adopt = true};

    struct following f = {
        .log = log, .image = image, .may_adopt = c->may_adopt, .lacks_fork = c->has_histories};
    const struct histories h =
        meta_histories(meta_partition_find(image, log->topic_id, log->number));
    for (uint32_t i = 0; i < h.count; i++) f.lacks_fork &= h.list[i].cause != HISTORY_ADOPTION;
    return f;
}

/* `tier` is NULL if the partition has no manifest of its own. */
static void follow_manifest(struct ledger_log *log, const struct meta_image *image,
                            const struct meta_tier *tier)
{
    struct object_id id = tier != NULL ? tier->manifest : (struct object_id){0};
    if (object_id_compare(id, log->manifest) == 0) return;

    log->manifest = id;
    for (uint32_t i = 0; i < log->listed_count; i++) {
        log->listed[i].was_listed = log->listed[i].is_listed;
        log->listed[i].is_listed = false;
    }
    if (tier != NULL) {
        const struct sim_bucket *b = bucket_of(log->cluster);
        struct remote_dir dir = layout_cluster(image->cluster_id, image->bucket_id);
        dir = layout_topic(&dir, log->topic_id,
                           meta_topic_by_id(image, log->topic_id)->created_index);
        dir = layout_partition(&dir, log->number);
        const struct sim_object *stored =
            sim_bucket_find(b, layout_object(dir.text, OBJECT_MANIFEST, id).text);
        struct following f = following_of(log, image);
        struct manifest m = {0};
        if (stored != NULL && manifest_decode(buf_slice(stored->bytes), dir.text, tier, &m) == 0)
            visit_listed(b, &m, note_listed, &f);
        if (m.start > 0) note_adopted_start(&f, m.start);
        if (f.adopted_from != NULL)
            asked_follow_adoption(log, f.adopted_from, m.start, f.adopted_end);
        manifest_close(&m);
    }
    /* Older metadata may list an object again. Its delay has begun all the same. */
    for (uint32_t i = 0; i < log->listed_count; i++) {
        struct listed_object *o = &log->listed[i];
        if (!o->is_listed && o->given_up_us == 0) o->given_up_us = sim_now_us(log->ledger->sim);
    }
}

void buckets_follow_metadata(struct ledger_cluster *c, const struct meta_image *image)
{
    const struct ledger *l = c->cluster->ledger;
    if (image->bucket_id == 0 || image->index == c->manifests_index) return;
    if (bucket_of(c->cluster) == NULL) return;

    c->manifests_index = image->index;
    bool is_new = is_of_new_cluster(c, image);
    if (!is_new)
        c->has_histories = meta_feature_level(image, META_FEATURE_METADATA) >= META_LEVEL_HISTORY;
    int64_t delete_delay_ms = cluster_config_number(image, REMOTE_DELETE_DELAY);
    for (uint32_t i = 0; i < l->log_count; i++) {
        struct ledger_log *log = l->logs[i];
        if (log->cluster != c->cluster) continue;
        const struct meta_partition *p = meta_partition_find(image, log->topic_id, log->number);
        if (is_new && p == NULL) continue;

        log->delete_delay_ms = delete_delay_ms;
        if (log->borrows_objects && image->generation.number > c->copied_generation)
            log->has_owned_bucket = true;
        const struct meta_tier *tier = p != NULL ? p->tier : NULL;
        bool is_own = tier != NULL && tier->manifest_size > 0 && tier->origin[0] == '\0';
        follow_manifest(log, image, is_own ? tier : NULL);
    }
}

/* ---- Entries, and [rewritten] ---- */

struct stored_entry {
    const struct sim_object *label;
    const struct kept_entry *entry;
};

static void note_kept(void *stored, struct sim_object *object, int64_t end_offset)
{
    const struct stored_entry *s = stored;
    if (object->is_last_copy && object->label->bytes != NULL) return;

    object->label = s->label;
    object->is_last_copy = s->entry->is_last_copy && end_offset > s->entry->common_end;
}

/* The dry run must have found each manifest of another cluster that was there. */
static void check_planned(const struct ledger_log *log, const struct kept_name *name,
                          const struct kept_entry *e)
{
    const struct cluster *c = log->cluster;
    uint64_t planned_us = ledger_cluster(c)->planned_us;
    if (planned_us == 0 || log->named_us == planned_us || e->reason != KEPT_OTHER_CLUSTER) return;

    struct remote_key key = layout_object(e->manifest.dir.text, OBJECT_MANIFEST, name->id);
    const struct sim_object *manifest = sim_bucket_find(bucket_of(c), key.text);
    if (manifest == NULL || manifest->created_us >= planned_us || !is_foreign(c, manifest)) return;
    sim_violation(c->sim,
                  "[command] the takeover sets %s aside, but its dry run has not named %s-%d",
                  key.text, log->topic, log->number);
}

/* `jackdaw quarantine` lists the entry with its partition and offsets. */
static void state_entry(struct cluster *c, const struct kept_name *name, const struct kept_entry *e)
{
    int64_t from = e->common_end > e->manifest.start ? e->common_end : e->manifest.start;
    bool is_of_mistake = e->reason == KEPT_OTHER_CLUSTER || e->reason == KEPT_REPLACED ||
                         e->reason == KEPT_UNLISTED || e->reason == KEPT_UNCLAIMED;
    bool counts = e->reason == KEPT_REWIND || (is_of_mistake && c->is_past_guarantees);
    if (!counts || from >= e->manifest.end) return;

    for (uint32_t i = 0; i < c->ledger->log_count; i++) {
        const struct ledger_log *log = c->ledger->logs[i];
        if (log->cluster != c || log->number != name->partition) continue;
        if (!uuid_equal(log->topic_id, name->topic_id)) continue;
        check_planned(log, name, e);
        ledger_reported(c, log->topic, log->number, from, e->manifest.end);
    }
}

/* Two copies of a cluster may use the same epoch at the same time, so only the nonce counts. */
static void check_nonce(const struct cluster *c, const struct sim_bucket *b, const char *key,
                        uint64_t nonce)
{
    const struct ledger_cluster *own = ledger_cluster(c);
    if (!own->has_histories || own->is_mixed || (own->copied_us == 0 && own->restored_us == 0))
        return;

    char prefix[SIM_KEY_SIZE];
    (void)snprintf(prefix, sizeof prefix, "%.*s/", (int)(strrchr(key, '/') - key), key);
    for (uint32_t i = sim_bucket_seek(b, prefix); i < b->count; i++) {
        const struct sim_object *o = b->objects[i];
        enum object_kind kind;
        struct object_id id;
        if (strncmp(o->key, prefix, strlen(prefix)) != 0) break;
        if (!layout_parse_object(o->key, &kind, &id) || id.nonce != nonce) continue;
        if (strcmp(o->key, key) == 0 || !is_foreign(c, o)) continue;
        sim_violation(c->sim,
                      "[rewritten] %s has the nonce of %s, which another copy of the cluster has "
                      "written",
                      key, o->key + strlen(prefix));
    }
}

void buckets_on_stored(void *ledger, const struct sim_s3 *server, const struct sim_object *object,
                       bool was_different)
{
    struct ledger *l = ledger;
    struct cluster *sender = buckets_sender(l, server);
    enum object_kind kind;
    struct object_id id;
    struct kept_name name;
    if (strstr(object->key, "/quarantine/") == NULL) {
        /* A repeated `jackdaw restore` writes its own manifests again. */
        if (sender == NULL || !layout_parse_object(object->key, &kind, &id)) return;
        if (object->written_for == NULL)
            sim_bucket_find(&server->bucket, object->key)->written_for = sender;
        if (was_different && !object->is_replaced_by_fault)
            sim_violation(l->sim, "[rewritten] %s gets a second content", object->key);
        if (server->late_sent_us == 0) check_nonce(sender, &server->bucket, object->key, id.nonce);
        return;
    }
    if (!kept_parse_key(object->key, &name) || name.is_dropped) return;

    struct kept_entry entry = {0};
    if (kept_decode(buf_slice(object->bytes), &entry) != 0)
        sim_violation(l->sim, "[bucket] the entry %s cannot be decoded", object->key);
    else
        visit_listed(&server->bucket, &entry.manifest, note_kept,
                     &(struct stored_entry){object, &entry});
    if (sender != NULL && name.partition >= 0) state_entry(sender, &name, &entry);
    kept_entry_close(&entry);
}

/* ---- [erased] ---- */

static void check_delay(const struct ledger_log *log, const struct listed_object *o)
{
    const struct cluster *c = log->cluster;
    int64_t delay_ms = log->delete_delay_ms;
    int64_t left_ms = true_time_period_left_ms(c, o->given_up_us, (uint64_t)delay_ms);
    struct excused what = {c, o->object->key, .number = -1};
    if (left_ms <= 0 || true_time_excuses(PERIOD_GUARDED, o->given_up_us, left_ms, what)) return;

    sim_violation(c->sim,
                  "[erased] %s is deleted, but %s%s-%d has given it up only at %llu ms, and the "
                  "delay is %lld ms",
                  o->object->key, c->options.prefix, log->topic, log->number,
                  (unsigned long long)(o->given_up_us / 1000), (long long)delay_ms);
}

/* A command that deletes records may also free the objects of an entry, in any cluster. */
static bool must_keep_entry(const struct ledger *l, const struct sim_object *label)
{
    struct kept_name name;
    bool is_followed = false;
    if (!kept_parse_key(label->key, &name)) return false;

    for (uint32_t i = 0; i < l->log_count; i++) {
        const struct ledger_log *log = l->logs[i];
        if (log->number != name.partition || !uuid_equal(log->topic_id, name.topic_id)) continue;
        if (log->trim_us > 0 || log->is_deleted || log->topic[0] == 'v') return false;
        if (asked_untier(log)) return false;
        is_followed = true;
    }
    return is_followed;
}

void buckets_before_deletion(struct ledger *l, const struct sim_s3 *server,
                             const struct sim_object *object)
{
    const struct cluster *sender = buckets_sender(l, server);
    const struct sim_object *label = object->label;
    uint64_t sent_us = server->late_sent_us > 0 ? server->late_sent_us : sim_now_us(l->sim);
    if (object->is_last_copy && label->bytes != NULL &&
        label->created_us + SWEEP_MAX_US < sent_us && must_keep_entry(l, label))
        sim_violation(l->sim, "[erased] %s is deleted, but is a last copy in %s", object->key,
                      label->key);
    /* The time of an entry counts instead. */
    if (label != NULL) return;

    for (uint32_t i = 0; i < l->log_count; i++) {
        const struct ledger_log *log = l->logs[i];
        const struct listed_object *o = log->cluster == sender ? find_listed(log, object) : NULL;
        if (o != NULL && o->given_up_us > 0) check_delay(log, o);
    }
}
