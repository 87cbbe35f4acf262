"""How late the host wakes a real-time thread. No ordinary process can delay it, but a hypervisor or the kernel can. A server's p99 is
hardly lower than this timer's."""

import contextlib
import os
import select
import subprocess
import sys
import time
from collections.abc import Iterator

MEASURE = "p99 of the timer, ms"
PERIOD_S = 0.0031  # It adds little load, and is in step with no other timer.


def delays_ms() -> list[float]:
    """Until standard input ends. A pause counts for each period that it covers."""
    delays: list[float] = []
    due = time.monotonic() + PERIOD_S
    while not select.select([0], [], [], max(0, due - time.monotonic()))[0]:
        delays.append(1000 * (time.monotonic() - due))
        due += PERIOD_S
    return delays


@contextlib.contextmanager
def measured() -> Iterator[dict[str, float]]:
    """Yields no figure without the right to real-time scheduling."""
    figures: dict[str, float] = {}
    with subprocess.Popen([sys.executable, __file__], stdin=subprocess.PIPE, stdout=subprocess.PIPE, text=True) as timer:
        yield figures
        if text := timer.communicate()[0]:
            figures[MEASURE] = float(text)


if __name__ == "__main__":
    with contextlib.suppress(PermissionError):
        os.sched_setscheduler(0, os.SCHED_FIFO, os.sched_param(1))
        if values := sorted(delays_ms()):
            print(values[len(values) * 99 // 100])
