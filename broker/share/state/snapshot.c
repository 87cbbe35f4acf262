#include "broker/share/state/snapshot.h"

#include "broker/coordinator/owned_slice.h"
#include "common/base/canary.h"
#include "common/base/grow.h"
#include "common/base/min_max.h"
#include "proto/kafka/kafka_codec.h"
#include "proto/kafka/kafka_errors.h"
#include "proto/msg/share/share_leader_data.h"

#define VALUE_VERSION 0

static const struct kafka_version KEY = {0, false}, VALUE = {VALUE_VERSION, true};

/* ---- Batches ---- */

/* Of two states of a record, the one with the higher rank is the later. */
static int32_t rank_of(const struct share_state_batch *b)
{
    int32_t progress = b->delivery_state == SHARE_ARCHIVING ? 1 : 0;
    if (b->delivery_state == SHARE_ACKNOWLEDGED || b->delivery_state == SHARE_ARCHIVED)
        progress = 2;
    return progress << 24 | b->delivery_count << 8 | b->delivery_state;
}

static bool are_valid(struct share_state_batch_array batches)
{
    const struct share_state_batch *b = batches.items;
    for (int32_t i = 0; i < batches.count; i++) {
        if (b[i].first_offset < 0 || b[i].first_offset > b[i].last_offset ||
            b[i].last_offset == INT64_MAX || b[i].delivery_count < 0 ||
            b[i].delivery_state < SHARE_AVAILABLE || b[i].delivery_state > SHARE_ARCHIVED)
            return false;
    }
    return batches.count <= SNAPSHOT_BATCHES_MAX;
}

static void append(struct share_state_batch_array *out, struct share_state_batch b)
{
    struct share_state_batch *items = out->items;
    struct share_state_batch *last = out->count > 0 ? &items[out->count - 1] : NULL;
    if (last != NULL && last->last_offset + 1 == b.first_offset && rank_of(last) == rank_of(&b)) {
        last->last_offset = b.last_offset;
    } else {
        items[out->count++] = b;
    }
}

/* Drops the batches that end before `at`. Returns the first that remains, or NULL. */
static const struct share_state_batch *first_from(struct share_state_batch_array *list, int64_t at)
{
    struct share_state_batch *b = list->items;
    for (; list->count > 0 && b->last_offset < at; list->count--) list->items = ++b;
    return list->count > 0 ? b : NULL;
}

/* Returns the later state of each offset from `at` on, on the heap. Both lists are sorted. */
static struct share_state_batch_array merge_sorted(struct share_state_batch_array one,
                                                   struct share_state_batch_array other, int64_t at)
{
    size_t count_max = 2 * ((size_t)one.count + (size_t)other.count);
    struct share_state_batch_array out = {
        malloc((count_max + 1) * sizeof(struct share_state_batch)), 0};
    CHECK(out.items != NULL);
    for (;;) {
        const struct share_state_batch *a = first_from(&one, at), *b = first_from(&other, at);
        if (a == NULL && b == NULL) break;
        if (a == NULL || (b != NULL && b->first_offset < a->first_offset)) {
            const struct share_state_batch *first = b;
            b = a;
            a = first;
        }
        at = higher(at, a->first_offset);
        bool overlaps = b != NULL && b->first_offset <= at;
        struct share_state_batch next = overlaps && rank_of(b) > rank_of(a) ? *b : *a;
        int64_t other_last = b == NULL  ? INT64_MAX
                             : overlaps ? b->last_offset
                                        : b->first_offset - 1;
        next.first_offset = at;
        next.last_offset = a->last_offset < other_last ? a->last_offset : other_last;
        append(&out, next);
        at = next.last_offset + 1;
    }
    CHECK((size_t)out.count <= count_max);
    out.items = grow_exactly(out.items, (size_t)out.count + 1, sizeof(struct share_state_batch));
    return out;
}

/* The same, but `batches` may overlap and have any order. */
static struct share_state_batch_array merge(struct share_state_batch_array sorted,
                                            struct share_state_batch_array batches, int64_t at)
{
    struct share_state_batch *b = batches.items;
    int32_t i = 1;
    while (i < batches.count && b[i - 1].last_offset < b[i].first_offset) i++;
    if (i >= batches.count) return merge_sorted(sorted, batches, at);

