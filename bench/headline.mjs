// Compares Perilune with Redis, Valkey and the floor in paired runs:
//
//   node bench/headline.mjs DIRECTORY [--quick] [--row NAME]... [--packaged] [--baseline PROGRAM]
//
// All but the floor sync every write before they acknowledge it. headline.md has the rows and their targets.
import { execFileSync } from "node:child_process";
import { existsSync, mkdirSync, rmSync } from "node:fs";
import { parseArgs } from "node:util";
import { CONNECTIONS, generate, load, PACKAGED, startFloor, startPerilune, startRedis, VALKEY, VALUE_BYTES } from "./support/contenders.mjs";
import { PROGRAM, run } from "./support/nodes.mjs";
import { cellsOf, measurePairs, printHead, printRow, rounded, ticks, untilIdle, verdict } from "./support/pairs.mjs";
import { median } from "./support/server.mjs";

/** @typedef {import("./support/contenders.mjs").Contender} Contender */
/** @typedef {{ keys: number, operations: string[], options: string[] }} Setup the operations whose items are loaded, and options of `serve` */
/**
 * @typedef {object} Row
 * @property {Setup} setup
 * @property {string} operation
 * @property {number} pipeline the requests in flight on each connection
 * @property {number} target for the ratio to Redis
 * @property {number} [floorTarget] the ratio to the floor that is enough instead
 */

const { positionals, values: { quick, packaged, baseline, row: chosen } } = parseArgs({
  allowPositionals: true,
  options: { quick: { type: "boolean" }, packaged: { type: "boolean" }, baseline: { type: "string" }, row: { type: "string", multiple: true } },
});
const [KEYS, PAIRS, SECONDS] = quick ? [10000, 3, 0.1] : [200000, 11, 1];
const BASELINE_TARGET = 0.95;
const TICK_US = 10000;
const directory = `${positionals[0]}/headline`;

const SMALL = { keys: KEYS, operations: ["put", "query"], options: [] };
const PLAIN_CALLS = { keys: KEYS, operations: ["put"], options: ["--io-uring", "off"] };
const LARGE = { keys: 10 * KEYS, operations: ["put"], options: [] };

/** @type {Record<string, Row>} */
const ROWS = {
  "put": { setup: SMALL, operation: "put", pipeline: 1, target: 1.1 },
  "put-pipelined": { setup: SMALL, operation: "put", pipeline: 16, target: 1.1 },
  "get": { setup: SMALL, operation: "get", pipeline: 1, target: 1.1, floorTarget: 0.9 },
  "get-pipelined": { setup: SMALL, operation: "get", pipeline: 16, target: 1.5 },
  "query": { setup: SMALL, operation: "query", pipeline: 1, target: 1.2 },
  "query-pipelined": { setup: SMALL, operation: "query", pipeline: 16, target: 1.2 },
  "get-without-io-uring": { setup: PLAIN_CALLS, operation: "get", pipeline: 1, target: 1 },
  "get-pipelined-large": { setup: LARGE, operation: "get", pipeline: 16, target: 1.3 },
};
/** A part of another benchmark. It takes ten minutes, so it runs only if it is chosen. */
const SUSTAINED = "put-sustained";

/**
 * The contenders by name, with their items.
 * @param {Setup} setup
 * @returns {Promise<Map<string, Contender>>}
 */
async function startAll({ keys, operations, options }) {
  /** @type {[string, unknown, (place: string) => Promise<Contender>][]} */
  const starts = [
    ["Perilune", true, (place) => startPerilune(place, "bench/tables", PROGRAM, options)],
    ["the package", packaged, (place) => startPerilune(place, "bench/tables", PACKAGED, options)],
    ["Redis", true, (place) => startRedis(place)],
    ["Valkey", existsSync(VALKEY), (place) => startRedis(place, true, VALKEY)],
    ["the baseline", baseline, (place) => startPerilune(place, "bench/tables", baseline)],
  ];
  const servers = new Map();
  for (const [name, , start] of starts.filter(([, isWanted]) => isWanted)) {
    const place = `${directory}/${servers.size}`;
    mkdirSync(place, { recursive: true });
    const server = await start(place);
    servers.set(name, server);
    for (const operation of operations) await load(server, keys, "--load", "--operation", operation, "--pipeline", 64);
  }
  await run("sync", ["-f", directory]);
  return floor ? servers.set("the floor", floor) : servers;
}

