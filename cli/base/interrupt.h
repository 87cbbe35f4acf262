/* interrupt.h -- tells the user what an interrupted command leaves behind. Only for the main thread
 * of a verb without other signal handlers. */
#ifndef CLI_BASE_INTERRUPT_H
#define CLI_BASE_INTERRUPT_H

/* From now on, SIGINT, SIGTERM and SIGHUP print this text on standard error before they end the
 * process. It replaces the last one, and is not escaped. NULL: they print nothing. */
void interrupt_note(const char *text);

#endif
