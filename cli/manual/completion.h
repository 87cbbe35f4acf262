/* completion.h -- the completion scripts of the shells. They only pass the command line to
 * `jackdaw completion --candidates` (candidates.h), and never evaluate what it prints. */
#ifndef CLI_MANUAL_COMPLETION_H
#define CLI_MANUAL_COMPLETION_H

extern const char completion_bash[];
extern const char completion_zsh[];
extern const char completion_fish[];

#endif
