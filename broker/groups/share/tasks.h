/* tasks.h -- changes the share-partitions of a group at the share coordinators.
 *
 * It runs on the group's shard. A group has at most one task, which its entry owns.
 *
 *   store the intent and a new state epoch -> calls -> store the result -> response
 *
 * So the group's record names a partition before it has state, and the share coordinator can refuse
 * the late calls of an earlier task by their epoch, unless the state is deleted (README.md). A task
 * ends with its coordinator. The next one initializes again what is not assignable; an
 * administrator repeats the request. */
#ifndef BROKER_GROUPS_SHARE_TASKS_H
#define BROKER_GROUPS_SHARE_TASKS_H

#include "broker/groups/share/calls.h"

enum share_task_kind {
    SHARE_TASK_INITIALIZE, /* For members. The others have a request, and the group is empty. */
    SHARE_TASK_ALTER_OFFSETS,
    SHARE_TASK_DELETE_OFFSETS,
    SHARE_TASK_DELETE_GROUP,
    SHARE_TASK_COPY_OFFSETS, /* It first reads the states, and ends if none must change. */
};

enum share_task_phase { SHARE_TASK_STORING_INTENT, SHARE_TASK_CALLING, SHARE_TASK_STORING_RESULT };

struct share_task {
    struct share_calls calls;
    struct group_entry *entry;
    enum share_task_kind kind;
    enum share_task_phase phase;
    uint64_t store; /* The store that it waits for. */
    uint64_t began_ms;
    struct group_request *req;
    uint32_t index; /* Of the group in a DeleteGroups or CopyOffsets request. */
    /* Answers `req`, unless the group's deletion does. `error` is that of the whole task. */
    void (*answer)(struct share_task *task, int16_t error);
};

/* Creates the group's task, in place of an initialization. The caller fills in the items, the
 * request and the answer, and starts it. */
struct share_task *share_task_new(struct group_entry *e, enum share_task_kind kind);
void share_task_start(struct share_task *task);

/* The `answer` of a request for several groups. It has counted the task in req->pending. */
void share_task_answer_index(struct share_task *task, int16_t error);

/* Adds all partitions of a topic to a deletion. */
void share_task_add_deletion(struct share_task *task, struct slice name, struct uuid topic_id);

/* Starts an initialization if the members need one. */
void share_task_maybe_initialize(struct group_entry *e);

/* Returns whether a request's task is pending. Others must then try again later. */
bool share_task_blocks(const struct group_entry *e);

/* A task that has not ended by then is aborted. */
uint64_t share_task_deadline_ms(const struct group_entry *e);

/* These do nothing if the group has no task. Only share_task_free() does not answer. */
void share_task_on_stored(struct group_entry *e, uint64_t store, bool is_committed);
void share_task_abort(struct group_entry *e, int16_t error);
void share_task_free(struct group_entry *e);

#endif
