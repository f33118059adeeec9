// SPDX-License-Identifier: MIT
// A cache whose origin falls silent at one of its addresses, or is down.
import assert from "node:assert/strict";
import { once } from "node:events";
import { connect } from "node:net";
import { createInterface } from "node:readline";
import { describe, it } from "node:test";
import { makeTable } from "../lib/check.js";
import { until } from "../lib/keys.js";
import { startCache, startNode } from "../lib/server.js";
import { call, startDoor } from "./relay.js";

const get = (at, p) => call(at, "GetItem", { TableName: "Things", Key: { p: { S: p } } });
const put = (at, p) => call(at, "PutItem", { TableName: "Things", Item: { p: { S: p } } });

async function ask(cache, line) {
  const socket = connect(Number(cache.line.replace(/.*:/, "")), "127.0.0.1");
  socket.write(`${line}\n`);
  const [reply] = await once(createInterface(socket), "line");
  socket.destroy();
  return reply;
}

describe("a cache", () => {
  it("leaves a silent address, and repeats reads elsewhere, but no write", async (t) => {
    const origin = await startNode();
    await makeTable(origin.client, "Things");
    const [http, line] = [await startDoor(t, origin.endpoint), await startDoor(t, origin.line)];
    const first = { endpoint: `http://${http.address}`, line: line.address };
    const cache = await startCache([first, origin], "--origin-timeout", "600", "--origin-connections", "2", "--io-threads", "1", "--write", "around");
    t.after(() => cache.stop().finally(() => origin.stop()));
    await until(async () => (await get(cache, "warm")).cache === "hit");
    assert.equal(await ask(cache, 'PUT Things {"p":"a"}'), "OK");
    assert.match(await ask(cache, "DESCRIBE Things"), /^OK/);
    // A write that still waits for a connection may go elsewhere. So each door falls silent only when its write has arrived.
    for (const door of [http, line]) door.intercept = (sent) => ((door.isPaused ||= sent.includes("lost")), false);
    const writes = [put(cache, "lost"), ask(cache, 'PUT Things {"p":"lost"}')];
    await until(() => http.isPaused && line.isPaused);
    const [write, lineWrite, read, lineRead, described] = await Promise.all([
      ...writes, get(cache, "a"), ask(cache, 'GET Things {"p":"a"} CONSISTENT'), ask(cache, "DESCRIBE Things"),
    ]);
    assert.deepEqual([read.json, write.status], [{ Item: { p: { S: "a" } } }, 500]);
    assert.equal(lineRead, 'OK {"p":"a"}');
    assert.match(described, /^OK/);
    assert.match(lineWrite, /may or may not have happened/);
    assert.deepEqual((await get(origin, "lost")).json, {});
    assert.deepEqual([(await put(cache, "b")).status, await ask(cache, 'PUT Things {"p":"c"}')], [200, "OK"]);
  });

  it("stays ready while its lease bridges an outage", async (t) => {
    const origin = await startNode();
    await makeTable(origin.client, "Things");
    const cache = await startCache(origin, "--max-stale-ms", "50000");
    t.after(() => cache.stop());
    await until(async () => (await get(cache, "warm")).cache === "hit").finally(() => origin.stop());
    await until(async () => /cannot reach/.test((await get(cache, "cold")).json.message));
    assert.deepEqual([(await fetch(cache.endpoint)).status, (await get(cache, "warm")).cache], [200, "hit"]);
  });
});
