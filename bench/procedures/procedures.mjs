// Measures procedures: node bench/procedures/procedures.mjs DIRECTORY [--quick] [--row NAME]... [--baseline PROGRAM] [--module FILE] [--packaged]
// README.md describes the rows and the method.
import { cpSync, mkdirSync, rmSync } from "node:fs";
import { resolve } from "node:path";
import { parseArgs } from "node:util";
import { CONNECTIONS, load, PACKAGED } from "../support/contenders.mjs";
import { pause, PROGRAM, run, until } from "../support/nodes.mjs";
import { measurePairs, quartiles, rounded, untilIdle, verdict } from "../support/pairs.mjs";
import { oneNode, postgres, redis, sixNodes, tarantool } from "./databases.mjs";
import { Driver } from "./driver.mjs";
import { floats, workloadsOf } from "./workloads.mjs";
import { median } from "../support/server.mjs";

/** @typedef {import("./databases.mjs").Start} Start */
/** @typedef {import("./workloads.mjs").Workload} Workload */
/** @typedef {AsyncGenerator<string[]>} Lines the cells of the table that follow the row's name */

const { positionals, values: { quick, baseline, packaged, module: addedModule, row: chosen } } = parseArgs({
  allowPositionals: true,
  options: {
    quick: { type: "boolean" }, baseline: { type: "string" }, module: { type: "string" }, row: { type: "string", multiple: true },
    packaged: { type: "boolean" },
  },
});
const [KEYS, PAIRS, SECONDS, CALLS] = quick ? [1000, 2, 0.2, 20] : [100000, 9, 1, 1000];
const TIMED = ["--seconds", SECONDS, "--warmup", SECONDS / 4];
/** An idle server has begun the checkpoint of its last writes after this time. */
const CHECKPOINT_AFTER_IDLE_MS = 12000;
const MEASURED = packaged ? PACKAGED : PROGRAM;
/** The share of the baseline's rate that a ring must keep. */
const RING_TARGET = 0.97;
const workloads = workloadsOf(KEYS);
const directory = resolve(`${positionals[0]}/procedures`);

/** @type {Record<string, () => Lines>} */
const ROWS = {
  "tpcb": () => besideOthers(workloads.tpcb, { Redis: 1.3, Tarantool: 1.1, PostgreSQL: 0 }),
  "new-order": () => besideOthers(workloads.newOrder, { Redis: 1.5, Tarantool: 1.2, PostgreSQL: 0 }),
  "limiter": () => besideOthers(workloads.limiter, { Redis: 1.5, Tarantool: 1.5, PostgreSQL: 0 }),
  "queue": () => besideOthers(workloads.queue, { Redis: 1, Tarantool: 1, PostgreSQL: 0 }),
  "transfer": () => besideOthers(workloads.transfer, { Redis: 1.2, Tarantool: 1.1, PostgreSQL: 0 }),
  "pipelined-even": () => besideOthers(workloads.evenMoves, { Redis: 1.5 }),
  "pipelined-hot": () => besideOthers(workloads.hotMoves, { Redis: 1.5 }),
  "sum": () => besidePuts(oneNode, workloads.sum),
  "readers": failedReaders,
  "floats": costOfFloats,
  "queue-age": costOfLateTakes,
  "ring-tpcb": () => besidePuts(sixNodes, workloads.tpcb),
  "ring-new-order": () => besidePuts(sixNodes, workloads.newOrder),
  "ring-limiter": () => besidePuts(sixNodes, workloads.limiter),
  "ring-tokens": () => besidePuts(sixNodes, workloads.tokens),
  "ring-trigger": handledInTime,
};

/** @type {import("./databases.mjs").Database[]} */
const running = [];

/** @param {Start} start @param {Workload} workload @param {string} [program] */
async function open(start, workload, program = MEASURED) {
  const place = `${directory}/${running.length}`;
  mkdirSync(place, { recursive: true });
  const modules = `${place}.modules`;
  cpSync(`bench/procedures/${workload.modules ?? "tables"}`, modules, { recursive: true });
  if (addedModule) cpSync(addedModule, `${modules}/added.lua`);
  const database = await start(place, { ...workload, modules }, program);
  running.push(database);
  await run("sync", ["--file-system", place]);
  return new Driver(database, workload);
}

/** Stops the databases and removes their data. */
async function close() {
  await Promise.all(running.splice(0).map(({ stop }) => stop()));
  rmSync(directory, { recursive: true, force: true });
}

const settle = () => Promise.all(running.flatMap(({ servers }) => servers.map(untilIdle)));
/** The cells for the median and the middle half. @param {number[]} quartiles @param {string} unit */
const spread = ([low, middle, high], unit) => [rounded(middle) + unit, `${rounded(low)} to ${rounded(high)}`];
/** One of the load generator's own operations. @param {Driver} driver @param {number} keys @param {...(string | number)} options */
const operate = ({ database: { protocol, servers: [{ port }] } }, keys, ...options) => load({ protocol, port }, keys, "--operation", ...options);

/**
 * @param {string} other
 * @param {number} target for the ratio; 0 if there is none
 * @param {(which: number) => Promise<number>} rate of Perilune (0) or of the other (1)
 */
async function compareRates(other, target, rate) {
  const { medians, ratio, low, high } = await measurePairs(PAIRS, (which) => settle().then(() => rate(which)));
  return [`times ${other}`, ...spread([low, ratio, high], ""), medians.map((each) => `${rounded(each)}/s`).join(" and "),
    target > 0 ? verdict(ratio >= target, target) : ""];
}

