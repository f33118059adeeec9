// SPDX-License-Identifier: MIT
// AWS's DAX clients get the results of the HTTP API.
import assert from "node:assert/strict";
import { randomUUID } from "node:crypto";
import { once } from "node:events";
import { appendFileSync, mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { after, before, describe, it } from "node:test";
import { setTimeout } from "node:timers/promises";
import { DynamoDBClient } from "@aws-sdk/client-dynamodb";
import dynalite from "dynalite";
import { until } from "../lib/keys.js";
import { openLine } from "../lib/line.js";
import { startCache, startFollower, startGroups } from "../lib/server.js";
import { ANY_DAX_PORT, CLIENTS, daxUrl, httpOf, openDax, startDax, tableInput } from "./clients.js";
import { STEPS, assertSame, createTables, record } from "./same.js";

const QUICK = Boolean(process.env.PL_QUICK);

for (const kind of ["serve", "cache"]) {
  describe(`DAX clients of perilune ${kind}`, () => {
    const expected = {};
    let dax, clients;

    before(async () => {
      dax = await startDax(kind);
      await createTables(dax.http);
      for (const [topic, steps] of Object.entries(STEPS)) expected[topic] = await record(dax.http, steps);
      clients = CLIENTS.map((name) => openDax(name, dax.url));
    });
    after(() => (clients?.forEach((client) => client.close()), dax?.stop()));

    it("are compared with calls that succeed, and with errors where errors are meant", () => {
      const errors = (topic) => expected[topic].flatMap((outcome) => outcome.error ?? []);
      assert.equal(errors("errors").length, STEPS.errors.length);
      assert.deepEqual(Object.keys(STEPS).slice(0, -1).flatMap(errors), ["TransactionCanceledException"]);
      assert.equal(new Set(Object.values(STEPS).flat().map(([operation]) => operation)).size, 10);
    });

    for (const [i, name] of CLIENTS.entries())
      for (const [topic, steps] of Object.entries(STEPS))
        if (!QUICK || (i === 0) === (kind === "serve")) it(`${name}: ${topic}`, () => assertSame(clients[i].call, steps, expected[topic]));

    if (kind === "cache") {
      it("get hits, and see writes that bypass the cache", async () => {
        const input = { TableName: "KeysS", Key: { p: { S: "hot" } } }, line = await openLine(dax.process.line);
        const hits = async () => JSON.parse((await line.ask("STATS")).slice(3)).item_hits, before = await hits();
        await until(async () => (await clients[0].call("GetItem", input), (await hits()) > before));
        line.close();
        await dax.http("PutItem", { TableName: "KeysS", Item: input.Key });
        await until(async () => (await clients[1].call("GetItem", input)).Item);
        await clients[0].call("DeleteItem", input);
        assert.deepEqual(await clients[1].call("GetItem", input), {});
      });

      it("write under the new keys of a table that was made again", async () => {
        const http = httpOf(dax.process), TableName = "Again", Item = { a: { S: "1" }, b: { S: "2" } };
        await http("CreateTable", tableInput(TableName, ["a:S", "b:S"]));
        await http("GetItem", { TableName, Key: Item });
        await http("DeleteTable", { TableName });
        await http("CreateTable", tableInput(TableName, ["b:S", "a:S"]));
        await clients[0].call("PutItem", { TableName, Item });
        assert.deepEqual((await dax.http("Scan", { TableName })).Items, [Item]);
      });
    }

    it("keep the meaning of their attribute lists when the server is killed and another client comes first", async (t) => {
      const item = (p, name) => ({ TableName: "KeysS", Item: { p: { S: p }, [name]: { N: "1" } } });
      for (const client of clients) await client.call("PutItem", item("old", "price"));
      await dax.killAndStart(() => appendFileSync(dax.namesFile, '["cut off'));
      const newcomer = openDax(CLIENTS[0], dax.url);
      t.after(() => newcomer.close());
      for (let i = 0; i < 20; i++) await newcomer.call("PutItem", item("new", `colour${i}`));
      await dax.killAndStart();
      for (const client of [...clients, newcomer]) {
        const input = client === newcomer ? item("new", "colour0") : item("old", "price");
        await reconnect(client);
        await client.call("PutItem", input);
        const deleted = await dax.http("DeleteItem", { TableName: "KeysS", Key: { p: input.Item.p }, ReturnValues: "ALL_OLD" });
        assert.deepEqual(deleted.Attributes, input.Item);
      }
    });

    it("get the same results after those restarts", async () => {
      await dax.killAndStart(); // so that a cache has not seen the deletes above
      for (const client of clients) {
        await reconnect(client);
        for (const [topic, steps] of Object.entries(STEPS).slice(...(QUICK ? [1, 2] : []))) await assertSame(client.call, steps, expected[topic]);
      }
    });
  });
}

// A call that gets a dead connection from the client's pool fails or never ends. If it was looking up its table's keys, all
// later calls for that table wait for it. So each of these names another table. The first answer shows that the pool is clean.
async function reconnect(client) {
  let isAnswered = false;
  await until(() => {
    client.call("GetItem", { TableName: `Absent-${randomUUID()}`, Key: { p: { S: "a" } } })
      .catch((error) => (isAnswered ||= error.code === "ResourceNotFoundException"));
    return setTimeout(100).then(() => isAnswered);
  });
}

for (const [where, start] of QUICK ? [] : [["a follower", startFollower], ["a ring", startGroups]]) {
  it(`a DAX client of ${where} gets the same results`, async (t) => {
    const node = await start(ANY_DAX_PORT), client = openDax(CLIENTS[0], daxUrl(node));
    t.after(() => (client.close(), node.stop()));
    await createTables(httpOf(node));
    for (const steps of Object.values(STEPS)) await assertSame(client.call, steps, await record(httpOf(node), steps));
  });
}

it("a DAX client of a cache in front of dynalite gets dynalite's results", async (t) => {
  const origin = dynalite({ createTableMs: 0 }).listen(0, "127.0.0.1"), folder = mkdtempSync(join(tmpdir(), "perilune-dax-"));
  await once(origin, "listening");
  const endpoint = `http://127.0.0.1:${origin.address().port}`;
  const direct = { client: new DynamoDBClient({ endpoint, region: "us-east-1", credentials: { accessKeyId: "any", secretAccessKey: "any" } }) };
  const cache = await startCache({ endpoint }, ...ANY_DAX_PORT, "--dax-names", join(folder, "names")), client = openDax(CLIENTS[0], daxUrl(cache));
  t.after(async () => (client.close(), direct.client.destroy(), await cache.stop(), origin.close(), rmSync(folder, { recursive: true })));
  await createTables(httpOf(direct));
  await until(async () => (await httpOf(direct)("DescribeTable", { TableName: "Orders" })).Table.TableStatus === "ACTIVE");
  for (const steps of Object.values(STEPS).slice(QUICK ? 1 : 0, 2)) await assertSame(client.call, steps, await record(httpOf(direct), steps));
});
