/* The format: a header, the events with their changes, oldest first, and the CRC-32C of both.
 * The fields of moves follow only a flag, which releases without a balancer take for damage. */
#include "controller/history/file.h"

#include "common/base/check.h"
#include "common/base/crc32c.h"

#define VERSION 1
#define CRC_SIZE 4

enum event_flag { OF_TOPICS = 1, WAS_STOPPING = 2, ENDS_MOVES = 4, EVENT_FLAGS_ALL = 7 };

static void write_text(struct writer *out, const char *text)
{
    write_uvarint(out, (uint32_t)strlen(text));
    write_slice(out, slice_of_text(text));
}

static struct slice read_text(struct reader *r, uint32_t size_max)
{
    uint32_t size = read_uvarint(r);
    if (size > size_max) reader_fail(r);
    return read_slice(r, size);
}

static uint8_t read_below(struct reader *r, uint32_t limit)
{
    uint8_t value = read_u8(r);
    if (value < limit) return value;
    reader_fail(r);
    return 0;
}

/* ---- Changes. ---- */

/* An empty name stands for the topic of the previous change. */
static void write_change(const struct history_change *c, const struct history_topic *previous,
                         struct writer *out)
{
    write_text(out, c->topic == previous ? "" : c->topic->name);
    write_varint(out, c->partition);
    write_varint(out, c->leader_before);
    write_varint(out, c->leader);
    uint8_t bytes[] = {c->flags, c->handover, c->before_count, c->isr_count};
    write_bytes(out, bytes, sizeof bytes);
    uint8_t move[] = {c->move_reason, c->from_count, c->to_count};
    if (c->flags & HISTORY_MOVES) write_bytes(out, move, sizeof move);
    for (int i = 0; i < c->before_count + c->isr_count + c->from_count + c->to_count; i++)
        write_varint(out, c->ids[i]);
}

static void read_ids(struct reader *r, struct id_set *set)
{
    for (uint32_t i = 0; i < set->count; i++) set->ids[i] = read_varint(r);
}

static void read_change(struct reader *r, struct history_store *s, const struct meta_image *image,
                        struct history_event *e, struct slice *name)
{
    struct history_step step = {0};
    struct slice other = read_text(r, META_NAME_MAX);
    if (other.size > 0) *name = other;
    step.partition = read_varint(r);
    step.leader_before = read_varint(r);
    step.leader = read_varint(r);
    step.flags = read_below(r, HISTORY_FLAGS_ALL + 1);
    step.handover = read_below(r, HISTORY_HANDOVER_COUNT);
    step.isr_before.count = read_below(r, META_REPLICAS_MAX + 1);
    step.isr.count = read_below(r, META_REPLICAS_MAX + 1);
    if (step.flags & HISTORY_MOVES) {
        step.move_reason = read_u8(r);
        step.from.count = read_below(r, META_REPLICAS_MAX + 1);
        step.to.count = read_below(r, META_REPLICAS_MAX + 1);
    }
    read_ids(r, &step.isr_before);
    read_ids(r, &step.isr);
    read_ids(r, &step.from);
    read_ids(r, &step.to);
    if (name->size == 0) reader_fail(r);
    if (!reader_ok(r)) return;

    const struct meta_topic *known = meta_topic_by_name(image, *name);
    bool exists = known != NULL && (uint32_t)step.partition < known->partition_count;
    if (!exists && step.partition != HISTORY_WHOLE_TOPIC) {
        reader_fail(r);
        return;
    }
    struct history_topic *topic = history_topic_add(s, *name);
    topic->is_deleted = known == NULL;
    history_change_add(s, e, topic, &step, HISTORY_DEPTH_MAX);
}

/* ---- Events. ---- */

