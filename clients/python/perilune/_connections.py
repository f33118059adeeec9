# SPDX-License-Identifier: MIT
"""HTTP over blocking sockets, with a time limit and a way to cancel.

It uses only the standard library's sockets, locks and threads, so it works with
whatever gevent has put in their place.
"""

import gzip
import io
import socket
import ssl
import string
import threading
import time
import zlib
from collections import deque
from collections.abc import Callable, Iterator
from concurrent.futures import Future
from contextlib import contextmanager, suppress
from http.client import HTTPConnection, HTTPException, HTTPResponse
from typing import Any
from urllib.parse import SplitResult, quote, urlsplit

from ._endpoints import Attempt
from ._errors import Failure, cancellation, connection_failure, timeout_failure

_IDLE_S_MAX = 15


class Interrupt:
    """Lets another thread end a request at once."""

    def __init__(self) -> None:
        self.is_set = False
        self._changed = threading.Condition()
        self._socket: socket.socket | None = None

    def set(self) -> None:
        with self._changed:
            self.is_set = True
            self._changed.notify_all()
            if self._socket:
                _shut_down(self._socket)

    def wait(self, seconds: float, is_done: Callable[[], bool] = lambda: False) -> None:
        """Whoever makes `is_done` true must call wake()."""
        with self._changed:
            self._changed.wait_for(lambda: self.is_set or is_done(), seconds)

    def wake(self) -> None:
        with self._changed:
            self._changed.notify_all()

    @contextmanager
    def watching(self, sock: socket.socket) -> Iterator[None]:
        try:
            with self._changed:
                self._socket = sock
            yield
        finally:
            with self._changed:
                self._socket = None


def _shut_down(sock: socket.socket) -> None:
    """An SSLSocket's own shutdown() would let its thread go on without TLS."""
    with suppress(OSError):
        plain = socket.socket(sock.family, sock.type, fileno=sock.fileno())
        try:
            plain.shutdown(socket.SHUT_RDWR)
        finally:
            plain.detach()


class _Exchange(io.RawIOBase):
    """One request and its response. All its sends and reads end at the same time."""

    def __init__(self, sock: socket.socket, until: float, interrupt: Interrupt) -> None:
        self._socket = sock
        self._until = until
        self._interrupt = interrupt

    def send(self, data: bytes) -> None:
        rest = memoryview(data)
        # A server that refuses a request may close early. Its answer says why.
        with suppress(BrokenPipeError, ConnectionResetError):
            while rest:
                self._set_timeout()
                count = self._socket.send(rest)
                rest = rest[count:]

    def makefile(self, _mode: str) -> io.BufferedReader:
        """HTTPResponse expects this of a socket."""
        return io.BufferedReader(self)

    def readable(self) -> bool:
        return True

    def readinto(self, buffer: Any) -> int:
        self._set_timeout()
        count = self._socket.recv_into(buffer)
        if count == 0 and self._interrupt.is_set:
            raise ConnectionAbortedError
        return count

    def _set_timeout(self) -> None:
        left_s = self._until - time.monotonic()
        if self._interrupt.is_set:
            raise ConnectionAbortedError
        if left_s <= 0:
            raise TimeoutError
        self._socket.settimeout(left_s)


class _RequestWriter(HTTPConnection):
    """Only checks and formats a request, which can then be sent in one piece."""

    text = b""

    def send(self, data: Any) -> None:
        self.text += data


def _format(attempt: Attempt) -> bytes:
    url = urlsplit(attempt.url)
    writer = _RequestWriter(url.netloc)
    path = quote(url.path, safe=string.punctuation)
    headers = {"host": url.netloc, "accept-encoding": "gzip"} | attempt.headers
    writer.request("POST", path, attempt.body, headers)
    return writer.text


def _read_body(response: HTTPResponse) -> bytes:
    body = response.read()
    if "gzip" not in response.getheader("content-encoding", "").lower():
        return body
    try:
        return gzip.decompress(body)
    except (EOFError, zlib.error) as error:
        raise HTTPException(f"the compressed answer is damaged: {error}") from error


