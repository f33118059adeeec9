# SPDX-License-Identifier: MIT
"""The blocking client. A request runs on its caller's thread, with no event loop."""

import os
import weakref
from collections.abc import Sequence
from functools import partial
from typing import Any

from ._endpoints import Authority, Endpoints, Request, prepare_call
from ._errors import OnRefusal, UnknownOutcome, cancellation, result_of_read
from ._session import Session
from ._subscription import Subscription
from ._values import Args, decode, encode_args


class Client:
    """The blocking form of AsyncClient, with the same parameters.

    Threads and gevent's greenlets can share it, and it survives a fork.
    """

    def __init__(
        self,
        endpoints: str | Sequence[str],
        *,
        key: tuple[str, str] | None = None,
        ca: Authority = None,
        timeout: float = 30,
        attempt_timeout: float = 10,
    ) -> None:
        self._configure = partial(
            Endpoints, endpoints, key, ca, timeout, attempt_timeout
        )
        self._sessions: dict[int, Session] = {}  # by process
        self._configure()  # only checks. Locks are made later, after gevent's patches

    def call(
        self,
        name: str,
        args: Args = None,
        *,
        token: str | None = None,
        wait: float = 0,
        timeout: float | None = None,
    ) -> Any:
        """Calls a procedure, which takes effect at most once.

        `wait` is for its db:wait, and adds to the timeout.
        """
        request = prepare_call(name, args, token, wait)
        try:
            return decode(self._session().send(request, timeout))
        except Exception:
            raise
        except BaseException as error:  # such as KeyboardInterrupt or gevent.Timeout
            raise error from UnknownOutcome(request.token, cancellation())

    def read(
        self, name: str, args: Args = None, *, timeout: float | None = None
    ) -> Any:
        """Calls a procedure that only reads. The server then writes nothing."""
        request = Request(name, encode_args(args))
        return result_of_read(self._session().send(request, timeout))

    def subscribe(
        self, name: str, args: Args = None, *, on_refusal: OnRefusal | None = None
    ) -> Subscription:
        """Follows a procedure that only reads.

        Subscriptions with equal names and arguments share one request. The loop raises
        a refusal, unless `on_refusal` handles it.
        """
        return Subscription(self._session, Request(name, encode_args(args)), on_refusal)

    def close(self) -> None:
        """Cancels the requests of all threads, and ends the subscriptions."""
        self._session().close()

    def __enter__(self) -> "Client":
        return self

    def __exit__(self, *_: object) -> None:
        self.close()

    def _session(self) -> Session:
        pid = os.getpid()
        if pid not in self._sessions:
            session = self._sessions.setdefault(pid, Session(self._configure()))
            weakref.finalize(self, session.close).atexit = False
        return self._sessions[pid]
