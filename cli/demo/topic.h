/* topic.h -- creates the topic of a run, or checks that an existing one is the demo's own. */
#ifndef CLI_DEMO_TOPIC_H
#define CLI_DEMO_TOPIC_H

#include "cli/demo/types.h"

/* Sets the view, the start offset and the brokers to watch, and leaves no client open. A dry run
 * creates nothing, and sets only the brokers. False: an error has been printed. */
bool demo_topic_open(struct demo *d, bool *is_created);

#endif
