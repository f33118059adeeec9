// Measures what the scrub costs the clients of three nodes: node bench/scrub.mjs [--quick] [DIRECTORY]
//
// The nodes are restarted for each run, with a scrub that begins at once or with none. The scrub has its usual rate, and the
// data is large enough to keep it reading until the run ends. A run in which it did not is an error.
import { readdirSync, readFileSync } from "node:fs";
import { dirname } from "node:path";
import { Nodes, pause, PROGRAM, run } from "./nodes.mjs";
import { measurePairs } from "./pairs.mjs";

const quick = process.argv.includes("--quick");
const directory = `${process.argv.slice(2).find((word) => !word.startsWith("--")) ?? "build/bench"}/scrub`;
const [KEYS, PAIRS, SECONDS] = quick ? [150000, 1, 0.3] : [400000, 7, 2];
const TARGET = 0.97;
const BEGIN_MS = 2200; // a scrub that is due after a second has begun by then
const NAMES = ["n1", "n2", "n3"];
const nodes = new Nodes(directory, ["--scripts", "bench/tables", "--log-level", "error"]);

/** @param {boolean} scrubs */
async function restart(scrubs) {
  await Promise.all([...nodes.running.values()].map((node) => node.stop()));
  for (const name of NAMES) await nodes.start(name, { options: ["--scrub-every-s", scrubs ? "1" : "0"] });
  return (await Promise.all([nodes.settled(), pause(BEGIN_MS)]))[0];
}

/** Requests per second. @param {string} name @param {...string} options */
async function load(name, ...options) {
  const { stdout } = await run(`${dirname(PROGRAM)}/bench/load`, ["--protocol", "line", "--keys", String(KEYS),
    "--port", String(nodes.get(name).line), ...options]);
  return Number(JSON.parse(stdout).per_second);
}

/** Nanoseconds of the processor that a node's threads for scrubs and comparisons have used. @param {string} name */
function scrubNs(name) {
  const tasks = `/proc/${nodes.get(name).pid}/task`;
  /** @param {string} task */
  const usedNs = (task) => {
    try {
      return /^pl-(scrub|digest)/.test(readFileSync(`${tasks}/${task}/comm`, "latin1"))
        ? parseInt(readFileSync(`${tasks}/${task}/schedstat`, "latin1")) : 0;
    } catch {
      return 0; // the thread has ended
    }
  };
  return readdirSync(tasks).reduce((sum, task) => sum + usedNs(task), 0);
}

/** A scrub that has ended pauses before the next one. @param {number[]} before scrubNs() of each node */
async function checkThatAllRead(before) {
  for (const [i, name] of NAMES.entries()) {
    const stats = await nodes.ask(name, "STATS");
    if (scrubNs(name) <= before[i] || stats.uptime_ms - stats.scrub_age_ms > BEGIN_MS)
      throw new Error(`${name} did not scrub during the whole run`);
  }
}

/** The rates of gets, with the scrub and without. @type {number[][]} */
const gets = [[], []];

/** Measures gets too, because a restart takes as long as a run. @param {number} which 0: with the scrub */
async function measurePuts(which) {
  const leader = await restart(which === 0);
  const before = NAMES.map(scrubNs);
  const options = ["--pipeline", "16", "--seconds", String(SECONDS), "--warmup", "0.3"];
  gets[which].push(await load(leader, "--operation", "get", ...options));
  const puts = await load(leader, "--operation", "put", ...options);
  if (which === 0) await checkThatAllRead(before);
  return puts;
}

try {
  await load(await restart(false), "--load", "--operation", "put", "--pipeline", "64");
  const results = {
    put: await measurePairs(PAIRS, measurePuts),
    get: await measurePairs(PAIRS, async (which) => Number(gets[which].shift())),
  };
  console.log(`requests per second at the leader of three nodes, 64 x 16; medians of ${PAIRS} pairs`);
  for (const [operation, { medians, ratio, low, high }] of Object.entries(results)) {
    console.log(`${operation}: ${medians[0].toFixed(0)} with the scrub, ${medians[1].toFixed(0)} without; ratio ${ratio.toFixed(3)}` +
      ` (quartiles ${low.toFixed(3)} and ${high.toFixed(3)})   ${ratio >= TARGET ? "reached" : "NOT REACHED"}: ${TARGET}`);
  }
} finally {
  await nodes.remove();
}
