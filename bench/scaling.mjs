// Are more nodes faster for clients with one request in flight? docs/internals/benchmarks.md has the method.
//
//   node bench/scaling.mjs [cpu] [quotas] [idle] [--beside PROGRAM] [--quick] [DIRECTORY]
import { dirname } from "node:path";
import { parseArgs } from "node:util";
import { limitCpu } from "./support/cgroup.mjs";
import { cpuSeconds, Nodes, pause, PROGRAM, run, until } from "./support/nodes.mjs";
import { cellsOf, measurePairs, printHead, printRow, ticks, untilIdle } from "./support/pairs.mjs";

/** @typedef {{ size: number, clients: number, program: string }} Setup */
/** @typedef {Record<string, number>} Results of one run, by the titles of their rows */
/** @typedef {(nodes: Nodes, clients: number) => Promise<Results>} Measure */

const { values: { beside, quick }, positionals } =
  parseArgs({ options: { beside: { type: "string" }, quick: { type: "boolean" } }, allowPositionals: true });
const [KEYS, SECONDS, PAIRS] = quick ? [1000, 0.5, 1] : [20000, 4, 5];
const [QUOTA_US, PERIOD_US, TICK_US] = [1200, 10000, 10000];
const COUNTERS = ["log_entries", "syncs", "raft_messages"];

/** @type {Record<string, { measure: Measure, rings: number[][] }>} a ring is its numbers of nodes and clients */
const PARTS = {
  cpu: { measure: measureCpu, rings: [[6, 64], [6, 128]] },
  quotas: { measure: measureUnderQuotas, rings: [[6, 128], [12, 256]] },
  idle: { measure: measureIdle, rings: [[quick ? 6 : 12, 0]] },
};
const directory = `${positionals.find((word) => !(word in PARTS)) ?? "build/bench"}/scaling`;
process.setMaxListeners(0); // each server and each quota adds one

class NoQuotas extends Error {}

/** @param {number[]} numbers */
const sum = (numbers) => numbers.reduce((a, b) => a + b, 0);
/** @param {Nodes} nodes */
const serversOf = (nodes) => [...nodes.running.values()];

/** The load generator's options for clients that connect to any node. @param {Nodes} nodes */
const anyPorts = (nodes) => serversOf(nodes).flatMap(({ line }) => ["--port", line]);

/** The same for clients that know the groups: each node is asked only for the keys that it holds. @param {Nodes} nodes */
async function routedPorts(nodes) {
  /** @type {{ partitions: number, groups: { leader: string, followers: string[], partitions: number[] }[] }} */
  const ring = await nodes.ask("n1", "RING LEADERS");
  return [...nodes.running].flatMap(([name, { line }]) => {
    const held = ring.groups.flatMap((group) => [group.leader, ...group.followers].includes(name) ? group.partitions : []);
    const flags = Array.from({ length: ring.partitions }, (_, partition) => Number(held.includes(partition))).join("");
    return held.length > 0 ? ["--port", line, "--holds", flags] : [];
  });
}

/**
 * @param {(string | number)[]} ports
 * @param {...(string | number)} options of the load generator
 * @returns {Promise<{ per_second: number, requests: number }>}
 */
async function load(ports, ...options) {
  const { stdout } = await run(`${dirname(PROGRAM)}/bench/load`, ["--protocol", "line", "--keys", KEYS, ...ports, ...options].map(String));
  const result = JSON.parse(stdout);
  if (result.empty > 0) throw new Error(`items are missing: ${stdout}`);
  return result;
}

/** @param {(string | number)[]} ports @param {string} operation @param {number} clients @param {number} seconds @param {number} warmup */
const runClients = (ports, operation, clients, seconds, warmup) =>
  load(ports, "--operation", operation, "--connections", clients, "--seconds", seconds, "--warmup", warmup);

