// SPDX-License-Identifier: MIT
// A follower of 0.5.0 can show a stream record whose write a consistent get still lacks. The proxy plays such a source.
import assert from "node:assert/strict";
import { after, test } from "node:test";
import { startNode } from "../lib/server.js";
import { call, create, disableStream, item, items, killCommands, put, scan, start, STREAM } from "./command.js";
import { failure, startProxy } from "./proxy.js";

const server = await startNode("--partitions", "2");
after(() => (killCommands(), server.stop()));

const FOLLOWING = /following the stream/;

/** Its batches of gets find the items as they were when `freeze` was called, until a transaction has waited for the writes. */
async function startOlderSource(t, name) {
  let frozen;
  const proxy = await startProxy(t, server, {
    GetRecords: async (input, forward) => ({ ...(await forward()), PeriluneApplied: undefined }),
    BatchGetItem({ RequestItems }, forward) {
      const isAsked = ({ id }) => RequestItems[name].Keys.some((key) => key.id.S === id.S);
      return frozen ? { Responses: { [name]: frozen.filter(isAsked) } } : forward();
    },
  });
  return Object.assign(proxy, { freeze: async () => (frozen = await scan(server, name)), thaw: () => (frozen = undefined) });
}

test("inserts, updates and deletes are copied although consistent gets lack them", async (t) => {
  await create(server, "Early", items(3), STREAM);
  const source = await startOlderSource(t, "Early");
  const command = await start(source, server, "--follow Early=EarlyCopy").says(FOLLOWING);
  await source.freeze();
  const large = Array.from({ length: 14 }, (_, i) => item(`large${i}`, { text: { S: "x".repeat(390_000) } }));
  command.signal("SIGSTOP"); // so that one round gets more than a transaction may have
  await put(server, "Early", [item(0, { v: { N: "1" } }), item("new"), ...large]);
  await call(server, "DeleteItem", { TableName: "Early", Key: item(1) });
  command.signal("SIGCONT");
  const expected = JSON.stringify(await scan(server, "Early"));
  await command.until(async () => JSON.stringify(await scan(server, "EarlyCopy")) === expected);
  source.thaw();
  await disableStream(server, "Early");
  await command.exits(0);
});

test("a cancelled transaction is repeated, and one that is refused fails the copy with its key", async (t) => {
  await create(server, "Refused", [], STREAM);
  const source = await startOlderSource(t, "Refused");
  const failures = [failure("TransactionCanceledException"), failure("AccessDeniedException")];
  source.script.TransactGetItems = () => failures.shift();
  const command = await start(source, server, "--follow Refused=RefusedCopy").says(FOLLOWING);
  await put(server, "Refused", [item("k7")]);
  await command.exits(1, /cannot confirm the newest version of the item {"id":{"S":"k7"}}: .*AccessDenied/);
});

test("a source of this release is read without transactions", async (t) => {
  await create(server, "Current", [], STREAM);
  const source = await startProxy(t, server);
  const command = await start(source, server, "--follow Current=CurrentCopy").says(FOLLOWING);
  await put(server, "Current", items(3));
  await disableStream(server, "Current");
  await command.exits(0);
  assert.equal((await scan(server, "CurrentCopy")).length, 3);
  assert.equal(source.count("TransactGetItems"), 0);
});
