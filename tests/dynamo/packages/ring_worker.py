# SPDX-License-Identifier: MIT
"""The same as ring_worker.js. Half of the callers and subscribers use the blocking client."""
import asyncio
import os
import random
import sys
from concurrent.futures import ThreadPoolExecutor
from functools import partial

from perilune import AsyncClient, Client, PeriluneError, UnknownOutcome

name, *endpoints = sys.argv[1:]
OPTIONS = {"key": ("app", "secret-of-app"), "ca": os.environ["CA"], "timeout": 120}
seen = [-1] * 4


async def call(send, caller, ended):
    count, args = 0, {"name": name, "caller": caller}
    while await asyncio.sleep(random.uniform(0, 4), True) and not ended.done():
        try:
            result = await send("add", args, timeout=0.5)
        except PeriluneError as error:
            result = await send("add", args, token=error.token if isinstance(error, UnknownOutcome) else None)
        count += 1
        assert result == count, f"call {count} returned {result}"
        print(count, flush=True)
    return count


async def follow(i):
    blocks = i % 2 == 1
    sums = (Client if blocks else AsyncClient)(endpoints, **OPTIONS).subscribe("sum", {"name": name})
    while True:
        total = await (asyncio.to_thread(next, sums) if blocks else anext(sums))
        assert total > seen[i], f"{total} came after {seen[i]}"
        seen[i] = total


async def check():
    db, ended = AsyncClient(endpoints, **OPTIONS), asyncio.create_task(asyncio.to_thread(sys.stdin.read))
    senders = [db.call, partial(asyncio.to_thread, Client(endpoints, **OPTIONS).call)]
    total = sum(await asyncio.gather(*(call(senders[caller % 2], caller, ended) for caller in range(64))))
    assert await db.read("sum", {"name": name}) == total
    while set(seen) != {total}:
        await asyncio.sleep(0.05)
    os._exit(0)  # a normal exit would wait for the subscribers' threads


async def main():
    asyncio.get_running_loop().set_default_executor(ThreadPoolExecutor(64))
    try:
        await asyncio.gather(check(), *map(follow, range(len(seen))))
    except Exception:
        sys.excepthook(*sys.exc_info())
        os._exit(1)


asyncio.run(main())
