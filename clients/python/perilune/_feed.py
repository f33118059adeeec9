# SPDX-License-Identifier: MIT
"""What a poller of either client knows, and what it asks next.

Versions have no order. Results are in order only because a poller has one request
under way at a time.
"""

import logging
from dataclasses import replace
from typing import Any

from ._endpoints import Attempt, Endpoints, Request
from ._errors import Failure, PeriluneError
from ._retries import backoff_s

_WAIT_S = 25
_PAUSE_S = 0.1
_log = logging.getLogger("perilune")


class Feed:
    """The results of one procedure with one set of arguments."""

    def __init__(self, endpoints: Endpoints, request: Request) -> None:
        self._endpoints = endpoints
        self._request = request
        self._turn = endpoints.current
        self._failures = 0
        self._refreshes_asked = 0
        self._refreshes_sent = 0
        self.refreshes_done = 0
        self.answer: dict[str, Any] = {"version": ""}  # the newest with a result
        self.outage: PeriluneError | None = None

    def is_waiting(self) -> bool:
        """Whether the next or current request is a long poll."""
        return (
            self.answer["version"] != ""
            and self._failures == 0
            and self._refreshes_asked == self.refreshes_done
        )

    def ask_for_refresh(self) -> int:
        """Returns the value that `refreshes_done` then reaches.

        The poller must first interrupt a long poll. It leaves any other request to
        finish, or frequent refreshes would let none finish.
        """
        self._refreshes_asked += 1
        return self._refreshes_asked

    def pause_s(self) -> float:
        """The pause before the next attempt."""
        if self._failures > 0:
            return backoff_s(self._failures)
        return _PAUSE_S if self.is_waiting() else 0

    def next_attempt(self) -> Attempt:
        self._refreshes_sent = self._refreshes_asked
        wait_s = _WAIT_S if self.is_waiting() else 0
        request = replace(self._request, seen=self.answer["version"], wait_s=wait_s)
        limit_s = self._endpoints.attempt_timeout_s + wait_s
        return Attempt(self._endpoints, request, self._turn, limit_s)

    def take(self, outcome: Any) -> None:
        """Raises an error that ends the subscriptions."""
        if isinstance(outcome, Failure):
            self._take_failure(outcome)
            return
        if outcome["version"] != self.answer["version"]:
            self.answer = outcome
        self._failures = 0
        self.outage = None
        self.refreshes_done = self._refreshes_sent

    def _take_failure(self, failure: Failure) -> None:
        if not failure.may_retry:
            raise failure.error
        self._failures += 1
        self._turn = self._endpoints.turn_after(self._turn, failure)
        if self._failures > len(self._endpoints.urls) and not self.outage:
            self.outage = failure.error
            _log.warning(
                "the subscription to %s is interrupted, and keeps trying: %s",
                self._request.name,
                self.outage,
            )