/** @param {Setup} setup @param {Measure} measure */
async function runRing({ size, clients, program }, measure) {
  const nodes = new Nodes(directory, ["--ring", "--log-level", "error"]);
  try {
    for (let i = 0; i < size; i++) await nodes.start(`n${i + 1}`, { program, options: ["--name", `n${i + 1}`, "--zone", "abc"[i % 3]] });
    await until(`${size} nodes are balanced`, async () => {
      const ring = await nodes.ask("n1", "RING");
      return ring.balanced && ring.nodes.length === size && ring.voters.length >= 3 && ring.groups.length >= size / 3;
    });
    await nodes.ask("n1", "RING PAUSE"); // no partition may move during a run
    await nodes.ask("n1", 'CREATE Bench {"partition_key":"K:S"}');
    await load(anyPorts(nodes), "--load", "--operation", "put", "--pipeline", 16);
    await Promise.all(serversOf(nodes).map(untilIdle));
    return await measure(nodes, clients);
  } finally {
    await nodes.remove();
  }
}

/** The sums over all nodes. NaN for a counter that an older build lacks. @param {Nodes} nodes */
async function readCounters(nodes) {
  const stats = await Promise.all([...nodes.running.keys()].map((name) => nodes.ask(name, "STATS")));
  return COUNTERS.map((counter) => sum(stats.map((each) => each[counter])));
}

/** @type {Measure} */
async function measureCpu(nodes, clients) {
  const servers = serversOf(nodes), counters = await readCounters(nodes), before = servers.map(({ pid }) => ticks(pid));
  // A run by time does not count the replies that come while it ends.
  const puts = (await runClients(anyPorts(nodes), "put", clients, SECONDS, 0)).requests + clients;
  const used = servers.map(({ pid }, i) => TICK_US * (ticks(pid) - before[i]) / puts);
  const counts = (await readCounters(nodes)).map((count, i) => [`${COUNTERS[i]} for a put`, (count - counters[i]) / puts]);
  return { "µs for a put, busiest node": Math.max(...used), "µs for a put, all nodes": sum(used), ...Object.fromEntries(counts) };
}

/** @type {Measure} */
async function measureUnderQuotas(nodes, clients) {
  const any = anyPorts(nodes), routed = await routedPorts(nodes);
  try {
    for (const { pid } of serversOf(nodes)) limitCpu(pid, QUOTA_US, PERIOD_US);
  } catch (error) {
    throw new NoQuotas(String(error));
  }
  /** @param {(string | number)[]} ports @param {string} operation @param {number} seconds */
  const rate = async (ports, operation, seconds) => (await runClients(ports, operation, clients, seconds, seconds / 4)).per_second;
  const rates = {
    "eventual gets a second": await rate(any, "get", SECONDS / 2),
    "eventual gets a second, from clients that know the groups": await rate(routed, "get", SECONDS / 2),
    "puts a second": await rate(any, "put", SECONDS),
  };
  const cores = nodes.running.size * QUOTA_US / PERIOD_US;
  return { ...rates, ...Object.fromEntries(Object.entries(rates).map(([title, each]) => [`${title}, for each core`, each / cores])) };
}

/** @type {Measure} */
async function measureIdle(nodes) {
  const used = () => sum(serversOf(nodes).map(({ pid }) => cpuSeconds(pid))) / nodes.running.size;
  await pause(1500 * SECONDS); // until the checkpoint of the items is over
  const before = used();
  await pause(1000 * SECONDS);
  return { "% of a core, average node": 100 * (used() - before) / SECONDS };
}

/** @param {Setup} setup @param {Measure} measure */
async function compare(setup, measure) {
  const setups = [setup, beside ? { ...setup, program: beside } : { ...setup, size: 3, clients: 64 }];
  /** @type {Results[][]} */
  const results = [[], []];
  await measurePairs(PAIRS, async (which) => results[which].push(await runRing(setups[which], measure)));
  for (const title of Object.keys(results[0][0]))
    printRow(setup.size, setup.clients, title, ...cellsOf({ results: results.map((runs) => runs.map((each) => each[title])) }, ""));
}

const chosen = positionals.filter((word) => word in PARTS);
for (const part of chosen.length > 0 ? chosen : Object.keys(PARTS)) {
  const { measure, rings } = PARTS[part];
  printHead("nodes", "clients", "measure", "ring", beside ?? "one group of three", "ratio");
  try {
    for (const [size, clients] of rings.slice(0, quick ? 1 : 2)) await compare({ size, clients, program: PROGRAM }, measure);
  } catch (error) {
    if (!(error instanceof NoQuotas)) throw error;
    console.log(`\nskipped ${part}: ${error.message}`);
  }
}
