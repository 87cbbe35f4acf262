/* profile.h -- the files of profiles, which name clusters with their addresses and credentials.
 *
 *     $XDG_CONFIG_HOME/jackdaw/profiles/NAME.properties   a client.properties, and the keys below
 *     $XDG_CONFIG_HOME/jackdaw/profiles/in-use            profile=NAME
 *
 * Files are replaced atomically, so readers need no lock. Writers lock the directory. It does not
 * know which profile a command uses; where.h does. Functions that fail have printed the error. */
#ifndef CLI_CLIENT_PROFILE_H
#define CLI_CLIENT_PROFILE_H

#include "cli/base/local_layout.h"
#include "cli/base/pairs.h"

#define PROFILE_BROKERS "bootstrap.servers"
#define PROFILE_DIR "jackdaw.dir" /* Of a local cluster, instead of addresses. */
#define PROFILE_HTTP "jackdaw.http"
#define PROFILE_CONTROLLERS "jackdaw.controllers"
#define PROFILE_PROTOCOL "security.protocol" /* Without it, a profile has no credentials. */
#define PROFILE_NAME_MAX 64

struct profile {
    char name[PROFILE_NAME_MAX + 1]; /* Empty: no profile. */
    char path[LOCAL_PATH_SIZE];
    struct pairs pairs;
};

/* Reads a profile that names a cluster. `origin` tells the user where the name is from, and may be
 * NULL. It warns if other users can read the file, and fails if they can write it. */
MUST_USE int profile_open(struct profile *p, const char *name, const char *origin);
void profile_close(struct profile *p);

/* NULL: the key is missing or empty. */
const char *profile_get(const struct profile *p, const char *key);

/* The brokers' addresses or the directory. */
const char *profile_cluster(const struct profile *p);

/* Returns the name that `jackdaw profiles use` has stored, or NULL. The caller frees it. */
char *profile_in_use(void);

/* Adds the names of all profiles, sorted. */
void profile_names(struct strings *out);

/* ---- Changes. ---- */

/* Checks the name and sets the path, without reading the file. */
MUST_USE int profile_locate(struct profile *p, const char *name);

/* Reads the file of a located profile, whatever keys it has. */
MUST_USE int profile_read(struct profile *p);

/* Creates the directory and returns its path. */
MUST_USE int profile_make_directory(char out[LOCAL_PATH_SIZE]);

/* The caller holds the lock. profile_use(NULL) selects none. */
MUST_USE int profile_write(const struct profile *p);
MUST_USE int profile_use(const char *name);

#endif
