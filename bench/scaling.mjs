// Do more nodes serve more gets, and what does an idle ring cost? docs/internals/benchmarks.md has the method.
//
//   node bench/scaling.mjs [quotas] [idle] [--beside PROGRAM] [--quick] [DIRECTORY]
import { parseArgs } from "node:util";
import { limitCpu } from "./support/cgroup.mjs";
import { cpuSeconds, Nodes, pause, PROGRAM } from "./support/nodes.mjs";
import { cellsOf, measurePairs, printHead, printRow, untilIdle } from "./support/pairs.mjs";
import { anyPorts, loadRing, routedPorts, startRing } from "./support/rings.mjs";

/** @typedef {{ size: number, program: string }} Setup */
/** @typedef {Record<string, number>} Results of one run, by the titles of their rows */
/** @typedef {(nodes: Nodes) => Promise<Results>} Measure */

const { values: { beside, quick }, positionals } =
  parseArgs({ options: { beside: { type: "string" }, quick: { type: "boolean" } }, allowPositionals: true });
const [KEYS, SECONDS, PAIRS] = quick ? [1000, 0.5, 1] : [20000, 2, 5];
const [QUOTA_US, PERIOD_US] = [1200, 10000];
const CLIENTS_PER_GROUP = 64;

/** @type {Record<string, { measure: Measure, sizes: number[], prepare?: (nodes: Nodes) => void }>} */
const PARTS = {
  quotas: { measure: measureUnderQuotas, sizes: [6, 12], prepare: limitNodes },
  idle: { measure: measureIdle, sizes: [quick ? 6 : 12] },
};
const directory = `${positionals.find((word) => !(word in PARTS)) ?? "build/bench"}/scaling`;
process.setMaxListeners(0); // each server and each quota adds one

class NoQuotas extends Error {}

/** @param {number[]} numbers */
const sum = (numbers) => numbers.reduce((a, b) => a + b, 0);
/** @param {Nodes} nodes */
const serversOf = (nodes) => [...nodes.running.values()];

/** @param {(string | number)[]} ports @param {...(string | number)} options of the load generator */
const load = (ports, ...options) => loadRing("--keys", KEYS, "--order-key", ...ports, ...options);

/** @param {Nodes} nodes */
const clientsOf = (nodes) => ["--connections", CLIENTS_PER_GROUP * nodes.running.size / 3];

/** @param {Nodes} nodes @param {Setup} setup */
async function startFilled(nodes, { size, program }) {
  await startRing(nodes, size, () => ({ program }));
  await nodes.ask("n1", 'CREATE Bench {"partition_key":"K:S"}');
  await load(anyPorts(nodes), "--load", "--operation", "put", "--pipeline", 16);
  await Promise.all(serversOf(nodes).map(untilIdle));
}

/** @param {Nodes} nodes */
function limitNodes(nodes) {
  try {
    for (const { pid } of serversOf(nodes)) limitCpu(pid, QUOTA_US, PERIOD_US);
  } catch (error) {
    throw new NoQuotas(String(error));
  }
}

/**
 * Puts are left out. Each needs several nodes in turn, and waits for a new period at those that have used their quota. So their rate
 * depends on the periods, and does not repeat.
 * @type {Measure}
 */
async function measureUnderQuotas(nodes) {
  /** @param {(string | number)[]} ports */
  const rate = async (ports) => (await load(ports, "--operation", "get", ...clientsOf(nodes), "--seconds", SECONDS, "--warmup", SECONDS / 4)).per_second;
  const rates = {
    "eventual gets a second": await rate(anyPorts(nodes)),
    "eventual gets a second, from clients that know the groups": await rate(await routedPorts(nodes, "members")),
  };
  const cores = nodes.running.size * QUOTA_US / PERIOD_US;
  return { ...rates, ...Object.fromEntries(Object.entries(rates).map(([title, each]) => [`${title}, for each core`, each / cores])) };
}

/** @type {Measure} */
async function measureIdle(nodes) {
  const used = () => sum(serversOf(nodes).map(({ pid }) => cpuSeconds(pid))) / nodes.running.size;
  const before = used();
  await pause(2000 * SECONDS);
  return { "% of a core, average node": 100 * (used() - before) / (2 * SECONDS) };
}

/** @param {number} size @param {(typeof PARTS)[string]} part */
async function compare(size, { measure, prepare }) {
  const setups = [{ size, program: PROGRAM }, beside ? { size, program: beside } : { size: 3, program: PROGRAM }];
  const rings = setups.map((_, i) => new Nodes(`${directory}/${i}`, ["--log-level", "error", "--election-timeout-ms", "2000"]));
  /** @type {Results[][]} */
  const results = [[], []];
  try {
    for (const [i, nodes] of rings.entries()) await startFilled(nodes, setups[i]);
    if (!quick) await pause(5500); // after 5 s without writes, the nodes make a checkpoint
    for (const nodes of rings) prepare?.(nodes);
    for (const nodes of quick ? [] : rings) await measure(nodes); // the first run also pays for new memory and journal segments
    await measurePairs(PAIRS, async (which) => results[which].push(await measure(rings[which])));
  } finally {
    await Promise.all(rings.map((nodes) => nodes.remove()));
  }
  for (const title of Object.keys(results[0][0]))
    printRow(size, CLIENTS_PER_GROUP * size / 3, title, ...cellsOf({ results: results.map((runs) => runs.map((each) => each[title])) }, ""));
}

const chosen = positionals.filter((word) => word in PARTS);
for (const part of chosen.length > 0 ? chosen : Object.keys(PARTS)) {
  printHead("nodes", "clients", "measure", "ring", beside ?? "one group of three", "ratio");
  try {
    for (const size of PARTS[part].sizes.slice(0, quick ? 1 : 2)) await compare(size, PARTS[part]);
  } catch (error) {
    if (!(error instanceof NoQuotas)) throw error;
    console.log(`\nskipped ${part}: ${error.message}`);
  }
}
