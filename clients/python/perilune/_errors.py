# SPDX-License-Identifier: MIT
"""The errors, and what each of them says about a retry."""
from dataclasses import dataclass
from typing import Any

from ._values import decode

_REFUSED = {
    "WriteRejectedException",
    "ConditionalCheckFailedException",
    "TransactionCanceledException",
}
_BUSY = {
    "NotLeaderException",
    "ProvisionedThroughputExceededException",
    "RequestLimitExceeded",
    "ThrottlingException",
    "TransactionConflictException",
}
_UNCERTAIN = {
    "InternalServerError",
    "ServiceUnavailable",
    "TransactionInProgressException",
}


class PeriluneError(Exception):
    """Unless it is an UnknownOutcome, the call has not committed.

    `code` is the server's, or ConnectionException, TimeoutException, CancelledException or ProtocolException.
    `status` is the HTTP status, if there was a response.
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

    `code` and `data` are those of perilune.refuse, if it was given any. `duplicate` is what a unique index has refused.
    """

    data: Any = None
    duplicate: dict[str, Any] | None = None


class UnknownOutcome(PeriluneError):
    """The call may have committed, or may still commit. `cause` is the last error.

    For ten minutes from its start, it is safe to repeat the call with `token`.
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

    def is_conclusive(self) -> bool:
        """Whether it is about the call itself. An outage or a refused key says nothing about its token's past."""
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
        return Failure(
            PeriluneError("ProtocolException", message, status),
            may_retry=status >= 500 or status in (408, 429),
            may_have_run=not 400 <= status < 500,
        )
    if code in _REFUSED:
        return Failure(_refusal(fields | fields.get("refusal", {}), status))
    return Failure(
        PeriluneError(code, fields.get("message", code), status),
        may_retry=code in _BUSY | _UNCERTAIN,
        may_have_run=code in _UNCERTAIN,
    )


def result_or_refusal(answer: dict[str, Any]) -> Any:
    return (
        _refusal(answer["refusal"])
        if "refusal" in answer
        else decode(answer.get("result"))
    )
