// Compares Perilune with Redis in paired runs: node bench/headline.mjs DIRECTORY [--quick]
//
// Both servers sync every write before they acknowledge it. Prints the table "Small tables" of docs/internals/benchmarks.md.
import { mkdirSync, rmSync } from "node:fs";
import { CONNECTIONS, load, startPerilune, startRedis, VALUE_BYTES } from "./support/contenders.mjs";
import { run } from "./support/nodes.mjs";
import { cellsOf, measurePairs, printHead, printRow, untilIdle } from "./support/pairs.mjs";

const [place, quick] = process.argv.slice(2);
if (!place) throw new Error("usage: headline.mjs DIRECTORY [--quick]");
const directory = `${place}/headline`;
const [KEYS, PAIRS, SECONDS] = quick ? [10000, 3, 0.1] : [200000, 11, 1];
/** The operation, and the requests in flight on each connection. @type {[string, number][]} */
const WORKLOADS = [["put", 1], ["put", 16], ["get", 1], ["get", 16], ["query", 1], ["query", 16]];

rmSync(directory, { recursive: true, force: true });
mkdirSync(directory, { recursive: true });
const servers = [await startPerilune(directory, "bench/tables"), await startRedis(directory)];
for (const server of servers) {
  for (const operation of ["put", "query"]) await load(server, KEYS, "--load", "--operation", operation, "--pipeline", 64);
}
await run("sync", ["-f", directory]);

console.log(`${KEYS} items for puts and gets, and as many for queries; values of ${VALUE_BYTES} bytes; ${CONNECTIONS} connections; ` +
  `${PAIRS} pairs of ${SECONDS} s`);
printHead("operation", "in flight", "Perilune", "Redis", "ratio");
for (const [operation, pipeline] of WORKLOADS) {
  const pairs = await measurePairs(PAIRS, async (which) => {
    await Promise.all(servers.map(untilIdle));
    return load(servers[which], KEYS, "--operation", operation, "--pipeline", pipeline, "--seconds", SECONDS, "--warmup", SECONDS / 10);
  });
  printRow(operation, pipeline, ...cellsOf(pairs));
}
await Promise.all(servers.map((server) => server.stop()));
rmSync(directory, { recursive: true });