static void write_event(const struct history_event *e, struct writer *out)
{
    const struct history_facts *f = &e->facts;
    write_uvarlong(out, f->index);
    write_uvarlong(out, f->term);
    write_varlong(out, f->wall_ms);
    write_varint(out, f->node_id);
    write_varint(out, f->duration_ms);
    write_uvarint(out, f->change_count);
    write_uvarint(out, f->moved_count);
    write_uvarint(out, f->lost_count);
    write_uvarint(out, f->elected_count);
    write_uvarint(out, f->shrunk_count);
    int flags = (f->is_of_topics ? OF_TOPICS : 0) | (f->was_stopping ? WAS_STOPPING : 0);
    if (f->completed_count > 0 || f->cancelled_count > 0) flags |= ENDS_MOVES;
    uint8_t bytes[] = {f->kind, f->state, f->handover, (uint8_t)flags};
    write_bytes(out, bytes, sizeof bytes);
    if (flags & ENDS_MOVES) {
        write_uvarint(out, f->completed_count);
        write_uvarint(out, f->cancelled_count);
        write_u8(out, f->move_reason);
    }
    write_text(out, e->cause);

    size_t count_at = out->size;
    int32_t count = 0;
    const struct history_topic *previous = NULL;
    const struct history_change *c;
    write_i32(out, 0);
    TAILQ_FOREACH(c, &e->changes, link)
    {
        write_change(c, previous, out);
        previous = c->topic;
        count++;
    }
    if (writer_ok(out)) writer_patch_i32(out, count_at, count);
}

static void read_event(struct reader *r, struct history_store *s, const struct meta_image *image)
{
    struct history_facts f = {0};
    f.index = read_uvarlong(r);
    f.term = read_uvarlong(r);
    f.wall_ms = read_varlong(r);
    f.node_id = read_varint(r);
    f.duration_ms = read_varint(r);
    f.change_count = read_uvarint(r);
    f.moved_count = read_uvarint(r);
    f.lost_count = read_uvarint(r);
    f.elected_count = read_uvarint(r);
    f.shrunk_count = read_uvarint(r);
    f.kind = read_below(r, HISTORY_KIND_COUNT);
    f.state = read_below(r, HISTORY_STATE_COUNT);
    f.handover = read_below(r, HISTORY_HANDOVER_COUNT);
    uint8_t flags = read_below(r, EVENT_FLAGS_ALL + 1);
    f.is_of_topics = (flags & OF_TOPICS) != 0;
    f.was_stopping = (flags & WAS_STOPPING) != 0;
    if (flags & ENDS_MOVES) {
        f.completed_count = read_uvarint(r);
        f.cancelled_count = read_uvarint(r);
        f.move_reason = read_u8(r);
    }
    struct slice cause = read_text(r, META_CAUSE_MAX);
    if (f.index <= s->index || f.index > image->index) reader_fail(r);
    if (!reader_ok(r)) return;

    s->index = f.index;
    struct history_event *e = history_event_begin(s, &f, cause);
    struct slice name = {0};
    for (uint32_t count = read_u32(r); count > 0 && reader_ok(r); count--)
        read_change(r, s, image, e, &name);
    history_event_end(s, e, true);
}

/* ---- The file. ---- */

void history_file_write(const struct history_store *s, const struct meta_image *image,
                        struct writer *out)
{
    CHECK(s->index == image->index);
    CHECK(out->size == 0);

    write_u8(out, VERSION);
    write_text(out, image->cluster_id);
    write_uvarlong(out, image->index);
    write_uvarlong(out, image->term);
    write_varlong(out, s->oldest_ms);
    const struct history_event *e;
    TAILQ_FOREACH(e, &s->events, link)
    {
        write_event(e, out);
    }
    write_i32(out, (int32_t)crc32c(out->base, out->size));
}

bool history_file_read(struct history_store *s, const struct meta_image *image, struct slice in)
{
    CHECK(s->index == 0);
    if (in.size <= CRC_SIZE) return false;

    struct reader r = reader_of(in);
    struct slice body = read_slice(&r, in.size - CRC_SIZE);
    if (read_u32(&r) != crc32c(body.data, body.size)) return false;

    r = reader_of(body);
    if (read_u8(&r) != VERSION) return false;
    if (!slice_equal(read_text(&r, META_CLUSTER_ID_SIZE), slice_of_text(image->cluster_id)))
        return false;
    if (read_uvarlong(&r) != image->index || read_uvarlong(&r) != image->term) return false;

    s->oldest_ms = read_varlong(&r);
    while (reader_ok(&r) && reader_left(&r) > 0) read_event(&r, s, image);
    s->index = image->index;
    if (!reader_ok(&r)) history_store_close(s);
    return reader_ok(&r);
}
