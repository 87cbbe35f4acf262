/* ListPartitionReassignments (KIP-455), answered from the shard's image. */
#include "broker/api/described.h"
#include "broker/api/handlers.h"

bool handle_list_reassignments(struct shard *s, struct request *r, struct slice body)
{
    struct list_reassignments_request q;
    if (request_decode(s, r, body, &q) != 0) return false;

    struct described_node node = described_broker(s);
    struct list_reassignments_response response;
    describe_reassignments(&node, &q, &response);
    request_answer(s, r, &response);
    return true;
}
