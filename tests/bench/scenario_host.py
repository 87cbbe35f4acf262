"""What Linux tells about the host, and about the use of its CPUs and disks."""

import contextlib
import math
import os
import pathlib
import time
from collections.abc import Iterable

CPUS = sorted(os.sched_getaffinity(0))
TICKS_PER_S = os.sysconf("SC_CLK_TCK")
SECTOR_BYTES = 512


def read(path: str | pathlib.Path) -> str:
    """Empty if this host has no such file, or its process has ended."""
    try:
        return pathlib.Path(path).read_text(errors="replace").strip()
    except OSError:
        return ""


def cpu_s(pids: Iterable[str]) -> float:
    """From the clocks that clock_getcpuclockid() names."""
    return sum(time.clock_gettime(~int(pid) << 3 | 2) for pid in pids)


def busy_cpu_s() -> float:
    """Of all processes, the kernel's threads and interrupts, on all CPUs."""
    user, nice, system, _idle, _io_wait, interrupts, soft_interrupts = map(int, read("/proc/stat").split()[1:8])
    return (user + nice + system + interrupts + soft_interrupts) / TICKS_PER_S


def threads_cpu_s(pids: Iterable[str]) -> dict[tuple[str, str], float]:
    """By the ID and the name of the thread."""
    threads = {}
    for pid in pids:
        with contextlib.suppress(OSError):
            for thread in os.listdir(f"/proc/{pid}/task"):
                if text := read(f"/proc/{pid}/task/{thread}/stat"):
                    name, _, rest = text.partition("(")[2].rpartition(")")
                    threads[thread, name] = sum(map(int, rest.split()[11:13])) / TICKS_PER_S
    return threads


def cgroup_limits(root: pathlib.Path = pathlib.Path("/")) -> tuple[float, float]:
    """(CPUs, bytes): the lowest limits of this process's cgroups and their parents, in version 1 or 2. No limit is math.inf."""
    cpus = memory = math.inf
    for line in read(root / "proc/self/cgroup").splitlines():
        _, controllers, name = line.split(":", 2)
        own = pathlib.Path(name.lstrip("/"))
        for group in (root / "sys/fs/cgroup" / controllers / path for path in (own, *own.parents)):
            quota, period = read(group / "cpu.max").split() or (read(group / "cpu.cfs_quota_us"), read(group / "cpu.cfs_period_us"))
            if quota.isdigit():
                cpus = min(cpus, int(quota) / int(period))
            size = read(group / "memory.max") or read(group / "memory.limit_in_bytes")
            if size.isdigit() and int(size) < 1 << 62:
                memory = min(memory, int(size))
    return cpus, memory


def storage(directory: pathlib.Path) -> tuple[str, pathlib.Path]:
    """A description of the file system and its device, and the device's directory in /sys. That is missing for tmpfs, for example."""
    mounts = [row for row in map(str.split, read("/proc/self/mounts").splitlines()) if directory.is_relative_to(row[1].replace(r"\040", " "))]
    source, _, kind, *_ = max(reversed(mounts), key=lambda row: len(row[1]), default=["unknown"] * 3)
    number = os.stat(source).st_rdev if pathlib.Path(source).is_block_device() else directory.stat().st_dev
    device = pathlib.Path(f"/sys/dev/block/{os.major(number)}:{os.minor(number)}")
    model = read(device / "device/model") or read(device / "../device/model")
    return f"{kind} on {source}" + (f" ({model})" if model else ""), device


def counters(device: pathlib.Path) -> dict[str, float]:
    """The increase of each per second is the figure that its name says. Only the CPUs that this process may use count."""
    names = {f"cpu{number}" for number in CPUS}
    rows = [row for row in map(str.split, read("/proc/stat").splitlines()) if row[0] in names]
    idle, io_wait, steal = (sum(int(row[column]) for row in rows) / TICKS_PER_S for column in (4, 5, 8))
    values = {"idle CPU, cores": idle + io_wait, "CPU stolen by a hypervisor, cores": steal}
    if disk := read(device / "stat").split():
        values |= {"disk writes, MB/s": int(disk[6]) * SECTOR_BYTES / 1e6, "disk busy, %": int(disk[9]) / 10,
                   "disk writes, requests/s": int(disk[4]), "disk reads, MB/s": int(disk[2]) * SECTOR_BYTES / 1e6}
    if len(disk) > 16:  # Since Linux 5.5.
        values |= {"disk flushes/s": int(disk[15]), "disk flushing, %": int(disk[16]) / 10}
    return values
