// What a transaction costs when three nodes become six. README.md has the method.
//
//   node bench/trips/trips.mjs [trips] [pace] [cpu] [--row NAME]... [--runs N] [--run-ms MS] [--delay-ms MS] [--groups N] [--quick] [DIRECTORY]
import { parseArgs } from "node:util";
import { cpuSeconds, pause } from "../support/nodes.mjs";
import { measurePairs, printHead, printRow, rounded, verdict } from "../support/pairs.mjs";
import { median } from "../support/server.mjs";
import { Ring } from "./ring.mjs";
import { range, WORKLOADS } from "./workloads.mjs";

/** @typedef {import("./workloads.mjs").Workload} Workload */

const { values, positionals } = parseArgs({ allowPositionals: true, options: {
  "row": { type: "string", multiple: true }, "runs": { type: "string" }, "run-ms": { type: "string" },
  "delay-ms": { type: "string" }, "groups": { type: "string" }, "quick": { type: "boolean" },
} });
const RUNS = Number(values.runs ?? (values.quick ? 1 : 5)), RUN_MS = Number(values["run-ms"] ?? (values.quick ? 100 : 500));
const DELAY_MS = Number(values["delay-ms"] ?? 12), GROUPS = Number(values.groups ?? 2);
const PARTS = { trips: countTrips, pace: measurePace, cpu: measureCpu };
const directory = `${positionals.find((word) => !(word in PARTS)) ?? "build/bench"}/trips`;
process.setMaxListeners(0); // each server adds one

/** @param {"trips" | "pace" | "cpu"} part */
const rowsOf = (part) => Object.entries(WORKLOADS).filter(([name, workload]) => workload[part] && (values.row?.includes(name) ?? true))
  .map(([name, workload]) => ({ name, workload, target: Number(workload[part]) }));

/**
 * Clients on all nodes, each with one request in flight. Returns the number of successes.
 * @param {Ring} ring @param {Workload} workload @param {number} clients @param {number} ms
 */
async function load(ring, workload, clients, ms) {
  const ends = performance.now() + ms;
  let done = 0;
  await Promise.all(range(clients).map(async (i) => {
    const link = ring.connect(`n${1 + i % ring.nodes.running.size}`);
    while (performance.now() < ends) if (await ring.send(link, workload.next(ring, false))) done++;
    link.close();
  }));
  return done;
}

/** Each node learns from a procedure's first calls what it reads. @param {Ring} ring @param {Workload} workload @param {Iterable<string>} names */
async function warmUp(ring, workload, names = ring.nodes.running.keys()) {
  await ring.delay(0);
  await Promise.all([...names].map(async (name) => {
    const link = ring.connect(name);
    for (let i = 0; i < 12; i++) await ring.send(link, workload.next(ring, false));
    link.close();
  }));
}

/** The milliseconds that the delay adds to one request. @param {Ring} ring @param {Workload} workload */
async function addedMs(ring, workload, pairs = RUNS) {
  const link = ring.connect(ring.follower);
  const { medians: [delayed, direct] } = await measurePairs(pairs, async (which) => {
    await ring.delay(which === 0 ? DELAY_MS : 0);
    const request = workload.next(ring, true), began = performance.now();
    const ms = await ring.send(link, request) ? performance.now() - began : Infinity;
    if (which === 0) await pause(4 * DELAY_MS); // what follows the reply must not delay the next request
    return ms;
  });
  link.close();
  return delayed - direct;
}

/**
 * A consistent get takes one round trip to the leader, and one for its confirmation. A slow one must not make the others look short.
 * @param {Ring} ring
 */
async function oneTripMs(ring) {
  const ms = await addedMs(ring, { next: () => ({ line: 'GET Items {"Id":1} CONSISTENT' }) }, 9) / 2;
  if (ms < DELAY_MS) throw new Error("the nodes do not use the delayed links");
  return Math.min(ms, 2 * DELAY_MS + 2);
}

/** @param {Ring} ring */
async function countTrips(ring) {
  const tripMs = await oneTripMs(ring);
  printHead("request", `round trips with ${GROUPS} groups`, "target");
  for (const { name, workload, target } of rowsOf("trips")) {
    await warmUp(ring, workload, [ring.follower]);
    const trips = await addedMs(ring, workload) / tripMs, most = GROUPS > 2 ? target + 1 : target;
    printRow(name, trips.toFixed(1), verdict(Math.round(trips) <= most, `at most ${most}`));
  }
}

/** @param {Ring} ring */
async function measurePace(ring) {
  const tripMs = await oneTripMs(ring);
  printHead("request", "calls of 32 clients in each round trip", "target");
  for (const { name, workload, target } of rowsOf("pace")) {
    const paces = [];
    await warmUp(ring, workload);
    await ring.delay(DELAY_MS);
    while (paces.length < RUNS) {
      const began = performance.now();
      paces.push(await load(ring, workload, 32, 2 * RUN_MS) * tripMs / (performance.now() - began));
    }
    printRow(name, median(paces).toFixed(1), verdict(median(paces) >= target, `at least ${target}`));
  }
}

/** @param {Ring} six */
async function measureCpu(six) {
  const rings = [six, await Ring.open(`${directory}-three`, 3, 1)];
  printHead("request", "µs on the busiest of 6 nodes", "of 3 nodes", "ratio", "target");
  for (const { name, workload, target } of rowsOf("cpu")) {
    for (const ring of rings) await warmUp(ring, workload);
    const { medians, ratio } = await measurePairs(RUNS, async (which) => {
      const pids = [...rings[which].nodes.running.values()].map(({ pid }) => pid), before = pids.map((pid) => cpuSeconds(pid));
      const done = await load(rings[which], workload, 96, RUN_MS);
      return Math.max(...pids.map((pid, i) => cpuSeconds(pid) - before[i])) * 1e6 / done;
    });
    printRow(name, ...medians.map(rounded), rounded(ratio), verdict(ratio <= target, `at most ${target}`));
  }
  await rings[1].checkAndClose();
}

if (!(RUNS >= 1 && RUN_MS > 0 && DELAY_MS > 0 && DELAY_MS <= 100 && GROUPS >= 2 && GROUPS <= 5) || values.row?.some((name) => !(name in WORKLOADS)))
  throw new Error(`expected positive numbers, a delay of at most 100 ms (for the elections), 2 to 5 groups, and rows among ${Object.keys(WORKLOADS).join(", ")}`);
const ring = await Ring.open(directory, 6, GROUPS);
for (const [name, part] of Object.entries(PARTS)) {
  if (positionals.includes(name) || !positionals.some((word) => word in PARTS)) await part(ring);
}
await ring.checkAndClose();
console.log(`\nAll results and totals are right. The six nodes refused ${ring.refused} requests.`);
