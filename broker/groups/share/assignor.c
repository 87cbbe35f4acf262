#include "broker/groups/share/assignor.h"

#include <stdlib.h>

#include "common/base/check.h"
#include "common/base/zeroed.h"

struct plan {
    struct share_assignee *const *members;
    uint32_t member_count;
    const struct part_set *parts;
    uint32_t sharing;     /* Members per partition. */
    uint32_t quota;       /* Partitions per member, ... */
    uint32_t extra_count; /* ... and so many members can still get one more. */
    uint32_t *counts;     /* Members so far, by partition. */
    uint32_t *owners;     /* `sharing` member indexes per partition. */
};

static void give(struct plan *p, uint32_t part, uint32_t member)
{
    CHECK(p->counts[part] < p->sharing);

    p->owners[(size_t)part * p->sharing + p->counts[part]++] = member;
    if (p->members[member]->count++ == p->quota) p->extra_count--;
}

static bool has(const struct plan *p, uint32_t part, uint32_t member)
{
    for (uint32_t i = 0; i < p->counts[part]; i++) {
        if (p->owners[(size_t)part * p->sharing + i] == member) return true;
    }
    return false;
}

static int by_part(const void *a, const void *b)
{
    return part_compare(*(const struct part *)a, *(const struct part *)b);
}

/* The member keeps former partitions until it has `count_max`. */
static void keep(struct plan *p, uint32_t member, uint32_t count_max)
{
    struct share_assignee *m = p->members[member];
    struct part last = p->parts->items[p->parts->count - 1];
    while (m->count < count_max && m->before_index < m->before->count) {
        const struct part *former = &m->before->items[m->before_index];
        if (part_compare(*former, last) > 0) return;
        m->before_index++;
        const struct part *found =
            bsearch(former, p->parts->items, p->parts->count, sizeof *former, by_part);
        if (found == NULL) continue;
        uint32_t part = (uint32_t)(found - p->parts->items);
        if (p->counts[part] < p->sharing) give(p, part, member);
    }
}

/* Partitions are shared only if the quota is 1, so no member gets one twice here. */
static void fill_quotas(struct plan *p)
{
    uint32_t part = 0;
    for (uint32_t member = 0; member < p->member_count; member++) {
        while (p->members[member]->count < p->quota) {
            while (p->counts[part] == p->sharing) part++;
            give(p, part, member);
        }
    }
}

/* There is always a member for it: at least M - P + 2 are at their quota, and the partition has
 * fewer than ceil(M / P). */
static void fill_extras(struct plan *p, uint32_t first)
{
    uint32_t member = first % p->member_count;
    for (uint32_t part = 0; part < p->parts->count; part++) {
        while (p->counts[part] < p->sharing) {
            if (p->members[member]->count == p->quota && !has(p, part, member))
                give(p, part, member);
            member = (member + 1) % p->member_count;
        }
    }
}

void share_assign(struct share_assignee *const *members, uint32_t member_count,
                  const struct part_set *parts, uint32_t first)
{
    if (member_count == 0 || parts->count == 0) return;

    struct plan p = {.members = members, .member_count = member_count, .parts = parts};
    p.sharing = (member_count + parts->count - 1) / parts->count;
    uint32_t total = parts->count * p.sharing;
    p.quota = total / member_count;
    p.extra_count = total % member_count;
    p.counts = zeroed(parts->count * sizeof *p.counts);
    p.owners = zeroed(total * sizeof *p.owners);
    for (uint32_t i = 0; i < member_count; i++) members[i]->count = 0;
    for (uint32_t i = 0; i < member_count; i++) keep(&p, i, p.quota);
    for (uint32_t i = 0; i < member_count && p.extra_count > 0; i++) keep(&p, i, p.quota + 1);
    fill_quotas(&p);
    fill_extras(&p, first);
    CHECK(p.extra_count == 0);

    for (uint32_t i = 0; i < total; i++) {
        bool is_new = part_set_add(&members[p.owners[i]]->after, parts->items[i / p.sharing]);
        CHECK(is_new);
    }
    free(p.counts);
    free(p.owners);
}