    int32_t half = batches.count / 2;
    struct share_state_batch_array low =
        merge((struct share_state_batch_array){0}, (struct share_state_batch_array){b, half}, at);
    struct share_state_batch_array high =
        merge((struct share_state_batch_array){0},
              (struct share_state_batch_array){b + half, batches.count - half}, at);
    struct share_state_batch_array both = merge_sorted(low, high, at);
    struct share_state_batch_array out = merge_sorted(sorted, both, at);
    free(low.items);
    free(high.items);
    free(both.items);
    return out;
}

/* False: the result would have too many batches, and nothing has changed. */
static bool apply_batches(struct share_snapshot *s, struct share_state_batch_array batches,
                          int64_t start_offset)
{
    struct share_state_batch_array merged = merge(s->state_batches, batches, start_offset);
    if (merged.count > SNAPSHOT_BATCHES_MAX) {
        free(merged.items);
        return false;
    }
    free(s->state_batches.items);
    s->state_batches = merged;
    s->start_offset = start_offset;
    return true;
}

/* ---- Changes ---- */

enum write_order { WRITE_IS_OLDER, WRITE_FOLLOWS, WRITE_TRUNCATES };

static enum write_order order_of(struct slice data, struct slice stored, struct arena scratch)
{
    struct share_leader_data a, b;
    if (data.data == NULL || stored.data == NULL || slice_equal(data, stored) ||
        kafka_decode(&schema_share_leader_data, VALUE, data, &scratch, &a) != 0 ||
        kafka_decode(&schema_share_leader_data, VALUE, stored, &scratch, &b) != 0)
        return WRITE_FOLLOWS;
    if (a.truncation_count > b.truncation_count) return WRITE_TRUNCATES;
    if (a.letters.version != b.letters.version)
        return a.letters.version < b.letters.version ? WRITE_IS_OLDER : WRITE_FOLLOWS;
    bool is_older = a.redelivered_count < b.redelivered_count || a.dead_count < b.dead_count ||
                    a.log_end < b.log_end ||
                    (a.write_number > 0 && a.write_number < b.write_number);
    return is_older ? WRITE_IS_OLDER : WRITE_FOLLOWS;
}

struct state_error snapshot_write(struct share_snapshot *s, const struct share_write_partition *w,
                                  struct arena scratch)
{
    if (w->leader_epoch < s->leader_epoch && !CANARY(share_no_fence))
        return (struct state_error){KAFKA_FENCED_LEADER_EPOCH, NULL};
    /* A higher epoch belongs to a state that was deleted, and so does data that nobody has read. */
    if (w->state_epoch != s->state_epoch || (s->leader_epoch < 0 && w->leader_data.data != NULL))
        return (struct state_error){KAFKA_FENCED_STATE_EPOCH, NULL};
    if (!are_valid(w->state_batches) || w->leader_data.size > SNAPSHOT_LEADER_DATA_MAX)
        return (struct state_error){KAFKA_INVALID_REQUEST, "the state batches are not valid"};

    enum write_order order = order_of(w->leader_data, s->leader_data, scratch);
    if (order == WRITE_TRUNCATES) {
        struct share_snapshot next = {0};
        if (!apply_batches(&next, w->state_batches, higher(-1, w->start_offset)))
            return (struct state_error){KAFKA_INVALID_REQUEST, "the state has too many batches"};
        free(s->state_batches.items);
        s->state_batches = next.state_batches;
        s->start_offset = next.start_offset;
        s->delivery_complete_count = w->delivery_complete_count;
    }
    int64_t before = s->start_offset;
    if (!apply_batches(s, w->state_batches, higher(before, w->start_offset)))
        return (struct state_error){KAFKA_INVALID_REQUEST, "the state has too many batches"};
    if (w->start_offset > before ||
        (w->start_offset == before && w->delivery_complete_count > s->delivery_complete_count))
        s->delivery_complete_count = w->delivery_complete_count;
    if (w->leader_epoch > s->leader_epoch) s->leader_epoch = w->leader_epoch;
    if (w->leader_data.data != NULL && order != WRITE_IS_OLDER)
        owned_set(&s->leader_data, w->leader_data);
    return (struct state_error){0};
}

