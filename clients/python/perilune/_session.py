# SPDX-License-Identifier: MIT
"""What a blocking Client has in one process: its connections, requests and pollers."""

import os
import threading
from collections.abc import Callable
from contextlib import closing
from typing import Any

from ._connections import Connections, Interrupt
from ._endpoints import Attempt, Endpoints, Request
from ._feed import Feed
from ._retries import Retries


class Session:
    def __init__(self, endpoints: Endpoints) -> None:
        self.endpoints = endpoints
        self.connections = Connections(endpoints.urls, endpoints.tls)
        self.pollers: dict[Request, Poller] = {}
        self.is_closed = False
        # It is reentrant, because a signal or the garbage collector may close things.
        self.lock = threading.RLock()
        self._interrupts: set[Interrupt] = set()
        self._pid = os.getpid()

    def is_inherited(self) -> bool:
        """After a fork, its sockets are the parent's, and its lock may stay locked."""
        return self._pid != os.getpid()

    def send(self, request: Request, timeout_s: float | None) -> Any:
        """Retries until there is an answer, and returns its JSON."""
        steps = Retries(self.endpoints, request, timeout_s).steps()
        interrupt = Interrupt()
        outcome = None
        try:
            self._interrupts.add(interrupt)
            if self.is_closed:
                interrupt.set()
            with closing(steps):
                while True:
                    step = steps.send(outcome)
                    if isinstance(step, Attempt):
                        outcome = self.connections.post(step, interrupt)
                    else:
                        interrupt.wait(step)
        except StopIteration as end:
            return end.value
        finally:
            self._interrupts.discard(interrupt)

    def close(self) -> None:
        if self.is_inherited():
            return
        with self.lock:
            self.is_closed = True
            for poller in list(self.pollers.values()):
                poller.end()
        for interrupt in self._interrupts.copy():
            interrupt.set()
        self.connections.close()


class Poller:
    """A thread that keeps a Feed current. Its methods need the session's lock."""

    def __init__(self, session: Session, request: Request) -> None:
        self.feed = Feed(session.endpoints, request)
        self.changed = threading.Condition(session.lock)
        self.subscription_count = 0
        self.has_ended = False
        self.error: Exception | None = None
        self._connections = session.connections
        self._unlist: Callable[[], object] = lambda: session.pollers.pop(request, None)
        self._interrupt = Interrupt()
        threading.Thread(target=self._run, name="perilune", daemon=True).start()

    def refresh(self) -> int:
        if self.feed.is_waiting():
            self._interrupt.set()
        return self.feed.ask_for_refresh()

    def end(self, error: Exception | None = None) -> None:
        if self.has_ended:
            return
        self.has_ended = True
        self.error = error
        self._unlist()
        self._interrupt.set()
        self.changed.notify_all()

    def _run(self) -> None:
        try:
            while not self.has_ended:
                self._poll()
        except Exception as error:
            with self.changed:
                self.end(error)

    def _poll(self) -> None:
        interrupt = Interrupt()
        with self.changed:
            if self.has_ended:
                return
            self._interrupt = interrupt
            pause_s = self.feed.pause_s()
        interrupt.wait(pause_s)
        with self.changed:
            attempt = self.feed.next_attempt()
        outcome = self._connections.post(attempt, interrupt)
        with self.changed:
            if not interrupt.is_set:
                self.feed.take(outcome)
                self.changed.notify_all()
