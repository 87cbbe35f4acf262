"""scratch.py -- the temporary directories of a test. A test that passes removes them, and one that fails prints `kept: PATH` for each.

A test may check a cluster's results after it has stopped the cluster. So its exit status decides, and not the end of a `with` block."""

import atexit
import contextlib
import os
import pathlib
import shutil
import signal
import subprocess
import sys
import tempfile
import threading

# Benchmarks use the tests' clusters. Their data would fill the disk, and its write-back would disturb the next measurement.
IS_BENCHMARK = pathlib.Path(sys.argv[0]).resolve().parent.name == "bench"

_in_use: list[str] = []
_released: list[str] = []
_is_kept = False
_has_failed = False
_exit = sys.exit


def make(prefix="jackdaw-e2e-", dir=None):
    """A new directory, as a string."""
    if threading.current_thread() is threading.main_thread() and signal.getsignal(signal.SIGTERM) == signal.SIG_DFL:
        signal.signal(signal.SIGTERM, lambda *_: sys.exit(1))  # After a time limit, the test stops its nodes and names its directories.
    _in_use.append(path := tempfile.mkdtemp(prefix=prefix, dir=dir))
    return path


def release(path):
    """No process uses the directory any more."""
    if (path := str(path)) not in _in_use:
        return
    _in_use.remove(path)
    if IS_BENCHMARK:
        _remove(path)
    else:
        _released.append(path)


@contextlib.contextmanager
def directory(prefix="jackdaw-e2e-", dir=None):
    path = make(prefix, dir)
    try:
        yield path
    finally:
        release(path)


def existing():
    return {*_in_use, *_released}


def remove_released(but=frozenset()):
    """For a part of a test that has passed. `but` is what existing() has returned before that part."""
    for path in set(_released) - but if not _is_kept else ():
        _released.remove(path)
        _remove(path)


def keep_all():
    """Also if the test passes."""
    global _is_kept
    _is_kept = True


def _remove(path):
    shutil.rmtree(path, ignore_errors=True)
    if os.path.exists(path):  # The test has taken its own rights away.
        subprocess.run(["chmod", "-R", "u+rwX", path], capture_output=True)
        shutil.rmtree(path, ignore_errors=True)


def _record_exit(status=None):
    """Python does not tell the functions of atexit the exit status."""
    global _has_failed
    _has_failed = status not in (None, 0)
    _exit(status)


@atexit.register
def _at_exit():
    has_failed = _has_failed or hasattr(sys, "last_value")  # An exception that nobody has caught.
    for path in sorted(existing()):
        if not _is_kept and (IS_BENCHMARK or not has_failed):
            _remove(path)
            continue
        with contextlib.suppress(OSError):
            os.rmdir(path)  # If it is empty.
        if os.path.exists(path):
            print(f"kept: {path}", flush=True)


sys.exit = _record_exit
