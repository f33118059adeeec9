// Clusters that grow, or some of whose parts are slow: node tests/disturbed/cases.mjs SURROUNDINGS DIRECTORY [WORD...]
//
// With words, only cases whose names have one of them run. The last line is "N passed, N failed".
import assert from "node:assert/strict";
import { joinThroughKills, joinUnderFullLoad } from "../../bench/joining.mjs";
import { pause, until } from "../../bench/support/nodes.mjs";
import { Writers } from "../../bench/support/writers.mjs";
import { proxy } from "./proxy.mjs";
import { Surrounded } from "./surrounded.mjs";

const [library, ...only] = process.argv.slice(2);
const place = process.env.TMPDIR ?? "/tmp";
const NAMES = ["n1", "n2", "n3"];
const MIB = 1 << 20;
const MINUTE_MS = 60000;
const done = { passed: 0, failed: 0 };

/**
 * @param {string} name
 * @param {(nodes: Surrounded) => Promise<string>} body says what it has seen
 * @param {string[]} options of `serve`
 */
async function test(name, body, options = ["--scripts", "bench/tables"]) {
  if (only.length > 0 && !only.some((word) => name.includes(word))) return;
  const nodes = new Surrounded(library, `${place}/${name.replace(/\W+/g, "-")}`, ["--log-level", "error", ...options]);
  const begun = performance.now();
  const [outcome, said] = await body(nodes).then((seen) => ["passed", seen], (error) => ["failed", error.stack]);
  done[outcome]++;
  await nodes.remove();
  console.log(`${name}: ${outcome} in ${((performance.now() - begun) / 1000).toFixed(0)} s: ${said}`);
}

/** Three nodes that vote: their names, the leader's first. @param {Surrounded} nodes */
async function found(nodes) {
  for (const name of NAMES) if (!nodes.running.has(name)) await nodes.start(name);
  const leader = await nodes.settled();
  return [leader, ...NAMES.filter((name) => name !== leader)];
}

/** Each changes its item. @param {number} i */
const put = (i) => `PUT Bench {"K":"k${i % 20000}","V":"${String(i).padStart(4000, "v")}"}`;

/** Latencies are left to the bench. @param {import("../../bench/joining.mjs").Figure[]} figures */
function allReached(figures) {
  const said = figures.map(({ text }) => `\n${text}`).join("");
  assert(figures.every(({ reached, isLatency }) => reached || isLatency), said);
  return said;
}

// --- disks ------------------------------------------------------------------------------------------------------------

/** In bytes of the log: what the leader has, and the follower has not applied. @param {Surrounded} nodes */
async function slowFollower(nodes) {
  const [leader, slow] = await found(nodes);
  for (const name of NAMES) nodes.set(name, "diskMbPerSecond", name === slow ? 50 : 100);
  const writers = new Writers(nodes, { at: [leader], count: 64, inFlight: 4, request: put });
  /** Where the leader's journal ended before it had applied more than an entry. */
  const marks = [{ end: 0, applied: 0 }];
  let most = 0;
  await until("500 MiB are written", async () => {
    const { applied } = await nodes.row(slow);
    const written = (await nodes.ask(leader, "STATS")).journal_end;
    marks.push({ end: written, applied: (await nodes.row(leader)).applied });
    most = Math.max(most, written - (marks.findLast((mark) => mark.applied <= applied)?.end ?? 0));
    return written >= 500 * MIB;
  });
  assert.deepEqual((await writers.end()).errors, []);
  const said = `${(most / MIB).toFixed(0)} MiB behind at most`;
  assert(most <= 64 * MIB, said);
  return said;
}

/** @param {Surrounded} nodes */
async function hangingDisk(nodes) {
  const [leader, other] = await found(nodes);
  const writers = new Writers(nodes, { at: NAMES, count: 6, restMs: 50, request: put });
  await pause(1000);
  nodes.set(leader, "diskHangs", 1);
  await pause(20000);
  await until("another node takes writes", () => nodes.ask(other, put(0)).then(() => true, () => false));
  nodes.set(leader, "diskHangs", 0);
  const { longestPauseMs } = await writers.end();
  assert.notEqual(await nodes.settled(), leader);
  return `nothing was written for ${longestPauseMs.toFixed(0)} ms`;
}

