/* contexts.h -- opens the TLS contexts of a node's listeners. The main programs call it. */
#ifndef SECURITY_CONTEXTS_H
#define SECURITY_CONTEXTS_H

#include "security/options.h"

/* Sets `tls_context` of each listener with TLS. Returns 0, or -ERR_X with a message. */
MUST_USE int security_open_contexts(const struct security_options *o, char error[TLS_ERROR_MAX]);

/* Call it after the world has closed. */
void security_close_contexts(const struct security_options *o);

#endif
