// SPDX-License-Identifier: MIT
// A cache in front of another implementation of DynamoDB's API, where only the TTL bounds what bypasses it.
import assert from "node:assert/strict";
import { once } from "node:events";
import { after, before, describe, it } from "node:test";
import dynalite from "dynalite";
import { ask, makeTable } from "../lib/check.js";
import { until } from "../lib/keys.js";
import { startCache } from "../lib/server.js";
import { attribute, index, KEYS_ONLY } from "../lib/suite.js";
import { B, BOOL, BS, L, M, N, NS, NULL, S, SS } from "../lib/values.js";
import { call } from "./relay.js";

const TableName = "Things";
const key = (p, s = 1) => ({ p: S(p), s: N(s) });
const put = (at, p, more) => call(at, "PutItem", { TableName, Item: { ...key(p), ...more } });
const get = (at, p, more) => call(at, "GetItem", { TableName, Key: key(p), ...more });
const query = (at, name, value, more) =>
  call(at, "Query", { TableName, KeyConditionExpression: `${name} = :v`, ExpressionAttributeValues: { ":v": S(value) }, ...more });
const untilHit = (read) => until(async () => (await read()).cache === "hit");

describe("a cache in front of dynalite", () => {
  const server = dynalite({ createTableMs: 0, deleteTableMs: 0 });
  let origin, cache;
  const status = async (name) => (await call(origin, "DescribeTable", { TableName: name })).json.Table?.TableStatus;
  before(async () => {
    await once(server.listen(0, "127.0.0.1"), "listening");
    origin = { endpoint: `http://127.0.0.1:${server.address().port}` };
    cache = await startCache(origin);
    await makeTable(cache.client, TableName, "N", {
      attributes: [attribute("g"), attribute("l")],
      input: { GlobalSecondaryIndexes: [index("ByG", "g", undefined, KEYS_ONLY)], LocalSecondaryIndexes: [index("ByL", "p", "l")] },
    });
    await until(async () => await status(TableName) === "ACTIVE");
  });
  after(() => cache?.stop().finally(() => server.close(() => {})));

  it("serves an item of all types as the origin does, and reports no units for a hit", async () => {
    const Item = { ...key("all"), b: B([0, 255]), t: BOOL(true), z: NULL, list: L(S("é"), N("-1.5")), m: M({ a: SS("x", "y") }), ns: NS(1, 2), bs: BS([1]) };
    await ask(cache.client, "BatchWriteItem", { RequestItems: { Things: [{ PutRequest: { Item } }] } });
    const report = { ReturnConsumedCapacity: "TOTAL" }, direct = await get(origin, "all");
    const replies = [await get(cache, "all", report), await get(cache, "all", report)];
    assert.deepEqual(replies.map((reply) => [reply.cache, reply.json.ConsumedCapacity.CapacityUnits]), [["miss", 1], ["hit", 0]]);
    for (const reply of replies) assert.deepEqual(reply.json.Item, direct.json.Item);
  });

  it("keeps that there is no item, and passes consistent reads through", async () => {
    assert.deepEqual((await get(cache, "late")).json, {});
    await put(origin, "late");
    assert.deepEqual([(await get(cache, "late")).json, (await get(cache, "late")).cache], [{}, "hit"]);
    const consistent = await get(cache, "late", { ConsistentRead: true });
    assert.deepEqual([consistent.cache, consistent.json.Item], ["pass", key("late")]);
    assert.deepEqual((await get(cache, "late")).json.Item, key("late"));
  });

  it("sees a write that bypasses it after the TTL", async (t) => {
    const brief = await startCache(origin, "--item-ttl", "1", "--query-ttl", "0");
    t.after(() => brief.stop());
    await untilHit(() => get(brief, "bypassed"));
    await put(origin, "bypassed");
    await until(async () => (await get(brief, "bypassed")).json.Item);
    assert.equal((await query(brief, "p", "bypassed")).cache, "pass");
  });

  it("loads an item that was written through it", async () => {
    let fills = 0;
    server.on("request", (request, response) => response.on("finish", () => fills += request.headers["x-amz-target"].endsWith(".GetItem")));
    await put(cache, "through", { n: N(1) });
    await until(() => fills === 1);
    assert.deepEqual([(await get(cache, "through")).json.Item.n, fills], [N(1), 1]);
  });

  it("invalidates queries, indexes and scans for its own writes", async () => {
    const reads = [
      (at) => query(at, "p", "q"),
      (at) => query(at, "p", "q", { IndexName: "ByL" }),
      (at) => query(at, "g", "group", { IndexName: "ByG" }),
      (at) => call(at, "Scan", { TableName, Select: "COUNT" }),
    ];
    for (const read of reads) await untilHit(() => read(cache));
    await put(cache, "q", { g: S("group"), l: S("local") });
    for (const read of reads) assert.deepEqual((await read(cache)).json, (await read(origin)).json);
  });

  it("reports a query's units only for its miss", async () => {
    await put(origin, "units");
    const read = (at) => query(at, "p", "units", { ReturnConsumedCapacity: "TOTAL" }), direct = (await read(origin)).json;
    assert.deepEqual((await read(cache)).json, direct);
    await untilHit(() => read(cache));
    assert.deepEqual((await read(cache)).json, { ...direct, ConsumedCapacity: { TableName, CapacityUnits: 0 } });
  });

  it("leaves errors to the origin", async () => {
    for (const input of [{ TableName: "Missing", Key: key("a") }, { TableName, Key: { p: S("a") } }])
      assert.deepEqual((await call(cache, "GetItem", input)).json, (await call(origin, "GetItem", input)).json);
  });

  it("notices a table that was made again with another key", async () => {
    const read = (Key) => call(cache, "GetItem", { TableName: "Again", Key });
    await makeTable(cache.client, "Again");
    await until(async () => await status("Again") === "ACTIVE");
    await untilHit(() => read({ p: S("a") }));
    const { Table } = (await call(origin, "DescribeTable", { TableName })).json;
    await call(origin, "DeleteTable", { TableName: "Again" });
    await until(async () => await status("Again") === undefined);
    await call(origin, "CreateTable", { TableName: "Again", KeySchema: Table.KeySchema, AttributeDefinitions: [attribute("p"), attribute("s", "N")], BillingMode: "PAY_PER_REQUEST" });
    await untilHit(() => read(key("a")));
    assert.equal((await read({ p: S("a") })).error, "ValidationException");
  });
});
