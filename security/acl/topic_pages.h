/* topic_pages.h -- the pages of DescribeTopicPartitions. Internal to this directory.
 *
 * A filter on the response would leave short pages, and a cursor with the name of a hidden topic.
 * So a request for all topics becomes a request for those that the client may describe. */
#ifndef SECURITY_ACL_TOPIC_PAGES_H
#define SECURITY_ACL_TOPIC_PAGES_H

#include "security/acl/access.h"

/* Returns true for a request for all topics, if the client may not describe one of them. */
bool topic_pages_hide_any(const struct acl_request *q);

/* Lists the topics from the cursor on, and removes a cursor whose topic the handler will not get.
 * If the list is empty afterwards, the handler must not run. Returns false if the arena is full. */
MUST_USE bool topic_pages_restrict(const struct acl_request *q, struct arena *arena);

#endif
