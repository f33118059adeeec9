// Measures what the scrub costs the clients of three nodes, or of a single server: node bench/scrub.mjs [--quick] [--single] [DIRECTORY]
//
// The nodes scrub at the usual rate for some seconds, rest for as long, and begin again. Short runs of load follow each other all
// the time. A pair is the runs of one scrub and those of the rest before it, so both meet the same processes and nearly the same machine.
import { readdirSync, readFileSync } from "node:fs";
import { dirname } from "node:path";
import { Nodes, PROGRAM, run } from "./support/nodes.mjs";
import { measurePairs } from "./support/pairs.mjs";

/** @typedef {{ rate: number, share: number }} Run requests a second, and the scrub's share of a core on all nodes together */

const quick = process.argv.includes("--quick");
const isSingle = process.argv.includes("--single");
const directory = `${process.argv.slice(2).find((word) => !word.startsWith("--")) ?? "build/bench"}/scrub`;
// A scrub must last for several runs. A single server compares no replicas, so it needs more items for that.
const [KEYS, REST_S, PAIRS] = [isSingle ? 100000 : 40000, 3, quick ? 1 : 31];
const TARGET = 0.97;
const LOOK_MS = 1000; // a scrub that is due begins within this time
const CYCLE_MS_MAX = 60000;
const NAMES = isSingle ? ["n1"] : ["n1", "n2", "n3"];
const nodes = new Nodes(directory, ["--scripts", "bench/tables", "--log-level", "error", "--scrub-every-s", String(REST_S)]);

/** @param {number[]} numbers */
const mean = (numbers) => numbers.reduce((a, b) => a + b, 0) / numbers.length;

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

/** @param {string} leader @param {string} operation @returns {Promise<Run>} */
async function runOnce(leader, operation) {
  const usedNs = () => NAMES.reduce((sum, name) => sum + scrubNs(name), 0);
  const [before, begunMs] = [usedNs(), performance.now()];
  const rate = await load(leader, "--operation", operation, "--pipeline", "16", "--seconds", "0.3", "--warmup", "0.03");
  return { rate, share: (usedNs() - before) / 1e6 / (performance.now() - begunMs) };
}

/**
 * The runs during one rest, and those during the scrub that follows. A run that may have seen a part of both is left out.
 * @param {string} leader @param {string} operation
 * @returns {Promise<Run[]>} the means, with the scrub and without
 */
async function runCycle(leader, operation) {
  const readAgeMs = async () => Number((await nodes.ask(leader, "STATS")).scrub_age_ms);
  /** @type {Run[][]} */
  const runs = [[], []];
  for (let beforeMs = await readAgeMs(), afterMs; ; beforeMs = afterMs) {
    const next = await runOnce(leader, operation);
    if ((afterMs = await readAgeMs()) < beforeMs) break;
    if (afterMs > CYCLE_MS_MAX) throw new Error("the scrub does not end");
    if (beforeMs > 1000 * REST_S + LOOK_MS) runs[0].push(next);
    if (afterMs < 1000 * REST_S) runs[1].push(next);
  }
  return runs.map((each) => ({ rate: mean(each.map(({ rate }) => rate)), share: mean(each.map(({ share }) => share)) }));
}

/** @param {string} leader @param {string} operation */
async function compare(leader, operation) {
  /** @type {Run[][]} */
  const phases = [[], []];
  await runCycle(leader, operation); // until a rest begins
  while (phases[0].length < PAIRS) (await runCycle(leader, operation)).forEach((phase, which) => phases[which].push(phase));
  const [percent, restPercent] = phases.map((each) => 100 * mean(each.map(({ share }) => share)));
  if (!(percent > 2 * restPercent)) throw new Error(`the scrub took ${percent} % of a core, and the rests ${restPercent} %`);
  const { medians, ratio, low, high } = await measurePairs(PAIRS, async (which) => Number(phases[which].shift()?.rate));
  console.log(`${operation}: ${medians[0].toFixed(0)} with the scrub, which takes ${percent.toFixed(1)} % of a core, and ` +
    `${medians[1].toFixed(0)} without; ratio ${ratio.toFixed(3)} (quartiles ${low.toFixed(3)} and ${high.toFixed(3)})   ` +
    `${ratio >= TARGET ? "reached" : "NOT REACHED"}: ${TARGET}`);
}

try {
  for (const name of NAMES) await nodes.start(name, { options: isSingle ? ["--peer", "off"] : [] });
  const leader = isSingle ? "n1" : await nodes.settled();
  await load(leader, "--load", "--operation", "put", "--pipeline", "64");
  console.log(`requests per second at ${isSingle ? "a single server" : "the leader of three nodes"}, 64 x 16; medians of ${PAIRS} pairs`);
  for (const operation of ["get", "put"]) await compare(leader, operation);
} finally {
  await nodes.remove();
}
