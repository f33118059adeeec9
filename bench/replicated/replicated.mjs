// What a replicated put costs, and who answers the gets beside it:
//   node bench/replicated/replicated.mjs DIRECTORY [--quick] [--row NAME]... [--baseline PROGRAM] [--pairs N] [--seconds S]
// Without a baseline, the rows that name no other system measure only this build. An error of any request ends the benchmark.
import { existsSync, mkdirSync } from "node:fs";
import { parseArgs } from "node:util";
import { CONNECTIONS, generate, VALKEY } from "../support/contenders.mjs";
import { cpuSeconds, pause, PROGRAM, until } from "../support/nodes.mjs";
import { cellsOf, printHead, printRow, rounded, spread, untilIdle } from "../support/pairs.mjs";
import { startCountingLink, startQuorum, startRing, startSlowLink, startValkey } from "./systems.mjs";

/** @typedef {import("./systems.mjs").System} System */
/** @typedef {import("./systems.mjs").Target} Target */
/** @typedef {Record<string, number>} Results of one run, by their titles */

const { values, positionals: [directory] } = parseArgs({ allowPositionals: true, options: { quick: { type: "boolean" },
  row: { type: "string", multiple: true }, baseline: { type: "string" }, pairs: { type: "string" }, seconds: { type: "string" } } });
const KEYS = values.quick ? 5000 : 100000, PAIRS = Number(values.pairs ?? (values.quick ? 1 : 15)), SECONDS = Number(values.seconds ?? (values.quick ? 0.3 : 1.2));
const FULL = { indexes: { ByGroup: { partition_key: "G:S", sort_key: "K:S" } }, stream: "new_and_old_images" };
const CHECKPOINT_THREADS = /^pl-(checkpoint|prepare)/, WITH_CHECKPOINTS = "µs of CPU time with checkpoints, mean";
const MIX_REQUESTS_PER_NODE = values.quick ? 3000 : 15000, MIX_PUTS = 0.1;

/** @param {number[]} numbers */
const sum = (numbers) => numbers.reduce((total, each) => total + each, 0);
/** @param {Target} target @param {...(string | number)} more */
const send = ({ protocol, ports: [port, ...others], options }, ...more) =>
  generate({ protocol, port }, KEYS, ...others.flatMap((other) => ["--port", other]), ...options, ...more);
/** Each group gets the same number. @param {System} system */
const connectionsOf = ({ pids }) => CONNECTIONS * pids.length / 3;
/** The highest value of a metric at any node. @param {System} system @param {string} name */
const highest = async ({ nodes }, name) =>
  Math.max(0, ...await Promise.all([...nodes?.running.keys() ?? []].map(async (node) => (await nodes?.ask(node, "STATS"))?.[name] ?? 0)));

/** @param {System} system */
async function settle(system) {
  await until("the index has all entries", async () => await highest(system, "index_queued") === 0);
  await Promise.all(system.pids.map((pid) => untilIdle({ pid })));
}

/** @param {System} system @param {...(string | number)} options @returns {Promise<Results>} */
async function puts(system, target = system.put, ...options) {
  const usedUs = () => [CHECKPOINT_THREADS, undefined].map((except) => 1e6 * sum(system.pids.map((pid) => cpuSeconds(pid, except))));
  const before = usedUs(), result = await send(target, "--connections", connectionsOf(system), "--seconds", SECONDS, "--warmup", 0, ...options);
  await settle(system);
  const [serving, all] = usedUs().map((us, i) => (us - before[i]) / result.sent);
  return { "puts a second": result.per_second, "µs of CPU time": serving, [WITH_CHECKPOINTS]: all, "median ms": result.p50_us / 1000, "p99 ms": result.p99_us / 1000 };
}

/** The clients of the other systems are always there. @param {System} system */
const putsAtLeaders = (system) => puts(system, system.leaderPut);

/** A backlog that is steady has the same size early and late in a run. @param {System} system @returns {Promise<Results>} */
async function putsWithBacklog(system) {
  const backlogs = Promise.all([0.3, 0.9].map((part) => pause(1000 * SECONDS * part).then(() => highest(system, "index_queued"))));
  const [results, [early, late]] = await Promise.all([puts(system), backlogs]);
  return { ...results, "queued entries, early": early, "queued entries, late": late };
}

