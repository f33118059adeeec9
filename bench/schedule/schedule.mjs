// Scheduled calls beside a client's calls and BullMQ: node bench/schedule/schedule.mjs DIRECTORY [--quick]
// Every write is synced. bench/schedule/README.md has the method.
import { mkdirSync, rmSync } from "node:fs";
import { parseArgs } from "node:util";
import { generate, installPackages, output, startPerilune, startRedis } from "../support/contenders.mjs";
import { client, cpuSeconds, memory, Nodes, pause, until } from "../support/nodes.mjs";
import { cellsOf, measurePairs, printHead, printRow, rounded, spread, untilIdle, verdict } from "../support/pairs.mjs";
import { startRing } from "../support/rings.mjs";
import { median } from "../support/server.mjs";

/** @typedef {{ port: number, protocol: string }} Target */

const { values: { quick }, positionals: [place] } = parseArgs({ allowPositionals: true, options: { quick: { type: "boolean" } } });
if (!place) throw new Error("usage: schedule.mjs DIRECTORY [--quick]");
const directory = `${place}/schedule`, TABLES = "bench/schedule/tables";
const [PAIRS, CALLS, NOTES, PENDING, IDLE_SECONDS] = quick ? [1, 1000, 20, 10000, 0.2] : [5, 50000, 300, 10000000, 4];
const BATCH = 100, CHAINS = 64, NOTE_EVERY_MS = 7, YEAR_2100 = 4102444800;
const WORK = ["--template", `CALL work {"id":<${CALLS}>}`];

/** Sends the requests at once, and returns what follows the OK of each. @param {Target} target @param {string[]} lines */
async function askAll({ port }, lines) {
  const { ask, close } = client(port);
  const replies = await Promise.all(lines.map(ask)).finally(close);
  return replies.map((reply) => {
    if (!reply.startsWith("OK")) throw new Error(reply);
    return JSON.parse(reply.slice(3) || "null");
  });
}

/** @template T @param {number} count @param {(number: number) => T} make from 1 */
const numbered = (count, make) => Array.from({ length: count }, (_, i) => make(i + 1));

/** @param {Target} target */
const untilAllHaveRun = (target) => until("all calls have run", async () => (await askAll(target, ["DESCRIBE Calls"]))[0].items === 0);

/** The seconds from their moment until all calls have run. @param {Target} target @param {number} leadMs for scheduling them */
async function measureBurst(target, leadMs) {
  const atMs = Date.now() + leadMs;
  await askAll(target, numbered(CALLS / BATCH, (i) => `CALL plan ${JSON.stringify({ first: (i - 1) * BATCH + 1, last: i * BATCH, at: atMs / 1000 })}`));
  if (Date.now() > atMs) throw new Error("the calls were due before all were scheduled");
  await pause(atMs - Date.now());
  await untilAllHaveRun(target);
  return (Date.now() - atMs) / 1000;
}

/** The 99th percentile of how late single calls start, in milliseconds. @param {Target} target */
async function measureDelay(target) {
  const firstMs = Date.now() + 1000;
  await askAll(target, numbered(NOTES, (id) => `CALL plan_note ${JSON.stringify({ id, at: (firstMs + id * NOTE_EVERY_MS) / 1000 })}`));
  await pause(firstMs + NOTES * NOTE_EVERY_MS + 500 - Date.now());
  const notes = await askAll(target, numbered(NOTES, (id) => `DEL Counts {"Id":${-id}} RETURN ALL_OLD`));
  return notes.map((note) => note?.Count ?? Infinity).sort((a, b) => a - b)[Math.ceil(0.99 * NOTES) - 1];
}

/** @template T @param {Target} target @param {() => Promise<T>} measure */
async function besideChains(target, measure) {
  await askAll(target, numbered(CHAINS, (i) => `CALL chain {"id":${CALLS + i}}`));
  const result = await measure();
  await askAll(target, numbered(CHAINS, (i) => `CALL unchain {"id":${CALLS + i}}`));
  return result;
}

/** @param {() => Promise<number>} measure */
async function repeat(measure) {
  const results = [];
  while (results.length < PAIRS) results.push(await measure());
  return results;
}

