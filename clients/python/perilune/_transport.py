# SPDX-License-Identifier: MIT
"""Sends requests to one endpoint until it fails, and then to the next."""
import asyncio
import math
import os
import random
import re
import ssl
import time
from collections.abc import Sequence
from dataclasses import dataclass, replace
from itertools import count
from typing import Any, Union
from urllib.parse import quote, urlsplit

import aiohttp

from ._errors import (
    Failure,
    PeriluneError,
    UnknownOutcome,
    cancellation,
    response_failure,
)
from ._signature import sign
from ._values import parse

Authority = Union[str, os.PathLike[str], ssl.SSLContext, None]

_TIMEOUT_S_MAX = 300  # half of the time for which the server remembers a token


@dataclass(frozen=True)
class Request:
    name: str
    body: str
    token: str = ""  # without one, the request is a read
    seen: str = ""  # the version that a subscription has
    wait_s: int = 0
    may_be_repeat: bool = (
        False  # the token is the caller's, so an earlier call may have used it
    )

    def headers(self) -> dict[str, str]:
        headers = {
            "content-type": "application/json",
            "idempotency-key": self.token,
            "perilune-seen": self.seen,
            "prefer": f"wait={self.wait_s}" if self.wait_s > 0 else "",
        }
        return {name: value for name, value in headers.items() if value}


def backoff_s(failures: int) -> float:
    return min(0.02 * (1 << min(failures, 7)), 2) * random.uniform(0.5, 1)


def _check_timeout(name: str, seconds: float) -> float:
    if not 0 < seconds <= _TIMEOUT_S_MAX:
        raise ValueError(
            f"{name} must be above 0, and at most {_TIMEOUT_S_MAX} seconds"
        )
    return seconds


def _check_endpoint(endpoint: str) -> str:
    if (
        not re.fullmatch(r"https?://[^@?#/\s][^@?#\s]*", endpoint)
        or urlsplit(endpoint).port == 0
    ):
        raise ValueError("an endpoint must be a URL such as http://127.0.0.1:8000")
    return endpoint.rstrip("/")


def _outcome_of(request: Request, endpoint: str, status: int, text: bytes) -> Any:
    try:
        body = parse(text)
    except ValueError:
        return response_failure(endpoint, status, None)
    if status == 200 and (
        request.token or (isinstance(body, dict) and "version" in body)
    ):
        return body
    return response_failure(endpoint, status, body)


def _tls_context(ca: Authority, endpoints: Sequence[str]) -> ssl.SSLContext:
    if isinstance(ca, ssl.SSLContext):
        return ca
    if ca is None and all(each.startswith("http://") for each in endpoints):
        return ssl.SSLContext(
            ssl.PROTOCOL_TLS_CLIENT
        )  # loading the system's authorities would block the event loop
    return ssl.create_default_context(cafile=ca)


class Transport:
    def __init__(
        self,
        endpoints: str | Sequence[str],
        key: tuple[str, str] | None,
        ca: Authority,
        timeout_s: float,
        attempt_timeout_s: float,
    ) -> None:
        self.endpoints = [
            _check_endpoint(each)
            for each in ([endpoints] if isinstance(endpoints, str) else endpoints)
        ]
        if not self.endpoints:
            raise ValueError("a client needs at least one endpoint")
        if key is not None and not (
            isinstance(key, (tuple, list)) and len(key) == 2 and all(key)
        ):
            raise ValueError("a key is a pair of an ID and a secret")
        self.current = random.randrange(len(self.endpoints))
        self.timeout_s = _check_timeout("timeout", timeout_s)
        self._attempt_timeout_s = _check_timeout("attempt_timeout", attempt_timeout_s)
        self._key = key
        self._tls = _tls_context(ca, self.endpoints)
        self._session: aiohttp.ClientSession | None = None
        self._is_closed = False

    async def close(self) -> None:
        self._is_closed = True
        if self._session:
            await self._session.close()

    async def send(self, request: Request, timeout_s: float | None) -> Any:
        """Retries until there is an answer, and returns its JSON."""
        timeout_s = (
            self.timeout_s
            if timeout_s is None
            else _check_timeout("timeout", timeout_s)
        )
        total_s = _check_timeout("timeout plus wait", timeout_s + request.wait_s)
        begun, begun_at, first, may_have_run = (
            time.monotonic(),
            time.time(),
            self.current,
            False,
        )

        def elapsed_s() -> float:
            # The monotonic clock stops while the machine is suspended, but the token keeps ageing.
            return max(time.monotonic() - begun, time.time() - begun_at)

        for failures in count():
            wait_s = max(math.ceil(request.wait_s - elapsed_s()), 0)
            outcome = await self.attempt(
                replace(request, wait_s=wait_s), first + failures, total_s - elapsed_s()
            )
            if not isinstance(outcome, Failure):
                return outcome
            may_have_run |= outcome.may_have_run
            pause_s = backoff_s(failures)
            if (
                not outcome.may_retry or elapsed_s() + 2 * pause_s > total_s
            ):  # the next attempt needs some time too
                break
            await asyncio.sleep(pause_s)
            if elapsed_s() >= total_s:
                break
        may_have_run |= request.may_be_repeat and not outcome.is_conclusive()
        raise (
            UnknownOutcome(request.token, outcome.error)
            if request.token and may_have_run
            else outcome.error
        )

    async def attempt(
        self, request: Request, turn: int, limit_s: float = math.inf
    ) -> Any:
        """Returns the answer's JSON, or a Failure. `turn` selects the endpoint."""
        if self._is_closed:
            return Failure(cancellation())
        index, limit_s = turn % len(self.endpoints), min(
            self._attempt_timeout_s + request.wait_s, limit_s
        )
        outcome = await self._post(self.endpoints[index], request, limit_s)
        if isinstance(outcome, Failure) and outcome.may_retry and self.current == index:
            self.current = (index + 1) % len(self.endpoints)
        return outcome

    async def _post(self, endpoint: str, request: Request, limit_s: float) -> Any:
        url = f"{endpoint}/{'call' if request.token else 'read'}/{quote(request.name, safe='')}"
        body = request.body.encode()
        headers = (
            sign(self._key, url, request.headers(), body)
            if self._key
            else request.headers()
        )
        if not self._session:
            # Each poller holds a connection, so with a limit they would block the calls.
            self._session = aiohttp.ClientSession(
                connector=aiohttp.TCPConnector(limit=0, ssl=self._tls)
            )
        try:
            async with asyncio.timeout(limit_s):
                async with self._session.post(
                    url, data=body, headers=headers, allow_redirects=False
                ) as response:
                    return _outcome_of(
                        request, endpoint, response.status, await response.read()
                    )
        except TimeoutError:
            return Failure(
                PeriluneError("TimeoutException", f"{endpoint} did not answer in time"),
                may_retry=True,
                may_have_run=True,
            )
        except (aiohttp.ClientError, OSError) as error:
            return Failure(
                PeriluneError("ConnectionException", f"{endpoint}: {error}"),
                may_retry=True,
                may_have_run=not isinstance(error, aiohttp.ClientConnectorError),
            )
