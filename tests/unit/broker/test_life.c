/* The states of a replica, and the events that change them. */
#include <criterion/criterion.h>

#include "broker/partition/replica/life.h"

#define BIT(n) (1u << (n))
#define ALL_STATES (BIT(PARTITION_STATE_COUNT) - 1)
#define END LIFE_EVENT_COUNT

/* Returns the states that `from` leads to, without the events in `excluded`. */
static unsigned reachable(enum partition_state from, unsigned excluded)
{
    unsigned states = BIT(from);
    for (unsigned round = 0; round < PARTITION_STATE_COUNT; round++) {
        for (enum partition_state s = 0; s < PARTITION_STATE_COUNT; s++) {
            for (enum life_event e = 0; e < LIFE_EVENT_COUNT && (states & BIT(s)) != 0; e++) {
                if ((excluded & BIT(e)) == 0) states |= BIT(life_next(s, e)) & ALL_STATES;
            }
        }
    }
    return states;
}

Test(life, the_lives_of_a_replica_use_every_transition_and_no_other_is_possible)
{
    static const enum life_event lives[][10] = {
        {LIFE_PREPARE, LIFE_PREPARED, LIFE_OPENED, LIFE_TRUNCATE, LIFE_TRUNCATED, LIFE_STOP,
         LIFE_CLOSED, END},
        {LIFE_PREPARE, LIFE_PREPARED, LIFE_OPENED, LIFE_DELETE, LIFE_UNLISTED, LIFE_CLOSED, END},
        {LIFE_PREPARE, LIFE_PREPARED, LIFE_OPENED, LIFE_DELETE, LIFE_UNLISTED, LIFE_RENAME,
         LIFE_RENAMED, LIFE_CLOSED, END},
        {LIFE_FAIL, LIFE_PREPARE, LIFE_FAIL, LIFE_CLOSED, END},
    };
    bool is_used[PARTITION_STATE_COUNT][LIFE_EVENT_COUNT] = {0};
    for (size_t i = 0; i < sizeof lives / sizeof lives[0]; i++) {
        enum partition_state state = PARTITION_WAITING;
        for (const enum life_event *e = lives[i]; *e != END; e++) {
            is_used[state][*e] = true;
            state = life_next(state, *e);
            cr_assert_neq(state, PARTITION_STATE_COUNT, "life %zu, event %u", i, *e);
        }
        cr_assert_eq(state, PARTITION_GONE);
    }
    for (enum partition_state s = 0; s < PARTITION_STATE_COUNT; s++) {
        is_used[s][LIFE_FAIL] = s != PARTITION_FAILED && s != PARTITION_GONE;
        for (enum life_event e = 0; e < LIFE_EVENT_COUNT; e++)
            cr_assert_eq(life_next(s, e) != PARTITION_STATE_COUNT, is_used[s][e], "%u, %u", s, e);
    }
}

Test(life, every_state_is_reached_and_ends_without_a_failure)
{
    cr_assert_eq(reachable(PARTITION_WAITING, 0), ALL_STATES);
    for (enum partition_state s = 0; s < PARTITION_STATE_COUNT; s++)
        cr_assert(reachable(s, BIT(LIFE_FAIL)) & BIT(PARTITION_GONE), "state %u", s);
    cr_assert_eq(reachable(PARTITION_GONE, 0), BIT(PARTITION_GONE));
}

Test(life, files_are_removed_or_renamed_only_when_no_checkpoint_lists_them)
{
    unsigned removing = BIT(PARTITION_DELETING) | BIT(PARTITION_RENAMING) | BIT(PARTITION_RENAMED);
    cr_assert_eq(reachable(PARTITION_WAITING, BIT(LIFE_UNLISTED)), ALL_STATES & ~removing);
}

Test(life, a_failed_replica_serves_again_only_after_its_directory_and_log_are_checked)
{
    cr_assert(reachable(PARTITION_FAILED, 0) & BIT(PARTITION_READY));
    cr_assert_not(reachable(PARTITION_FAILED, BIT(LIFE_PREPARED)) & BIT(PARTITION_READY));
    cr_assert_not(reachable(PARTITION_FAILED, BIT(LIFE_OPENED)) & BIT(PARTITION_READY));
}

Test(life, the_groups_of_states_are_what_the_table_makes_them)
{
    unsigned opening = reachable(PARTITION_WAITING, BIT(LIFE_FAIL) | BIT(LIFE_OPENED));
    unsigned open = reachable(PARTITION_READY, BIT(LIFE_FAIL) | BIT(LIFE_STOP) | BIT(LIFE_DELETE));
    unsigned deleting = reachable(PARTITION_UNLISTING, BIT(LIFE_FAIL) | BIT(LIFE_CLOSED));
    for (enum partition_state s = 0; s < PARTITION_STATE_COUNT; s++) {
        cr_assert_eq(life_is_opening(s), (opening & BIT(s)) != 0);
        cr_assert_eq(life_is_open(s), (open & BIT(s)) != 0);
        cr_assert_eq(life_is_deleting(s), (deleting & BIT(s)) != 0);
    }
}
