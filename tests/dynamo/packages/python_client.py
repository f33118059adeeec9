# SPDX-License-Identifier: MIT
"""clients/python, against the servers of python.test.js. stage.js explains the faults."""
import asyncio
import os
import pickle
import socket
import threading
import time
import unittest
from concurrent.futures import ThreadPoolExecutor
from decimal import Decimal
from unittest.mock import patch
from urllib.request import urlopen

from perilune import AsyncClient, Client, PeriluneError, Refusal, UnknownOutcome

SERVER, STAGE, SECURE, CA, CLOSED = map(os.getenv, ["SERVER", "STAGE", "SECURE", "CA", "CLOSED"])
db = Client(SERVER)


def faulty(name, faults, **options):
    return Client(f"{STAGE}/{name}/{faults}", **options)


def requests(name):
    with urlopen(f"{STAGE}/{name}") as response:
        return int(response.read())


def until(holds):
    deadline = time.monotonic() + 120
    while not holds():
        assert time.monotonic() < deadline
        time.sleep(0.02)


class ClientTest(unittest.TestCase):
    def fails(self, kind, action, *args, **options):
        with self.assertRaises(kind) as caught:
            action(*args, **options)
        self.assertIs(type(caught.exception), kind)
        return pickle.loads(pickle.dumps(caught.exception))

    def test_values_stay_exact(self):
        digits = 12345678901234567890123456789012345678
        numbers = [digits, Decimal(f"-0.{digits}"), Decimal("19.99"), 2**53 + 1, Decimal("1e100"), Decimal("1e-100")]
        item = {"Id": "values", "numbers": numbers, "bytes": bytes(range(256)), "__proto__": {"__class__": 1},
                "plain": [None, False, "", "é\0\n😀", [], {}], "sets": [{"a", "b"}, set(numbers), {b"\0", b"\xff"}],
                "markers": [{"$set": ["a"]}, {"$number": "1"}, {"$map": {"$binary": "x"}}]}
        db.call("put", item)
        self.assertEqual(db.read("get", {"Id": "values"}), item)
        for args in item["markers"]:
            self.assertEqual(db.call("echo", args), args)
        self.assertEqual(db.call("echo", {"a": (0.1,)}), {"a": [Decimal("0.1")]})

    def test_bad_input_is_not_sent(self):
        client = faulty("unsent", "none")
        for args in [[], {1: 2}, {"a": object()}]:
            self.fails(TypeError, client.call, "echo", args)
        for options in [{"args": {"a": float("nan")}}, {"args": {"a": Decimal("inf")}}, {"token": ""}, {"wait": 600}]:
            self.fails(ValueError, client.call, "echo", **options)
        self.assertEqual(requests("unsent"), 0)
        for endpoints in [[], "localhost:8000", "http://localhost:port"]:
            self.fails(ValueError, Client, endpoints)

    def test_refusals_and_errors_of_scripts_are_not_retried(self):
        client, args = faulty("refused", "none"), {"id": "refused"}
        db.call("add", args)
        for send in [client.call, client.read]:
            refusal = self.fails(Refusal, send, "even", args)
            self.assertEqual((refusal.code, str(refusal), refusal.data), ("odd", "it is odd", {"n": 1}))
        self.assertEqual(self.fails(Refusal, client.call, "put", {"Id": "refused"}).status, 409)
        self.assertEqual(self.fails(PeriluneError, client.call, "fail").code, "ScriptErrorException")
        self.assertEqual(self.fails(PeriluneError, list, client.subscribe("fail")).code, "ScriptErrorException")
        self.assertEqual(requests("refused"), 6)  # the first one has only learned the database's time

    def test_a_call_takes_effect_once_when_connections_break(self):
        self.assertEqual(faulty("once", "drop,lose,down,full,hang", attempt_timeout=1).call("add", {"id": "once"}), 1)

    def test_an_outcome_is_unknown_exactly_after_an_attempt_that_may_have_run(self):
        for faults, code in {"lose,deny": "AccessDenied", "down,busy,deny": "AccessDenied", "page": "Protocol", "hang": "Timeout"}.items():
            error = self.fails(UnknownOutcome, faulty(faults, faults).call, "add", {"id": faults}, timeout=0.3 if faults == "hang" else 60)
            self.assertEqual(error.cause.code, f"{code}Exception")
            self.assertEqual(db.call("add", {"id": faults}, token=error.token), 1)
        self.fails(PeriluneError, faulty("read", "lose,deny").read, "echo")
        self.assertEqual(self.fails(PeriluneError, Client([CLOSED, f"{STAGE}/known/busy,deny"]).call, "echo").status, 403)

    def test_an_outcome_stays_unknown_while_a_repeat_does_not_reach_the_procedure(self):
        client, closed, args = faulty("repeat", "none,lose,deny,deny,busy", attempt_timeout=2), Client(CLOSED), {"id": "repeat"}
        closed.close()
        token = self.fails(UnknownOutcome, client.call, "add", args).token
        for each in [client, Client(CLOSED, timeout=0.3), closed]:
            self.assertEqual(self.fails(UnknownOutcome, each.call, "add", args, token=token).token, token)
        self.fails(Refusal, client.call, "even", args, token="unused")
        self.assertEqual(client.call("add", args, token=token), 1)

    def test_it_keeps_asking_whether_a_lost_attempt_has_committed(self):
        args = {"id": "asking"}
        db.call("add", args)
        self.fails(Refusal, faulty("asking", "none,drop,none,down,full", attempt_timeout=1).call, "even", args)
        error = self.fails(UnknownOutcome, faulty("prevented", "none,drop,none,down,deny", attempt_timeout=1).call, "even", args)
        self.assertEqual(error.cause.code, "AccessDeniedException")

    def test_missed_deadlines_end_with_a_timeout(self):
        with self.assertRaisesRegex(PeriluneError, "timed out|in time"):
            faulty("late", ",".join(["late"] * 30)).call("echo", timeout=1)

    def test_closing_ends_the_requests_of_other_threads(self):
        with ThreadPoolExecutor() as pool, faulty("closed", "none") as client:
            call = pool.submit(client.call, "first", {"id": "closed"}, wait=200)
            results = pool.submit(list, client.subscribe("count", {"id": "closed"}))
            until(lambda: requests("closed") >= 4)
        self.fails(UnknownOutcome, call.result)
        self.assertEqual(results.result(), [0])
        self.assertEqual(self.fails(PeriluneError, client.call, "echo").code, "CancelledException")

    def test_a_refusal_after_a_cancelled_attempt_is_reported_only_when_that_has_expired(self):
        args = {"id": "cancelled"}
        db.call("add", args)
        with ThreadPoolExecutor() as pool, faulty("cancelled", "none,trickle", attempt_timeout=100) as client:
            call = pool.submit(client.call, "even", args)
            until(lambda: requests("cancelled") == 2)
        token = self.fails(UnknownOutcome, call.result).token
        self.fails(UnknownOutcome, db.call, "even", args, token=token, timeout=0.5)
        self.fails(Refusal, faulty("expired", "none,drop", attempt_timeout=1).call, "even", args)

    def test_a_node_is_left_without_a_free_connection_but_not_after_a_conflict(self):
        def between(name, faults):
            return Client([f"{STAGE}/{name}/{faults}", f"{STAGE}/{name}-next/none"])
        with patch("random.randrange", return_value=0):
            between("crowded", "crowded").call("echo")
            with between("subscribed", "crowded").subscribe("count", {"id": "none"}) as counts:
                self.assertEqual(next(counts), 0)
            with between("contended", "busy,busy") as contended:
                contended.call("echo")
                contended.read("echo")
        self.assertEqual([requests(name) for name in ["crowded", "subscribed", "contended-next"]], [1, 1, 0])

    def test_a_request_ends_by_its_timeout_although_its_answer_trickles_in(self):
        self.assertEqual(self.fails(PeriluneError, faulty("trickle", "trickle").read, "echo", timeout=0.5).code, "TimeoutException")

    def test_a_hanging_look_up_of_a_name_holds_no_request_up(self):
        entered, over = threading.Semaphore(0), threading.Event()

        def look_up(*_):
            entered.release()
            over.wait()
            raise socket.gaierror()
        with patch("socket.getaddrinfo", look_up), ThreadPoolExecutor() as pool:
            self.assertEqual(self.fails(PeriluneError, Client(SERVER).call, "echo", timeout=0.2).code, "TimeoutException")
            entered.acquire()
            with Client(SERVER, timeout=300, attempt_timeout=300) as client:
                read = pool.submit(client.read, "echo")
                entered.acquire()
            self.assertEqual(self.fails(PeriluneError, read.result).code, "CancelledException")
        over.set()

    def test_a_subscription_from_before_a_fork_fails_clearly_in_the_child(self):
        with db.subscribe("count", {"id": "forked"}) as used:
            unused = db.subscribe("count", {"id": "forked"})
            self.assertEqual(next(used), 0)
            if (child := os.fork()) == 0:
                try:
                    self.assertIn("fork", str(self.fails(RuntimeError, next, used)))
                    used.close()
                    db.call("add", {"id": "forked"})
                    code = 7 * next(unused)
                    db.close()
                    os._exit(code)
                finally:
                    os._exit(1)
            self.assertEqual(os.waitstatus_to_exitcode(os.waitpid(child, 0)[1]), 7)
            self.assertEqual(next(used), 1)

    def test_the_asyncio_client_subscribes_and_refreshes(self):
        async def follow():
            async with AsyncClient(f"{STAGE}/async/crowded,none,hang") as client:
                counts, seen = client.subscribe("count", {"id": "async"}), []
                async for count in counts:
                    seen.append(count)
                    if count == 2:
                        return seen
                    await asyncio.to_thread(until, lambda: requests("async") >= 3)
                    await client.call("add", {"id": "async"})
                    if count == 0:
                        self.assertEqual(await counts.refresh(), 1)
        self.assertEqual(asyncio.run(follow()), [0, 1, 2])

    def test_a_cancelled_task_learns_its_token(self):
        async def cancel():
            async with AsyncClient(f"{STAGE}/cancel/hang") as client, asyncio.timeout(0.3):
                with self.assertRaises(asyncio.CancelledError) as caught:
                    await client.call("add", {"id": "cancel"})
            return caught.exception.__cause__.token
        self.assertEqual(db.call("add", {"id": "cancel"}, token=asyncio.run(cancel())), 1)

    def test_a_client_survives_a_fork(self):
        db.call("add", {"id": "fork"})
        if (child := os.fork()) == 0:
            os._exit(db.call("add", {"id": "fork"}))
        self.assertEqual(os.waitstatus_to_exitcode(os.waitpid(child, 0)[1]), 2)
        self.assertEqual(db.call("add", {"id": "fork"}), 3)

    def test_keys_and_authorities(self):
        self.assertEqual(Client(SECURE, key=("app", "secret-of-app"), ca=CA).call("echo", {"a": "é"}), {"a": "é"})
        self.assertEqual(self.fails(PeriluneError, Client(SECURE, key=("app", "wrong"), ca=CA).call, "echo").status, 401)
        with patch("time.time", return_value=1e9):
            self.assertEqual(Client(SECURE, key=("app", "secret-of-app"), ca=CA).call("echo", {"a": 1}), {"a": 1})
        with self.assertLogs("perilune"), Client(SECURE, timeout=0.1).subscribe("echo") as subscription:
            self.assertEqual(self.fails(PeriluneError, subscription.refresh).code, "TimeoutException")
            until(lambda: "certificate" in str(subscription.outage))

    def test_subscribers_share_a_poll_and_a_slow_one_gets_the_newest_result(self):
        with faulty("shared", "none") as client:
            slow, *others = [client.subscribe("even", {"id": "shared"}) for _ in range(100)]
            self.assertEqual({next(each).pop() for each in [slow, *others]}, {0})
            db.call("add", {"id": "shared"})
            refused, *others = others
            self.assertEqual(self.fails(Refusal, next, refused).code, "odd")
            db.call("add", {"id": "shared"})
            self.assertEqual(slow.refresh(), [2])
            self.assertEqual({next(each).pop() for each in [*others, slow]}, {2})
        self.assertLess(requests("shared"), 10)

    def test_a_refusal_ends_a_loop_unless_it_is_handled(self):
        args, codes = {"id": "handled"}, []
        def handle(refusal):
            codes.append(refusal.code)
            db.call("add", args)
        async def follow():
            async with AsyncClient(f"{STAGE}/handled/none") as client:
                with self.assertRaises(Refusal):
                    await anext(aiter(client.subscribe("even", args)))
                async with client.subscribe("even", args, on_refusal=lambda refusal: asyncio.to_thread(handle, refusal)) as evens:
                    with self.assertRaises(Refusal):
                        await evens.refresh()
                    return await anext(evens)
        db.call("add", args)
        self.fails(Refusal, list, db.subscribe("even", args))
        with db.subscribe("even", args, on_refusal=handle) as evens:
            self.fails(Refusal, evens.refresh)
            self.assertEqual(next(evens), [2])
        db.call("add", args)
        self.assertEqual((asyncio.run(follow()), codes), ([4], ["odd", "odd"]))

    def test_refresh_shows_an_own_write_although_the_open_poll_hangs(self):
        with ThreadPoolExecutor(64) as pool, faulty("own", "none,hang").subscribe("count", {"id": "own"}) as counts:
            self.assertEqual(next(counts), 0)
            until(lambda: requests("own") == 2)
            self.assertTrue(all(pool.map(lambda _: db.call("add", {"id": "own"}) <= counts.refresh(), range(64))))
            self.assertEqual(next(counts), 64)

    def test_a_subscription_outlasts_an_outage_and_ends_with_its_loop(self):
        counts = faulty("outage", "none,lose,down,drop").subscribe("count", {"id": "outage"})
        with self.assertLogs("perilune"):
            for count in counts:
                if count > 0:
                    break
                db.call("add", {"id": "outage"})
        self.assertEqual((count, counts.outage, list(counts)), (1, None, []))


unittest.main()