def _is_open(sock: socket.socket) -> bool:
    """An idle connection has something to read only if the server has closed it."""
    try:
        sock.settimeout(0)
        sock.recv(1)
    except OSError as error:
        return isinstance(error, (BlockingIOError, ssl.SSLWantReadError))
    return False


def _discard(dialing: Future[socket.socket]) -> None:
    if not dialing.exception():
        dialing.result().close()


class Connections:
    """The idle connections of one client in one process. Threads can share it."""

    def __init__(self, urls: list[str], tls: ssl.SSLContext) -> None:
        self._tls = tls
        self._is_closed = False
        # By endpoint, with the time at which each became idle. The newest is last.
        self._idle: dict[str, deque[tuple[socket.socket, float]]] = {
            url: deque() for url in urls
        }

    def close(self) -> None:
        self._is_closed = True
        self._close_idle(0)

    def post(self, attempt: Attempt, interrupt: Interrupt) -> Any:
        """Returns the answer's JSON, or a Failure."""
        until = time.monotonic() + attempt.limit_s
        request = _format(attempt)
        sock = None
        is_reusable = False
        try:
            if interrupt.is_set:
                raise ConnectionAbortedError
            sock = self._take(attempt.endpoint) or self._dial(attempt, interrupt)
            exchange: Any = _Exchange(sock, until, interrupt)
            with interrupt.watching(sock), HTTPResponse(exchange) as response:
                exchange.send(request)
                response.begin()
                text = _read_body(response)
            is_reusable = not response.will_close and not interrupt.is_set
        except (OSError, HTTPException, UnicodeError) as error:
            may_have_run = sock is not None
            if interrupt.is_set:
                return Failure(cancellation(), may_have_run=may_have_run)
            if isinstance(error, TimeoutError):
                return timeout_failure(attempt.endpoint, may_have_run)
            return connection_failure(attempt.endpoint, error, may_have_run)
        finally:
            if sock and is_reusable:
                self._keep(attempt.endpoint, sock)
            elif sock:
                sock.close()
        return attempt.outcome_of(response.status, response.getheader("date"), text)

    def _take(self, endpoint: str) -> socket.socket | None:
        self._close_idle(_IDLE_S_MAX)
        with suppress(IndexError):
            while True:
                sock, _ = self._idle[endpoint].pop()
                if _is_open(sock):
                    return sock
                sock.close()
        return None

    def _keep(self, endpoint: str, sock: socket.socket) -> None:
        self._idle[endpoint].append((sock, time.monotonic()))
        if self._is_closed:
            self._close_idle(0)

    def _close_idle(self, age_s: float) -> None:
        for idle in self._idle.values():
            with suppress(IndexError):
                while time.monotonic() - idle[0][1] >= age_s:
                    idle.popleft()[0].close()

    def _dial(self, attempt: Attempt, interrupt: Interrupt) -> socket.socket:
        """Nothing can end the look-up of a name, so another thread connects."""
        dialing: Future[socket.socket] = Future()

        def connect() -> None:
            try:
                dialing.set_result(self._open(urlsplit(attempt.url), attempt.limit_s))
            except Exception as error:
                dialing.set_exception(error)
            interrupt.wake()

        try:
            threading.Thread(target=connect, name="perilune", daemon=True).start()
        except RuntimeError:  # the interpreter is exiting
            connect()
        try:
            interrupt.wait(attempt.limit_s, dialing.done)
            if not dialing.done():
                raise TimeoutError
        except BaseException:
            dialing.add_done_callback(_discard)
            raise
        return dialing.result()

    def _open(self, url: SplitResult, limit_s: float) -> socket.socket:
        is_secure = url.scheme == "https"
        port = url.port or (443 if is_secure else 80)
        sock = socket.create_connection((url.hostname, port), limit_s)
        sock.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
        if is_secure:
            return self._tls.wrap_socket(sock, server_hostname=url.hostname)
        return sock
