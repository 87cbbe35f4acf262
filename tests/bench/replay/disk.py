"""What plain sequential writes reach on a disk. Like a log, a writer fills one file after another, and removes the oldest."""

import collections
import concurrent.futures
import dataclasses
import errno
import itertools
import mmap
import os
import pathlib
import threading

MIB = 1 << 20
FILES_KEPT = 4
FILE_MAX_BYTES = 1 << 30


@dataclasses.dataclass(frozen=True)
class Probe:
    flags: int
    writers: int
    write_bytes: int
    sync_bytes: int = 0  # A writer syncs after so many. 0: only at the end of a file.


PROBES = {"disk-direct": Probe(os.O_DIRECT, 1, 4 * MIB), "disk-parallel": Probe(os.O_DIRECT, 8, MIB), "disk-cached": Probe(0, 1, MIB),
          "disk-synced": Probe(os.O_DIRECT, 3, MIB, 8 * MIB)}


def is_supported(probe: Probe, directory: pathlib.Path) -> bool:
    """Some file systems have no direct writes."""
    try:
        os.close(os.open(directory / "probe", os.O_WRONLY | os.O_CREAT | probe.flags, 0o600))
    except OSError as error:
        if error.errno != errno.EINVAL:
            raise
        return False
    finally:
        (directory / "probe").unlink(missing_ok=True)
    return True


def write_files(probe: Probe, prefix: str, file_bytes: int, stop: threading.Event) -> int:
    """Returns the bytes, which are all synced."""
    data, total, paths = mmap.mmap(-1, probe.write_bytes), 0, collections.deque[str]()  # A mapping is aligned, as direct writes need it.
    data.write(os.urandom(probe.write_bytes))
    for number in itertools.count():
        if len(paths) == FILES_KEPT:
            os.unlink(paths.popleft())
        paths.append(f"{prefix}-{number}")
        with open(os.open(paths[-1], os.O_WRONLY | os.O_CREAT | os.O_EXCL | probe.flags, 0o600), "wb", buffering=0) as file:
            for _ in range(max(1, file_bytes // probe.write_bytes)):
                total += file.write(data)
                if probe.sync_bytes and total % probe.sync_bytes == 0:
                    os.fdatasync(file)
                if stop.is_set():
                    break
            os.fdatasync(file)
        if stop.is_set():
            break
    return total


def run(probe: Probe, directory: pathlib.Path, seconds: float, space_bytes: float) -> int:
    """Returns the bytes written. The last files remain, in half of the space."""
    file_bytes, stop = min(int(space_bytes / 2 / probe.writers / FILES_KEPT), FILE_MAX_BYTES), threading.Event()
    with concurrent.futures.ThreadPoolExecutor(probe.writers) as pool:
        try:
            writers = [pool.submit(write_files, probe, f"{directory}/{n}", file_bytes, stop) for n in range(probe.writers)]
            concurrent.futures.wait(writers, seconds, concurrent.futures.FIRST_EXCEPTION)
        finally:
            stop.set()
    return sum(writer.result() for writer in writers)
