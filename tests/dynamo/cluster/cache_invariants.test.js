// SPDX-License-Identifier: MIT
// A cache in front of a real server, in scenes whose order of events is forced by delaying or cutting its links.
import assert from "node:assert/strict";
import { after, afterEach, before, describe, it } from "node:test";
import { setTimeout } from "node:timers/promises";
import { post } from "../lib/check.js";
import { makeFolder, signIn, until } from "../lib/keys.js";
import { openLine } from "../lib/line.js";
import { askOnce, MAX_STALE_MS, must, Origin, pause } from "./cache_origin.js";

const call = (at, name, input) => post(at.endpoint, `DynamoDB_20120810.${name}`, JSON.stringify(input));
const getItem = (at, P, TableName = "Counts") => call(at, "GetItem", { TableName, Key: { P: { S: P } } });
const isHit = (reply) => reply.headers.get("x-perilune-cache") === "hit";
const untilCached = (at, P, table) => until(async () => isHit(await getItem(at, P, table)));
const LONG_LEASE = ["--max-stale-ms", "120000"];

describe("a cache in front of a server", () => {
  const origin = new Origin();
  let node, cache, patient;
  before(async () => {
    [node] = (await origin.start(1)).nodes;
    [cache, patient] = await Promise.all([origin.startCache("--memory-mb", "16"), origin.startCache(...LONG_LEASE)]);
    await Promise.all([untilCached(cache, "first"), untilCached(patient, "first")]);
  });
  afterEach(async () => {
    await origin.setLinks("STATE", "up");
    await origin.setLinks("DELAY", 0);
  });
  after(() => Promise.all([cache?.stop(), patient?.stop(), origin.stop()]));

  it("asks once for concurrent misses of a key, and gives each waiter one answer", async () => {
    await must(node, 'PUT Counts {"P":"hot","N":1}');
    await must(patient, 'CALL put_both {"one":{"P":"a","S":1},"other":{"P":"b","S":1}}'); // waits for the put's invalidation
    const [before, line] = [await must(patient, "STATS"), await openLine(patient.line)];
    let overHttp;
    await pause(node.process.pid, async () => {
      overHttp = Array.from({ length: 10 }, () => getItem(patient, "hot"));
      for (let tag = 0; tag < 20; tag++) line.send(`#${tag} GET Counts {"P":"hot"}`);
      await until(async () => (await must(patient, "STATS")).coalesced === before.coalesced + 29);
    });
    const answers = new Set();
    for (let i = 0; i < 20; i++) answers.add(await line.next());
    assert.deepEqual(answers, new Set(Array.from({ length: 20 }, (_, tag) => `#${tag} OK {"N":1,"P":"hot"}`)));
    assert.equal(await line.ask("PING"), "OK");
    for (const { json } of await Promise.all(overHttp)) assert.equal(json.Item.N.N, "1");
    line.close();
  });

  it("serves what before_write has stored, and not the request's item", async () => {
    await untilCached(patient, "s", "Stamped");
    await origin.setLinks("DELAY", 100, ["line"]);
    await call(patient, "PutItem", { TableName: "Stamped", Item: { P: { S: "s" }, V: { N: "7" } } });
    assert.deepEqual((await getItem(patient, "s", "Stamped")).json.Item, { P: { S: "s" }, V: { N: "7" }, Writes: { N: "1" } });
  });

  it("forgets an item whose condition has failed", async () => {
    await untilCached(patient, "contested");
    await origin.setLinks("STATE", "mute", ["line"]);
    await must(node, 'PUT Counts {"P":"contested","N":2}');
    const refused = await call(patient, "PutItem", { TableName: "Counts", Item: { P: { S: "contested" } }, ConditionExpression: "attribute_not_exists(P)" });
    assert.match(refused.text, /ConditionalCheckFailed/);
    assert.equal((await getItem(patient, "contested")).json.Item?.N.N, "2");
  });

  it("answers a procedure only after its invalidations", async () => {
    const get = () => call(patient, "GetItem", { TableName: "Things", Key: { P: { S: "called" }, S: { N: "1" } } });
    const item = (S) => ({ M: { P: { S: "called" }, S: { N: S } } });
    await until(async () => isHit(await get()));
    await origin.setLinks("DELAY", 100, ["line"]);
    await call(patient, "ExecuteStatement", { Statement: "CALL put_both(?)", Parameters: [{ M: { one: item("1"), other: item("2") } }] });
    assert.deepEqual((await get()).json.Item, item("1").M);
  });

  it("does not repeat a write whose reply is lost", async () => {
    await must(cache, 'PUT Counts {"P":"once","N":0}');
    await origin.setLinks("DELAY", 200);
    const replies = [askOnce(cache, 'UPDATE Counts {"P":"once"} ADD N 1').then(String), call(cache, "UpdateItem",
      { TableName: "Counts", Key: { P: { S: "once" } }, UpdateExpression: "ADD N :n", ExpressionAttributeValues: { ":n": { N: "1" } } }).then(({ text }) => text)];
    await until(async () => (await must(node, 'GET Counts {"P":"once"}')).N === 2);
    await origin.setLinks("STATE", "cut");
    await origin.setLinks("STATE", "up");
    // On a busy machine, the cut may come after the reply.
    for (const reply of await Promise.all(replies)) assert.match(reply, /may or may not have happened|^OK$|^{}$/);
    assert.equal((await must(cache, 'GET Counts {"P":"once"}')).N, 2);
  });

  it("serves nothing after its bound when the origin is lost, and is warm again when it is back", async () => {
    await must(cache, 'PUT Counts {"P":"kept","N":1}');
    await must(cache, 'CALL put_both {"one":{"P":"a","S":1},"other":{"P":"b","S":1}}');
    await untilCached(cache, "kept");
    await origin.setLinks("STATE", "cut");
    await setTimeout(MAX_STALE_MS + 10);
    const [overHttp, overLine] = await Promise.all([getItem(cache, "kept"), askOnce(cache, 'GET Counts {"P":"kept"}')]);
    assert.match(overHttp.text, /ServiceUnavailable/);
    assert.match(overLine[0], /^ERR ServiceUnavailable/);
    await origin.setLinks("STATE", "up");
    await untilCached(cache, "first");
    assert.ok((await must(cache, "STATS")).entries >= 2);
    await untilCached(cache, "kept");
  });

  it("serves nothing of a table that was dropped past it, or made again", async () => {
    await must(node, 'CREATE Brief {"partition_key":"P:S"}');
    for (const replacement of ['CREATE Brief {"partition_key":"P:S"}', "PING"]) {
      await must(node, 'PUT Brief {"P":"old"}');
      await until(async () => {
        const reply = await getItem(cache, "old", "Brief");
        return isHit(reply) && reply.json.Item;
      });
      for (const request of ["DROP Brief", replacement]) await must(node, request);
      await setTimeout(MAX_STALE_MS + 10);
      assert.match((await getItem(cache, "old", "Brief")).text, replacement === "PING" ? /ResourceNotFoundException/ : /^{}$/);
    }
  });

  it("keeps its bytes within the budget", async () => {
    const line = await openLine(cache.line);
    const before = await must(cache, "STATS");
    for (let i = 0; (await must(cache, "STATS")).evicted < before.evicted + 20; i++) {
      assert.ok(i < 5000, "nothing is evicted");
      await must(node, `PUT Counts {"P":"large${i}","V":"${"v".repeat(100_000 + (i * 7919) % 290_000)}"}`);
      for (const request of [`GET Counts {"P":"large${i}"}`, `QUERY Counts WHERE P = "large${i}"`]) await line.ask(request);
      assert.ok((await must(cache, "STATS")).bytes <= 16 << 20);
    }
    line.close();
  });

  it("refuses a key without permission in the same way whether the entry is there or not", async (t) => {
    const folder = makeFolder({ reader: "read=Counts", other: "read=Things" });
    const guarded = await origin.startCache(...LONG_LEASE, "--keys-file", folder.file);
    const [reader, other] = await Promise.all(["reader", "other"].map((id) => signIn(guarded, id)));
    t.after(async () => {
      for (const client of [reader, other]) client.close();
      await guarded.stop().finally(folder.remove);
    });
    const Key = { P: { S: "hot" } };
    const readInEachWay = (client) => Promise.all([
      (async () => [await client.ask('GET Counts {"P":"hot"}'), await client.ask('QUERY Counts WHERE P = "hot"'), await client.ask('BATCH GET {"Counts":[{"P":"hot"}]}')])(),
      ...Object.entries({
        GetItem: { TableName: "Counts", Key },
        BatchGetItem: { RequestItems: { Counts: { Keys: [Key] } } },
        Query: { TableName: "Counts", KeyConditionExpression: "P = :p", ExpressionAttributeValues: { ":p": Key.P } },
      }).map(([name, input]) => client.call(name, input).then(() => "OK", String)),
    ]).then((replies) => replies.flat());
    const refusals = await readInEachWay(other);
    for (const refusal of refusals) assert.match(refusal, /AccessDeniedException/);
    for (let round = 0; round < 3; round++) {
      for (const reply of await readInEachWay(reader)) assert.match(reply, /^(OK|END)/);
      await setTimeout(50);
    }
    assert.deepEqual(await readInEachWay(other), refusals);
  });
});
