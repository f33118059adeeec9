// SPDX-License-Identifier: MIT
// A cache in front of Perilune behaves like its origin, also when that fails or is replaced.
import assert from "node:assert/strict";
import { spawnSync } from "node:child_process";
import { once } from "node:events";
import { cpSync, mkdtempSync, rmSync } from "node:fs";
import { createServer } from "node:net";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { describe, it } from "node:test";
import { makeTable } from "../lib/check.js";
import { until } from "../lib/keys.js";
import { openLine } from "../lib/line.js";
import { BINARY, run, startCache, startNode } from "../lib/server.js";
import { call, startDoor, startRelay } from "./relay.js";

/** @typedef {import("node:test").TestContext} Test */

const get = (at, p) => call(at, "GetItem", { TableName: "Things", Key: { p: { S: p } } });
const put = (at, p) => call(at, "PutItem", { TableName: "Things", Item: { p: { S: p } } });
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

/**
 * A server with the table Things, one on a copy of its directory, and a function that restarts the first.
 * @param {Test} t
 * @param {...string} flags
 */
async function startTwins(t, ...flags) {
  const folder = mkdtempSync(join(tmpdir(), "perilune-twins-"));
  const start = (name) => run(BINARY, ["serve", "--data", join(folder, name), "--listen", "127.0.0.1:0", "--http", "127.0.0.1:0", ...flags]);
  const first = await start("ours");
  await makeTable(first.client, "Things");
  await first.stop();
  cpSync(join(folder, "ours"), join(folder, "copy"), { recursive: true });
  const twins = {
    ours: await start("ours"),
    copy: await start("copy"),
    async restart() {
      await twins.ours.stop();
      twins.ours = await start("ours");
    },
  };
  t.after(() => Promise.all([twins.ours.stop(), twins.copy.stop()]).finally(() => rmSync(folder, { recursive: true })));
  return twins;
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
        assert.equal(reads("Metered"), 0);
    });

  it("sends no write to an address that has just changed to another database", async (t) => {
    const [ours, other] = await Promise.all([startOrigin(t), startOrigin(t)]), first = await startDoors(t, ours);
    const cache = await own(t, startCache([{ endpoint: first.endpoint }, { endpoint: ours.endpoint }], "--io-threads", "1"));
    await warm(cache, "a");
    first.leadTo(other);
    await until(async () => (await put(cache, "b")).status === 200);
    assert.equal(await ask(other, 'GET Things {"p":"b"}'), "OK");
    assert.equal(await ask(ours, 'GET Things {"p":"b"}'), 'OK {"p":"b"}');
  });

  it("sends no write through a new connection to another database while an older one stays open", async (t) => {
    const [ours, other] = await Promise.all([startOrigin(t), startOrigin(t)]), door = await startDoor(t, ours.endpoint);
    const origins = [{ endpoint: `http://${door.address}` }, { endpoint: ours.endpoint }];
    const cache = await own(t, startCache(origins, "--io-threads", "1"));
    await warm(cache, "a");
    door.leadNewTo(other.endpoint);
    const keys = Array.from({ length: 32 }, (_, i) => `k${i}`);
    await Promise.all(keys.map((p) => until(async () => (await put(cache, p)).status === 200)));
    assert.match(await ask(other, "COUNT Things"), /"count":0/);
    assert.match(await ask(ours, "COUNT Things"), /"count":32/);
  });

  it("sends no write to another database behind a URL that closes every connection", async (t) => {
    const [ours, other] = await Promise.all([startOrigin(t), startOrigin(t)]), target = { endpoint: ours.endpoint };
    const relay = await own(t, startRelay(target, { closes: true }));
    const cache = await own(t, startCache([relay, { endpoint: ours.endpoint }], "--io-threads", "1"));
    assert.equal((await put(cache, "a")).status, 200);
    assert.equal(relay.calls("PutItem").length, 1);
    target.endpoint = other.endpoint;
    await until(async () => (await put(cache, "b")).status === 200);
    assert.match(await ask(other, "COUNT Things"), /"count":0/);
    assert.match(await ask(ours, "COUNT Things"), /"count":2/);
  });

  it("sends no write to a copy behind a URL that closes every connection", async (t) => {
    const { ours, copy } = await startTwins(t), target = { endpoint: ours.endpoint };
    const relay = await own(t, startRelay(target, { closes: true }));
    const cache = await own(t, startCache([relay, { endpoint: ours.endpoint }], "--io-threads", "1"));
    assert.equal((await put(cache, "a")).status, 200);
    target.endpoint = copy.endpoint;
    await until(async () => (await put(cache, "b")).status === 200);
    assert.match(await ask(copy, "COUNT Things"), /"count":0/);
  });

  for (const [what, ...more] of [["server"], ["cluster", "--peer", "127.0.0.1:0", "--bootstrap-expect", "1"]]) {
    it(`does not start with a ${what} and its copy`, async (t) => {
      const { ours, copy } = await startTwins(t, ...more);
      const flags = ["--origin", `${ours.endpoint},${copy.endpoint}`, "--listen", "127.0.0.1:0", "--http", "127.0.0.1:0"];
      const env = { ...process.env, AWS_ACCESS_KEY_ID: "AKIDEXAMPLE", AWS_SECRET_ACCESS_KEY: "secret" };
      const { status, stderr } = spawnSync(BINARY, ["cache", ...flags], { env, encoding: "utf8", timeout: 60_000 });
      assert.match(stderr, /a copy of it, or its original/);
      assert.equal(status, 78);
    });
  }

  it("repeats a read whose connection breaks together with that of the check of identity", async (t) => {
    const origin = await startOrigin(t), relay = await own(t, startRelay(origin));
    const cache = await own(t, startCache({ endpoint: relay.endpoint, line: origin.line }, "--io-threads", "1"));
    const hold = (name) => new Promise((resolve) => relay.next(name, ({ response }) => resolve(response)));
    const held = hold("DescribeLimits"), replies = [call(cache, "DescribeLimits", {})];
    const read = await held, check = hold("ListTables");
    replies.push(call(cache, "DescribeLimits", {})); // it needs a new connection, which the cache checks first
    (await check).destroy();
    read.destroy();
    const statuses = (await Promise.all(replies)).map(({ status }) => status);
    await cache.stop(); // before the origin, because the relay cannot do without it
    assert.deepEqual(statuses, [200, 200]);
  });

  for (const watches of [true, false]) {
    const how = `${watches ? "with" : "without"} --origin-line`;
    const named = ({ endpoint, line }) => ({ endpoint, line: watches ? line : undefined });

    it(`forgets its entries and goes on when its database is replaced, ${how}`, async (t) => {
      const [old, restored] = await Promise.all([startOrigin(t), startOrigin(t)]), doors = await startDoors(t, old);
      assert.equal(await ask(restored, 'PUT Things {"p":"a"}'), "OK");
      const cache = await own(t, startCache(named(doors), "--max-stale-ms", "600000"));
      await warm(cache, "a");
      doors.leadTo(restored);
      await until(async () => (await get(cache, "missed")).status === 200);
      assert.deepEqual((await get(cache, "a")).json, { Item: { p: { S: "a" } } });
      await warm(cache, "a");
      assert.equal((await put(cache, "b")).status, 200);
      assert.equal(await ask(restored, 'GET Things {"p":"b"}'), 'OK {"p":"b"}');
      assert.match(cache.said.join(""), /the origin was replaced/);
    });

    it(`never uses a copy that starts later, and goes on after a restart, ${how}`, async (t) => {
      const [twins, closed] = await Promise.all([startTwins(t), startClosed(t)]);
      const first = await startDoors(t, twins.ours), second = await startDoors(t, closed);
      const cache = await own(t, startCache([first, second].map(named)));
      await warm(cache, "a");
      first.leadTo(closed); // the cache now tries all addresses, so the second one has failed once
      await until(async () => (await get(cache, "missed")).status === 503);
      if (watches) await until(async () => /^ERR ServiceUnavailable/.test(await ask(cache, "TABLES")));
      second.leadTo(twins.copy);
      await until(async () => (await put(cache, "b")).status === 200 || /another copy of the database/.test(cache.said.join("")));
      assert.notEqual((await put(cache, "b")).status, 200);
      assert.match(await ask(cache, 'PUT Things {"p":"b"}'), /^ERR/);
      await twins.restart();
      first.leadTo(twins.ours);
      await until(async () => (await put(cache, "b")).status === 200);
      if (watches) await until(async () => (await ask(cache, 'PUT Things {"p":"b"}')) === "OK");
      assert.match(await ask(twins.copy, "COUNT Things"), /"count":0/);
      assert.doesNotMatch(cache.said.join(""), /the origin was replaced/);
    });

    it(`never uses an address that turns out to be another database, ${how}`, async (t) => {
      const [ours, other, closed] = await Promise.all([startOrigin(t), startOrigin(t), startClosed(t)]);
      const first = await startDoors(t, ours), second = await startDoors(t, closed);
      const cache = await own(t, startCache([first, second].map(named)));
      await warm(cache, "a");
      first.leadTo(closed); // the cache now tries all addresses, so the second one has failed once
      await until(async () => (await get(cache, "missed")).status === 503);
      if (watches) await until(async () => /^ERR ServiceUnavailable/.test(await ask(cache, "TABLES")));
      second.leadTo(other);
      await until(async () => (await put(cache, "b"), /left an address of another database/.test(cache.said.join(""))));
      assert.notEqual((await put(cache, "b")).status, 200);
      assert.match(await ask(cache, 'PUT Things {"p":"b"}'), /^ERR/);
      assert.equal(await ask(other, 'GET Things {"p":"b"}'), "OK");
      first.leadTo(ours);
      await until(async () => (await put(cache, "b")).status === 200);
      assert.equal(await ask(ours, 'GET Things {"p":"b"}'), 'OK {"p":"b"}');
    });
  }
});
