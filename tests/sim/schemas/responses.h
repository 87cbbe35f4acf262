/* responses.h -- the oracles of what the registry and the validation tell their clients.
 *
 *   [response]  A response is true in one of the states from the one that was committed when the
 *               request was sent. So it shows every change that was acknowledged before, and a
 *               change is committed when it is acknowledged.
 *   [id]        A schema that is found by its ID may be deleted, but has had that ID. A copy also
 *               has the IDs of its origin.
 *   [invalid]   A record is refused only if its ID is not live under its subject in such a state.
 */
#ifndef TESTS_SIM_SCHEMAS_RESPONSES_H
#define TESTS_SIM_SCHEMAS_RESPONSES_H

#include "tests/sim/schemas/schema_history.h"

enum call_kind {
    CALL_REGISTER,
    CALL_DELETE_VERSION,
    CALL_DELETE_SUBJECT,
    CALL_LOOK_UP, /* The first that changes nothing. */
    CALL_GET_VERSION,
    CALL_GET_ID,
    CALL_LIST_VERSIONS,
    CALL_LIST_SUBJECTS,
};

struct schema_call {
    enum call_kind kind;
    enum sim_subject subject; /* With an ID, it selects the context. */
    int32_t number;           /* An ID, or a version; 0: the latest one. */
    uint32_t schema;
    bool is_unique; /* No other request has that schema. */
    bool is_permanent;
    bool with_deleted;
    /* Only a look-up by ID is checked, against the IDs of this history. NULL: all are. */
    const struct schema_history *only_ids_of;

    uint32_t state; /* When it was sent. */
    uint64_t sent_us;
    uint32_t broker;
    struct schema_leader leader; /* That broker, then. */
    const char *method;
    char target[96];
};

void response_check(struct schema_history *h, const struct schema_call *call, int status,
                    struct slice body);
/* A record that was sent in `state` is refused as invalid. */
void response_check_invalid(struct schema_history *h, uint32_t state, int32_t id, struct slice why);

#endif
