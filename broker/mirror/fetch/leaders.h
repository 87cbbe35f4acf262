/* leaders.h -- finds the leaders at the source, with Metadata requests (*lookups*). */
#ifndef BROKER_MIRROR_FETCH_LEADERS_H
#define BROKER_MIRROR_FETCH_LEADERS_H

#include "broker/mirror/fetch/types.h"

uint64_t leaders_turn(struct fetch_mirror *m);

void leaders_forget(struct fetch_topic *t);
void leaders_cancel(struct fetch_mirror *m); /* Before its source closes. */

#endif
