"""rates.py -- the check of what a user with a quota has produced. It does no I/O.

A quota applies to each broker, and a start gives a new burst. A connection outlives no broker, so each is judged alone."""

from __future__ import annotations

import collections

LIMITED, LIMITED_USER = "limited", "limited"  # A topic and its writer.
RATE, RECORD_BYTES = 1000, 1500
# The manual allows a burst of 10 s. The broker takes the request that exceeds it, and pauses afterwards. One more is for rounding.
BURST = 10 * RATE + 2 * RECORD_BYTES


class Rates:
    def __init__(self) -> None:
        self.debts: dict[str, tuple[float, float]] = {}  # By connection: the bytes beyond the rate, and the start of the last request.
        self.throttled: collections.Counter[int] = collections.Counter()  # By broker: the records that were stored with a pause.
        self.problems: list[str] = []

    def stored(self, broker: int, connection: str, sent: float, answered: float, throttle_ms: int) -> None:
        """Judges each run of requests, from the sending of its first to the response of its last. So a slow machine only helps."""
        debt, then = self.debts.get(connection, (0, sent))
        debt = max(0, debt - RATE * (sent - then)) + RECORD_BYTES
        self.debts[connection] = debt, sent
        self.throttled[broker] += throttle_ms > 0
        if (excess := debt - RATE * (answered - sent)) > BURST:
            self.problems.append(f"broker {broker} has taken {excess:.0f} bytes more than the quota on connection {connection}")
