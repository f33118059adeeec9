// SPDX-License-Identifier: MIT
// A cache without --origin-line, whose origin truncates, corrupts, stalls and refuses.
import assert from "node:assert/strict";
import { writeFileSync } from "node:fs";
import { after, before, describe, it } from "node:test";
import { makeTable } from "../lib/check.js";
import { keysText, makeFolder, signIn, until } from "../lib/keys.js";
import { startCache, startNode } from "../lib/server.js";
import { N, S } from "../lib/values.js";
import { call, startRelay } from "./relay.js";

const TableName = "Things";
const json = (status, value) => ({ response }) => response.writeHead(status).end(JSON.stringify(value));
const hangUp = ({ response }) => response.destroy();
const get = (at, p, more = {}) => call(at, "GetItem", { TableName, Key: { p: S(p) }, ...more });
const put = (at, p, n) => call(at, "PutItem", { TableName, Item: { p: S(p), n: N(n) } });
const query = (at, p) => call(at, "Query", { TableName, KeyConditionExpression: "p = :p", ExpressionAttributeValues: { ":p": S(p) } });
const batch = (at, ...keys) => call(at, "BatchGetItem", { RequestItems: { [TableName]: { Keys: keys.map((p) => ({ p: S(p) })) } } });

describe("a cache whose origin misbehaves", () => {
  let origin, relay, cache;
  before(async () => {
    origin = await startNode();
    await makeTable(origin.client, TableName);
    relay = await startRelay(origin);
    cache = await startCache(relay, "--write", "around");
  });
  after(async () => {
    await cache?.stop();
    await relay?.stop();
    await origin?.stop();
  });

  const broken = {
    "is truncated": [({ response, reply }) => response.writeHead(200, reply.headers).write(reply.body.subarray(0, 9), () => response.socket.end()), /is truncated/],
    "has a wrong CRC32": [({ response, reply }) => response.writeHead(200, { "x-amz-crc32": "1" }).end(reply.body), /wrong CRC32/],
    "is no JSON": [({ response }) => response.end('{"Item":'), /is not DynamoDB's JSON/],
    "is a balancer's page": [({ response }) => response.writeHead(502).end("<html>"), /status 502/],
    "is no HTTP": [({ response }) => response.socket.end("OK {}\n"), /is not HTTP/],
    "exceeds 64 MiB": [({ response }) => response.writeHead(200, { "content-length": `${(64 << 20) + 1}` }).write("{"), /is too long/],
    "is empty": [({ response }) => response.end(), /does not fit/],
    "is about another item": [json(200, { Item: { p: S("another") } }), /does not fit/],
  };
  for (const [what, [act, sentence]] of Object.entries(broken))
    for (const [name, read] of [["GetItem", get], ["Query", query]])
      it(`does not keep a reply to ${name} that ${what}`, async () => {
        await put(origin, what, 1);
        relay.next(name, act);
        const failed = await read(cache, what);
        assert.deepEqual([failed.status, failed.error], [503, "ServiceUnavailable"]);
        assert.match(failed.json.message, sentence);
        const good = await read(cache, what);
        assert.deepEqual([good.cache, good.json], ["miss", (await read(origin, what)).json]);
      });

  it("reads a reply in chunks, and one that ends with its connection", async () => {
    relay.next("GetItem", ({ response, reply }) => response.write(reply.body.subarray(0, 5), () => response.end(reply.body.subarray(5))));
    relay.next("GetItem", ({ response, reply }) => response.socket.end(`HTTP/1.0 200 OK\r\n\r\n${reply.body}`));
    for (const p of ["chunked", "closed"]) {
      await put(origin, p, 2);
      assert.deepEqual((await get(cache, p)).json.Item.n, N(2));
    }
  });

  it("hands on the origin's error, and does not keep it", async () => {
    const error = { __type: "com.amazonaws.dynamodb.v20120810#ProvisionedThroughputExceededException", message: "slow down", More: 1 };
    for (const [name, read] of [["GetItem", get], ["Query", query]]) {
      relay.next(name, json(400, error));
      const failed = await read(cache, "throttled");
      assert.deepEqual([failed.status, failed.json], [400, error]);
      assert.deepEqual([(await read(cache, "throttled")).cache, (await read(cache, "throttled")).cache], ["miss", "hit"]);
    }
  });

  it("leaves an unprocessed key unprocessed, and asks only for what it lacks", async () => {
    for (const p of ["b1", "b2", "b3"]) await put(origin, p, 1);
    await get(cache, "b1");
    relay.next("BatchGetItem", json(200, { Responses: { Things: [{ p: S("b2"), n: N(1) }] }, UnprocessedKeys: { Things: { Keys: [{ p: S("b3") }] } } }));
    const { json: reply } = await batch(cache, "b1", "b2", "b3", "b4");
    assert.deepEqual(relay.calls("BatchGetItem").at(-1).input.RequestItems.Things.Keys.map(({ p }) => p.S), ["b2", "b3", "b4"]);
    assert.deepEqual(reply.Responses.Things.map(({ p }) => p.S), ["b1", "b2"]);
    assert.deepEqual(reply.UnprocessedKeys, { Things: { Keys: [{ p: S("b3") }] } });
    assert.deepEqual([(await get(cache, "b3")).json.Item?.n, (await get(cache, "b4")).cache], [N(1), "hit"]);
  });

  it("keeps the whole item after a read with a projection", async () => {
    await put(origin, "projected", 5);
    assert.deepEqual((await get(cache, "projected", { ProjectionExpression: "p" })).json.Item, { p: S("projected") });
    const whole = await get(cache, "projected");
    assert.deepEqual([whole.cache, whole.json.Item.n], ["hit", N(5)]);
  });

  it("repeats a read whose connection ends without a reply", async () => {
    await put(origin, "repeated", 1);
    relay.next("GetItem", hangUp);
    assert.deepEqual((await get(cache, "repeated")).json.Item.n, N(1));
  });

  it("never repeats such a write, and forgets its item", async () => {
    await get(cache, "unsure");
    relay.next("PutItem", hangUp);
    const failed = await put(cache, "unsure", 7);
    assert.deepEqual([failed.status, relay.calls("PutItem").length], [500, 1]);
    assert.match(failed.json.message, /^the write may or may not have happened/);
    assert.deepEqual((await get(cache, "unsure")).json.Item.n, N(7));
  });

  it("does not store a fill that a write has overtaken", async () => {
    await put(origin, "raced", 1);
    let early;
    const release = await new Promise((resolve) => {
      relay.next("GetItem", ({ send }) => resolve(send));
      early = get(cache, "raced");
    });
    await put(cache, "raced", 2);
    release();
    assert.deepEqual([(await early).json.Item.n, (await get(cache, "raced")).json.Item.n], [N(1), N(2)]);
  });

  it("forgets what was read while a write was under way", async () => {
    relay.next("PutItem", async ({ send }) => {
      await put(origin, "meanwhile", 1);
      await get(cache, "meanwhile");
      await put(origin, "meanwhile", 2); // as if the write took effect only now
      send();
    });
    await put(cache, "meanwhile", 2);
    assert.deepEqual((await get(cache, "meanwhile")).json.Item.n, N(2));
  });

  it("writes through what the origin has, and not the request's item", async (t) => {
    const through = await startCache(relay, "--io-threads", "1");
    t.after(() => through.stop());
    await get(through, "crossed");
    relay.next("PutItem", ({ send }) => put(origin, "crossed", 2).then(send));
    await put(through, "crossed", 1);
    assert.deepEqual((await get(through, "crossed")).json.Item.n, N(2));
  });

  it("invalidates the items of statements, batches and transactions", async () => {
    const Item = (n) => ({ p: S("many"), n: N(n) }), Statement = (n) => `UPDATE Things SET n = ${n} WHERE p = 'many'`;
    const writes = [
      ["ExecuteStatement", (n) => ({ Statement: Statement(n) })],
      ["BatchExecuteStatement", (n) => ({ Statements: [{ Statement: "nonsense" }, { Statement: Statement(n) }] })],
      ["ExecuteTransaction", (n) => ({ TransactStatements: [{ Statement: Statement(n) }] })],
      ["BatchWriteItem", (n) => ({ RequestItems: { Things: [{ PutRequest: { Item: Item(n) } }] } })],
      ["TransactWriteItems", (n) => ({ TransactItems: [{ Put: { TableName, Item: Item(n) } }] })],
    ];
    await put(cache, "many", -1);
    for (const [n, [name, input]] of writes.entries()) {
      await until(async () => (await get(cache, "many")).cache === "hit");
      assert.equal((await call(cache, name, input(n))).status, 200);
      assert.deepEqual((await get(cache, "many")).json.Item.n, N(n), name);
    }
  });

  it("asks for the newest state in the reads that it passes on", async (t) => {
    const passing = await startCache(relay, "--item-ttl", "0", "--query-ttl", "0");
    t.after(() => passing.stop());
    const select = (at, p) => call(at, "ExecuteStatement", { Statement: `SELECT * FROM Things WHERE p = '${p}'` });
    for (const [name, read] of Object.entries({ GetItem: get, BatchGetItem: batch, Query: query, ExecuteStatement: select })) {
      const reply = await read(passing, "passed");
      assert.deepEqual([reply.status, reply.cache, relay.calls(name).at(-1).headers["x-perilune-fill"]], [200, "pass", "1"], name);
    }
  });

  it("filters a list of tables by the caller's key when the keys are reloaded meanwhile", async (t) => {
    const folder = makeFolder({ lister: "read=Things" });
    const guarded = await startCache(relay, "--keys-file", folder.file, "--io-threads", "1");
    const lister = await signIn(guarded, "lister");
    t.after(() => (lister.close(), guarded.stop().finally(folder.remove)));
    await makeTable(origin.client, "Hidden");
    let listed;
    const release = await new Promise((resolve) => {
      relay.next("ListTables", ({ send }) => resolve(send), (input) => input.Limit === 50); // not the cache's probe
      listed = lister.call("ListTables", { Limit: 50 });
    });
    for (const id of ["second", "third"]) { // the third set of keys may take the memory of the first
      writeFileSync(folder.file, keysText({ [id]: "read=Hidden" }));
      process.kill(guarded.pid, "SIGHUP");
      await until(() => signIn(guarded, id).then((client) => (client.close(), true), () => false));
    }
    release();
    assert.deepEqual((await listed).TableNames, ["Things"]);
  });

  it("refuses a call that it does not know, and names itself as the endpoint", async () => {
    assert.equal((await call(cache, "Whatever", {})).error, "UnknownOperationException");
    assert.equal(relay.calls("Whatever").length, 0);
    assert.equal(`http://${(await call(cache, "DescribeEndpoints", {})).json.Endpoints[0].Address}`, cache.endpoint);
  });

  it("gives up on an origin that stalls", async (t) => {
    const impatient = await startCache(relay, "--origin-timeout", "1");
    t.after(() => impatient.stop());
    await until(async () => (await get(impatient, "warm")).cache === "hit");
    relay.next("GetItem", () => {});
    relay.next("PutItem", () => {});
    const [read, write] = await Promise.all([get(impatient, "stalled"), put(impatient, "other", 1)]);
    assert.deepEqual([read.status, write.status], [503, 500]);
    assert.match(read.json.message, /in time/);
  });

  it("refuses calls when 64 MiB wait for a connection", async (t) => {
    const narrow = await startCache(relay, "--origin-connections", "1", "--io-threads", "1", "--origin-timeout", "120");
    t.after(() => narrow.stop());
    const calls = [];
    const release = await new Promise((resolve) => {
      relay.next("DescribeLimits", ({ send }) => resolve(send));
      calls.push(call(narrow, "DescribeLimits", {}));
    });
    for (let i = 0; i < 5; i++) calls.push(call(narrow, "DescribeLimits", { Padding: "x".repeat(13 << 20) }));
    assert.equal((await Promise.race(calls)).error, "RequestLimitExceeded");
    release();
    assert.deepEqual((await Promise.all(calls)).map(({ status }) => status).sort(), [200, 200, 200, 200, 200, 400]);
  });

  it("lets one thread use the connections that others do not need, within the limit", async (t) => {
    const shared = await startCache(relay, "--origin-connections", "6", "--io-threads", "2", "--origin-timeout", "120");
    t.after(() => shared.stop());
    const held = [], tables = ["One", "Two", "Three", "Four", "Five"];
    const hold = (name, count) => Array.from({ length: count }, () => relay.next(name, ({ send }) => held.push(send)));
    const RequestItems = Object.fromEntries(tables.map((name) => [name, { Keys: [{ p: S("a") }] }]));
    for (const name of tables) await makeTable(origin.client, name);
    hold("BatchGetItem", 5);
    const wide = call(shared, "BatchGetItem", { RequestItems });
    await until(() => held.length === 5);
    held.splice(0).forEach((send) => send());
    assert.equal((await wide).status, 200);
    hold("DescribeLimits", 12);
    const calls = Array.from({ length: 12 }, () => call(shared, "DescribeLimits", {}));
    await until(() => held.length >= 6);
    assert.equal(held.length, 6);
    const releasing = setInterval(() => held.splice(0).forEach((send) => send()), 10);
    for (const reply of await Promise.all(calls).finally(() => clearInterval(releasing))) assert.equal(reply.status, 200);
  });

  it("goes to the next URL, serves hits while all are down, and recovers", async (t) => {
    let first = await startRelay(origin);
    const second = await startRelay(origin), both = await startCache([first, second], "--io-threads", "1");
    t.after(() => both.stop().finally(first.stop));
    first.next("GetItem", json(503, { __type: "#ServiceUnavailable" }));
    assert.deepEqual([(await get(both, "kept")).status, first.calls("GetItem").length, second.calls("GetItem").length], [200, 1, 1]);
    await Promise.all([first.stop(), second.stop()]);
    await until(async () => /^unavailable cannot reach the origin .*refused/.test(await (await fetch(both.endpoint)).text()));
    assert.equal((await get(both, "kept")).cache, "hit");
    assert.match((await put(both, "kept", 1)).json.message, /^cannot reach the origin/);
    first = await startRelay(origin, { port: first.port });
    assert.equal((await put(both, "kept", 1)).status, 200);
    assert.equal((await fetch(both.endpoint)).status, 200);
  });
});
