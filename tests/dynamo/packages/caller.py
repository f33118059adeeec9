# SPDX-License-Identifier: MIT
"""caller.py blocking|asyncio ENDPOINT...: see callers.js."""
import asyncio
import sys
import time

import perilune

kind, *endpoints = sys.argv[1:]
db = (perilune.Client if kind == "blocking" else perilune.AsyncClient)(endpoints, attempt_timeout=1)
finish = (lambda result: result) if kind == "blocking" else asyncio.new_event_loop().run_until_complete
true_time = time.time

for line in sys.stdin:
    method, name, token, timeout_ms, clock_s, step_s = line.split()
    steps_at = true_time() + 0.2
    time.time = lambda: true_time() + int(clock_s) + (int(step_s) if true_time() > steps_at else 0)
    try:
        finish(db.call("add", {"id": name}, token=None if token == "-" else token, timeout=int(timeout_ms) / 1000, wait=method == "wait"))
        print("done", flush=True)
    except perilune.UnknownOutcome as error:
        print("unknown", error.token, flush=True)
    except perilune.PeriluneError as error:
        print("failed", error.code, flush=True)
