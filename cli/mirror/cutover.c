#include "cli/mirror/cutover.h"

#include <stdlib.h>
#include <string.h>

#include "cli/base/clock.h"
#include "cli/mirror/check/queries.h"
#include "cli/mirror/control.h"
#include "cli/mirror/gaps.h"
#include "cli/mirror/release.h"
#include "cli/mirror/show.h"
#include "proto/config/schema_keys.h"
#include "proto/mirror/cancellation.h"
#include "proto/msg/node/call_registry.h"

#define TRANSACTIONS_SHOWN_MAX 20

bool cutover_takes(const struct cutover *x, const struct copied_topic *t)
{
    if (x->leaves_stopped && t->state == MIRROR_STOPPED) return false;
    return t->state != MIRROR_PROMOTED && control_selects(x->command, t->name);
}

int cutover_refresh(struct cutover *x)
{
    struct mirror_command *c = x->command;
    if (!control_read(c, &x->mirrors, true)) return command_fail_at(c, &c->here);
    return control_check_topics(c, &x->mirrors);
}

int cutover_open(struct cutover *x, struct mirror_command *c)
{
    *x = (struct cutover){.command = c};
    x->result = json_pack("{s:b}", "finished", false);
    control_note(c, "nothing was promoted");
    return cutover_refresh(x);
}

static json_t *result_json(const struct cutover *x)
{
    json_t *aborted = json_array();
    for (size_t i = 0; i < x->aborted.count; i++) {
        const struct open_transaction *t = &x->aborted.items[i];
        json_array_append_new(aborted,
                              json_pack("{s:s, s:i, s:o, s:I}", "topic", t->topic, "partition",
                                        t->partition, "producer_id", known_json(t->producer_id),
                                        "start_offset", (json_int_t)t->start_offset));
    }
    json_t *result =
        json_pack("{s:o, s:I, s:o}", "topics", names_json(x->topics), "partition_count",
                  (json_int_t)x->partition_count, "aborted_transactions", aborted);
    json_object_set_new(result, "registry_refuses_changes", json_boolean(x->locks_registry));
    json_object_update(result, x->result);
    return result;
}

void cutover_close(struct cutover *x)
{
    control_note(x->command, NULL);
    if (x->is_applied) control_print(x->command, result_json(x));
    json_decref(x->result);
    mirrors_close(&x->mirrors);
    *x = (struct cutover){0};
}

static bool read_metadata(const struct cutover *x, struct metadata *l)
{
    struct strings names = {0};
    for (size_t i = 0; i < x->mirrors.topic_count; i++) {
        if (cutover_takes(x, &x->mirrors.topics[i])) strings_add(&names, x->mirrors.topics[i].name);
    }
    bool is_read = metadata_read_brief(l, &x->command->here, &names);
    strings_close(&names);
    return is_read;
}

/* ---- Open transactions. ---- */

static void add_transaction(struct cutover *x, const struct partition_info *p, int64_t producer_id,
                            int64_t offset)
{
    struct pool *pool = x->command->pool;
    const char *topic = pool_text(pool, slice_of_text(p->topic->name));
    *POOL_ADD(pool, x->aborted) = (struct open_transaction){topic, p->number, producer_id, offset};
}

static void on_transaction(void *context, const struct partition_info *p,
                           const struct describe_producers_response_producer *producer)
{
    add_transaction(context, p, producer->producer_id, producer->current_txn_start_offset);
}

static int compare_transactions(const void *a, const void *b)
{
    const struct open_transaction *x = a, *y = b;
    int order = strcmp(x->topic, y->topic);
    if (order == 0) order = ORDER(x->partition, y->partition);
    return order != 0 ? order : ORDER(x->start_offset, y->start_offset);
}

/* Returns the first offset of a partition's oldest open transaction. -1: there is none. */
static int64_t open_offset(const struct cutover *x, const struct partition_info *p)
{
    const struct copied_topic *t = mirrors_topic(&x->mirrors, p->topic->name);
    if (p->number >= t->partition_count) return -1;

    const struct mirrored_partition *s = &t->partitions[p->number].status;
    return s->stable_offset < s->end_offset ? s->stable_offset : -1;
}