/** @param {Map<string, Contender>} servers */
async function stopAll(servers) {
  await Promise.all([...servers.values()].filter((server) => server !== floor).map((server) => server.stop()));
  rmSync(directory, { recursive: true, force: true });
}

/**
 * A run's CPU time includes the work that the server does afterwards, until it is idle.
 * @param {Row} row
 * @param {Contender[]} sides
 * @param {Contender[]} all
 */
async function measure({ setup, operation, pipeline }, sides, all) {
  /** @type {number[][]} */
  const costs = [[], []];
  const pairs = await measurePairs(PAIRS, async (which) => {
    const server = sides[which];
    await Promise.all(all.map(untilIdle));
    const before = ticks(server.pid);
    const { per_second: rate, sent } =
      await generate(server, setup.keys, "--operation", operation, "--pipeline", pipeline, "--seconds", SECONDS, "--warmup", SECONDS / 10);
    await untilIdle(server);
    costs[which].push((ticks(server.pid) - before) * TICK_US / sent);
    return rate;
  });
  return { ...pairs, cpu: costs.map((each) => `${rounded(median(each))} µs`).join(" and ") };
}

/** @param {string} name @param {Row} row @param {Map<string, Contender>} servers */
async function printComparisons(name, row, servers) {
  const { operation, target, floorTarget = Infinity } = row;
  const comparisons = [["Perilune", "the floor"], ["Perilune", "Redis"], ["Perilune", "Valkey"], ["the package", "Redis"], ["Perilune", "the baseline"]];
  let isNearFloor = false;
  for (const names of comparisons) {
    const sides = names.flatMap((side) => servers.get(side) ?? []);
    if (sides.length < 2 || (sides[1] === floor && operation === "put")) continue; // the floor has no disk
    const pairs = await measure(row, sides, [...servers.values()]);
    let judged = "";
    if (sides[1] === floor) isNearFloor = pairs.ratio >= floorTarget;
    else if (names[1] === "the baseline") judged = verdict(pairs.ratio >= BASELINE_TARGET, BASELINE_TARGET);
    else if (names[0] === "Perilune" && names[1] === "Redis")
      judged = verdict(pairs.ratio >= target || isNearFloor, row.floorTarget ? `${target}, or ${floorTarget} of the floor` : target);
    printRow(name, names.join(" and "), ...cellsOf(pairs), pairs.cpu, judged);
  }
}

if (positionals.length !== 1 || chosen?.some((name) => !Object.hasOwn(ROWS, name) && name !== SUSTAINED)) {
  console.error("usage: headline.mjs DIRECTORY [--quick] [--row NAME]... [--packaged] [--baseline PROGRAM]\n" +
    `rows: ${[...Object.keys(ROWS), SUSTAINED].join(", ")}`);
  process.exit(2);
}
rmSync(directory, { recursive: true, force: true });
const rows = Object.entries(ROWS).filter(([name]) => chosen?.includes(name) ?? true);
const floor = rows.length > 0 ? await startFloor() : undefined;
if (rows.length > 0) {
  console.log(`${KEYS} items for puts and gets, as many for queries, and ${LARGE.keys} in the large table; values of ${VALUE_BYTES} bytes; ` +
    `${CONNECTIONS} connections; ${PAIRS} pairs of ${SECONDS} s`);
  if (!existsSync(VALKEY)) console.log("Valkey is left out, because ./dev bench needs micromamba to install it.");
  if (!floor) console.log("The floor is left out, because it did not start.");
  printHead("row", "compared", "first", "second", "ratio", "CPU time for a request", "target");
}
for (const setup of new Set(rows.map(([, row]) => row.setup))) {
  const servers = await startAll(setup);
  for (const [name, row] of rows.filter(([, each]) => each.setup === setup)) await printComparisons(name, row, servers);
  await stopAll(servers);
}
await floor?.stop();
if (chosen?.includes(SUSTAINED)) {
  const size = quick ? ["--quick"] : ["--items", "5000000"];
  console.log();
  execFileSync(process.execPath, ["bench/sustained/sustained.mjs", positionals[0], ...size, "--nodes", "1", "--store", "lmdb", "rate"], { stdio: "inherit" });
}
