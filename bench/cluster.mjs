// Measures three nodes on this machine beside one, all of this build: node bench/cluster.mjs [--quick] [DIRECTORY]
//
// Short runs at the one node, at the leader and at all three nodes take turns, so that whatever slows down the disk or the
// processors meets each. Then the nodes rest, and at last the leader is lost again and again.
import { dirname } from "node:path";
import { cpuSeconds, Nodes, pause, PROGRAM, run, until } from "./support/nodes.mjs";
import { cellsOf, printHead, printRow, spread, verdict } from "./support/pairs.mjs";
import { median, startServer } from "./support/server.mjs";
import { Writers } from "./support/writers.mjs";

/** @typedef {"alone" | "leader" | "spread" | "follower"} Place where the clients are */

const quick = process.argv.includes("--quick");
const directory = `${process.argv.slice(2).find((word) => !word.startsWith("--")) ?? "build/bench"}/cluster`;
const [KEYS, ROUNDS, SECONDS, IDLE_SECONDS, FAILOVERS] = quick ? [20000, 1, 0.2, 1, 1] : [200000, 5, 1, 3, 7];
const OPTIONS = ["--scripts", "bench/tables", "--log-level", "error"];
const nodes = new Nodes(directory, OPTIONS);
const NAMES = ["n1", "n2", "n3"];
const alone = await startServer([PROGRAM], ["--data", `${directory}/alone`, ...OPTIONS]);

// --- rates ------------------------------------------------------------------------------------------------------------

/** One run. @param {Place} place @param {...string} options */
async function load(place, ...options) {
  const leader = await nodes.settled();
  const names = { leader: [leader], spread: NAMES, follower: NAMES.filter((name) => name !== leader).slice(1) };
  const servers = place === "alone" ? [alone] : names[place].map((name) => nodes.get(name));
  const { stdout } = await run(`${dirname(PROGRAM)}/bench/load`, ["--protocol", "line", "--keys", String(KEYS),
    ...servers.flatMap(({ line }) => ["--port", String(line)]), ...options]);
  return JSON.parse(stdout);
}

/** The results of each round, by place. @param {Place[]} places @param {...string} options */
async function inTurns(places, ...options) {
  /** @type {Record<string, any>[]} */
  const rounds = Array.from({ length: ROUNDS }, () => ({}));
  for (const [i, round] of rounds.entries())
    for (const place of i % 2 === 0 ? places : [...places].reverse())
      round[place] = await load(place, ...options, "--seconds", String(SECONDS), "--warmup", "0.2");
  return rounds;
}

/**
 * Prints a row for each place of the clients, with the goal for its ratio.
 * @param {string} operation
 * @param {number} pipeline
 * @param {{ leader: number, spread: number }} wanted
 */
async function compare(operation, pipeline, wanted) {
  const rounds = await inTurns(["alone", "leader", "spread"], "--operation", operation, "--pipeline", String(pipeline));
  for (const [place, least] of Object.entries(wanted)) {
    const results = [place, "alone"].map((each) => rounds.map((round) => round[each].per_second));
    const ratio = median(rounds.map((round) => round[place].per_second / round.alone.per_second));
    printRow(operation.replace("-", ", "), pipeline, place === "leader" ? "the leader" : "all nodes", ...cellsOf({ results }),
      verdict(ratio >= least, least));
  }
}

async function loneClient() {
  const rounds = await inTurns(["leader", "follower"], "--operation", "put", "--connections", "1");
  const [direct, forwarded] = ["leader", "follower"].map((place) => rounds.map((round) => round[place].p50_us / 1000));
  printRow("a single client's put", spread(direct, " ms"), spread(forwarded, " ms"),
    verdict(median(forwarded) - median(direct) <= 1, "1 ms more"));
}

// --- at rest ----------------------------------------------------------------------------------------------------------

async function rest() {
  await pause(quick ? 1000 : 10000); // a checkpoint of what was written last
  const leader = await nodes.settled();
  const pids = [leader, NAMES.filter((name) => name !== leader)[0]].map((name) => nodes.get(name).pid);
  /** @type {number[][]} */
  const percents = [[], []];
  for (let round = 0; round < ROUNDS; round++) {
    const before = pids.map((pid) => cpuSeconds(pid));
    await pause(1000 * IDLE_SECONDS);
    pids.forEach((pid, i) => percents[i].push(100 * (cpuSeconds(pid) - before[i]) / IDLE_SECONDS));
  }
  printRow("an idle node's share of a core", ...percents.map((each) => spread(each, " %")),
    verdict(percents.every((each) => median(each) < 1), "1 %"));
}

// --- failover ---------------------------------------------------------------------------------------------------------

/** Send the leader a signal. Returns for how many ms clients of the other nodes got no write done. @param {string} signal */
async function loseLeader(signal) {
  const leader = await nodes.settled();
  const others = NAMES.filter((name) => name !== leader);
  const request = (/** @type {number} */ i) => `PUT Bench {"K":"failover","V":"${i}"}`;
  const writers = new Writers(nodes, { at: others, count: 4, restMs: 2, request });
  await pause(200);
  process.kill(nodes.get(leader).pid, signal);
  await until("another node leads", async () => (await Promise.all(others.map((name) => nodes.row(name)))).some(({ role }) => role === "leader"));
  await pause(200);
  const { longestPauseMs } = await writers.end();
  if (signal === "SIGSTOP") process.kill(nodes.get(leader).pid, "SIGKILL");
  await nodes.get(leader).ended;
  await nodes.start(leader);
  return longestPauseMs;
}

async function failOver() {
  printHead("the leader gets", "pause of writes", "longest");
  for (const signal of ["SIGKILL", "SIGSTOP", "SIGTERM"]) {
    const times = [];
    while (times.length < FAILOVERS) times.push(Math.round(await loseLeader(signal)));
    printRow(`\`${signal}\``, spread(times, " ms"), `${Math.max(...times)} ms`);
  }
}

// --- all of it ---------------------------------------------------------------------------------------------------------

for (const name of NAMES) await nodes.start(name);
for (const place of /** @type {Place[]} */ (["alone", "leader"])) await load(place, "--load", "--operation", "put", "--pipeline", "64");
printHead("operation", "in flight", "clients at", "three nodes", "one node", "ratio", "goal");
for (const pipeline of [1, 16]) await compare("put", pipeline, { leader: 0.45, spread: 0.33 });
for (const pipeline of [1, 16]) await compare("get-consistent", pipeline, { leader: 0.9, spread: 0.45 });
await alone.stop();
printHead("measure", "the leader", "a follower", "goal");
await loneClient();
await rest();
await failOver();
await nodes.remove();
