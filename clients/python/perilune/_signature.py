# SPDX-License-Identifier: MIT
"""AWS Signature Version 4, for a POST without a query."""
import hmac
import time
from hashlib import sha256
from urllib.parse import quote, urlsplit


def sign(
    key: tuple[str, str], url: str, headers: dict[str, str], body: bytes
) -> dict[str, str]:
    """Returns the headers with a signature. Their names must be in lower case."""
    key_id, secret = key
    parts = urlsplit(url)
    now = time.strftime("%Y%m%dT%H%M%SZ", time.gmtime())
    scope = f"{now[:8]}/us-east-1/dynamodb/aws4_request"
    signed = dict(sorted((headers | {"host": parts.netloc, "x-amz-date": now}).items()))
    names = ";".join(signed)
    lines = map(":".join, signed.items())
    request = "\n".join(
        ["POST", quote(parts.path), "", *lines, "", names, sha256(body).hexdigest()]
    )
    digest = f"AWS4{secret}".encode()
    for text in [
        *scope.split("/"),
        f"AWS4-HMAC-SHA256\n{now}\n{scope}\n{sha256(request.encode()).hexdigest()}",
    ]:
        digest = hmac.digest(digest, text.encode(), "sha256")
    proof = (
        f"Credential={key_id}/{scope}, SignedHeaders={names}, Signature={digest.hex()}"
    )
    return signed | {"authorization": f"AWS4-HMAC-SHA256 {proof}"}
