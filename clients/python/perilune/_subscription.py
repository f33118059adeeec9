# SPDX-License-Identifier: MIT
"""The subscriptions of the blocking client."""

from collections.abc import Callable, Iterator
from typing import Any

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
from ._session import Poller, Session


class Subscription:
    """The blocking form of AsyncSubscription. Any thread may refresh or close it.

    It belongs to the process that uses it first. After a fork, subscribe again.
    """

    def __init__(
        self,
        find_session: Callable[[], Session],
        request: Request,
        on_refusal: OnRefusal | None,
    ) -> None:
        self._on_refusal = on_refusal
        self._find_session = find_session
        self._request = request
        # Both are found at the first use, so that an unused one sends nothing.
        self._session: Session | None = None
        self._poller: Poller | None = None
        self._yielded_version = ""
        self._is_closed = False

    @property
    def outage(self) -> PeriluneError | None:
        """The error, while no endpoint answers."""
        return self._poller.feed.outage if self._poller else None

    def __iter__(self) -> Iterator[Any]:
        with self:
            while (result := next(self, self)) is not self:
                yield result

    def __next__(self) -> Any:
        while isinstance(result := self._next_answer(), Refusal):
            if not self._on_refusal:
                self.close()
                raise result
            self._on_refusal(result)
        return result

    def _next_answer(self) -> Any:
        with self._own_session().lock:
            poller = self._start()
            while poller and self._is_open(poller):
                answer = poller.feed.answer
                if answer["version"] != self._yielded_version:
                    self._yielded_version = answer["version"]
                    return result_or_refusal(answer)
                poller.changed.wait()
        raise (poller and poller.error) or StopIteration

    def refresh(self) -> Any:
        """Reads again, and returns a result that includes all earlier writes.

        The loop gets it too, if it differs. A refusal is raised.
        """
        session = self._own_session()
        with session.lock:
            poller = self._start()
            if not poller:
                raise cancellation()
            return self._await_refresh(poller, session.endpoints.timeout_s)

    def close(self) -> None:
        """Ends the loop without an error."""
        if self._session and self._session.is_inherited():
            return
        with self._own_session().lock:
            poller = None if self._is_closed else self._poller
            self._is_closed = True
            if poller:
                poller.changed.notify_all()
                poller.subscription_count -= 1
                if poller.subscription_count == 0:
                    poller.end()

    def __enter__(self) -> "Subscription":
        return self

    def __exit__(self, *_: object) -> None:
        self.close()

    def _own_session(self) -> Session:
        if not self._session:
            self._session = self._find_session()
        if self._session.is_inherited():
            raise RuntimeError(
                "this subscription was used before a fork: "
                "subscribe again in the new process"
            )
        return self._session

    def _start(self) -> Poller | None:
        """None if it was closed before its first use."""
        session = self._own_session()
        if not (self._poller or self._is_closed or session.is_closed):
            poller = session.pollers.get(self._request)
            self._poller = poller or Poller(session, self._request)
            self._poller.subscription_count += 1
            session.pollers[self._request] = self._poller
        return self._poller

    def _is_open(self, poller: Poller) -> bool:
        return not (self._is_closed or poller.has_ended)

    def _await_refresh(self, poller: Poller, timeout_s: float) -> Any:
        refresh = poller.refresh()

        def is_over() -> bool:
            return poller.feed.refreshes_done >= refresh or not self._is_open(poller)

        if not poller.changed.wait_for(is_over, timeout_s):
            raise late_refresh() from poller.feed.outage
        if poller.feed.refreshes_done < refresh:
            raise poller.error or cancellation()
        return result_of_read(poller.feed.answer)
