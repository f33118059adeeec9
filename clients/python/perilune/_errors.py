# SPDX-License-Identifier: MIT
"""The errors, and what each of them says about a retry."""

from collections.abc import Callable
from dataclasses import dataclass
from typing import Any

from ._values import decode

_REFUSED = {
    "WriteRejectedException",
    "ConditionalCheckFailedException",
    "TransactionCanceledException",
}
# After these a request is repeated: at the same node, or at the next one.
_CONTENDED = {
    "DeadlineExceededException",
    "ProvisionedThroughputExceededException",
    "ThrottlingException",
    "TransactionConflictException",
    "TransactionInProgressException",
}
_NODE_FAILED = {
    "InternalServerError",
    "NotLeaderException",
    "RequestLimitExceeded",
    "ServiceUnavailable",
}
_UNCERTAIN = {
    "InternalServerError",
    "ServiceUnavailable",
    "TransactionInProgressException",
}

_PROXY_HINT = (
    "If the secret is right, a proxy may have changed the header Host or the path."
)


class PeriluneError(Exception):
    """Unless it is an UnknownOutcome, the call has not committed.

    `code` is the server's, or ConnectionException, TimeoutException,
    CancelledException or ProtocolException. `status` is the HTTP status, if there was
    a response.
    """

    def __init__(self, code: str, message: str, status: int | None = None) -> None:
        super().__init__(code, message)
        self.code = code
        self.message = message
        self.status = status

    def __str__(self) -> str:
        return self.message


class Refusal(PeriluneError):
    """The procedure, a condition or a rule of a table said no.

    `code` and `data` are those of perilune.refuse, if it was given any. `duplicate` is
    what a unique index has refused.
    """

    data: Any = None
    duplicate: dict[str, Any] | None = None


class UnknownOutcome(PeriluneError):
    """The call may have committed, or may still commit. `cause` is the last error.

    It is safe to repeat it with `token`, if that ends within ten minutes of its start.
    """

    def __init__(self, token: str, cause: PeriluneError) -> None:
        super().__init__(
            "UnknownOutcomeException", f"the call may have taken effect: {cause}"
        )
        self.token = token
        self.cause = cause
        self.args = (token, cause)  # pickle passes these to the constructor


@dataclass
class Failure:
    """The failure of one attempt."""

    error: PeriluneError
    may_retry: bool = False
    may_have_run: bool = False
    blames_node: bool = False  # another node may do better
    corrects_clock: bool = False  # the next attempt has a better time
    time_ms: int | None = None  # the database's, at which it did not have the token

    def is_conclusive(self) -> bool:
        """Whether it is about the call itself.

        An outage or a refused key says nothing about an earlier use of its token.
        """
        error = self.error
        return not (
            self.may_retry
            or error.code == "ProtocolException"
            or error.status in (None, 401, 403, 507)
        )


def cancellation() -> PeriluneError:
    return PeriluneError(
        "CancelledException",
        "the request was cancelled, or its client or subscription is closed",
    )


def _refusal(fields: dict[str, Any], status: int | None = None) -> Refusal:
    refusal = Refusal(
        fields.get("code", "WriteRejectedException"), fields.get("message", ""), status
    )
    refusal.data = decode(fields.get("data"))
    refusal.duplicate = decode(fields.get("duplicate"))
    return refusal


def response_failure(endpoint: str, status: int, body: object) -> Failure:
    fields = body if isinstance(body, dict) else {}
    code = str(fields.get("code", fields.get("__type"))).rpartition("#")[2]
    if not code.endswith(
        ("Exception", "Error", "Exceeded", "Unavailable")
    ) or status in (502, 504):
        message = f"{endpoint} sent status {status} without an answer of Perilune"
        if status == 413:
            message = f"{endpoint} sent status 413: the request is too large"
        may_retry = status >= 500 or status in (408, 429)
        return Failure(
            PeriluneError("ProtocolException", message, status),
            may_retry=may_retry,
            may_have_run=not 400 <= status < 500,
            blames_node=may_retry,
        )
    if code in _REFUSED:
        return Failure(_refusal(fields | fields.get("refusal", {}), status))
    message = fields.get("message", code)
    if code == "InvalidSignatureException":
        message += f"\n{_PROXY_HINT}"
    has_no_free_connection = code == "LimitExceededException" and status == 503
    blames_node = code in _NODE_FAILED or has_no_free_connection
    return Failure(
        PeriluneError(code, message, status),
        may_retry=blames_node or code in _CONTENDED,
        may_have_run=code in _UNCERTAIN,
        blames_node=blames_node,
        corrects_clock="time_ms" in fields,
        time_ms=fields.get("time_ms"),
    )


def timeout_failure(endpoint: str, may_have_run: bool) -> Failure:
    error = PeriluneError("TimeoutException", f"{endpoint} did not answer in time")
    return Failure(error, may_retry=True, may_have_run=may_have_run, blames_node=True)


def call_timeout_failure(is_in_doubt: bool) -> Failure:
    """The end of a call's time, when no attempt's error is to blame."""
    message = "the call has timed out"
    if is_in_doubt:
        message = f"an attempt got no answer, and {message}"
    return Failure(PeriluneError("TimeoutException", message))


def connection_failure(endpoint: str, cause: Exception, may_have_run: bool) -> Failure:
    error = PeriluneError("ConnectionException", f"{endpoint}: {cause}")
    return Failure(error, may_retry=True, may_have_run=may_have_run, blames_node=True)


def late_refresh() -> PeriluneError:
    return PeriluneError("TimeoutException", "the refresh got no answer in time")


OnRefusal = Callable[[Refusal], object]


def result_or_refusal(answer: dict[str, Any]) -> Any:
    return (
        _refusal(answer["refusal"])
        if "refusal" in answer
        else decode(answer.get("result"))
    )


def result_of_read(answer: dict[str, Any]) -> Any:
    result = result_or_refusal(answer)
    if isinstance(result, Refusal):
        raise result
    return result