/** Slower than the time after which a single slow leader hands over. @param {Surrounded} nodes */
async function slowElection(nodes) {
  const [leader, other] = await found(nodes);
  for (const name of NAMES) nodes.set(name, "syncUs", 2e6);
  await nodes.kill(leader);
  await until("another node takes writes", () => nodes.ask(other, put(0)).then(() => true, () => false));
  const { term } = await nodes.ask(other, "STATS");
  for (let i = 1; i <= 3; i++) await nodes.ask(other, put(i));
  assert.equal((await nodes.ask(other, "STATS")).term, term);
  return `elected in term ${term}`;
}

// --- no needless election ---------------------------------------------------------------------------------------------

/**
 * Returns how many writes were acknowledged.
 * @param {Surrounded} nodes
 * @param {import("../../bench/support/writers.mjs").Load} load
 */
async function keepLeaderForAMinute(nodes, load) {
  const terms = () => Promise.all(NAMES.map(async (name) => (await nodes.ask(name, "STATS")).term));
  const before = await terms();
  const writers = new Writers(nodes, load);
  await pause(MINUTE_MS);
  const { count, errors } = await writers.end();
  assert.deepEqual(errors, []);
  assert(before.every((term) => term > 0));
  assert.deepEqual(await terms(), before);
  return count;
}

/** @param {Surrounded} nodes */
async function longScripts(nodes) {
  const [leader] = await found(nodes);
  const trialSteps = 4e6;
  let fastestMs = Infinity;
  for (let i = 0; i < 10; i++) {
    const begun = performance.now();
    await nodes.ask(leader, `PUT Busy {"K":"k","Steps":${trialSteps}}`);
    fastestMs = Math.min(fastestMs, performance.now() - begun);
  }
  const steps = Math.round(trialSteps * 110 / fastestMs); // a trial also takes its way there and back
  return `${await keepLeaderForAMinute(nodes, { at: [leader], count: 64, request: (i) => `PUT Busy {"K":"k${i}","Steps":${steps}}` })} writes`;
}

/** Between the founder, which leads, and n2, whichever of them dials. @param {Surrounded} nodes */
async function lossyLink(nodes) {
  let [loss, pieces] = [0, 0];
  const lossOfNextPiece = () => {
    pieces++;
    return loss;
  };
  for (const [from, to] of [["n1", "n2"], ["n2", "n1"]]) {
    const port = await nodes.peerPort(to);
    nodes.set(from, "detour", Uint16Array.of(port, await proxy(port, lossOfNextPiece)));
  }
  assert.equal((await found(nodes))[0], "n1");
  [loss, pieces] = [0.2, 0];
  const count = await keepLeaderForAMinute(nodes, { at: ["n1"], count: 4, restMs: 40, request: put });
  assert(pieces > 100, "the link does not lead through the proxy");
  return `${count} writes`;
}

// --- all of them ------------------------------------------------------------------------------------------------------

await test("two nodes join while both ends are killed", (nodes) => joinThroughKills(nodes, 200).then(allReached));
await test("a node joins under full load", (nodes) => joinUnderFullLoad(nodes).then(allReached));
await test("a follower whose disk has half the speed is never more than 64 MiB behind", slowFollower);
// These wait more than they compute, but for one thread of Lua.
await Promise.all([
  test("64 clients whose writes run 100 ms of Lua keep their leader", longScripts,
    ["--scripts", "tests/disturbed/tables", "--script-time-ms", "30000"]),
  test("a link that loses a fifth of its packets brings no election", lossyLink),
  test("writes go on while the leader's disk hangs", hangingDisk),
  test("a leader is elected and stays when every sync takes 2 s", slowElection),
]);

console.log(`${done.passed} passed, ${done.failed} failed`);
process.exit(done.failed > 0 ? 1 : 0);
