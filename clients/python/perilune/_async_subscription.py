# SPDX-License-Identifier: MIT
"""The subscriptions of an AsyncClient."""

import asyncio
import inspect
from collections.abc import AsyncIterator, Callable
from typing import Any

from ._async_transport import AsyncTransport
from ._endpoints import Request
from ._errors import (
    OnRefusal,
    PeriluneError,
    Refusal,
    cancellation,
    late_refresh,
    result_of_read,
    result_or_refusal,
)
from ._feed import Feed


class AsyncPoller:
    """A task that keeps a Feed current, for all subscriptions to it."""

    def __init__(
        self, transport: AsyncTransport, request: Request, on_end: Callable[[], object]
    ) -> None:
        self.transport = transport
        self.feed = Feed(transport.endpoints, request)
        self.subscriptions: set[AsyncSubscription] = set()
        self._on_end = on_end
        self._task = asyncio.create_task(self._run())

    def remove(self, subscription: "AsyncSubscription") -> None:
        self.subscriptions.remove(subscription)
        if not self.subscriptions:
            self._task.cancel()
            self._on_end()

    def refresh(self) -> int:
        if self.feed.is_waiting():
            self._task.cancel()
            self._task = asyncio.create_task(self._run())
        return self.feed.ask_for_refresh()

    def end(self, error: Exception | None = None) -> None:
        for subscription in list(self.subscriptions):
            subscription._error = error
            subscription.close()

    async def _run(self) -> None:
        try:
            await self._poll()
        except Exception as error:
            self.end(error)

    async def _poll(self) -> None:
        while self.subscriptions:
            await asyncio.sleep(self.feed.pause_s())
            outcome = await self.transport.post(self.feed.next_attempt())
            # A timeout at the same moment can swallow a cancellation.
            if asyncio.current_task() is not self._task:
                return
            self.feed.take(outcome)
            for subscription in self.subscriptions:
                subscription._wake()


class AsyncSubscription:
    """Yields the current result, and then each different one.

    A slow consumer gets only the newest. Leaving its loop or its `async with` closes
    the subscription.
    """

    def __init__(
        self, find_poller: Callable[[], AsyncPoller], on_refusal: OnRefusal | None
    ) -> None:
        self._on_refusal = on_refusal
        self._find_poller = find_poller
        # It is found at the first use, so that an unused subscription sends nothing.
        self._poller: AsyncPoller | None = None
        self._changed = asyncio.Event()
        self._yielded_version = ""
        self._error: Exception | None = None
        self._is_closed = False

    @property
    def outage(self) -> PeriluneError | None:
        """The error, while no endpoint answers."""
        return self._poller.feed.outage if self._poller else None

    async def __aiter__(self) -> AsyncIterator[Any]:
        async with self:
            while (result := await anext(self, self)) is not self:
                yield result

    async def __anext__(self) -> Any:
        while isinstance(result := await self._next_answer(), Refusal):
            if not self._on_refusal:
                self.close()
                raise result
            if inspect.isawaitable(handling := self._on_refusal(result)):
                await handling
        return result

    async def _next_answer(self) -> Any:
        while not self._is_closed:
            answer = self._start().feed.answer
            if answer["version"] != self._yielded_version:
                self._yielded_version = answer["version"]
                return result_or_refusal(answer)
            await self._changed.wait()
        raise self._error or StopAsyncIteration

    async def refresh(self) -> Any:
        """Reads again, and returns a result that includes all earlier writes.

        The loop gets it too, if it differs. A refusal is raised.
        """
        poller = self._start()
        refresh = poller.refresh()
        try:
            async with asyncio.timeout(poller.transport.endpoints.timeout_s):
                while poller.feed.refreshes_done < refresh:
                    self._check_open()
                    await self._changed.wait()
        except TimeoutError:
            raise late_refresh() from poller.feed.outage
        return result_of_read(poller.feed.answer)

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

    def _start(self) -> AsyncPoller:
        self._check_open()
        if not self._poller:
            self._poller = self._find_poller()
            self._poller.subscriptions.add(self)
        return self._poller

    def _wake(self) -> None:
        self._changed.set()
        self._changed.clear()