void snapshot_initialize(struct share_snapshot *s, const struct share_initialize_partition *q,
                         int64_t wall_ms)
{
    CHECK(q->state_epoch >= 0);
    CHECK(q->start_offset >= -1);

    share_snapshot_close(s);
    s->state_epoch = q->state_epoch;
    s->leader_epoch = -1;
    s->start_offset = q->start_offset;
    s->delivery_complete_count = q->start_offset < 0 ? -1 : 0;
    s->create_timestamp = s->write_timestamp = wall_ms;
}

size_t snapshot_bytes(const struct share_snapshot *s)
{
    return (size_t)s->state_batches.count * sizeof(struct share_state_batch) + s->leader_data.size;
}

void share_snapshot_close(struct share_snapshot *s)
{
    free(s->state_batches.items);
    owned_free(&s->leader_data);
    *s = (struct share_snapshot){0};
}

/* ---- Records ---- */

/* Decodes what follows the number at the start of `bytes`, which must be at most `number_max`. */
static int decode(const struct schema *schema, struct kafka_version version, struct slice bytes,
                  int16_t number_max, struct arena *arena, void *out)
{
    struct reader in = reader_of(bytes);
    int16_t number = read_i16(&in);
    if (!reader_ok(&in)) return -ERR_MALFORMED;
    if (number < 0 || number > number_max) return -ERR_UNSUPPORTED;
    return kafka_decode(schema, version, slice_of(in.at, reader_left(&in)), arena, out);
}

int snapshot_decode_key(struct slice bytes, enum share_log_type *type, struct share_key *out)
{
    struct share_log_key key;
    int rc = decode(&schema_share_log_key, KEY, bytes, SHARE_LOG_UPDATE, &(struct arena){0}, &key);
    if (rc != 0) return rc;

    *type = bytes.data[1] == SHARE_LOG_UPDATE ? SHARE_LOG_UPDATE : SHARE_LOG_SNAPSHOT;
    *out = (struct share_key){key.group_id, key.topic_id, key.partition};
    return 0;
}

static int replay_update(struct share_snapshot *s, struct slice value, struct arena *arena)
{
    struct share_update u;
    int rc = decode(&schema_share_update, VALUE, value, VALUE_VERSION, arena, &u);
    if (rc != 0) return rc;
    if (!are_valid(u.state_batches) ||
        !apply_batches(s, u.state_batches, higher(s->start_offset, u.start_offset)))
        return -ERR_MALFORMED;

    if (u.leader_epoch > s->leader_epoch) s->leader_epoch = u.leader_epoch;
    s->delivery_complete_count = u.delivery_complete_count;
    return 0;
}

int snapshot_replay(struct share_snapshot *s, enum share_log_type type, struct slice value,
                    struct arena scratch)
{
    if (type == SHARE_LOG_UPDATE) return replay_update(s, value, &scratch);

    struct share_snapshot next;
    int rc = decode(&schema_share_snapshot, VALUE, value, VALUE_VERSION, &scratch, &next);
    if (rc != 0) return rc;
    struct share_state_batch_array batches = next.state_batches;
    next.state_batches = (struct share_state_batch_array){0};
    if (!are_valid(batches) || next.leader_data.size > SNAPSHOT_LEADER_DATA_MAX ||
        !apply_batches(&next, batches, next.start_offset))
        return -ERR_MALFORMED;

    next.leader_data = owned_copy(next.leader_data);
    share_snapshot_close(s);
    *s = next;
    return 0;
}

void snapshot_encode_key(const struct share_key *key, struct writer *out)
{
    struct share_log_key record = {key->group, key->topic_id, key->partition};
    write_i16(out, SHARE_LOG_SNAPSHOT);
    int rc = kafka_encode(&schema_share_log_key, KEY, &record, out);
    CHECK(rc == 0);
}

void snapshot_encode(const struct share_snapshot *s, struct writer *out)
{
    write_i16(out, VALUE_VERSION);
    int rc = kafka_encode(&schema_share_snapshot, VALUE, s, out);
    CHECK(rc == 0);
}