/** @param {string} other @param {number} target @param {...Driver} drivers @returns {Lines} */
async function* compare(other, target, ...drivers) {
  yield await compareRates(other, target, (which) => drivers[which].rate(...TIMED));
  if (drivers.some(({ failed }) => failed > 0))
    yield ["failed calls", "", "", drivers.map(({ failed, succeeded }) => `${failed} of ${failed + succeeded}`).join(" and ")];
}

/** @type {Record<string, Start>} */
const OTHERS = { "Redis": redis, "Tarantool": tarantool, "PostgreSQL": postgres, "the baseline": oneNode };

/**
 * Both sides start with new data, so that neither has aged more.
 * @param {Workload} workload
 * @param {Record<string, number>} targets for the ratio to each of the others; 0 if there is none
 * @returns {Lines}
 */
async function* besideOthers(workload, targets) {
  for (const [name, target] of Object.entries(baseline ? { "the baseline": 0 } : targets)) {
    yield* compare(name, target, await open(oneNode, workload), await open(OTHERS[name], workload, baseline));
    await close();
  }
}

/** @param {Start} start @param {Workload} workload @returns {Lines} */
async function* besidePuts(start, workload) {
  const ours = await open(start, workload);
  if (baseline) yield* compare("the baseline", start === sixNodes ? RING_TARGET : 0, ours, await open(start, workload, baseline));
  else yield* compare("plain puts", 0, ours, new Driver(ours.database, workloads.puts));
}

/** @returns {Lines} */
async function* failedReaders() {
  const writers = await open(oneNode, workloads.updates);
  for (const clients of [4, CONNECTIONS]) {
    const readers = new Driver(writers.database, workloads.sum);
    const percents = [], rates = [];
    for (let i = 0; i < PAIRS; i++) {
      const [{ sent, failed }, rate] = await Promise.all([readers.send("--connections", clients, ...TIMED), writers.rate("--connections", 16, ...TIMED)]);
      percents.push(100 * failed / sent);
      rates.push(rate);
    }
    yield [`failed calls of ${clients} clients`, ...spread(quartiles(percents), "%"),
      `${readers.failed} of ${readers.failed + readers.succeeded}, beside ${rounded(median(rates))} updates/s`];
  }
}

/** A call with one float shows what the call itself costs. @returns {Lines} */
async function* costOfFloats() {
  const { database } = await open(oneNode, floats("put", 1));
  for (const verb of ["put", "get"]) {
    const drivers = [768, 1].map((count) => new Driver(database, floats(verb, count)));
    const { medians, results: [long, short] } = await measurePairs(PAIRS, (which) => drivers[which].cost(CALLS));
    yield [`CPU time of a ${verb} of 768 floats, minus that of one`, ...spread(quartiles(long.map((cost, i) => cost - short[i])), " µs"),
      medians.map((cost) => `${rounded(cost)} µs`).join(" and ")];
  }
}

/** @returns {Lines} */
async function* costOfLateTakes() {
  const /** @type {number[]} */ early = [], late = [];
  for (let i = 0; i < Math.min(PAIRS, 3); i++) {
    const queue = await open(oneNode, workloads.queue);
    // The frequent checkpoints of a small store would clear the deleted index entries, and hide their cost.
    await operate(queue, 10 * KEYS, "put", "--load", "--pipeline", 64);
    if (!quick) await pause(CHECKPOINT_AFTER_IDLE_MS);
    await settle();
    const costAround = async (/** @type {number} */ take) => {
      await queue.send("--requests", take - CALLS / 2 - queue.succeeded);
      return queue.cost(CALLS);
    };
    early.push(await costAround(CALLS));
    late.push(await costAround(100 * CALLS));
    await close();
  }
  yield [`CPU time of take ${rounded(100 * CALLS)}, times that of take ${rounded(CALLS)}`,
    ...spread(quartiles(late.map((cost, i) => cost / early[i])), ""), [late, early].map((costs) => `${rounded(median(costs))} µs`).join(" and ")];
}

/** @returns {Lines} */
async function* handledInTime() {
  const sales = await open(sixNodes, workloads.sales);
  const backlog = async () => sales.succeeded - await sales.database.total("Totals", "Sales");
  const percents = [], rates = [];
  for (let i = 0; i < Math.min(PAIRS, 5); i++) {
    const { sent, per_second } = await sales.send("--connections", 256, "--seconds", 5 * SECONDS, "--warmup", 0);
    percents.push(100 * (1 - await backlog() / sent));
    rates.push(per_second);
    await until("the trigger has counted every sale", async () => await backlog() <= 0, 300000);
    await sales.check();
  }
  yield ["records handled when the load of 256 clients ends", ...spread(quartiles(percents), "%"), `${rounded(median(rates))} inserts/s`];
}

if (positionals.length !== 1 || chosen?.some((name) => !Object.hasOwn(ROWS, name))) {
  console.error(`usage: procedures.mjs DIRECTORY [--quick] [--row NAME]... [--baseline PROGRAM] [--module FILE] [--packaged]\n` +
    `rows: ${Object.keys(ROWS).join(", ")}`);
  process.exit(2);
}
process.setMaxListeners(0); // each server adds one
rmSync(directory, { recursive: true, force: true });
console.log(`${MEASURED}; ${KEYS} keys; ${CONNECTIONS} clients; ${PAIRS} pairs of ${SECONDS} s\n`);
console.log("| row | measurement | median | middle half | from | target |\n|---|---|---|---|---|---|");
for (const name of chosen ?? Object.keys(ROWS)) {
  for await (const cells of ROWS[name]()) console.log(`| ${name} | ${[...cells, ""].slice(0, 5).join(" | ")} |`);
  await close();
}
