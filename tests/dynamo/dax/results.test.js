// SPDX-License-Identifier: MIT
// AWS's DAX clients get the results of the HTTP API.
import assert from "node:assert/strict";
import { appendFileSync } from "node:fs";
import { after, before, describe, it } from "node:test";
import { startFollower, startGroups } from "../lib/server.js";
import { ANY_DAX_PORT, CLIENTS, daxUrl, httpOf, openDax, startDax } from "./clients.js";
import { STEPS, assertSame, createTables, record } from "./same.js";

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
        it(`${name}: ${topic}`, () => assertSame(clients[i].call, steps, expected[topic]));

    it("keep the meaning of their attribute lists when the server is killed and another client comes first", async () => {
      const item = (p, name) => ({ TableName: "KeysS", Item: { p: { S: p }, [name]: { N: "1" } } });
      for (const client of clients) await client.call("PutItem", item("old", "price"));
      await dax.killAndStart(() => appendFileSync(dax.namesFile, '["cut off'));
      const newcomer = openDax(CLIENTS[0], dax.url);
      for (let i = 0; i < 20; i++) await newcomer.call("PutItem", item("new", `colour${i}`));
      await dax.killAndStart();
      for (const client of [...clients, newcomer]) {
        const input = client === newcomer ? item("new", "colour0") : item("old", "price");
        await untilAnswered(() => client.call("PutItem", input));
        const deleted = await dax.http("DeleteItem", { TableName: "KeysS", Key: { p: input.Item.p }, ReturnValues: "ALL_OLD" });
        assert.deepEqual(deleted.Attributes, input.Item);
      }
      newcomer.close();
    });

    it("get the same results after those restarts", async () => {
      await dax.killAndStart(); // so that a cache has not seen the deletes above
      for (const client of clients) {
        await untilAnswered(() => client.call("GetItem", { TableName: "KeysS", Key: { p: { S: "a" } } }));
        for (const [topic, steps] of Object.entries(STEPS).slice(process.env.PL_QUICK ? 1 : 0)) await assertSame(client.call, steps, expected[topic]);
      }
    });
  });
}

// A call that gets a dead connection from the client's pool fails or never ends. Only an error of the server counts.
async function untilAnswered(call) {
  for (const deadline = Date.now() + 60_000; Date.now() < deadline; ) {
    const outcome = await Promise.race([call().catch((error) => error), new Promise((resolve) => setTimeout(resolve, 100))]);
    if (outcome?.codeSeq) throw outcome;
    if (outcome && !(outcome instanceof Error)) return;
  }
  assert.fail("the client has not recovered");
}

for (const [where, start] of [["a follower", startFollower], ["a ring", startGroups]]) {
  it(`a DAX client of ${where} gets the same results`, async (t) => {
    const node = await start(ANY_DAX_PORT), client = openDax(CLIENTS[0], daxUrl(node));
    t.after(() => (client.close(), node.stop()));
    await createTables(httpOf(node));
    for (const steps of Object.values(STEPS).slice(process.env.PL_QUICK ? 2 : 0)) await assertSame(client.call, steps, await record(httpOf(node), steps));
  });
}
