// SPDX-License-Identifier: MIT
// A read with a slow filter lets other clients have their turn. Each test asks for much more work than it waits for.
import assert from "node:assert/strict";
import { once } from "node:events";
import { connect } from "node:net";
import { after, before, describe, it } from "node:test";
import { setImmediate, setTimeout } from "node:timers/promises";
import { ANY_DAX_PORT, daxUrl } from "../dax/clients.js";
import { METHODS, encode, openWire } from "../dax/wire.js";
import { ask, makeTable } from "../lib/check.js";
import { openLine } from "../lib/line.js";
import { startNode } from "../lib/server.js";

const ITEM_COUNT = 100;

describe("a slow filter", () => {
  let server, neighbour;

  before(async () => {
    server = await startNode("--sync", "never", "--io-threads", "1", ...ANY_DAX_PORT);
    neighbour = await openLine(server.line);
    await makeTable(server.client, "Lists", "N");
    for (let s = 0; s < ITEM_COUNT; s++)
      assert.equal(await neighbour.ask(`PUT Lists ${JSON.stringify({ p: "a", s, l: Array(2000).fill(null) })}`), "OK");
  });
  after(async () => {
    neighbour?.close();
    await server?.stop();
  });

  it("ends a page of PartiQL between two keys, and the next page continues there", async () => {
    const keys = Array.from({ length: ITEM_COUNT }, (_, s) => s);
    const Statement = `SELECT s FROM Lists WHERE p='a' AND s IN [${keys}] AND (${"contains(l,0) OR ".repeat(450)}size(l)>0)`;
    const first = await ask(server.client, "ExecuteStatement", { Statement });
    assert.ok(first.NextToken !== undefined && first.LastEvaluatedKey === undefined);
    const second = await ask(server.client, "ExecuteStatement", { Statement, NextToken: first.NextToken, Limit: 1 });
    assert.deepEqual([...first.Items, ...second.Items].map(({ s }) => Number(s.N)), keys.slice(0, first.Items.length + 1));
  });

  it("in many pipelined scans does not make another connection wait for all of them", async () => {
    const [host, port] = server.line.split(":"), socket = connect(Number(port), host), count = 400;
    let replies = "";
    socket.on("data", (data) => (replies += data));
    socket.write(`SCAN Lists FILTER ${Array(7).fill("contains(l,0)").join(" OR ")}\n`.repeat(count));
    await once(socket, "data");
    assert.match(await neighbour.ask("PING"), /^OK/);
    await setImmediate();
    socket.resetAndDestroy();
    assert.match(replies, /^END /);
    assert.ok(replies.split("\n").length < count);
  });

  it("in a COUNT lets another connection run between two pages", async () => {
    const counter = await openLine(server.line), count = 24; // three items fill a page
    await makeTable(server.client, "Pages", "N");
    for (let s = 0; s < count; s++)
      assert.equal(await counter.ask(`PUT Pages ${JSON.stringify({ p: "a", s, l: Array(2000).fill(null), v: "x".repeat(400_000) })}`), "OK");
    let isOvertaken = false;
    // On a busy machine, the COUNT can end before this program has sent the second PING.
    for (let attempt = 0; attempt < 20 && !isOvertaken; attempt++) {
      let isCounted = false;
      counter.send(`PING\nCOUNT Pages FILTER ${"contains(l,0) OR ".repeat(70)}size(l)>0`);
      assert.match(await counter.next(), /^OK/);
      const counted = counter.next().finally(() => (isCounted = true));
      assert.match(await neighbour.ask("PING"), /^OK/);
      await setImmediate();
      isOvertaken = !isCounted;
      assert.match(await counted, new RegExp(`"count":${count}\\b`));
    }
    counter.close();
    assert.ok(isOvertaken);
  });

  it("in pipelined scans of DAX does not make another connection wait for all of them", async () => {
    const OR = 7, CONTAINS = 15, VALUE = 17, PATH = 18, FILTER = 10, count = 60; // fewer than one turn may take
    const contains = [CONTAINS, [PATH, "l"], [VALUE, 0]];
    const filter = Array(12).fill(contains).reduce((left, right) => [OR, left, right]);
    const scan = encode(1, METHODS.scan, Buffer.from("Lists"), new Map([[FILTER, encode([1, filter, [0]])]]));
    const wire = openWire(daxUrl(server));
    let replyBytes = 0;
    wire.socket.on("data", (data) => (replyBytes += data.length));
    wire.socket.write(Buffer.concat(Array(count).fill(scan)));
    assert.equal((await wire.reply()).message, undefined);
    assert.match(await neighbour.ask("PING"), /^OK/);
    await setImmediate();
    const bytesAtPing = replyBytes;
    await Promise.race([once(wire.socket, "data"), setTimeout(30_000, undefined, { ref: false })]);
    wire.socket.resetAndDestroy();
    assert.ok(replyBytes > bytesAtPing, "all scans were answered before the PING");
  });
});
