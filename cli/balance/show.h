/* show.h -- prints the result of balance_read() for people. */
#ifndef CLI_BALANCE_SHOW_H
#define CLI_BALANCE_SHOW_H

#include "cli/base/json.h"

/* Its running moves have "copied_bytes". */
void balance_print(const json_t *state);

/* Parts of it: the line with the sums and the estimate, and what no move can repair. */
void balance_print_sums(const json_t *state);
void balance_print_unsolved(const json_t *state);

#endif
