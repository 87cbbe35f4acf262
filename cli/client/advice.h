/* advice.h -- makes the commands in a message reach the cluster that the message is about. */
#ifndef CLI_CLIENT_ADVICE_H
#define CLI_CLIENT_ADVICE_H

/* Returns the text with where_options() after each "jackdaw VERB" that connects to a cluster. The
 * caller frees it. Quoted words, and commands that have those options, stay as they are. */
char *advice_copy(const char *text);

#endif