/** Each node has its own load generator. With only one, the fastest node would get the most requests. @param {System} system */
async function mix({ pids, leaderLinks = [], linePut }) {
  const countForwarded = () => sum(leaderLinks.map(({ forwarded = 0 }) => forwarded)), before = countForwarded();
  await Promise.all((linePut?.ports ?? []).map((port) => generate({ protocol: "line", port }, KEYS, "--operation", "get",
    "--writes", 100 * MIX_PUTS, "--connections", Math.round(CONNECTIONS / pids.length), "--requests", MIX_REQUESTS_PER_NODE)));
  // Each leader also answers its own clients for its part of the keys. Together, that is as much as one node gets.
  const shareOfLeaders = (MIX_REQUESTS_PER_NODE + countForwarded() - before) / (pids.length * MIX_REQUESTS_PER_NODE);
  return { "% of gets at leaders": 100 * (shareOfLeaders - MIX_PUTS) / (1 - MIX_PUTS) };
}

/**
 * By default a row has three nodes, the table FULL, and puts over HTTP. Only this build gets `flags`.
 * @type {Record<string, { size?: number, table?: object, flags?: string[], startLink?: typeof startSlowLink, other?: typeof startValkey,
 *   measure?: (system: System) => Promise<Results> }>}
 */
const ROWS = {
  "three-mix": { table: {}, startLink: startCountingLink, measure: mix },
  "six-mix": { size: 6, table: {}, startLink: startCountingLink, measure: mix },
  three: {},
  six: { size: 6 },
  "six-leaders": { size: 6, measure: putsAtLeaders },
  "six-no-wait": { size: 6, flags: ["--index-wait-ms", "0"], measure: putsWithBacklog },
  lone: { measure: (system) => puts(system, system.put, "--connections", 1) },
  pipelined: { measure: (system) => puts(system, system.linePut, "--pipeline", 16) },
  "pipelined-plain": { table: {}, measure: (system) => puts(system, system.linePut, "--pipeline", 16) },
  "three-paced": { startLink: startSlowLink, measure: (system) => puts(system, system.put, "--rate", 1000) },
  "six-paced": { size: 6, startLink: startSlowLink, measure: (system) => puts(system, system.put, "--rate", 1000) },
  "three-valkey": { other: startValkey },
  "six-valkey": { size: 6, other: startValkey },
  "six-leaders-valkey": { size: 6, other: startValkey, measure: putsAtLeaders },
  "three-floor": { other: startQuorum },
  "six-floor": { size: 6, other: startQuorum },
};

/** Checkpoints fall into few of the runs, so a median would leave them out. @param {string} title @param {number[][]} results of each system */
function cells(title, results) {
  if (title !== WITH_CHECKPOINTS) return results.length > 1 ? cellsOf({ results }, "") : [spread(results[0]), "", ""];
  const [ours, theirs] = results.map((each) => sum(each) / PAIRS);
  return theirs ? [ours, theirs, ours / theirs].map(rounded) : [rounded(ours), "", ""];
}

/** @param {string} name */
async function runRow(name) {
  const { size = 3, table = FULL, flags, startLink, other, measure = puts } = ROWS[name], shape = { size, table, startLink };
  if (other === startValkey && !existsSync(VALKEY)) return printRow(name, "Valkey is not installed", "", "", "");
  const systems = [await startRing(directory, PROGRAM, { ...shape, flags })];
  if (other) systems.push(await other(directory, size));
  else if (values.baseline) systems.push(await startRing(directory, values.baseline, shape));
  for (const { put, linePut } of systems) await (linePut ? send(linePut, "--load", "--pipeline", 16) : send(put, "--load"));
  if (!values.quick) await pause(5500); // after 5 s without writes, the nodes make a checkpoint
  await Promise.all(systems.map(settle));
  /** @type {Results[][]} */
  const runs = systems.map(() => []), order = [...systems.keys()];
  for (let pair = 0; pair < PAIRS; pair++, order.reverse()) for (const i of order) runs[i].push(await measure(systems[i]));
  for (const title of Object.keys(runs[0][0])) printRow(name, title, ...cells(title, runs.map((each) => each.map((run) => run[title]))));
  await Promise.all(systems.map((system) => system.stop()));
}

const names = values.row ?? Object.keys(ROWS);
if (!directory || !(PAIRS >= 1 && SECONDS > 0) || !names.every((name) => name in ROWS))
  throw new Error(`usage: replicated.mjs DIRECTORY [--quick] [--row ${Object.keys(ROWS).join("|")}]... [--baseline PROGRAM] [--pairs N] [--seconds S]`);
process.setMaxListeners(0); // there is one for each process
mkdirSync(directory, { recursive: true });
printHead("row", "measure", "this build", "the other", "ratio");
for (const name of names) await runRow(name);
