# SPDX-License-Identifier: MIT
"""The client for asyncio."""

import asyncio
from collections.abc import Sequence
from typing import Any

from ._async_subscription import AsyncPoller, AsyncSubscription
from ._async_transport import AsyncTransport
from ._endpoints import Authority, Endpoints, Request, prepare_call
from ._errors import OnRefusal, UnknownOutcome, cancellation, result_of_read
from ._values import Args, decode, encode_args


class AsyncClient:
    """A client for one event loop. It connects at its first request.

    All times are in seconds.

    endpoints: the HTTP ports of one region's nodes, such as "https://db1:8000"
    key: the ID and the secret of an access key
    ca: the file of a private certificate authority, or an SSLContext
    timeout: the time for a call or read with all its retries, at most 300
    attempt_timeout: the time after which a silent endpoint is left for the next one
    """

    def __init__(
        self,
        endpoints: str | Sequence[str],
        *,
        key: tuple[str, str] | None = None,
        ca: Authority = None,
        timeout: float = 30,
        attempt_timeout: float = 10
    ) -> None:
        self._transport = AsyncTransport(
            Endpoints(endpoints, key, ca, timeout, attempt_timeout)
        )
        self._pollers: dict[Request, AsyncPoller] = {}

    async def call(
        self,
        name: str,
        args: Args = None,
        *,
        token: str | None = None,
        wait: float = 0,
        timeout: float | None = None
    ) -> Any:
        """Calls a procedure, which takes effect at most once.

        `wait` is for its db:wait, and adds to the timeout. An earlier call may have
        used your `token`, so with one an outage or a refused key is an UnknownOutcome
        too. If the task is cancelled, the CancelledError has an UnknownOutcome as its
        __cause__.
        """
        request = prepare_call(name, args, token, wait)
        try:
            return decode(await self._transport.send(request, timeout))
        except asyncio.CancelledError as error:
            raise error from UnknownOutcome(request.token, cancellation())

    async def read(
        self, name: str, args: Args = None, *, timeout: float | None = None
    ) -> Any:
        """Calls a procedure that only reads. The server then writes nothing."""
        request = Request(name, encode_args(args))
        return result_of_read(await self._transport.send(request, timeout))

    def subscribe(
        self, name: str, args: Args = None, *, on_refusal: OnRefusal | None = None
    ) -> AsyncSubscription:
        """Follows a procedure that only reads.

        Subscriptions with equal names and arguments share one request. The loop raises
        a refusal, unless `on_refusal` handles it.
        """
        request = Request(name, encode_args(args))
        return AsyncSubscription(lambda: self._find_poller(request), on_refusal)

    async def close(self) -> None:
        """Ends all subscriptions, and closes the connections."""
        for poller in list(self._pollers.values()):
            poller.end()
        await self._transport.close()

    async def __aenter__(self) -> "AsyncClient":
        return self

    async def __aexit__(self, *_: object) -> None:
        await self.close()

    def _find_poller(self, request: Request) -> AsyncPoller:
        if request not in self._pollers:
            self._pollers[request] = AsyncPoller(
                self._transport, request, lambda: self._pollers.pop(request)
            )
        return self._pollers[request]
