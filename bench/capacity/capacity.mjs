// How the capacity for writes grows with a ring. docs/internals/benchmarks.md has the method, and bench/ring.md the options.
//
//   node bench/capacity/capacity.mjs DIRECTORY [--quick] [--ring SHAPE]... [--work NAME]... [--beside COMMAND [--beside-work NAME]]
import { mkdirSync, rmSync } from "node:fs";
import { parseArgs } from "node:util";
import { cpuSeconds, Nodes, pause, PROGRAM, until } from "../support/nodes.mjs";
import { printHead, printRow, rounded, spread } from "../support/pairs.mjs";
import { anyPorts, GROUP_NODES, layoutOf, loadRing, routedPorts, startRing } from "../support/rings.mjs";
import { median } from "../support/server.mjs";
import { Clock } from "./clock.mjs";

/** @typedef {{ title: string, clients: number, isRouted?: boolean, request: (groups: number) => (string | number)[] }} Work for each group */
/** @typedef {{ shape: string, rings: Nodes[], groups: number, clock: Clock }} Setup rings that are loaded together, and the groups of all */

const { values: asked, positionals: [place] } = parseArgs({ allowPositionals: true, options: {
  "quick": { type: "boolean" }, "ring": { type: "string", multiple: true }, "work": { type: "string", multiple: true },
  "beside": { type: "string" }, "beside-work": { type: "string" },
} });
if (!place) throw new Error("usage: capacity.mjs DIRECTORY [--quick] [--ring SHAPE]... [--work NAME]... [--beside COMMAND [--beside-work NAME]]");
const directory = `${place}/capacity`;
const [PASSES, SECONDS, KEYS, WAREHOUSES] = asked.quick ? [1, 0.3, 500, 2] : [5, 0.7, 5000, 16];
const CHECKPOINT_THREADS = /^pl-(checkpoint|prepare|space)/, EDGE_MS = 150;
const INDEXED = { partition_key: "K:S", indexes: { ByGroup: { partition_key: "G:S", sort_key: "K:S" } }, stream: "new_and_old_images" };
process.setMaxListeners(0); // each server adds one

/** The load generator replaces the pattern's low bytes by a key's digits and by a value. @param {string} pattern @returns {Work["request"]} */
const puts = (pattern) => (groups) => ["--order-key", "--keys", KEYS * groups, "--pattern", pattern];

/** @param {string} name @returns {Work["request"]} */
const orders = (name) => (groups) => ["--template", `CALL ${name} {"warehouse":<${WAREHOUSES * groups}>,"district":<10>,"seed":<1000000>}`];

/** @type {Record<string, Work>} */
const WORKS = {
  plain: { title: "plain puts", clients: 256, request: puts('PUT Bench {"K":"k\x01","V":"\x03"}\n') },
  routed: { title: "plain puts, from clients at the leaders", clients: 256, isRouted: true, request: puts('PUT Bench {"K":"k\x01","V":"\x03"}\n') },
  indexed: { title: "puts with a global index and a stream", clients: 256, request: puts('PUT Indexed {"K":"k\x01","G":"g\x01","V":"\x03"}\n') },
  validated: { title: "orders with validated prices", clients: 64, request: orders("validated") },
  unvalidated: { title: "orders with unvalidated prices", clients: 64, request: orders("unvalidated") },
  copied: { title: "orders with copied prices", clients: 64, request: orders("copied") },
};

/** @param {number[]} numbers */
const sum = (numbers) => numbers.reduce((a, b) => a + b, 0);
/** @param {Nodes} ring */
const groupsOf = (ring) => ring.running.size / GROUP_NODES;

/** @param {Nodes} ring */
async function fill(ring) {
  await ring.ask("n1", 'CREATE Bench {"partition_key":"K:S"}');
  await ring.ask("n1", `CREATE Indexed ${JSON.stringify(INDEXED)}`);
  for (const table of ["Districts", "Orders", "Lines", "Stock", "Products", "Prices"]) await ring.ask("n1", `CREATE ${table} {"partition_key":"Id:N","sort_key":"No:N"}`);
  await ring.ask("n1", "CALL set_prices {}");
  for (let warehouse = 1; warehouse <= WAREHOUSES * groupsOf(ring); warehouse++) await ring.ask("n1", `CALL set_prices {"warehouse":${warehouse}}`);
  for (const { request } of [WORKS.plain, WORKS.indexed]) await loadRing(...anyPorts(ring), ...request(groupsOf(ring)), "--load", "--pipeline", 16);
}

/**
 * Its nodes are stopped when it is ready.
 * @param {string} shape "12" is a ring of twelve nodes, and "4x3" is four rings of three
 * @param {string} command the program, and perhaps flags
 * @returns {Promise<Setup>}
 */
