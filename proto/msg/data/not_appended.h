/* not_appended.h -- the message of a Produce response with NOT_LEADER_OR_FOLLOWER, if the broker
 * has not appended the batch. Without it, a former leader may have, and the next one may keep it.
 */
#ifndef PROTO_MSG_DATA_NOT_APPENDED_H
#define PROTO_MSG_DATA_NOT_APPENDED_H

#define NOT_APPENDED_TEXT "this broker does not lead the partition, and has appended nothing"

#endif
