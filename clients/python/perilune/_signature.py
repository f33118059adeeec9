# SPDX-License-Identifier: MIT
"""AWS Signature Version 4, for a POST without a query."""

import hmac
import time
from email.utils import parsedate_to_datetime
from hashlib import sha256
from urllib.parse import quote, urlsplit

_SKEW_S_MAX = 450  # half of what the server tolerates


class Signer:
    def __init__(self, key: tuple[str, str]) -> None:
        if not (isinstance(key, (tuple, list)) and len(key) == 2 and all(key)):
            raise ValueError("a key is a pair of an ID and a secret")
        self._key = key
        self._skew_s = 0.0  # how far the server is ahead, if that broke a signature

    def now(self) -> float:
        return time.time() + self._skew_s

    def correct(self, signed_at: float, date: str | None) -> bool:
        """Adopts the time of a refusal's header Date, if the signature's is far off."""
        try:
            server_time = parsedate_to_datetime(date or "").timestamp()
        except ValueError:
            return False
        is_skewed = abs(server_time - signed_at) > _SKEW_S_MAX
        if is_skewed:
            self._skew_s = server_time - time.time()
        return is_skewed

    def sign(
        self, url: str, headers: dict[str, str], body: bytes, signed_at: float
    ) -> dict[str, str]:
        """Returns the headers with a signature. Their names must be in lower case."""
        key_id, secret = self._key
        parts = urlsplit(url)
        now = time.strftime("%Y%m%dT%H%M%SZ", time.gmtime(signed_at))
        scope = f"{now[:8]}/us-east-1/dynamodb/aws4_request"
        dated = headers | {"host": parts.netloc, "x-amz-date": now}
        signed = dict(sorted(dated.items()))
        names = ";".join(signed)
        lines = map(":".join, signed.items())
        # A proxy must remove the endpoint's own path, so the server does not see it.
        route = "/" + "/".join(parts.path.split("/")[-2:])
        request = "\n".join(
            ["POST", quote(route), "", *lines, "", names, sha256(body).hexdigest()]
        )
        summary = sha256(request.encode()).hexdigest()
        digest = f"AWS4{secret}".encode()
        for text in [*scope.split("/"), f"AWS4-HMAC-SHA256\n{now}\n{scope}\n{summary}"]:
            digest = hmac.digest(digest, text.encode(), "sha256")
        proof = [
            f"Credential={key_id}/{scope}",
            f"SignedHeaders={names}",
            f"Signature={digest.hex()}",
        ]
        return signed | {"authorization": f"AWS4-HMAC-SHA256 {', '.join(proof)}"}
