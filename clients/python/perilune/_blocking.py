# SPDX-License-Identifier: MIT
"""The blocking client. It runs an AsyncClient on a thread, so that both have the same retries and deadlines."""
import asyncio
import os
import threading
import weakref
from collections.abc import Callable, Coroutine, Iterator, Sequence
from concurrent.futures import CancelledError
from contextlib import suppress
from functools import partial
from typing import Any

from ._client import AsyncClient, prepare_call
from ._errors import PeriluneError, UnknownOutcome, cancellation
from ._transport import Authority, Request
from ._values import Args

_CLOSE_S = 5


class _LoopThread(threading.Thread):
    def __init__(self, client: AsyncClient) -> None:
        super().__init__(name="perilune", daemon=True)
        self.client = client
        self._pid = os.getpid()
        self._loop = asyncio.new_event_loop()
        self._closing = asyncio.Event()
        self._is_closed = False
        self._submitting = threading.RLock()

    def run(self) -> None:
        with asyncio.Runner(
            loop_factory=lambda: self._loop
        ) as runner:  # its exit cancels the remaining requests
            runner.run(self._closing.wait())
            runner.run(self.client.close())

    def wait_for(
        self, work: Coroutine[Any, Any, Any], call: Request | None = None
    ) -> Any:
        with self._submitting:
            if self._is_closed or self._pid != os.getpid():
                work.close()
                raise (
                    UnknownOutcome(call.token, cancellation())
                    if call and call.may_be_repeat
                    else cancellation()
                )
            future = asyncio.run_coroutine_threadsafe(work, self._loop)
        try:
            return future.result()
        except CancelledError:
            raise (
                UnknownOutcome(call.token, cancellation()) if call else cancellation()
            ) from None
        except KeyboardInterrupt as error:
            raise error from (
                UnknownOutcome(call.token, cancellation()) if call else None
            )
        finally:
            future.cancel()

    def call_soon(self, action: Callable[[], None]) -> None:
        with suppress(RuntimeError):  # the loop is closed
            self._loop.call_soon_threadsafe(action)

    def close(self) -> None:
        if self._pid != os.getpid():
            return
        with self._submitting:
            self._is_closed = True
        self.call_soon(self._closing.set)
        if self.is_alive() and threading.current_thread() is not self:
            self.join(_CLOSE_S)


class Client:
    """The blocking form of AsyncClient, with the same parameters. Threads can share it, and it survives a fork."""

    def __init__(
        self,
        endpoints: str | Sequence[str],
        *,
        key: tuple[str, str] | None = None,
        ca: Authority = None,
        timeout: float = 30,
        attempt_timeout: float = 10,
    ) -> None:
        self._connect = partial(
            AsyncClient,
            endpoints,
            key=key,
            ca=ca,
            timeout=timeout,
            attempt_timeout=attempt_timeout,
        )
        self._threads: dict[int, _LoopThread] = (
            {}
        )  # by process, because a fork copies no thread
        self._starting = threading.Lock()
        self._thread()

    def call(
        self,
        name: str,
        args: Args = None,
        *,
        token: str | None = None,
        wait: float = 0,
        timeout: float | None = None,
    ) -> Any:
        """Calls a procedure, which takes effect at most once. `wait` is for its db:wait, and adds to the timeout."""
        thread, request = self._thread(), prepare_call(name, args, token, wait)
        return thread.wait_for(thread.client._send_call(request, timeout), request)

    def read(
        self, name: str, args: Args = None, *, timeout: float | None = None
    ) -> Any:
        """Calls a procedure that only reads. That needs no token, so the server writes nothing."""
        thread = self._thread()
        return thread.wait_for(thread.client.read(name, args, timeout=timeout))

    def subscribe(self, name: str, args: Args = None) -> "Subscription":
        """Follows a procedure that only reads. Subscriptions with equal names and arguments share one request."""
        return Subscription(self, name, args)

    def close(self) -> None:
        """Cancels the requests of all threads, ends the subscriptions, and closes the connections."""
        self._thread().close()

    def __enter__(self) -> "Client":
        return self

    def __exit__(self, *_: object) -> None:
        self.close()

    def _thread(self) -> _LoopThread:
        pid = os.getpid()
        if pid not in self._threads:
            with self._starting:
                if pid not in self._threads:
                    thread = self._threads[pid] = _LoopThread(self._connect())
                    thread.start()
                    weakref.finalize(self, thread.close)
        return self._threads[pid]


class Subscription:
    """The blocking form of AsyncSubscription. Any thread may refresh or close it."""

    def __init__(self, client: Client, name: str, args: Args) -> None:
        self._client = client  # its thread ends when it is collected
        self._thread = client._thread()
        self._inner = self._thread.client.subscribe(name, args)

    @property
    def outage(self) -> PeriluneError | None:
        """The error, while no endpoint answers."""
        return self._inner.outage

    def __iter__(self) -> Iterator[Any]:
        with self:
            while (result := next(self, self)) is not self:
                yield result

    def __next__(self) -> Any:
        try:
            return self._thread.wait_for(self._inner.__anext__())
        except (StopAsyncIteration, PeriluneError) as error:
            if isinstance(error, PeriluneError) and error.code != "CancelledException":
                raise
            raise StopIteration from None

    def refresh(self) -> Any:
        """Reads again, and returns a result that includes all earlier writes. The loop gets it too, if it differs."""
        return self._thread.wait_for(self._inner.refresh())

    def close(self) -> None:
        """Ends the loop without an error."""
        self._thread.call_soon(self._inner.close)

    def __enter__(self) -> "Subscription":
        return self

    def __exit__(self, *_: object) -> None:
        self.close()
