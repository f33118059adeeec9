// SPDX-License-Identifier: MIT
// `perilune copy` into a table with a unique index.
import assert from "node:assert/strict";
import { after, test } from "node:test";
import { must } from "../cluster/cache_origin.js";
import { startNode } from "../lib/server.js";
import { killCommands, start } from "./command.js";

const [source, target] = await Promise.all([1, 2].map((count) => startNode("--partitions", `${count}`)));
after(() => (killCommands(), Promise.all([source.stop(), target.stop()])));

/** Item k gets the seat `seats[k]`. Only the target's index is unique. */
async function fill(server, name, seats) {
  const indexes = { BySeat: { sort_key: "seat:N", unique: server === target } };
  await must(server, `CREATE ${name} ${JSON.stringify({ partition_key: "p:S", sort_key: "k:N", indexes })}`);
  for (let k = 0; k < seats.length; k += 25) {
    const put = seats.slice(k, k + 25).map((seat, i) => ({ p: "p", k: k + i, seat }));
    await must(server, `BATCH WRITE ${JSON.stringify({ [name]: { put } })}`);
  }
}
const range = (count, seatOf) => Array.from({ length: count }, (_, k) => seatOf(k));

test("a repair brings back swapped values, also if their holder is on a later page or has to be deleted", async () => {
  await fill(source, "Swapped", [5, 4, 3, 2, 1, 0, 7]);
  await fill(target, "Swapped", range(8, (k) => k));
  await start(source, target, "--repair --segments 1 --rate 4 Swapped").exits(0, /rejected=0/);
  await start(source, target, "--verify Swapped").exits(0);
});

test("a repair rejects a true duplicate, and a cycle that is too long for a transaction", async () => {
  await fill(source, "Twice", [1, 1]);
  await fill(target, "Twice", [0, 1]);
  await start(source, target, "--repair Twice").exits(1, /rejected .*the unique index BySeat/);
  await fill(source, "Long", range(101, (k) => (k + 1) % 101));
  await fill(target, "Long", range(101, (k) => k));
  await start(source, target, "--repair Long").exits(1, /101 items need each other's values/);
  assert.equal((await must(target, 'GET Long {"p":"p","k":7}')).seat, 7);
});