async function compareOnOneServer() {
  const server = await startPerilune(directory, TABLES), redis = await startRedis(directory);
  const packages = await installPackages("bullmq@6.9.14", "ioredis@6.2.0");
  const rateOfClients = async () => (await generate(server, CALLS, ...WORK, "--seconds", quick ? 0.2 : 1, "--warmup", 0.1)).per_second;
  const fromClient = async () => (await generate(server, CALLS, ...WORK, "--requests", CALLS)).seconds;
  const ofRival = async () => Number(await output(["node", "bench/schedule/rival.mjs", packages, redis.port, CALLS, Date.now() + 2000 + CALLS / 8]));
  await fromClient();

  printHead(`${PAIRS} pairs`, "scheduled", "the other", "ratio", "goal");
  for (const [what, goal, other] of /** @type {const} */ ([["calls of 64 clients", 2, fromClient], ["BullMQ's empty jobs", 0.2, ofRival]])) {
    const pairs = await measurePairs(PAIRS, (which) => (which === 0 ? measureBurst(server, 2000) : other()));
    printRow(`${rounded(CALLS)} calls of one moment, beside ${what}`, ...cellsOf(pairs, " s"), verdict(pairs.ratio <= goal, goal));
  }
  const kept = await measurePairs(PAIRS, (which) => (which === 0 ? besideChains(server, rateOfClients) : rateOfClients()));
  printRow(`clients' calls beside ${CHAINS} endless chains, and alone`, ...cellsOf(kept), verdict(kept.ratio >= 0.4, 0.4));

  printHead("99 % of the calls start within", `${PAIRS} runs`, "goal");
  const idle = await repeat(() => measureDelay(server)), busy = await besideChains(server, () => repeat(() => measureDelay(server)));
  printRow("on an idle server", spread(idle, " ms"), verdict(median(idle) <= 20, "20 ms"));
  printRow(`beside ${CHAINS} endless chains`, spread(busy, " ms"), verdict(median(busy) <= 50, "50 ms"));
  await Promise.all([server.stop(), redis.stop()]);
}

/** Both servers have just started, so the memory of filling does not count. */
async function comparePending() {
  const filled = await startPerilune(`${directory}/pending`, TABLES, undefined, ["--sync", "never"]);
  await generate(filled, PENDING, "--load", "--pipeline", 64, "--connections", 4, "--pattern", `PUT Calls {"Owner":1\x01,"Call":"work/a","Args":{"id":1},"At":${YEAR_2100}}\n`);
  const [{ items }] = await askAll(filled, ["DESCRIBE Calls"]);
  await filled.stop();
  const servers = await Promise.all(["pending", "empty"].map((name) => startPerilune(`${directory}/${name}`, TABLES)));
  await Promise.all(servers.map(untilIdle));
  const used = await measurePairs(PAIRS, async (which) => {
    const before = cpuSeconds(servers[which].pid);
    await pause(1000 * IDLE_SECONDS);
    return 1000 * (cpuSeconds(servers[which].pid) - before) / IDLE_SECONDS;
  });
  const [full, empty] = servers.map(({ pid }) => memory(pid, "RssAnon") / 1e6);
  printHead("an idle server", `with ${rounded(items)} pending calls`, "with none", "goal");
  printRow("CPU time in a second", ...cellsOf(used, " ms").slice(0, 2), verdict(used.medians[0] - used.medians[1] < 0.1, "under 0.1 ms more"));
  printRow("memory", `${rounded(full)} MB`, `${rounded(empty)} MB`, verdict(full - empty < 10, "under 10 MB more"));
  await Promise.all(servers.map((server) => server.stop()));
}

async function measureRing() {
  const nodes = new Nodes(`${directory}/ring`, ["--log-level", "error", "--scripts", TABLES]);
  await startRing(nodes, 6);
  const rates = await repeat(async () => CALLS / await measureBurst({ port: nodes.get("n1").line, protocol: "line" }, 3000 + CALLS / 10));
  console.log(`\nSix nodes run ${spread(rates)} calls a second.`);
  await nodes.remove();
}

rmSync(directory, { recursive: true, force: true });
for (const name of ["pending", "empty"]) mkdirSync(`${directory}/${name}`, { recursive: true });
await compareOnOneServer();
await comparePending();
await measureRing();
rmSync(directory, { recursive: true });