async function startSetup(shape, command) {
  const [size, copies = 1] = shape.split("x").map(Number).reverse(), [program, ...flags] = command.split(" ");
  const folder = `${directory}/${crypto.randomUUID()}`;
  const options = ["--log-level", "error", "--election-timeout-ms", "4000", "--scripts", "bench/capacity/tables", ...flags];
  const rings = Array.from({ length: copies }, (_, i) => new Nodes(`${folder}/${i}`, options));
  const clock = new Clock(`${folder}/clock`, () => rings.flatMap((ring) => [...ring.running.values()].map(({ pid }) => pid)));
  await Promise.all(rings.map((ring) => startRing(ring, size, () => ({ program, environment: clock.environment })).then(() => fill(ring))));
  await clock.stop();
  return { shape, rings, groups: copies * size / GROUP_NODES, clock };
}

/** A node names only the leaders of which it has recent news. @param {Nodes} ring */
async function leadersOf(ring) {
  let names = /** @type {string[]} */ ([]);
  await until("each group has a leader", async () => (names = (await layoutOf(ring)).groups.map(({ leader }) => leader)).every(Boolean));
  return names.map((name) => ring.get(name).pid);
}

/**
 * The CPU time of the leaders for one request, in microseconds. It is sampled while all clients are busy.
 * @param {Setup} setup
 * @param {Work} work
 */
async function measureCost({ rings, groups, clock }, { clients, isRouted, request }) {
  const warmupS = 0.4 + 0.08 * groups, seconds = SECONDS * Math.sqrt(groups) + 2 * EDGE_MS / 1000;
  clock.resume(groups);
  const leaders = [...new Set((await Promise.all(rings.map(leadersOf))).flat())];
  const ports = await Promise.all(rings.map((ring) => (isRouted ? routedPorts(ring, "leaders") : anyPorts(ring))));
  const sample = () => ({ atMs: performance.now(), used: sum(leaders.map((pid) => cpuSeconds(pid, CHECKPOINT_THREADS))) });
  const watching = (async () => {
    await pause(1000 * warmupS + EDGE_MS);
    const first = sample();
    await pause(1000 * seconds - 2 * EDGE_MS);
    const last = sample();
    return 1000 * (last.used - first.used) / (last.atMs - first.atMs);
  })();
  const results = await Promise.all(rings.map((ring, i) =>
    loadRing(...ports[i], ...request(groupsOf(ring)), "--connections", clients * groupsOf(ring), "--warmup", warmupS, "--seconds", seconds)));
  const cores = await watching;
  await clock.stop();
  return 1e6 * cores / sum(results.map(({ per_second }) => per_second));
}

/**
 * Each pass runs in the opposite order of the one before. The first does not count, because it also pays for new memory.
 * @param {[Setup, Work][]} contenders
 * @returns {Promise<number[][]>} the costs of each
 */
async function measureInTurn(contenders) {
  const costs = contenders.map(() => /** @type {number[]} */ ([])), order = [...contenders.keys()];
  for (let pass = asked.quick ? 1 : 0; pass <= PASSES; pass++)
    for (const i of order.reverse()) costs[i].push(await measureCost(...contenders[i]));
  return costs.map((each) => each.slice(-PASSES));
}

/** @param {string[]} shapes the others are compared with the first @param {Work[]} works */
async function compareSizes(shapes, works) {
  const setups = [];
  for (const shape of shapes) setups.push(await startSetup(shape, PROGRAM));
  printHead("work", "nodes", "leaders' µs for each", "capacity, a second", `capacity, times that of ${shapes[0]} nodes`);
  for (const work of works) {
    const costs = await measureInTurn(setups.map((setup) => [setup, work]));
    const capacities = setups.map(({ groups }, i) => costs[i].map((us) => 1e6 * groups / us));
    for (const [i, { shape }] of setups.entries())
      printRow(work.title, shape, rounded(median(costs[i])), rounded(median(capacities[i])), i > 0 ? spread(capacities[i].map((each, pass) => each / capacities[0][pass])) : "");
  }
}

/** @param {string[]} shapes @param {Work[]} works @param {string} command @param {Work} [theirWork] */
async function compareServers(shapes, works, command, theirWork) {
  printHead("work", "nodes", "leaders' µs for each", `with ${command}`, "ratio");
  for (const shape of shapes) {
    const ours = await startSetup(shape, PROGRAM), theirs = await startSetup(shape, command);
    for (const work of works) {
      const [own, other] = await measureInTurn([[ours, work], [theirs, theirWork ?? work]]);
      printRow(work.title, shape, spread(own), spread(other), spread(own.map((us, pass) => us / other[pass])));
    }
  }
}

/** @param {string} name */
function workOf(name) {
  if (!Object.hasOwn(WORKS, name)) throw new Error(`${name} is none of ${Object.keys(WORKS).join(", ")}`);
  return WORKS[name];
}

const shapes = asked.ring ?? (asked.quick ? ["3", "6"] : ["3", "4x3", "6", "12", "24"]), works = (asked.work ?? Object.keys(WORKS)).map(workOf);
mkdirSync(directory, { recursive: true });
try {
  if (asked.beside) await compareServers(shapes, works, asked.beside, asked["beside-work"] ? workOf(asked["beside-work"]) : undefined);
  else await compareSizes(shapes, works);
} finally {
  rmSync(directory, { recursive: true, force: true });
}
process.exit(0); // which ends the stopped nodes
