// SPDX-License-Identifier: MIT
// A read with a slow filter lets other clients have their turn. Each test asks for much more work than it waits for.
import assert from "node:assert/strict";
import { once } from "node:events";
import { connect } from "node:net";
import { after, before, describe, it } from "node:test";
import { setImmediate } from "node:timers/promises";
import { ask, makeTable } from "../lib/check.js";
import { openLine } from "../lib/line.js";
import { startNode } from "../lib/server.js";

const ITEM_COUNT = 100;

describe("a slow filter", () => {
  let server, neighbour;

  before(async () => {
    server = await startNode("--sync", "never", "--io-threads", "1");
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
});
