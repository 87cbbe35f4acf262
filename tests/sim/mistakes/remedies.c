/* The remedies that several mistakes share. */
#include "tests/sim/mistakes/mistake.h"
#include "tests/sim/mistakes/reassigner.h"

static void elect_unclean(struct mistake *m)
{
    reassigner_elect_unclean(mistake_reassigner(m));
    m->counts->unclean_election++;
}

const char *remedy_recover_partitions(struct mistake *m)
{
    if (m->run->oracles.committed_image.totals.leaderless == 0) return NULL;

    /* The operator is slow enough for the controller to elect by itself at times. */
    if (prng_chance(&m->prng, 1, 8)) elect_unclean(m);
    return "a partition has no leader";
}