/* Without the right to read a topic, only its oldest transaction is known. */
static void list_transactions(struct cutover *x, struct metadata *m)
{
    bool *is_open = pool_take(&m->pool, m->partition_count, sizeof *is_open);
    EACH_PARTITION (m, p) is_open[metadata_index(m, p)] = open_offset(x, p) >= 0;
    (void)query_transactions(m, &x->command->here, is_open, on_transaction, x, 0);
    EACH_PARTITION (m, p) {
        if (is_open[metadata_index(m, p)]) add_transaction(x, p, -1, open_offset(x, p));
    }
    LIST_SORT(x->aborted, compare_transactions);
}

static void say_transactions(const struct cutover *x)
{
    const struct mirror_command *c = x->command;
    size_t count = x->aborted.count;
    for (size_t i = 0; i < count && i < TRANSACTIONS_SHOWN_MAX; i++) {
        const struct open_transaction *t = &x->aborted.items[i];
        char producer[VALUE_TEXT_SIZE];
        control_say(c, "%s an open transaction: %s-%d from offset %lld, producer %s",
                    c->dry_run ? "would abort" : "aborted", t->topic, t->partition,
                    (long long)t->start_offset, number_cell(t->producer_id, producer));
    }
    if (count > TRANSACTIONS_SHOWN_MAX)
        control_say(c, "and %zu more; --json lists all", count - TRANSACTIONS_SHOWN_MAX);
}

/* ---- The promotion. ---- */

/* The history forks at these ends. The controller also lowers the group offsets that are above the
 * end of an incomplete new copy. */
static struct alter_mirror_partition_array ends_of(struct pool *pool, const struct copied_topic *t)
{
    struct alter_mirror_partition *ends = pool_take(pool, (size_t)t->partition_count, sizeof *ends);
    int32_t count = t->partition_count <= MIRROR_ITEMS_MAX ? t->partition_count : 0;
    for (int32_t i = 0; i < count; i++) {
        const struct mirrored_partition *s = &t->partitions[i].status;
        ends[i] = (struct alter_mirror_partition){.partition = i,
                                                  .leader_epoch =
                                                      s->leader_epoch > 0 ? s->leader_epoch : -1,
                                                  .offset = s->end_offset};
    }
    return (struct alter_mirror_partition_array){ends, count};
}

/* An earlier release would give the source's next IDs again, unless the request has this key. */
static void maybe_lock_registry(struct cutover *x, struct alter_mirror_topic *topic)
{
    struct release release = {0};
    if (!x->may_lack_records || !slice_equal(topic->name, slice_of_text(SCHEMAS_TOPIC))) return;

    POOL_ADD(x->command->pool, topic->configs)->key = slice_of_text(TOPIC_REGISTRY_LOSS);
    x->locks_registry = release_read(&release, &x->command->here) && release.has_earlier_node;
    admin_forget(&x->command->here);
}

static void maybe_add_condition(struct cutover *x, struct alter_mirror_topic *topic,
                                const struct copied_topic *t)
{
    struct pool *pool = x->command->pool;
    if (!x->is_cancellable) return;

    /* A value from after the fence could be that of a cancellation. */
    const char *since = pairs_get(x->command->fenced, t->name);
    if (since == NULL) since = pool_format(pool, "%lld", (long long)t->since_ms);
    *POOL_ADD(pool, topic->configs) =
        (struct mirror_setting_entry){slice_of_text(MIRROR_IF_SINCE), slice_of_text(since)};
}

int cutover_apply(struct cutover *x)
{
    struct mirror_command *c = x->command;
    struct metadata l = {0};
    if (!read_metadata(x, &l)) return command_fail_at(c, &c->here);
    list_transactions(x, &l);
    metadata_close(&l);

    struct alter_mirror_topic *topics = pool_take(c->pool, x->mirrors.topic_count, sizeof *topics);
    struct alter_mirror_request request = {
        .action = MIRROR_PROMOTE, .mirror_id = x->mirrors.items[0].id, .topics = {topics, 0}};
    for (size_t i = 0; i < x->mirrors.topic_count; i++) {
        const struct copied_topic *t = &x->mirrors.topics[i];
        if (!cutover_takes(x, t)) continue;
        gaps_say_promoted(c, t);
        x->partition_count += t->partition_count;
        topics[request.topics.count] =
            (struct alter_mirror_topic){.name = slice_of_text(t->name),
                                        .topic_id = t->id,
                                        .partition_count = t->partition_count,
                                        .partitions = ends_of(c->pool, t),
                                        .ends_cut = c->accepts_missing};
        maybe_lock_registry(x, &topics[request.topics.count]);
        maybe_add_condition(x, &topics[request.topics.count++], t);
        names_append(c->pool, &x->topics, t->name);
    }
    if (!c->dry_run) control_note(c, "topics may be promoted; repeat the command");
    x->is_applied = request.topics.count == 0 || control_alter(c, request);
    if (x->is_applied) return EXIT_OK;
    return command_fail(c, "%s; `jackdaw mirror describe %s` shows which topics are promoted",
                        c->here.cause, c->name);
}

