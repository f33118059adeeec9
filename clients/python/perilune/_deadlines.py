# SPDX-License-Identifier: MIT
"""Each attempt of a call has a deadline, after which the database will not commit it.

Deadlines are milliseconds of the database's time, so this machine's time of day does
not matter. docs/internals/deadlines.md has the whole argument. Nothing here needs a
lock, which a fork could leave locked.
"""

import math
import time
from collections import OrderedDict
from typing import NamedTuple

EXPIRED = 1  # a deadline that is always over. The answer has the database's time

_READING_LIFE_S = 600
_CLOCK_RATE = 0.999  # the database's clock may be slower than ours
_SPAN_MS = 540_000  # a token outlives its deadline by ten minutes
_DOUBT_LIFE_S = 600
_DOUBTS_MAX = 10_000


class DatabaseClock:
    """Estimates the database's time. The estimate is rather early than late."""

    def __init__(self) -> None:
        self._reading = (0, -math.inf)

    def set(self, time_ms: int) -> None:
        self._reading = (time_ms, time.monotonic())

    def now_ms(self) -> float | None:
        """None if there is no recent reading."""
        time_ms, read_at = self._reading
        age_s = time.monotonic() - read_at
        if age_s >= _READING_LIFE_S:
            return None
        return time_ms + 1000 * age_s * _CLOCK_RATE


class _LeftDoubt(NamedTuple):
    first: float
    latest: float
    left_at: float


# By token, and oldest first. All clients share it, because a repeat may use another.
_left_behind: OrderedDict[str, _LeftDoubt] = OrderedDict()


class Doubt:
    """The attempts with one token that may have committed, or may still commit."""

    def __init__(self, token: str) -> None:
        self._token = token
        self._clear()
        earlier = _left_behind.get(token)
        if earlier and time.monotonic() - earlier.left_at < _DOUBT_LIFE_S:
            self.exists = True
            self.first = earlier.first
            self.latest = earlier.latest

    def add(self, deadline: int) -> None:
        """Notes an attempt without an answer, also for later calls with the token."""
        self.exists = True
        if deadline == EXPIRED:
            return
        self.first = min(self.first, deadline)
        self.latest = max(self.latest, deadline)
        _left_behind.pop(self._token, None)
        _left_behind[self._token] = _LeftDoubt(
            self.first, self.latest, time.monotonic()
        )
        if len(_left_behind) > _DOUBTS_MAX:
            _left_behind.popitem(last=False)

    def constrain(self, deadline: float) -> int:
        """Keeps a new deadline close to the others.

        A token that one attempt stores is then remembered until all have expired.
        """
        return int(min(max(deadline, self.latest), self.first + _SPAN_MS))

    def is_too_old(self, time_ms: int) -> bool:
        """Whether the database may have forgotten the token by then."""
        return time_ms > self.first + _SPAN_MS

    def note_unused(self, time_ms: int) -> None:
        """At this time, the database did not have the token."""
        if time_ms > self.latest and not self.is_too_old(time_ms):
            self.resolve()

    def resolve(self) -> None:
        left = _left_behind.get(self._token)
        if left and left.latest <= self.latest:
            _left_behind.pop(self._token, None)
        self._clear()

    def _clear(self) -> None:
        self.exists = False
        # The first and the latest of their deadlines, apart from EXPIRED.
        self.first = math.inf
        self.latest = 0.0
