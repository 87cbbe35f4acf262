/* stand_ins.h -- what the command calls in place of the C library and of common/. link.py renames
 * the references. A function that is not listed here fails a CHECK. */
#ifndef TESTS_SIM_COMMAND_STAND_INS_H
#define TESTS_SIM_COMMAND_STAND_INS_H

#include <netdb.h>
#include <stdio.h>
#include <sys/stat.h>
#include <time.h>

#include "common/fs.h"

/* process.c */
extern char **command_os_environ;
_Noreturn void command_os_exit(int status);
char *command_os_getenv(const char *name);
ssize_t command_os_getrandom(void *to, size_t size, unsigned flags);
int command_os_pthread_create(void); /* It ignores the arguments. */
int command_os_isatty(int fd);
void command_os_tzset(void);
struct tm *command_os_localtime_r(const time_t *seconds, struct tm *out);
int command_os_printf(const char *format, ...) __attribute__((format(printf, 1, 2)));
int command_os___printf_chk(int level, const char *format, ...)
    __attribute__((format(printf, 2, 3)));
int command_os_puts(const char *text);
int command_os_putchar(int c);

/* network.c */
int command_os_getaddrinfo(const char *host, const char *port, const struct addrinfo *wanted,
                           struct addrinfo **out);
void command_os_freeaddrinfo(struct addrinfo *list);
int command_os_http_curl_send(const struct http_client_request *request,
                              struct http_client_response *response);

/* files.c */
struct fs *command_os_fs_real(void);
FILE *command_os_fopen64(const char *path, const char *mode);
int command_os_access(const char *path, int mode);
int command_os_stat64(const char *path, struct stat *out);
char *command_os_realpath(const char *path, char *out);
char *command_os___realpath_chk(const char *path, char *out, size_t size);
int command_os_link(const char *from, const char *to);
int command_os_fstat64(int fd, struct stat *out);
int command_os_fchown(int fd, uid_t user, gid_t group);
int command_os_fchmod(int fd, mode_t mode);

#endif
