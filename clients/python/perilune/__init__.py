# SPDX-License-Identifier: MIT
"""Calls Perilune's procedures, and subscribes to their results.

Client blocks, and AsyncClient is for asyncio.
"""

from ._async_client import AsyncClient
from ._async_subscription import AsyncSubscription
from ._client import Client
from ._errors import PeriluneError, Refusal, UnknownOutcome
from ._subscription import Subscription

__all__ = [
    "AsyncClient",
    "AsyncSubscription",
    "Client",
    "PeriluneError",
    "Refusal",
    "Subscription",
    "UnknownOutcome",
]
