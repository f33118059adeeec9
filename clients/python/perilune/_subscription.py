# SPDX-License-Identifier: MIT
"""A Poller follows one procedure with one set of arguments, for all subscriptions to it.

Versions have no order. Results are in order only because a poller has one request under way at a time.
"""
import asyncio
import logging
from collections.abc import AsyncIterator, Callable
from dataclasses import replace
from typing import Any

from ._errors import Failure, PeriluneError, cancellation, result_or_refusal
from ._transport import Request, Transport, backoff_s

_WAIT_S, _PAUSE_S = 25, 0.1
_log = logging.getLogger("perilune")


class Poller:
    def __init__(
        self, transport: Transport, request: Request, on_end: Callable[[], object]
    ) -> None:
        self.transport, self._request, self._on_end = transport, request, on_end
        self.subscriptions: set[AsyncSubscription] = set()
        self.answer: dict[str, Any] = {
            "version": ""
        }  # the newest that had a result or a refusal
        self.outage: PeriluneError | None = None
        self._refreshes_asked = self.refreshes_done = 0
        self._start()

    def remove(self, subscription: "AsyncSubscription") -> None:
        self.subscriptions.remove(subscription)
        if not self.subscriptions:
            self._task.cancel()
            self._on_end()

    def refresh(self) -> int:
        """A read that does not wait is left to finish, or frequent refreshes would let none finish."""
        if self._is_waiting:
            self._task.cancel()
            self._start()
        self._refreshes_asked += 1
        return self._refreshes_asked

    def end(self, error: Exception | None = None) -> None:
        for subscription in list(self.subscriptions):
            subscription._error = error
            subscription.close()

    def _start(self) -> None:
        self._is_waiting = False
        self._task = asyncio.create_task(self._run())

    async def _run(self) -> None:
        try:
            await self._poll()
        except Exception as error:
            self.end(error)

    async def _poll(self) -> None:
        failures, turn = 0, self.transport.current
        while self.subscriptions:
            refreshes, seen = self._refreshes_asked, self.answer["version"]
            self._is_waiting = (
                seen != "" and failures == 0 and refreshes == self.refreshes_done
            )
            if self._is_waiting:
                await asyncio.sleep(_PAUSE_S)
            request = replace(
                self._request, seen=seen, wait_s=_WAIT_S if self._is_waiting else 0
            )
            outcome = await self.transport.attempt(request, turn)
            if (
                asyncio.current_task() is not self._task
            ):  # a timeout at the same moment can swallow a cancellation
                return
            if isinstance(outcome, Failure):
                failures, turn = failures + 1, turn + 1
                await self._back_off(outcome, failures)
                continue
            if outcome["version"] != seen:
                self.answer = outcome
            failures, self.outage, self.refreshes_done = 0, None, refreshes
            for subscription in self.subscriptions:
                subscription._wake()

    async def _back_off(self, failure: Failure, failures: int) -> None:
        if not failure.may_retry:
            raise failure.error
        if failures > len(self.transport.endpoints) and not self.outage:
            self.outage = failure.error
            _log.warning(
                "the subscription to %s is interrupted, and keeps trying: %s",
                self._request.name,
                self.outage,
            )
        await asyncio.sleep(backoff_s(failures))


class AsyncSubscription:
    """Yields the current result or Refusal, and then each different one.

    A slow consumer gets only the newest. Leaving its loop or its `async with` closes the subscription.
    """

    def __init__(self, find_poller: Callable[[], Poller]) -> None:
        self._find_poller = find_poller
        self._poller: Poller | None = (
            None  # found at the first use, so that an unused subscription sends nothing
        )
        self._changed = asyncio.Event()
        self._yielded_version = ""
        self._error: Exception | None = None
        self._is_closed = False

    @property
    def outage(self) -> PeriluneError | None:
        """The error, while no endpoint answers."""
        return self._poller.outage if self._poller else None

    async def __aiter__(self) -> AsyncIterator[Any]:
        async with self:
            while (result := await anext(self, self)) is not self:
                yield result

    async def __anext__(self) -> Any:
        while not self._is_closed:
            answer = self._start().answer
            if answer["version"] != self._yielded_version:
                self._yielded_version = answer["version"]
                return result_or_refusal(answer)
            await self._changed.wait()
        raise self._error or StopAsyncIteration

    async def refresh(self) -> Any:
        """Reads again, and returns a result that includes all earlier writes. The loop gets it too, if it differs."""
        poller = self._start()
        refresh = poller.refresh()
        try:
            async with asyncio.timeout(poller.transport.timeout_s):
                while poller.refreshes_done < refresh:
                    self._check_open()
                    await self._changed.wait()
        except TimeoutError:
            raise PeriluneError(
                "TimeoutException", "the refresh got no answer in time"
            ) from poller.outage
        return result_or_refusal(poller.answer)

    def close(self) -> None:
        """Ends the loop without an error."""
        if self._poller and not self._is_closed:
            self._poller.remove(self)
        self._is_closed = True
        self._wake()

    async def __aenter__(self) -> "AsyncSubscription":
        return self

    async def __aexit__(self, *_: object) -> None:
        self.close()

    def _check_open(self) -> None:
        if self._is_closed:
            raise self._error or cancellation()

    def _start(self) -> Poller:
        self._check_open()
        if not self._poller:
            self._poller = self._find_poller()
            self._poller.subscriptions.add(self)
        return self._poller

    def _wake(self) -> None:
        self._changed.set()
        self._changed.clear()
