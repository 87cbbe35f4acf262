/* password.h -- reads a password, which never comes from the command line. */
#ifndef CLI_BASE_PASSWORD_H
#define CLI_BASE_PASSWORD_H

/* Reads one line from the file. Without a file, or with "-", it reads standard input; on a terminal
 * it prompts twice, without echo. The caller frees the password. NULL: an error has been printed.
 */
char *password_read(const char *path);

/* The same for a password that exists already: it prompts once. */
char *password_read_known(const char *path);

#endif
