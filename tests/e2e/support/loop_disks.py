"""loop_disks.py -- small disks that a test can fill, freeze and fail: ext4 on loop devices. Needs root."""

import fcntl
import os
import pathlib
import re
import struct
import subprocess

DISK_MB = 96
SHUTDOWN = 0x8004587D  # FS_IOC_SHUTDOWN: all later file system calls fail with EIO.


def sh(*words, check=True):
    return subprocess.run(words, check=check, capture_output=True, text=True)


class Disk:
    def __init__(self, parent, name, mebibytes=DISK_MB):
        self.image, self.path = os.path.join(parent, f"disk-{name}.img"), os.path.join(parent, f"disk-{name}")
        os.mkdir(self.path)
        with open(self.image, "wb") as f:
            f.truncate(mebibytes << 20)
        sh("mkfs.ext4", "-q", "-m", "0", self.image)
        self.is_mounted = False
        self.mount()
        self.directory = os.path.join(self.path, "logs")

    def mount(self, *options):
        sh("mount", "-o", ",".join(("loop", "noatime", *options)), self.image, self.path)
        self.is_mounted = True

    def umount(self):
        if self.is_mounted:
            sh("fsfreeze", "-u", self.path, check=False)
            sh("umount", "-l", self.path)
        self.is_mounted = False

    def die(self):
        fd = os.open(self.path, os.O_RDONLY)
        fcntl.ioctl(fd, SHUTDOWN, struct.pack("I", 2))
        os.close(fd)

    def freeze(self):
        sh("fsfreeze", "-f", self.path)

    def thaw(self):
        sh("fsfreeze", "-u", self.path)

    def directories(self):
        return {x for x in os.listdir(self.directory) if re.search(r"-\d+$", x)}


def use_directories(cluster, node, directories):
    path = pathlib.Path(cluster.dir, node, "server.properties")
    path.write_text(re.sub(r"^log.dirs.*$", "log.dirs=" + ",".join(directories), path.read_text(), flags=re.M))
