# SPDX-License-Identifier: MIT
"""What both clients know about the database, and how an attempt looks in HTTP.

A client stays with one endpoint until that fails. Nothing here sends or waits.
"""

import math
import os
import random
import re
import secrets
import ssl
from collections.abc import Sequence
from dataclasses import dataclass
from typing import Any, Union
from urllib.parse import quote, urlsplit

from ._deadlines import DatabaseClock
from ._errors import Failure, response_failure
from ._signature import Signer
from ._values import Args, encode_args, parse

Authority = Union[str, os.PathLike[str], ssl.SSLContext, None]

_TIMEOUT_S_MAX = 300  # half of the time for which the server remembers a token


@dataclass(frozen=True)
class Request:
    name: str
    body: str
    token: str = ""  # without one, the request is a read
    deadline: int = 0  # of a call's attempt
    seen: str = ""  # the version that a subscription has
    wait_s: int = 0
    may_be_repeat: bool = False  # an earlier call may have used the token

    def headers(self) -> dict[str, str]:
        headers = {"content-type": "application/json"}
        if self.token:
            headers["idempotency-key"] = self.token
            headers["perilune-deadline"] = str(self.deadline)
        if self.seen:
            headers["perilune-seen"] = self.seen
        if self.wait_s > 0:
            headers["prefer"] = f"wait={self.wait_s}"
        return headers


def prepare_call(name: str, args: Args, token: str | None, wait: float) -> Request:
    if token is not None and not re.fullmatch("[!-~]{1,36}", token):
        raise ValueError("a token has 1 to 36 visible ASCII characters")
    return Request(
        name,
        encode_args(args),
        token or secrets.token_hex(16),
        wait_s=math.ceil(wait),
        may_be_repeat=token is not None,
    )


def check_timeout(name: str, seconds: float) -> float:
    if not 0 < seconds <= _TIMEOUT_S_MAX:
        raise ValueError(
            f"{name} must be above 0, and at most {_TIMEOUT_S_MAX} seconds"
        )
    return seconds


def _check_endpoint(endpoint: str) -> str:
    is_url = re.fullmatch(r"https?://[^@?#/\s][^@?#\s]*", endpoint)
    if not is_url or urlsplit(endpoint).port == 0:
        raise ValueError("an endpoint must be a URL such as http://127.0.0.1:8000")
    return endpoint.rstrip("/")


def _tls_context(ca: Authority, urls: Sequence[str]) -> ssl.SSLContext:
    if isinstance(ca, ssl.SSLContext):
        return ca
    if ca is None and all(url.startswith("http://") for url in urls):
        # Loading the system's authorities would block an event loop.
        return ssl.SSLContext(ssl.PROTOCOL_TLS_CLIENT)
    return ssl.create_default_context(cafile=ca)


class Endpoints:
    def __init__(
        self,
        urls: str | Sequence[str],
        key: tuple[str, str] | None,
        ca: Authority,
        timeout_s: float,
        attempt_timeout_s: float,
    ) -> None:
        urls = [urls] if isinstance(urls, str) else urls
        self.urls = [_check_endpoint(url) for url in urls]
        if not self.urls:
            raise ValueError("a client needs at least one endpoint")
        self.current = random.randrange(len(self.urls))
        self.timeout_s = check_timeout("timeout", timeout_s)
        self.attempt_timeout_s = check_timeout("attempt_timeout", attempt_timeout_s)
        self.signer = None if key is None else Signer(key)
        self.tls = _tls_context(ca, self.urls)
        self.clock = DatabaseClock()

    def turn_after(self, turn: int, failure: Failure) -> int:
        """The turn of a request's next attempt. Other requests leave a bad node too."""
        if not failure.blames_node:
            return turn
        if self.current == turn % len(self.urls):
            self.current = (turn + 1) % len(self.urls)
        return turn + 1


class Attempt:
    """One POST, which must end within `limit_s`. `turn` selects its endpoint."""

    def __init__(
        self, endpoints: Endpoints, request: Request, turn: int, limit_s: float
    ) -> None:
        self._signer = endpoints.signer
        self._is_call = bool(request.token)
        route = "call" if self._is_call else "read"
        self.endpoint = endpoints.urls[turn % len(endpoints.urls)]
        self.url = f"{self.endpoint}/{route}/{quote(request.name, safe='')}"
        self.body = request.body.encode()
        self.headers = request.headers()
        self.limit_s = limit_s
        if self._signer:
            self._signed_at = self._signer.now()
            self.headers = self._signer.sign(
                self.url, self.headers, self.body, self._signed_at
            )

    def outcome_of(self, status: int, date: str | None, text: bytes) -> Any:
        """Returns the answer's JSON, or a Failure."""
        try:
            body = parse(text)
        except ValueError:
            return response_failure(self.endpoint, status, None)
        is_update = isinstance(body, dict) and "version" in body
        if status == 200 and (self._is_call or is_update):
            return body
        failure = response_failure(self.endpoint, status, body)
        if status == 401 and self._signer:
            failure.corrects_clock = self._signer.correct(self._signed_at, date)
            failure.may_retry = failure.corrects_clock
        return failure
