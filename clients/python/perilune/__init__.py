# SPDX-License-Identifier: MIT
"""Calls Perilune's procedures, and subscribes to their results. Client blocks, and AsyncClient is for asyncio."""
from ._blocking import Client, Subscription
from ._client import AsyncClient
from ._errors import PeriluneError, Refusal, UnknownOutcome
from ._subscription import AsyncSubscription

__all__ = [
    "AsyncClient",
    "AsyncSubscription",
    "Client",
    "PeriluneError",
    "Refusal",
    "Subscription",
    "UnknownOutcome",
]
