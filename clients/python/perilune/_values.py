# SPDX-License-Identifier: MIT
"""Python's values in the server's JSON.

That has numbers of 38 digits, and markers such as {"$set":[...]}.
"""

import json
from base64 import b64decode, b64encode
from collections.abc import Mapping, Set
from decimal import Decimal
from typing import Any, Optional

Args = Optional[Mapping[str, Any]]


def encode_args(args: Args) -> str:
    return _encode_map({} if args is None else args)


def _encode_map(value: Mapping[str, Any]) -> str:
    """Names are sorted, so that equal arguments have equal texts."""
    if not isinstance(value, Mapping) or not all(
        isinstance(name, str) for name in value
    ):
        raise TypeError("expected a mapping whose keys are strings")
    return "{%s}" % ",".join(
        f"{_encode(name)}:{_encode(value[name])}" for name in sorted(value)
    )


def _marker_of(value: Mapping[str, Any]) -> str | None:
    name = next(iter(value), "")
    return name if len(value) == 1 and name.startswith("$") else None


def _encode(value: object) -> str:
    if isinstance(value, Decimal):
        if not value.is_finite():
            raise ValueError(f"an argument cannot be {value}")
        return str(value)
    if isinstance(value, (bytes, bytearray, memoryview)):
        return '{"$binary":"%s"}' % b64encode(value).decode()
    if isinstance(value, Set):
        return '{"$set":[%s]}' % ",".join(sorted(map(_encode, value)))
    if isinstance(value, (list, tuple)):
        return "[%s]" % ",".join(map(_encode, value))
    if isinstance(value, Mapping):
        text = _encode_map(value)
        return '{"$map":%s}' % text if _marker_of(value) else text
    return json.dumps(value, allow_nan=False, ensure_ascii=False)


def parse(text: bytes) -> Any:
    return json.loads(text, parse_float=Decimal)


def decode(value: Any) -> Any:
    """Returns a copy of what parse() gave, with the markers resolved."""
    if isinstance(value, list):
        return [decode(element) for element in value]
    if not isinstance(value, dict):
        return value
    marker = _marker_of(value)
    if marker == "$set":
        return set(decode(value[marker]))
    if marker == "$binary":
        return b64decode(value[marker])
    return {
        name: decode(field)
        for name, field in (value[marker] if marker == "$map" else value).items()
    }
