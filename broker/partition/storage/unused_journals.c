#include "broker/partition/storage/unused_journals.h"

#include <stdlib.h>

#include "broker/partition/storage/space.h"
#include "common/base/check.h"

/* A journal that is no longer used, until its last job has completed. */
struct unused_journal {
    struct journal *journal;
    struct producers producers;
    uint32_t dir;
    struct unused_journal *next;
};

void unused_journals_add(struct partition *p, struct journal *journal, uint32_t dir,
                         struct producers *producers)
{
    struct unused_journal *l = calloc(1, sizeof *l);
    CHECK(l != NULL);
    l->journal = journal;
    l->dir = dir;
    if (producers != NULL) l->producers = *producers;
    journal_set_observer(journal, &l->producers);
    l->next = p->mover.unused;
    p->mover.unused = l;
}

void unused_journals_close(struct partition *p)
{
    for (struct unused_journal **at = &p->mover.unused; *at != NULL;) {
        struct unused_journal *l = *at;
        enum journal_state state = journal_state_of(l->journal);
        bool is_over = state == JOURNAL_STOPPED || state == JOURNAL_FAILED;
        if (!is_over || !journal_is_idle(l->journal)) {
            at = &l->next;
            continue;
        }
        *at = l->next;
        space_release(p->host, l->dir, journal_size_bytes(l->journal));
        journal_close(l->journal, false);
        producers_close(&l->producers);
        free(l);
    }
}

uint64_t unused_journals_bytes(const struct partition *p, uint32_t dir)
{
    uint64_t sum = 0;
    for (const struct unused_journal *l = p->mover.unused; l != NULL; l = l->next)
        if (l->dir == dir) sum += journal_size_bytes(l->journal);
    return sum;
}

void unused_journals_abandon(struct partition *p)
{
    while (p->mover.unused != NULL) {
        struct unused_journal *l = p->mover.unused;
        p->mover.unused = l->next;
        journal_close(l->journal, true);
        producers_close(&l->producers);
        free(l);
    }
}
