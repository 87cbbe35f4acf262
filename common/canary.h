/* canary.h -- deliberate bugs that prove that the simulator's oracles can fail.
 *
 * CANARY(name) is always false in the daemons: read past it. A test enables one canary for its
 * whole process, before it starts a node, and expects a violation. The test runs the same object
 * code that ships. tests/sim/canaries.h says what each canary breaks. check.h includes this file.
 */
#ifndef COMMON_CANARY_H
#define COMMON_CANARY_H

#define CANARY(name) (__builtin_expect(canary_active == CANARY_##name, 0) != 0)

enum canary {
    CANARY_NONE,
    CANARY_ack_unstored,
    CANARY_ack_unwritten,
    CANARY_always_whole,
    CANARY_any_directory,
    CANARY_any_last_hope,
    CANARY_any_partition,
    CANARY_append_twice,
    CANARY_commit_old_term,
    CANARY_committed_isr,
    CANARY_count_undurable,
    CANARY_cut_corruption,
    CANARY_decide_on_committed,
    CANARY_delay_forever,
    CANARY_delete_early,
    CANARY_drop_early,
    CANARY_early_clock,
    CANARY_elect_outside_isr,
    CANARY_fenced_lease,
    CANARY_fetch_uncommitted,
    CANARY_fold_differently,
    CANARY_forget_epochs,
    CANARY_forget_producers,
    CANARY_forget_vote,
    CANARY_forget_watermark,
    CANARY_full_halts,
    CANARY_full_leads_on,
    CANARY_groups_commit_early,
    CANARY_groups_no_expiry,
    CANARY_groups_no_fence,
    CANARY_groups_no_session,
    CANARY_groups_no_wait,
    CANARY_groups_same_generation,
    CANARY_hand_over_early,
    CANARY_ignore_follower,
    CANARY_ignore_prev,
    CANARY_index_beyond,
    CANARY_isr_any_broker_epoch,
    CANARY_isr_fenced,
    CANARY_join_below_epoch,
    CANARY_join_early,
    CANARY_lead_on,
    CANARY_lead_unvoted,
    CANARY_leave_at_once,
    CANARY_never_truncate,
    CANARY_no_dedupe,
    CANARY_no_divergence,
    CANARY_no_epoch_fence,
    CANARY_no_gap_grace,
    CANARY_no_leader_epoch_bump,
    CANARY_no_lease,
    CANARY_own_pace,
    CANARY_push_skips,
    CANARY_push_uncommitted,
    CANARY_register_keeps,
    CANARY_remove_beyond,
    CANARY_reopen_early,
    CANARY_retire_past,
    CANARY_ring_forgets,
    CANARY_send_before_durable,
    CANARY_shortest,
    CANARY_skip_prevote,
    CANARY_snapshot_forgets_elr,
    CANARY_swap_unsynced,
    CANARY_take_any_log,
    CANARY_truncate_to_watermark,
    CANARY_under_min_isr,
    CANARY_vote_blindly,
    CANARY_written_early,
};

/* Only tests assign it; scripts/tidy.py checks that. */
extern enum canary canary_active;

#endif
