# SPDX-License-Identifier: MIT
"""Repeats a request until it has an answer, and decides what a failure means.

Both clients run these generators. They yield an Attempt, and get its JSON or Failure
back, or they yield the seconds of a pause.
"""

import math
import random
import time
from collections.abc import Generator
from dataclasses import replace
from typing import Any

from ._deadlines import EXPIRED, Doubt
from ._endpoints import Attempt, Endpoints, Request, check_timeout
from ._errors import Failure, UnknownOutcome, call_timeout_failure

Steps = Generator[Attempt | float, Any, Any]

_DEADLINE_SHARE = 0.9  # the rest of an attempt's time is for the answer
_CLOCK_MARGIN_S = 0.02


def backoff_s(failures: int) -> float:
    return min(0.02 * (1 << min(failures, 7)), 2) * random.uniform(0.5, 1)


class Retries:
    """One call or read, with all its attempts."""

    def __init__(
        self, endpoints: Endpoints, request: Request, timeout_s: float | None
    ) -> None:
        timeout_s = endpoints.timeout_s if timeout_s is None else timeout_s
        self._total_s = check_timeout(
            "timeout plus wait", check_timeout("timeout", timeout_s) + request.wait_s
        )
        self._endpoints = endpoints
        self._request = request
        self._doubt = Doubt(request.token)
        self._turn = endpoints.current
        self._begun = time.monotonic()
        self._begun_at = time.time()

    def steps(self) -> Steps:
        """Returns the answer's JSON, or raises the error."""
        request = self._request
        outcome = yield from self._repeat()
        if isinstance(outcome, Failure) and self._doubt.latest > 0:
            outcome = yield from self._settle(outcome)
        if not isinstance(outcome, Failure):
            self._doubt.resolve()
            return outcome
        if outcome.time_ms is not None:
            outcome = call_timeout_failure(self._doubt.exists)
        says_nothing = request.may_be_repeat and not outcome.is_conclusive()
        if request.token and (self._doubt.exists or says_nothing):
            raise UnknownOutcome(request.token, outcome.error)
        raise outcome.error

    def _repeat(self) -> Steps:
        failures = 0
        has_corrected = False
        while True:
            outcome = yield from self._attempt_in_time()
            if not isinstance(outcome, Failure) or not outcome.may_retry:
                return outcome
            # The first answer that corrects a clock needs no pause.
            if outcome.corrects_clock and not has_corrected:
                has_corrected = True
            else:
                pause_s = backoff_s(failures)
                failures += 1
                if 2 * pause_s > self._left_s():
                    return outcome  # the next attempt would need some time too
                yield pause_s
            if self._left_s() <= 0:
                return outcome

    def _settle(self, failure: Failure) -> Steps:
        """Waits until no attempt can commit, so that any process may repeat the call.

        A refusal stands if the database then confirms that none has committed.
        """
        yield from self._outwait_doubt()
        if not failure.is_conclusive():
            return failure
        obstacle = call_timeout_failure(is_in_doubt=True)
        failures = 0
        while self._left_s() > 0:
            limit_s = min(self._endpoints.attempt_timeout_s, self._left_s())
            outcome = yield from self._attempt(0, EXPIRED, limit_s)
            if not isinstance(outcome, Failure):
                return outcome
            if not self._doubt.exists:
                return failure
            obstacle = outcome
            pause_s = backoff_s(failures)
            failures += 1
            if not outcome.may_retry or 2 * pause_s > self._left_s():
                break
            yield pause_s
            yield from self._outwait_doubt()
        return obstacle

    def _outwait_doubt(self) -> Steps:
        now_ms = self._endpoints.clock.now_ms() or math.inf
        until_expired_s = (self._doubt.latest - now_ms) / 1000 * 1.002 + _CLOCK_MARGIN_S
        if until_expired_s > 0:
            yield max(min(until_expired_s, self._left_s()), 0.0)

    def _attempt_in_time(self) -> Steps:
        wait_s = max(math.ceil(self._request.wait_s - self._elapsed_s()), 0)
        limit_s = min(self._endpoints.attempt_timeout_s + wait_s, self._left_s())
        now_ms = self._endpoints.clock.now_ms()
        if not self._request.token or now_ms is None:
            return self._attempt(wait_s, EXPIRED, limit_s)
        margin_s = max(limit_s - wait_s, 0) * (1 - _DEADLINE_SHARE)
        deadline = self._doubt.constrain(now_ms + 1000 * (limit_s - margin_s))
        return self._attempt(wait_s, deadline, limit_s)

    def _attempt(self, wait_s: int, deadline: int, limit_s: float) -> Steps:
        request = replace(self._request, wait_s=wait_s, deadline=deadline)
        try:
            outcome = yield Attempt(self._endpoints, request, self._turn, limit_s)
        except GeneratorExit:  # the caller was cancelled or interrupted
            self._doubt.add(deadline)
            raise
        if not isinstance(outcome, Failure):
            return outcome
        self._turn = self._endpoints.turn_after(self._turn, outcome)
        if outcome.time_ms is not None:
            self._endpoints.clock.set(outcome.time_ms)
            self._doubt.note_unused(outcome.time_ms)
            outcome.may_retry = not self._doubt.is_too_old(outcome.time_ms)
        if outcome.may_have_run:
            self._doubt.add(deadline)
        return outcome

    def _elapsed_s(self) -> float:
        """The monotonic clock stops while the machine is suspended, but a token ages.

        That matters only to a server that knows no deadlines.
        """
        elapsed_s = time.monotonic() - self._begun
        is_in_doubt = self._request.token and self._doubt.exists
        if is_in_doubt and self._endpoints.clock.now_ms() is None:
            return max(elapsed_s, time.time() - self._begun_at)
        return elapsed_s

    def _left_s(self) -> float:
        return self._total_s - self._elapsed_s()
