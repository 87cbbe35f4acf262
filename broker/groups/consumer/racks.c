#include "broker/groups/consumer/racks.h"

#include <stdlib.h>

#include "common/base/zeroed.h"

struct named_rack {
    struct slice name; /* First, for by_name(). */
    uint64_t bit;
};

struct broker_rack {
    int32_t id; /* First, for by_id(). */
    uint64_t bit;
};

static int by_name(const void *a, const void *b)
{
    return slice_compare(*(const struct slice *)a, *(const struct slice *)b);
}

static int by_id(const void *a, const void *b)
{
    int32_t x = *(const int32_t *)a, y = *(const int32_t *)b;
    return (x > y) - (x < y);
}

static struct named_rack *find_name(const struct racks *r, struct slice name)
{
    if (r->name_count == 0 || name.size == 0) return NULL;
    return bsearch(&name, r->names, r->name_count, sizeof *r->names, by_name);
}

static void add_names(struct racks *r, const struct consumer_group *c)
{
    uint32_t count = 0;
    for (const struct consumer_member *m = c->members; m != NULL; m = m->hh.next) {
        if (m->rack_id.size == 0) continue;
        if (r->names == NULL) r->names = zeroed(c->member_count * sizeof *r->names);
        r->names[count++].name = m->rack_id;
    }
    if (count > 0) qsort(r->names, count, sizeof *r->names, by_name);
    for (uint32_t i = 0; i < count; i++) {
        if (i == 0 || by_name(&r->names[i], &r->names[r->name_count - 1]) != 0)
            r->names[r->name_count++] = r->names[i];
    }
}

void racks_init(struct racks *r, const struct consumer_group *c, const struct consumer_event *e)
{
    *r = (struct racks){.image = e->image,
                        .reads_from_followers = e->settings->reads_from_followers};
    if (e->image == NULL || e->image->brokers == NULL) return;
    add_names(r, c);
    if (r->name_count == 0) return;

    r->brokers = zeroed(HASH_COUNT(e->image->brokers) * sizeof *r->brokers);
    for (const struct meta_broker *b = e->image->brokers; b != NULL; b = b->hh.next) {
        struct named_rack *rack = find_name(r, slice_of_text(b->rack));
        if (rack == NULL) continue;
        if (rack->bit == 0) rack->bit = r->all + 1; /* The next bit; 0 if all are taken. */
        r->all |= rack->bit;
        r->brokers[r->broker_count++] = (struct broker_rack){b->id, rack->bit};
    }
    qsort(r->brokers, r->broker_count, sizeof *r->brokers, by_id);
}

void racks_close(struct racks *r)
{
    free(r->names);
    free(r->brokers);
    *r = (struct racks){0};
}

uint64_t racks_of_member(const struct racks *r, const struct consumer_member *m)
{
    const struct named_rack *rack = find_name(r, m->rack_id);
    return rack != NULL ? rack->bit : 0;
}

static uint64_t rack_of_broker(const struct racks *r, int32_t id)
{
    const struct broker_rack *b = bsearch(&id, r->brokers, r->broker_count, sizeof *b, by_id);
    return b != NULL ? b->bit : 0;
}

uint64_t racks_near(const struct racks *r, const struct meta_topic *topic, int32_t number)
{
    if (r->all == 0 || topic == NULL || (uint32_t)number >= topic->partition_count) return 0;

    const struct meta_partition *p = &topic->partitions[number];
    if (!r->reads_from_followers)
        return rack_of_broker(r, p->leader != META_NOBODY ? p->leader : p->replicas.ids[0]);

    /* Not the ISR: it changes with each restart. */
    uint64_t near = 0;
    for (uint32_t i = 0; i < p->replicas.count; i++) near |= rack_of_broker(r, p->replicas.ids[i]);
    return near;
}
