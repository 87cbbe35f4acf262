#include "broker/groups/marks.h"

#include "broker/coordinator/owned_slice.h"
#include "common/base/hash_table.h"
#include "common/base/zeroed.h"

#define MAY_BE_LEFT_OUT (MARKS_OF_MEMBER | MARK_PATTERN | MARK_TOPICS)

_Static_assert(offsetof(struct consumer_member_key, group) ==
                   offsetof(struct consumer_group_key, group),
               "a member's key begins with the group's");

static const struct group_record_format CLASSIC_FORMAT = {2, &schema_consumer_group_key, NULL};

/* The records with one name, by their state. */
struct marked_name {
    struct slice name;
    uint32_t marked;
    uint32_t too_large;
    uint32_t written;
    uint64_t store; /* The last one that has written any. */
    UT_hash_handle hh;
};

static struct marked_name *find(const struct marks *m, struct slice name)
{
    struct marked_name *n = NULL;
    name = slice_or_empty(name);
    HASH_FIND(hh, m->names, name.data, name.size, n);
    return n;
}

static void free_name(struct marks *m, struct marked_name *n)
{
    HASH_DEL(m->names, n);
    owned_free(&n->name);
    free(n);
}

static void drop_if_unused(struct marks *m, struct marked_name *n)
{
    if ((n->marked | n->too_large | n->written) == 0) free_name(m, n);
}

void marks_close(struct marks *m)
{
    while (m->names != NULL) free_name(m, m->names);
    *m = (struct marks){0};
}

static void set(struct marks *m, struct marked_name *n, uint32_t marks)
{
    n->marked |= marks;
    n->too_large &= ~marks;
    if (marks != 0) m->is_due = true;
}

void marks_set(struct marks *m, struct slice name, uint32_t marks)
{
    CHECK(marks != 0);
    if (m->is_loading) return;

    struct marked_name *n = find(m, name);
    if (n == NULL) {
        n = zeroed(sizeof *n);
        n->name = owned_copy(slice_or_empty(name));
        HASH_ADD_KEYPTR(hh, m->names, n->name.data, n->name.size, n);
    }
    set(m, n, marks);
}

void marks_set_group(struct marks *m)
{
    marks_set(m, MARKS_NO_NAME, m->encoding->of_group);
}

uint32_t marks_too_large(const struct marks *m, struct slice name)
{
    const struct marked_name *n = find(m, name);
    return n != NULL ? n->too_large : 0;
}

bool marks_have_too_large(const struct marks *m)
{
    const struct marked_name *n = m->names;
    while (n != NULL && n->too_large == 0) n = n->hh.next;
    return n != NULL;
}

/* ---- Storing ---- */

const struct group_record_format *marks_format_of(const struct marks_encoding *encoding,
                                                  int16_t type)
{
    for (size_t i = 0; i < MARKS_FORMATS_MAX && encoding->formats[i].mark != 0; i++) {
        if (encoding->formats[i].format.type == type) return &encoding->formats[i].format;
    }
    return NULL;
}

static const struct group_record_format *format_of(const struct marks *m, enum mark mark)
{
    for (size_t i = 0; i < MARKS_FORMATS_MAX; i++) {
        if (m->encoding->formats[i].mark == mark) return &m->encoding->formats[i].format;
    }
    CHECK(mark == MARK_CLASSIC);
    return &CLASSIC_FORMAT;
}

void *marks_take(struct arena *arena, size_t count, size_t size)
{
    void *items = arena_take(arena, count > 0 ? count : 1, size);
    CHECK(items != NULL);
    return memset(items, 0, count * size);
}

struct store {
    struct marks *marks;
    const struct marks_sink *sink;
    struct writer bytes;
};

