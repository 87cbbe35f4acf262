/* cancellation.h -- the keys with which a cancelled switch makes its promotion invalid.
 *
 * A promotion can reach the controller after its command has ended. These keys are in the `configs`
 * of a topic of AlterMirror. Earlier releases ignore them.
 *
 * Each command reads a value in one cluster, changes the other cluster, and then makes its last
 * request depend on that value:
 *
 *                  reads                     then                  and if the value is the same
 *   switch         the new side's since_ms   sets or renews the    promotes
 *                                            fence (a new epoch)
 *   cancellation   the fence's leader epoch  raises since_ms,      lifts the fence
 *                                            unless promoted
 *
 * If a promotion follows a cancellation, its switch has read since_ms after that, and has then
 * renewed the fence. So the cancellation has lifted the fence before the renewal, or cannot. */
#ifndef PROTO_MIRROR_CANCELLATION_H
#define PROTO_MIRROR_CANCELLATION_H

/* With MIRROR_PROMOTE: the topic's since_ms must still have this value. */
#define MIRROR_IF_SINCE "if.since.ms"
/* With MIRROR_RESUME: the topic keeps its state, and gets a later since_ms. */
#define MIRROR_CANCEL "cancel.promotion"

#define MIRROR_CANCELLED_TEXT "the switch was cancelled, or the state of the topic has changed"

#endif
