#include "cli/local/local_registry.h"

#include <fcntl.h>
#include <netinet/in.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>
#include <unistd.h>

#include "common/fs.h"

#define KEY "schema.registry.listeners"
#define ABOVE_HTTP_PORT 154 /* No port of a second cluster whose --port differs by tens. */

bool local_port_is_free(uint16_t port)
{
    int fd = socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC, 0), on = 1;
    if (fd < 0) return true;

    /* A port in TIME_WAIT counts as free; one with a listener does not. */
    struct sockaddr_in at = {
        .sin_family = AF_INET, .sin_port = htons(port), .sin_addr.s_addr = htonl(INADDR_LOOPBACK)};
    setsockopt(fd, SOL_SOCKET, SO_REUSEADDR, &on, sizeof on);
    bool free_port = bind(fd, (struct sockaddr *)&at, sizeof at) == 0;
    close(fd);
    return free_port;
}

static int64_t port_of(const char *address)
{
    const char *colon = strrchr(address, ':');
    int64_t port;
    return colon != NULL && number_of(colon + 1, 1, UINT16_MAX, &port) ? port : 0;
}

/* Returns 0 if there is none. */
static int64_t free_port_of(const struct node *n)
{
    int64_t port = port_of(n->http_address) + ABOVE_HTTP_PORT;
    bool is_valid = port > ABOVE_HTTP_PORT && port <= UINT16_MAX;
    return is_valid && local_port_is_free((uint16_t)port) ? port : 0;
}

void local_registry_choose(const struct node *n)
{
    char path[LOCAL_PATH_SIZE], *own = node_get(n, KEY);
    int64_t port = n->is_broker && own == NULL ? free_port_of(n) : 0;
    free(own);
    path_of(path, "%s/registry", n->home);
    (void)unlink(path);
    if (port == 0) return;

    char *url = format_text("http://127.0.0.1:%lld", (long long)port);
    int fd = open(path, O_WRONLY | O_CREAT | O_TRUNC | O_CLOEXEC, FS_FILE_MODE);
    if (fd >= 0) {
        dprintf(fd, "%s\n", url);
        close(fd);
    }
    (void)setenv("JACKDAW_SCHEMA_REGISTRY_LISTENERS", url, 1);
    free(url);
}

char *local_registry_url(const struct node *n)
{
    if (!n->is_broker) return NULL;

    char path[LOCAL_PATH_SIZE], chosen[64] = "", *own = node_get(n, KEY), *url = NULL;
    path_of(path, "%s/registry", n->home);
    FILE *f = fopen(path, "re");
    if (f != NULL && fgets(chosen, sizeof chosen, f) == NULL) chosen[0] = 0;
    if (f != NULL) fclose(f);

    const char *list = own != NULL ? own : chosen;
    if (list[0] != 0) {
        url = format_text("%.*s", (int)strcspn(list, ", \n"), list);
    } else if (n->http_address[0] != 0) {
        url = format_text("http://%s/registry", n->http_address);
    }
    free(own);
    return url;
}
