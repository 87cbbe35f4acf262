/* The functions of tcp.h that only handle text. */
#include <stdio.h>
#include <string.h>

#include "cli/base/text.h"
#include "cli/client/tcp.h"

char *tcp_join_address(struct slice host, int32_t port)
{
    bool is_ipv6 = host.size > 0 && memchr(host.data, ':', host.size) != NULL;
    return format_text("%s%.*s%s:%d", is_ipv6 ? "[" : "", SLICE_TEXT(host), is_ipv6 ? "]" : "",
                       port);
}

bool tcp_split_address(const char *address, char *host, size_t host_size, const char **port)
{
    const char *scheme = strstr(address, "://");
    if (scheme != NULL) address = scheme + 3;
    const char *colon = strrchr(address, ':');
    if (colon == NULL || colon[1] == 0) return false;

    size_t size = (size_t)(colon - address);
    if (size >= 2 && address[0] == '[' && colon[-1] == ']') { /* [::1]:9092 */
        address++;
        size -= 2;
    }
    if (size >= host_size) return false;

    memcpy(host, address, size);
    host[size] = 0;
    if (size == 0) snprintf(host, host_size, "127.0.0.1");
    *port = colon + 1;
    return true;
}
