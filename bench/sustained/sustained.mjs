// Long runs on large tables. Without --items or --nodes, it takes 0.5, 5 and 20 million items, each on one node and on three.
// Without --store, each runs with LMDB and with sorted runs. The smallest table is too small for runs, so it has only LMDB.
// With --baseline, a single node is also compared with another build of the server.
//
//   node bench/sustained/sustained.mjs DIRECTORY [--quick] [--items N] [--nodes 1|3] [--store lmdb|runs] [--seconds N] [--pairs N]
//                            [--checkpoints N] [--latency-memory-mb N] [--baseline PROGRAM] [PART]...
import { rmSync } from "node:fs";
import { parseArgs } from "node:util";
import { CONNECTIONS, VALUE_BYTES } from "../support/contenders.mjs";
import { coldReads } from "./cold.mjs";
import { Database, ms, whole } from "./database.mjs";
import { afterDrop, behindDeletes, queries } from "./runs.mjs";
import { steadyLatency, topRate } from "./targets.mjs";
import { besideBaseline, besideRedis, mixes, steadyPuts, withinBudget } from "./writes.mjs";

/** @type {Record<string, (database: Database) => Promise<void>>} */
const PARTS = {
  rate: topRate, latency: steadyLatency,
  redis: besideRedis, puts: steadyPuts, memory: withinBudget, cold: coldReads, queries, deletes: behindDeletes, mixes, drop: afterDrop,
};

const STORES = ["lmdb", "runs"];

const { values, positionals: [directory, ...wanted] } = parseArgs({
  allowPositionals: true,
  options: {
    quick: { type: "boolean" }, items: { type: "string" }, nodes: { type: "string" }, store: { type: "string" }, seconds: { type: "string" },
    pairs: { type: "string" }, checkpoints: { type: "string" }, baseline: { type: "string" }, "latency-memory-mb": { type: "string" },
  },
});
if (!directory || !STORES.includes(values.store ?? "lmdb") || wanted.some((name) => !Object.hasOwn(PARTS, name))) {
  throw new Error("usage: sustained.mjs DIRECTORY [--quick] [--items N] [--nodes 1|3] [--store lmdb|runs] [--seconds N] [--pairs N] " +
    `[--checkpoints N] [--latency-memory-mb N] [--baseline PROGRAM] [${Object.keys(PARTS).join("|")}]...`);
}
const seconds = Number(values.seconds ?? (values.quick ? 1 : 40));
const pairs = Number(values.pairs ?? (values.quick ? 1 : 3));
const checkpoints = Number(values.checkpoints ?? (values.quick ? 0 : 3));

/**
 * All parts run on one node with the middle size, except `latency`, which takes over half an hour with the default memory.
 * Redis would not fit into memory beside the largest table.
 * @param {number} items
 * @param {number} nodes
 */
function partsFor(items, nodes) {
  if (wanted.length > 0) return wanted;
  return nodes === 1 && (values.quick || items === 5e6) ? Object.keys(PARTS).filter((name) => name !== "latency") : ["puts", "mixes"];
}

/** @param {Database} database */
async function fill(database) {
  await database.start();
  const loaded = await database.load("--load", "--operation", "put", "--pipeline", 16);
  await database.settle();
  return loaded;
}

/** @param {Database} database */
async function remove(database) {
  await database.stop("SIGKILL");
  rmSync(database.directory, { recursive: true });
}

/**
 * @param {number} items
 * @param {number} nodes
 * @param {string} store
 */
async function measure(items, nodes, store) {
  const size = { items, nodes, seconds, pairs, checkpoints, latencyMemoryMb: values["latency-memory-mb"] };
  const database = new Database(`${directory}/sustained`, size, store === "runs");
  const loaded = await fill(database);
  const used = (await database.ask("STATS")).sorted_runs > 0 ? "sorted runs" : "LMDB";
  console.log(`${whole(items)} items of ${VALUE_BYTES} bytes on ${nodes === 1 ? "one node" : "three nodes"}, ${CONNECTIONS} connections. ` +
    `Loaded into ${used} at ${whole(loaded.per_second)}/s; the longest wait was ${ms(loaded.max_us)}.\n`);
  if (values.baseline && nodes === 1) {
    const baseline = new Database(`${directory}/baseline`, database.size, store === "runs");
    baseline.program = values.baseline;
    await fill(baseline);
    await besideBaseline(database, baseline);
    await remove(baseline);
  }
  for (const name of partsFor(items, nodes)) await PARTS[name](database);
  await remove(database);
}

for (const items of values.items ? [Number(values.items)] : values.quick ? [20000] : [0.5e6, 5e6, 20e6]) {
  for (const nodes of values.nodes ? [Number(values.nodes)] : [1, 3]) {
    for (const store of values.store ? [values.store] : items > 0.5e6 ? STORES : ["lmdb"]) await measure(items, nodes, store);
  }
}
