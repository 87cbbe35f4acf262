"""Gives the nodes of a local cluster the boot IDs of separate hosts. Host N has broker-N and controller-N, except for a node that
has a file of its own name in `boots`."""

import contextlib
import os
import pathlib
import subprocess
import uuid

SHIM = r"""
#define _GNU_SOURCE
#include <fcntl.h>
#include <stdarg.h>
#include <stdio.h>
#include <string.h>
#include <sys/syscall.h>
#include <unistd.h>

static char own[4096];

/* A node's argument is DIR/broker-N/FILE.properties or DIR/controller-N/FILE.properties. */
__attribute__((constructor)) static void find_host(int count, char **words)
{
    for (int i = 1; i < count; i++) {
        const char *name = strrchr(words[i], '/');
        if (name == NULL || name == words[i] || strstr(name, ".properties") == NULL) continue;
        const char *node = name;
        while (node > words[i] && node[-1] != '/') node--;
        snprintf(own, sizeof own, BOOTS "/%.*s", (int)(name - node), node);
        if (access(own, F_OK) != 0) snprintf(own, sizeof own, BOOTS "/%c", name[-1]);
    }
}

int open64(const char *path, int flags, ...)
{
    va_list more;
    va_start(more, flags);
    int mode = flags & O_CREAT ? va_arg(more, int) : 0;
    va_end(more);
    if (own[0] != '\0' && strcmp(path, "/proc/sys/kernel/random/boot_id") == 0) path = own;
    return (int)syscall(SYS_openat, AT_FDCWD, path, flags | O_LARGEFILE, mode);
}

int __open64_2(const char *path, int flags)
{
    return open64(path, flags);
}
"""


def compiled(directory):
    """Returns the library, which reads the boot IDs from the files in `directory`/boots."""
    boots, library = pathlib.Path(directory, "boots"), f"{directory}/boot.so"
    boots.mkdir()
    subprocess.run(["cc", "-shared", "-fPIC", f'-DBOOTS="{boots}"', "-o", library, "-x", "c", "-"], input=SHIM, text=True, check=True)
    return library


@contextlib.contextmanager
def preloaded(directory, hosts):
    """Yields a function that gives hosts new boot IDs. It affects the nodes that start within the block."""
    boots, library = pathlib.Path(directory, "boots"), compiled(directory)

    def reboot(*numbers):
        for number in numbers:
            (boots / str(number)).write_text(f"{uuid.uuid4()}\n")

    reboot(*hosts)
    os.environ["LD_PRELOAD"] = library
    try:
        yield reboot
    finally:
        del os.environ["LD_PRELOAD"]
