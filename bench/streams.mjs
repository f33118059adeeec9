// Compares puts into tables with a stream or a trigger with plain puts, in paired runs: node bench/streams.mjs DIRECTORY [--quick]
import { mkdirSync, rmSync } from "node:fs";
import { CONNECTIONS, load, startPerilune, VALUE_BYTES } from "./contenders.mjs";
import { run } from "./nodes.mjs";
import { measurePairs, untilIdle } from "./pairs.mjs";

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

console.log(`${KEYS} items in each table; values of ${VALUE_BYTES} bytes; ${CONNECTIONS} connections; ${PAIRS} pairs of ${SECONDS} s\n`);
console.log("| the table has | in flight | puts | plain puts | median ratio | middle half of the ratios |\n|---|---|---|---|---|---|");
for (const [name, operation] of Object.entries(TABLES)) {
  for (const pipeline of [1, 16]) {
    const { medians, ratio, low, high } = await measurePairs(PAIRS, async (which) => {
      await untilIdle(server);
      return load(server, KEYS, "--operation", [operation, "put"][which], "--pipeline", pipeline, "--seconds", SECONDS, "--warmup", SECONDS / 10);
    });
    const rates = medians.map((rate) => `${rate.toLocaleString("en-US")}/s`).join(" | ");
    console.log(`| ${name} | ${pipeline} | ${rates} | ${ratio.toFixed(2)} | ${low.toFixed(2)} to ${high.toFixed(2)} |`);
  }
}
await server.stop();
rmSync(directory, { recursive: true });