/* Leaders report only mirrored partitions. This also covers topics that the user may not describe.
 */
static bool is_still_mirrored(const struct copied_topic *t)
{
    for (int32_t i = 0; i < t->partition_count; i++) {
        if (t->partitions[i].leader >= 0) return true;
    }
    return t->state != MIRROR_PROMOTED;
}

/* A broker that has applied the promotion names the new leader epochs. A leader accepts such an
 * epoch only when it has applied it, too. */
static bool are_writable(const struct cutover *x)
{
    struct mirror_command *c = x->command;
    struct mirrors m = {0};
    bool is_ready = control_read(c, &m, true);
    for (size_t i = 0; i < m.topic_count && is_ready; i++) {
        const struct copied_topic *old = mirrors_topic(&x->mirrors, m.topics[i].name);
        if (old != NULL && cutover_takes(x, old) && is_still_mirrored(&m.topics[i]))
            is_ready = admin_fail(&c->here, KAFKA_REQUEST_TIMED_OUT,
                                  "a broker has not applied the promotion of %s", old->name);
    }
    mirrors_close(&m);

    struct metadata l = {0};
    if (!is_ready || !read_metadata(x, &l)) return false;
    int64_t *stable = pool_take(&l.pool, l.partition_count, sizeof *stable);
    is_ready = leaders_offsets(&l, &c->here, POSITION_STABLE, NULL, stable, 0);
    for (size_t i = 0; i < l.partition_count && is_ready; i++) {
        if (stable[i] <= open_offset(x, &l.partitions[i]))
            is_ready = admin_fail(&c->here, KAFKA_REQUEST_TIMED_OUT,
                                  "%s-%d has not aborted its open transactions",
                                  l.partitions[i].topic->name, l.partitions[i].number);
    }
    metadata_close(&l);
    return is_ready;
}

int cutover_wait(struct cutover *x)
{
    struct mirror_command *c = x->command;
    long long count = x->topics.count, partitions = x->partition_count;
    struct waiting w = {0};
    bool is_ready = true;
    c->end_ms = clock_ms() + control_left_ms(c);
    for (uint64_t pause_ms = APPLY_POLL_MS; !c->dry_run && is_ready; pause_ms += pause_ms < 500) {
        if (are_writable(x)) break;
        is_ready = !c->here.is_final && waiting_on(&w, c, copy_text(c->here.cause), pause_ms);
    }
    free(w.reason);

    if (count > 0)
        control_say(c, "%s %lld topic%s with %lld partition%s: %s",
                    c->dry_run ? "dry run: would promote" : "promoted", count, plural(count),
                    partitions, plural(partitions), names_text(c->pool, x->topics));
    else if (c->names.count > 0 || x->mirrors.items[0].is_promoted)
        control_say(c, "the topics are already promoted");
    say_transactions(x);
    if (x->locks_registry)
        control_say(c,
                    "the schema registry of an earlier release %s changes, because " SCHEMAS_TOPIC
                    " may lack IDs that the source has given. Upgrade the nodes, or run "
                    "`jackdaw schemas mode --set READWRITE --ids-above N`, where N is above all "
                    "IDs of the source",
                    c->dry_run ? "would refuse" : "refuses");
    if (is_ready) return EXIT_OK;
    return command_fail(c, "the topics are promoted, but not all accept writes yet: %s",
                        c->here.cause);
}

int cutover_finish(struct cutover *x)
{
    struct mirror_command *c = x->command;
    if (c->names.count > 0 || c->dry_run) return EXIT_OK;

    struct alter_mirror_request request = {.action = MIRROR_FINISH,
                                           .mirror_id = x->mirrors.items[0].id};
    if (!control_alter(c, request))
        return command_fail(c,
                            "the topics are promoted, but the mirror still runs: %s; repeat the "
                            "command",
                            c->here.cause);
    json_object_set_new(x->result, "finished", json_true());
    if (c->steps == NULL) /* The next switch needs its patterns and its login. */
        control_say(c, "mirror %s has ended; `jackdaw mirror delete %s` removes it", c->name,
                    c->name);
    return EXIT_OK;
}
