// SPDX-License-Identifier: MIT
// A cache in front of Perilune behaves like its origin, also when that fails or is replaced.
import assert from "node:assert/strict";
import { once } from "node:events";
import { createServer } from "node:net";
import { describe, it } from "node:test";
import { makeTable } from "../lib/check.js";
import { until } from "../lib/keys.js";
import { openLine } from "../lib/line.js";
import { startCache, startNode } from "../lib/server.js";
import { call, startDoor, startRelay } from "./relay.js";

/** @typedef {import("node:test").TestContext} Test */

const get = (at, p) => call(at, "GetItem", { TableName: "Things", Key: { p: { S: p } } });
const warm = (cache, p) => until(async () => (await get(cache, p)).cache === "hit");

/** @template {{ stop: () => Promise<unknown> }} T @param {Test} t @param {Promise<T>} starting */
async function own(t, starting) {
  const started = await starting;
  t.after(() => started.stop());
  return started;
}

/** A server with the table Things. @param {Test} t @param {...string} flags */
async function startOrigin(t, ...flags) {
  const origin = await own(t, startNode(...flags));
  await makeTable(origin.client, "Things");
  return origin;
}

/** Other addresses for both ports of a server. @param {Test} t @param {{ endpoint: string, line: string }} server */
async function startDoors(t, server) {
  const httpDoor = await startDoor(t, server.endpoint), lineDoor = await startDoor(t, server.line);
  const leadTo = (other) => (httpDoor.leadTo(other.endpoint), lineDoor.leadTo(other.line));
  return { endpoint: `http://${httpDoor.address}`, line: lineDoor.address, lineDoor, leadTo };
}

/** Addresses that close each connection at once. @param {Test} t */
async function startClosed(t) {
  const server = createServer((socket) => socket.destroy());
  await once(server.listen(0, "127.0.0.1"), "listening");
  t.after(() => server.close());
  const line = `127.0.0.1:${server.address().port}`;
  return { endpoint: `http://${line}`, line };
}

/** @param {{ line: string }} at @param {string} request */
async function ask(at, request) {
  const line = await openLine(at.line);
  return line.ask(request).finally(line.close);
}

describe("a cache in front of Perilune", () => {
  it("takes any InternalServerError of a write for an unknown outcome", async (t) => {
    const doors = await startDoors(t, await startOrigin(t));
    const cache = await own(t, startCache(doors, "--max-stale-ms", "600000"));
    const answer = (reply) => (sent) => sent.includes("DROP") && sent.replace(/DROP.*/, reply).replace(/.*PING\n/g, "");
    await warm(cache, "a");
    doors.lineDoor.intercept = answer("ERR ValidationException no");
    assert.equal(await ask(cache, "DROP Things"), "ERR ValidationException no");
    assert.equal((await get(cache, "a")).cache, "hit");
    doors.lineDoor.intercept = answer("ERR InternalServerError the change is stored, but g1 does not have it yet");
    assert.match(await ask(cache, "DROP Things"), /the change is stored/);
    assert.notEqual((await get(cache, "a")).cache, "hit");
  });

  it("refuses at once what has not reached the origin, and keeps its entries", async (t) => {
    const doors = await startDoors(t, await startOrigin(t));
    const cache = await own(t, startCache(doors, "--max-stale-ms", "600000"));
    await warm(cache, "a");
    doors.leadTo(await startClosed(t));
    await until(async () => /^ERR ServiceUnavailable/.test(await ask(cache, "TABLES")));
    for (const request of ["CALL any", 'PUT Things {"p":"a"}', "DROP Things"])
      assert.match(await ask(cache, request), /^ERR ServiceUnavailable the origin is unavailable/);
    assert.equal((await get(cache, "a")).cache, "hit");
  });

  for (const watches of [true, false])
    it(`uses no read units for a write, ${watches ? "with" : "without"} --origin-line`, async (t) => {
      const origin = await startOrigin(t), relay = await own(t, startRelay(origin));
      assert.match(await ask(origin, 'CREATE Metered {"partition_key":"p:S","throughput":{"read":1,"write":1000}}'), /^OK/);
      const cache = await own(t, startCache({ endpoint: relay.endpoint, line: watches ? origin.line : undefined }));
      const reads = (name) => relay.calls("GetItem").filter(({ input }) => input.TableName === name).length;
      await until(async () => {
        for (const TableName of ["Metered", "Things"])
          assert.equal((await call(cache, "PutItem", { TableName, Item: { p: { S: "a" } } })).status, 200);
        return reads("Things") >= 5;
      });
      await cache.stop(); // before the origin, because the relay cannot do without it
      assert.equal(reads("Metered"), 0);
    });
});
