# SPDX-License-Identifier: MIT
"""Sends the requests of an AsyncClient."""

import asyncio
from contextlib import closing, suppress
from typing import Any

import aiohttp

from ._endpoints import Attempt, Endpoints, Request
from ._errors import Failure, cancellation, connection_failure, timeout_failure
from ._retries import Retries


class AsyncTransport:
    def __init__(self, endpoints: Endpoints) -> None:
        self.endpoints = endpoints
        self._session: aiohttp.ClientSession | None = None
        self._closed = asyncio.Event()

    async def close(self) -> None:
        self._closed.set()
        if self._session:
            await self._session.close()

    async def send(self, request: Request, timeout_s: float | None) -> Any:
        """Retries until there is an answer, and returns its JSON."""
        outcome = None
        with closing(Retries(self.endpoints, request, timeout_s).steps()) as steps:
            while True:
                try:
                    step = steps.send(outcome)
                except StopIteration as end:
                    return end.value
                if isinstance(step, Attempt):
                    outcome = await self.post(step)
                else:
                    await self._pause(step)

    async def post(self, attempt: Attempt) -> Any:
        """Returns the answer's JSON, or a Failure."""
        if self._closed.is_set():
            return Failure(cancellation())
        if not self._session:
            # Each poller holds a connection, so with a limit they would block calls.
            connector = aiohttp.TCPConnector(limit=0, ssl=self.endpoints.tls)
            self._session = aiohttp.ClientSession(connector=connector)
        try:
            async with asyncio.timeout(attempt.limit_s):
                async with self._session.post(
                    attempt.url,
                    data=attempt.body,
                    headers=attempt.headers,
                    allow_redirects=False,
                ) as response:
                    text = await response.read()
        except TimeoutError:
            return timeout_failure(attempt.endpoint, may_have_run=True)
        except (aiohttp.ClientError, OSError) as error:
            is_unsent = isinstance(error, aiohttp.ClientConnectorError)
            return connection_failure(attempt.endpoint, error, not is_unsent)
        return attempt.outcome_of(response.status, response.headers.get("date"), text)

    async def _pause(self, seconds: float) -> None:
        with suppress(TimeoutError):
            async with asyncio.timeout(seconds):
                await self._closed.wait()
