// SPDX-License-Identifier: MIT
// Consistent queries and transactions across groups make each other wait, but neither starves.
import assert from "node:assert/strict";
import { after, before, it } from "node:test";
import { openLine } from "../lib/line.js";
import { must, Origin } from "./cache_origin.js";

const WRITERS = 64, READERS = 8, ROUNDS = process.env.PL_QUICK ? 5 : 50;
const origin = new Origin();

before(async () => {
  await origin.start(3, { groups: 3 });
  await must(origin.nodes[0], 'CREATE Lines {"partition_key":"P:S","sort_key":"S:N"}');
});
after(() => origin.stop());

/** Both lines of a writer have one partition key, and its order is probably in another group. */
async function write(connection, writer, V) {
  const items = [{ P: "hot", S: 2 * writer, V }, { P: "hot", S: 2 * writer + 1, V }, { P: `order${writer}`, S: 0, V }];
  assert.match((await connection.askAll(`TRANSACT ${JSON.stringify(items.map((item) => ({ put: "Lines", item })))}`)).at(-1), /^(OK|END)/);
}

async function query(connection) {
  const lines = await connection.askAll('QUERY Lines WHERE P = "hot" CONSISTENT');
  assert.match(lines.pop(), /^END/);
  const versions = lines.map((row) => JSON.parse(row.slice(4)).V);
  for (let i = 0; i < versions.length; i += 2) assert.equal(versions[i], versions[i + 1], "a part of a transaction");
}

it("queries and writes both finish while 64 clients run transactions on one partition key", async () => {
  let unfinished = WRITERS + READERS;
  // Each client goes on until all have had their rounds, so that nobody finishes only because the others have left.
  const run = async (_, client) => {
    const connection = await openLine(origin.nodes[client % origin.nodes.length].line);
    try {
      for (let round = 1; unfinished > 0; round++) {
        await (client < WRITERS ? write(connection, client, round) : query(connection));
        if (round === ROUNDS) unfinished--;
      }
    } finally {
      unfinished = 0;
      connection.close();
    }
  };
  await Promise.all(Array.from({ length: WRITERS + READERS }, run));
});
