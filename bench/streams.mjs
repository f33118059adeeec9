// Compares puts into tables with a stream or a trigger with plain puts, in paired runs: node bench/streams.mjs DIRECTORY [--quick]
import { mkdirSync, rmSync } from "node:fs";
import { CONNECTIONS, load, startPerilune, VALUE_BYTES } from "./support/contenders.mjs";
import { run } from "./support/nodes.mjs";
import { cellsOf, measurePairs, printHead, printRow, untilIdle } from "./support/pairs.mjs";

const [place, quick] = process.argv.slice(2);
if (!place) throw new Error("usage: streams.mjs DIRECTORY [--quick]");
const directory = `${place}/streams`;
const [KEYS, PAIRS, SECONDS] = quick ? [10000, 3, 0.1] : [100000, 7, 1];
/** The load generator's operation for each table. */
const TABLES = {
  "a stream with new and old images": "put-stream",
  "the same, and a trigger that does nothing": "put-trigger",
};

rmSync(directory, { recursive: true, force: true });
mkdirSync(directory, { recursive: true });
const server = await startPerilune(directory, "bench/tables");
for (const operation of ["put", ...Object.values(TABLES)]) {
  await load(server, KEYS, "--operation", operation, "--pipeline", 64, "--requests", 3 * KEYS); // random keys: nearly all of them
}
await run("sync", ["-f", directory]);

console.log(`${KEYS} items in each table; values of ${VALUE_BYTES} bytes; ${CONNECTIONS} connections; ${PAIRS} pairs of ${SECONDS} s`);
printHead("the table has", "in flight", "puts", "plain puts", "ratio");
for (const [name, operation] of Object.entries(TABLES)) {
  for (const pipeline of [1, 16]) {
    const pairs = await measurePairs(PAIRS, async (which) => {
      await untilIdle(server);
      return load(server, KEYS, "--operation", [operation, "put"][which], "--pipeline", pipeline, "--seconds", SECONDS, "--warmup", SECONDS / 10);
    });
    printRow(name, pipeline, ...cellsOf(pairs));
  }
}
await server.stop();
rmSync(directory, { recursive: true });
