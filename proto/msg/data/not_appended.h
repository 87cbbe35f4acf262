/* not_appended.h -- the messages of a Produce response that tell whether the broker has appended
 * the batch. If it has, the next leader may keep it. */
#ifndef PROTO_MSG_DATA_NOT_APPENDED_H
#define PROTO_MSG_DATA_NOT_APPENDED_H

/* With NOT_LEADER_OR_FOLLOWER. Without it, the batch may be appended. */
#define NOT_APPENDED_TEXT "this broker does not lead the partition, and has appended nothing"

/* With UNKNOWN_TOPIC_OR_PARTITION: a reassignment or a deletion. Without it, nothing is appended.
 */
#define REMOVED_AFTER_APPEND_TEXT "this broker's replica was removed after it appended the batch"

#endif