static void add(struct store *s, struct marked_name *n, enum mark mark, bool has_value)
{
    const struct marks *m = s->marks;
    const struct group_record_format *format = format_of(m, mark);
    struct consumer_member_key key = {m->group_id, n->name};
    writer_reset(&s->bytes);
    int rc = group_record_encode_key_as(format, &key, &s->bytes);
    CHECK(rc == 0); /* Its strings came from a request or from the log, so they fit. */
    size_t key_size = s->bytes.size;
    struct slice value = {0};
    if (has_value) {
        s->sink->arena->used = 0;
        void *fields = marks_take(s->sink->arena, 1, format->value->size);
        m->encoding->fill(m->group, mark, n->name, s->sink->arena, fields);
        rc = group_record_encode_value_as(format, fields, &s->bytes);
        CHECK(rc == 0);
        value = slice_of(s->bytes.base + key_size, s->bytes.size - key_size);
    }
    if (has_value && (mark & MAY_BE_LEFT_OUT) != 0 && s->bytes.size > s->sink->size_max) {
        n->too_large |= mark;
        return;
    }
    s->sink->add(s->sink->context, slice_of(s->bytes.base, key_size), value);
    n->written |= mark;
    n->store = m->last_store;
}

static void maybe_add(struct store *s, struct marked_name *n, enum mark mark, bool has_value)
{
    if (n == NULL || (n->marked & mark) == 0) return;

    const struct marks *m = s->marks;
    bool exists = !s->sink->is_deletion && m->encoding->exists(m->group, mark, n->name);
    if (exists == has_value) add(s, n, mark, has_value);
}

static void add_values(struct store *s, enum mark mark)
{
    for (struct marked_name *n = s->marks->names; n != NULL; n = n->hh.next)
        maybe_add(s, n, mark, true);
}

static void add_in_order(struct store *s)
{
    const struct marks *m = s->marks;
    struct marked_name *own = find(m, MARKS_NO_NAME);
    /* A group that has ended may have a classic successor. */
    bool is_alive = m->encoding->exists(m->group, MARK_EPOCH, MARKS_NO_NAME);
    if (is_alive && own != NULL && (own->marked & MARK_CLASSIC) != 0)
        add(s, own, MARK_CLASSIC, false);
    maybe_add(s, own, MARK_TOPOLOGY, true);
    maybe_add(s, own, MARK_EPOCH, true);
    for (struct marked_name *n = m->names; n != NULL; n = n->hh.next) {
        maybe_add(s, n, MARK_CURRENT, false);
        maybe_add(s, n, MARK_TARGET, false);
        maybe_add(s, n, MARK_MEMBER, false);
        maybe_add(s, n, MARK_PATTERN, false);
    }
    add_values(s, MARK_MEMBER);
    add_values(s, MARK_PATTERN);
    add_values(s, MARK_TARGET);
    maybe_add(s, own, MARK_TARGET_EPOCH, true);
    add_values(s, MARK_CURRENT);
    maybe_add(s, own, MARK_TOPICS, true);

    maybe_add(s, own, MARK_TARGET_EPOCH, false);
    maybe_add(s, own, MARK_TOPICS, false);
    maybe_add(s, own, MARK_EPOCH, false);
    maybe_add(s, own, MARK_TOPOLOGY, false);
}

uint64_t marks_store(struct marks *m, const struct marks_sink *sink)
{
    CHECK(!m->is_loading);

    if (sink->is_deletion) marks_set_group(m);
    m->last_store++;
    struct store s = {m, sink, writer_with(SIZE_MAX / 2)};
    add_in_order(&s);
    writer_close(&s.bytes);
    struct marked_name *n, *next;
    HASH_ITER(hh, m->names, n, next)
    {
        n->marked = 0;
        drop_if_unused(m, n);
    }
    m->is_due = false;
    return m->last_store;
}

/* ---- Results ---- */

void marks_retry(struct marks *m)
{
    if (!marks_have_too_large(m)) return;

    for (struct marked_name *n = m->names; n != NULL; n = n->hh.next) set(m, n, n->too_large);
    if (m->encoding->on_failed != NULL) m->encoding->on_failed(m->group);
}

void marks_end_store(struct marks *m, uint64_t store, bool is_committed)
{
    CHECK(store <= m->last_store);

    uint32_t committed = 0;
    struct marked_name *n, *next;
    HASH_ITER(hh, m->names, n, next)
    {
        if (is_committed && n->store > store) continue;
        if (!is_committed) set(m, n, n->written);
        if (n->name.size == 0) committed = n->written & ~(n->marked | n->too_large);
        n->written = 0;
        drop_if_unused(m, n);
    }
    if (!is_committed && m->encoding->on_failed != NULL) m->encoding->on_failed(m->group);
    if (committed != 0 && m->encoding->on_committed != NULL)
        m->encoding->on_committed(m->group, committed);
}
