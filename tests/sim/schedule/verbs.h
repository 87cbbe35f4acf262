/* verbs.h -- the steps that a schedule can have. README.md says what each does.
 *
 * The arguments have a letter each:
 *
 *   n  a node          p  a partition   i  a number             w  a word
 *   g  nodes           t  a topic       o  an offset, or `end`  k  a kind of producer
 *   v  a node's name   d  a time        l  broker IDs
 */
#ifndef TESTS_SIM_SCHEDULE_VERBS_H
#define TESTS_SIM_SCHEDULE_VERBS_H

#include <stdbool.h>

/* Which time may follow the arguments. */
enum verb_time { TIME_NONE, TIME_MAY_LAST, TIME_LASTS, TIME_WITHIN };

/* clang-format off */
/* X(name, arguments, time, the fault of a broker, that of a controller). KIND_COUNT: none. */
#define FAULT_VERBS(X)                                                                      \
    X(kill,                "g",  MAY_LAST, kill_broker,     kill_controller)                \
    X(stop,                "g",  MAY_LAST, stop_broker,     stop_controller)                \
    X(pause,               "g",  MAY_LAST, pause_broker,    pause_controller)               \
    X(power_cut,           "g",  MAY_LAST, power_cut,       power_cut_controller)           \
    X(stall_and_power_cut, "g",  LASTS,    power_cut_any,   power_cut_quorum)               \
    X(wipe,                "n",  MAY_LAST, wipe_broker,     wipe_controller)                \
    X(cut,                 "gg", MAY_LAST, cut_both_ways,   cut_both_ways)                  \
    X(cut_one_way,         "gg", MAY_LAST, cut_one_way,     cut_one_way)                    \
    X(isolate,             "g",  MAY_LAST, isolate,         isolate)                        \
    X(isolate_from_nodes,  "g",  MAY_LAST, isolate_leader,  KIND_COUNT)                     \
    X(slow_links,          "g",  MAY_LAST, slow_link,       slow_link)                      \
    X(reset,               "gg", LASTS,    reset,           reset)                          \
    X(stall_disk,          "g",  LASTS,    stall_disk,      stall_disk)                     \
    X(wall_jump,           "g",  MAY_LAST, wall_jump,       wall_jump)                      \
    X(wipe_joining,        "nn", LASTS,    wipe_joining,    KIND_COUNT)                     \
    X(kill_soon,           "n",  MAY_LAST, KIND_COUNT,      kill_in_handover)               \
    X(cut_soon,            "n",  MAY_LAST, cut_in_handover, KIND_COUNT)                     \
    X(stop_soon,           "g",  MAY_LAST, stop_all,        stop_all)                       \
    X(fill_disk,           "g",  MAY_LAST, fill_broker,     fill_controller)                \
    X(fill_target,         "n",  MAY_LAST, fill_target,     KIND_COUNT)                     \
    X(break_disk,          "g",  MAY_LAST, dead_dir,        dead_controller)                \
    X(flip_bit,            "n",  MAY_LAST, corruption,      corruption_controller)          \
    X(unmount,             "n",  LASTS,    unmount,         unmount)                        \
    X(wrong_dir,           "n",  LASTS,    wrong_dir,       wrong_dir)                      \
    X(old_disk,            "n",  LASTS,    old_disk,        KIND_COUNT)                     \
    X(rm_stopped,          "n",  LASTS,    rm_stopped,      KIND_COUNT)                     \
    X(rm_running,          "n",  LASTS,    rm_running,      KIND_COUNT)                     \
    X(foreign_dir,         "n",  LASTS,    foreign_dir,     foreign_dir)                    \
    X(swap_dirs,           "n",  LASTS,    swap_dirs,       KIND_COUNT)                     \
    X(wrong_key,           "n",  LASTS,    wrong_key,       KIND_COUNT)

/* X(name, arguments, time) */
#define ADMIN_VERBS(X)            \
    X(move,        "pl",  WITHIN) \
    X(cancel_move, "p",   WITHIN) \
    X(elect,       "",    WITHIN) \
    X(config,      "tww", WITHIN) \
    X(trim,        "po",  WITHIN) \
    X(create,      "t",   WITHIN) \
    X(delete,      "t",   WITHIN) \
    X(undelete,    "",    WITHIN) \
    X(admin,       "w",   WITHIN)

#define OTHER_VERBS(X)        \
    X(sleep,   "d",   NONE)   \
    X(let,     "vn",  NONE)   \
    X(end,     "g",   NONE)   \
    X(back_up, "n",   NONE)   \
    X(produce, "pik", NONE)   \
    X(vanish,  "k",   NONE)   \
    X(away,    "w",   LASTS)  \
    X(absence, "w",   LASTS)  \
    X(clock,   "",    NONE)   \
    X(mistake, "wdi", NONE)

/* X(name, arguments). Each follows the word `wait`. */
#define CONDITIONS(X)     \
    X(leader,      "p")   \
    X(leads,       "pn")  \
    X(no_leader,   "p")   \
    X(isr,         "pl")  \
    X(replicas,    "pl")  \
    X(in_sync,     "pn")  \
    X(out_of_sync, "pn")  \
    X(log_end,     "pni") \
    X(committed,   "pi")  \
    X(proposal,    "p")   \
    X(handover,    "p")   \
    X(election,    "p")   \
    X(isr_change,  "p")   \
    X(append,      "pn")  \
    X(truncation,  "pn")  \
    X(commit,      "p")   \
    X(fenced,      "n")   \
    X(unfenced,    "n")   \
    X(down,        "n")   \
    X(active,      "")    \
    X(acked,       "i")   \
    X(healthy,     "")    \
    X(resume,      "")

enum verb {
#define X(name, ...) VERB_##name,
    FAULT_VERBS(X) ADMIN_VERBS(X) OTHER_VERBS(X)
#undef X
#define X(name, ...) WAIT_##name,
    CONDITIONS(X)
#undef X
    VERB_COUNT
};

/* X(name, its word, acks, whether it is idempotent) */
#define PRODUCER_KINDS(X)                \
    X(idempotent, "idempotent", -1, true) \
    X(all, "acks=all", -1, false)        \
    X(one, "acks=1", 1, false)           \
    X(none, "acks=0", 0, false)
/* clang-format on */

#define PRODUCER_KIND_COUNT 4

static inline bool verb_is_fault(enum verb verb)
{
    return verb < VERB_move;
}

static inline bool verb_is_request(enum verb verb)
{
    return verb >= VERB_move && verb < VERB_sleep;
}

static inline bool verb_is_wait(enum verb verb)
{
    return verb >= WAIT_leader;
}

#endif
