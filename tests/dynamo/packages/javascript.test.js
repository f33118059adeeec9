// SPDX-License-Identifier: MIT
// clients/javascript, against one server.
import assert from "node:assert/strict";
import { after, describe, it } from "node:test";
import { setImmediate } from "node:timers/promises";
import { freePort } from "../../../bench/support/nodes.mjs";
import { connect, ExactNumber, Refusal, UnknownOutcome } from "../../../clients/javascript/src/client.js";
import { security } from "../lib/packages.js";
import { startNode } from "../lib/server.js";
import { askNode, eventually } from "../lib/wait.js";
import { scripts, startStage } from "./stage.js";

const { server, proxy, counts, stop } = await startStage();
const db = connect({ endpoints: server.endpoint });
const faulty = (id, faults, options) => connect({ endpoints: `${proxy}/${id}/${faults}`, ...options });
const next = async (subscription) => (await subscription.next()).value;
const untilWaiting = (count) => eventually(async () => (await askNode(server, "STATS")).procedures?.waiting === count);

describe("the JavaScript client", () => {
  after(stop);

  it("keeps all values exact", async () => {
    const digits = "12345678901234567890123456789012345678", bytes = Uint8Array.from({ length: 200_000 }, (_, i) => i);
    const exact = [digits, `-0.${digits}`, "9007199254740993", "0.10000000000000001"].map((text) => new ExactNumber(text));
    const item = { Id: "values", exact, bytes, plain: [0, -1, 19.99, 0.1 + 0.2, 2 ** 53 - 1, 1e100, 1e-100, null, false, "", [], {}],
      texts: [digits, `\\"${digits}\\`, "é\0\n😀"], sets: [new Set(["a", "b"]), new Set([1, ...exact]), new Set([bytes.slice(250, 260)])],
      ["__proto__"]: { ["__proto__"]: 1, constructor: 2, toJSON: 3 }, markers: [{ $set: ["a"] }, { $number: "1" }, { $map: { $binary: "x" } }] };
    await db.call("put", item);
    assert.deepEqual(await db.read("get", { Id: "values" }), item);
    for (const args of item.markers) assert.deepEqual([await db.call("echo", args), await db.read("echo", args)], [args, args]);
    assert.deepEqual(await db.call("echo", { n: BigInt(digits), at: new Date(0), bytes: Buffer.of(1), absent: undefined }),
      { n: exact[0], at: "1970-01-01T00:00:00.000Z", bytes: Uint8Array.of(1) });
    assert.equal(await db.read("get", { Id: "absent" }), null);
    assert.throws(() => exact[0] + 1, TypeError);
  });

  it("sends nothing that it would have to change", async () => {
    const client = faulty("unsent", "none");
    for (const value of [NaN, Infinity, new Map(), [undefined], () => 1, Promise.resolve()]) await assert.rejects(client.call("echo", { value }), TypeError);
    await assert.rejects(client.call("echo", []), TypeError);
    await assert.rejects(client.call("echo", {}, { token: "" }), TypeError);
    await assert.rejects(client.call("echo", {}, { waitMs: 600_000 }), RangeError);
    await assert.rejects(client.call("echo", {}, { signal: AbortSignal.abort() }), { code: "CancelledException" });
    assert.equal(counts.unsent, undefined);
    for (const options of [{ endpoints: [] }, { endpoints: "localhost:8000" }, { key: "id:secret" }, { timeout: 5 }])
      assert.throws(() => connect({ endpoints: proxy, ...options }), TypeError);
  });

  it("does not retry refusals and errors of scripts", async () => {
    const id = "refused", client = faulty(id, "none");
    await db.call("add", { id });
    for (const send of [client.call, client.read])
      await assert.rejects(send("even", { id }), { name: "Refusal", code: "odd", message: "it is odd", data: { n: 1 } });
    await assert.rejects(client.call("put", { Id: id }), { name: "Refusal", code: "ConditionalCheckFailedException" });
    await assert.rejects(client.call("fail"), { name: "PeriluneError", code: "ScriptErrorException", status: 500 });
    await assert.rejects(client.read("add", { id }), { name: "PeriluneError" });
    assert.equal(counts[id], 6); // the first one has only learned the database's time
  });

  it("takes effect once when connections break before and after the commit", async () => {
    assert.equal(await faulty("once", "drop,lose,down,full,hang", { attemptTimeoutMs: 1000 }).call("add", { id: "once" }), 1);
  });

  it("reports an unknown outcome exactly after an attempt that may have run", async () => {
    for (const id of ["lose,deny", "down,busy,deny", "page", "hang"]) {
      const error = await faulty(id, id).call("add", { id }, id === "hang" ? { timeoutMs: 300 } : {}).catch((thrown) => thrown);
      assert.ok(error instanceof UnknownOutcome, id);
      assert.equal(error.cause.code, { page: "ProtocolException", hang: "TimeoutException" }[id] ?? "AccessDeniedException");
      assert.equal(await db.call("add", { id }, { token: error.token }), 1);
    }
    await assert.rejects(faulty("known", "busy,deny").call("echo"), { code: "AccessDeniedException" });
    await assert.rejects(faulty("read", "lose,deny").read("echo"), { code: "AccessDeniedException" });
    const endpoints = [`http://127.0.0.1:${await freePort()}`, `${proxy}/second/busy,deny`];
    await assert.rejects(connect({ endpoints }).call("echo"), { code: "AccessDeniedException" });
  });

  it("keeps an outcome unknown while a repeat does not reach the procedure", async () => {
    const id = "repeat", client = faulty(id, "none,lose,deny,deny,busy", { attemptTimeoutMs: 2000 }), down = connect({ endpoints: `http://127.0.0.1:${await freePort()}` });
    const { token } = await client.call("add", { id }).catch((thrown) => thrown);
    for (const [each, options] of [[client, {}], [down, { timeoutMs: 300 }], [db, { signal: AbortSignal.abort() }]])
      await assert.rejects(each.call("add", { id }, { token, ...options }), { name: "UnknownOutcome", token });
    await assert.rejects(client.call("even", { id }, { token: "unused" }), Refusal);
    assert.equal(await client.call("add", { id }, { token }), 1);
  });

  it("reports a refusal after a cancelled attempt only when that has expired", async () => {
    const id = "cancelled", cancel = new AbortController(), options = { token: id, signal: cancel.signal };
    await db.call("add", { id });
    const call = faulty(id, "none,trickle", { attemptTimeoutMs: 100_000 }).call("even", { id }, options);
    await eventually(() => counts[id] === 2);
    cancel.abort();
    await assert.rejects(call, UnknownOutcome);
    await assert.rejects(db.call("even", { id }, { token: id, timeoutMs: 500 }), UnknownOutcome);
    await assert.rejects(faulty("expired", "none,drop", { attemptTimeoutMs: 1000 }).call("even", { id }), Refusal);
  });

  it("keeps asking whether a lost attempt has committed, and names what prevents that", async () => {
    const id = "asking", options = { attemptTimeoutMs: 1000 };
    await db.call("add", { id });
    await assert.rejects(faulty(id, "none,drop,none,down,full", options).call("even", { id }), Refusal);
    await assert.rejects(faulty("prevented", "none,drop,none,down,deny", options).call("even", { id }), { name: "UnknownOutcome", message: /: denied$/ });
  });

  it("reports a timeout when its attempts have missed their deadlines", async () => {
    await assert.rejects(faulty("late", Array(30).fill("late")).call("echo", {}, { timeoutMs: 1000 }), { message: /timed out|in time/ });
  });

  it("keeps its time limits and can be cancelled, also if fetch ignores its signal", async () => {
    const never = () => new Promise(() => {});
    for (const fetch of [never, async () => ({ status: 200, text: never })]) {
      const deaf = connect({ endpoints: server.endpoint, fetch }), cancel = new AbortController();
      await assert.rejects(deaf.read("echo", {}, { timeoutMs: 100 }), { code: "TimeoutException" });
      await assert.rejects(deaf.call("echo", {}, { timeoutMs: 100 }), UnknownOutcome);
      const cancelled = deaf.call("echo", {}, { signal: cancel.signal });
      await setImmediate();
      cancel.abort();
      await assert.rejects(Promise.race([cancelled, setImmediate()]), UnknownOutcome);
    }
  });

  it("refuses an option that it would ignore, and sends nothing", async () => {
    const client = faulty("options", "none");
    for (const options of ["U4", null, [], { Token: "U2" }]) await assert.rejects(client.call("echo", {}, options), TypeError);
    await assert.rejects(client.read("echo", {}, { timeout: 1 }), /read has no option timeout\. Its options are signal, timeoutMs$/);
    assert.throws(() => client.subscribe("echo", {}, new AbortController().signal), /third argument of subscribe must be an object/);
    assert.equal(counts.options, undefined);
    await client.call("echo", {}, { token: "known", timeoutMs: 30_000, waitMs: 0, signal: undefined });
  });

  it("leaves a node without a free connection, but not one that has a conflict", async (t) => {
    t.mock.method(Math, "random", () => 0);
    const between = (id, faults) => connect({ endpoints: [`${proxy}/${id}/${faults}`, `${proxy}/${id}-next/none`] });
    await between("crowded", "crowded").call("echo");
    const subscription = between("subscribed", "crowded").subscribe("count", { id: "none" }), contended = between("contended", "busy,busy");
    assert.equal(await next(subscription), 0);
    subscription.close();
    await contended.call("echo");
    await contended.read("echo");
    assert.deepEqual([counts.crowded, counts.subscribed, counts["contended-next"]], [1, 1, undefined]);
  });

  it("waits, and can be cancelled", async () => {
    const cancel = new AbortController(), wait = (signal) => db.call("first", { id: "wait" }, { waitMs: 200_000, signal });
    const cancelled = wait(cancel.signal), kept = wait();
    await untilWaiting(2);
    cancel.abort();
    await assert.rejects(cancelled, UnknownOutcome);
    await db.call("add", { id: "wait" });
    assert.equal(await kept, 1);
  });

  it("signs its requests, uses the caller's fetch, and distrusts an unknown authority", async (t) => {
    const { flags } = await security(), urls = [];
    const [plain, secure] = await Promise.all([startNode("--scripts", scripts, ...flags.slice(0, 2)), startNode(...flags)]);
    t.after(() => Promise.all([plain.stop(), secure.stop()]));
    const using = (secret) => connect({ endpoints: plain.endpoint, key: { id: "app", secret }, fetch: (url, init) => urls.push(url) && fetch(url, init) });
    assert.deepEqual(await using("secret-of-app").call("echo", { a: "é" }), { a: "é" });
    await assert.rejects(using("wrong").call("echo"), { name: "PeriluneError", status: 401 });
    assert.equal(urls.length, 3);
    const late = t.mock.method(Date, "now", () => 1e12);
    assert.deepEqual(await using("secret-of-app").call("echo", { a: 1 }), { a: 1 });
    await assert.rejects(using("wrong").call("echo"), /a proxy may have changed/);
    late.mock.restore();
    const onOutage = (error) => assert.fail(error);
    await assert.rejects(connect({ endpoints: secure.endpoint }).subscribe("echo", {}, { onOutage }).next(), /certificate/);
  });

  it("shares one poll, and gives a slow consumer the newest result", async (t) => {
    const id = "shared", client = faulty(id, "none");
    const [slow, ...all] = Array.from({ length: 1000 }, (_, i) => client.subscribe("even", i % 2 ? { id, a: 1 } : { a: 1, id }));
    t.after(() => [slow, ...all].forEach((each) => each.close()));
    for (const each of [slow, ...all]) assert.equal((await next(each)).pop(), 0);
    await db.call("add", { id });
    await assert.rejects(all.pop().next(), Refusal);
    await db.call("add", { id });
    assert.deepEqual(await slow.refresh(), [2]);
    for (const each of [...all, slow]) assert.deepEqual(await next(each), [2]);
    assert.ok(counts[id] < 10);
  });

  it("ends a loop with a refusal, unless onRefusal handles it", async (t) => {
    const id = "handled", codes = [];
    await db.call("add", { id });
    await assert.rejects(async () => { for await (const result of db.subscribe("even", { id })) assert.fail(result); }, { name: "Refusal", code: "odd" });
    const evens = db.subscribe("even", { id }, { onRefusal: (refusal) => codes.push(refusal.code) && db.call("add", { id }) });
    t.after(evens.close);
    await assert.rejects(evens.refresh(), Refusal);
    assert.deepEqual([await next(evens), codes], [[2], ["odd"]]);
  });

  it("shows an own write after refresh, although the open poll hangs", async (t) => {
    const id = "refresh", subscription = faulty(id, "none,hang").subscribe("count", { id });
    t.after(subscription.close);
    assert.equal(await next(subscription), 0);
    await eventually(() => counts[id] === 2);
    await Promise.all(Array.from({ length: 64 }, async () => assert.ok(await db.call("add", { id }) <= await subscription.refresh())));
    assert.equal(await next(subscription), 64);
    assert.equal(await subscription.refresh(), 64);
  });

  it("outlasts an outage, and ends with its loop, its signal or an error", async () => {
    const id = "outage", seen = [], cancel = new AbortController();
    for await (const count of faulty(id, "none,lose,down,drop").subscribe("count", { id }, { onOutage: (error) => seen.push(error?.code) })) {
      if (seen.push(count) > 1) break;
      await db.call("add", { id });
    }
    assert.deepEqual(seen, [0, "ProtocolException", undefined, 1]);
    for await (const count of db.subscribe("count", { id }, { signal: cancel.signal })) {
      assert.equal(count, 1);
      untilWaiting(1).then(() => cancel.abort());
    }
    await untilWaiting(0);
    await assert.rejects(db.subscribe("fail").next(), { code: "ScriptErrorException" });
  });
});
