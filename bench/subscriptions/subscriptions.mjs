// Live reads on six nodes, through the JavaScript client: node bench/subscriptions/subscriptions.mjs DIRECTORY [--quick]
import assert from "node:assert/strict";
import { parseArgs } from "node:util";
import { connect } from "../../clients/javascript/src/client.js";
import { client, cpuSeconds, memory, Nodes, pause, until } from "../support/nodes.mjs";
import { rounded, verdict } from "../support/pairs.mjs";
import { launch, median } from "../support/server.mjs";

const { values, positionals: [place] } = parseArgs({ allowPositionals: true, options: { quick: { type: "boolean" } } });
if (!place) throw new Error("usage: subscriptions.mjs DIRECTORY [--quick]");
const [CHANGES, SUBSCRIBERS, IDLE_S] = values.quick ? [5, 200, 2] : [41, 10000, 50]; // 50 s are two of the client's waits
const NAMES = ["n1", "n2", "n3", "n4", "n5", "n6"], PROCESSES = 10, GAP_MS = 500;
const nodes = new Nodes(`${place}/subscriptions`, ["--ring", "--groups", "1", "--partitions", "16", "--scripts", "bench/subscriptions",
  "--io-threads", "1", "--election-timeout-ms", "3000", "--log-level", "error"]);
let serial = 0;
process.setMaxListeners(0); // each child process has one

/** @param {number[]} numbers */
const sum = (numbers) => numbers.reduce((a, b) => a + b, 0);
/** @param {(pid: number) => number} measure */
const ofAllNodes = (measure) => sum(NAMES.map((name) => measure(nodes.get(name).pid)));
/** @param {number} turn */
const endpointOf = (turn) => `http://127.0.0.1:${nodes.get(NAMES[turn % NAMES.length]).http}`;

/** Starts the ring, and returns a day whose group has another leader than the room's. */
async function prepare() {
  /** @type {{ balanced?: boolean, groups: { group: string, leader: string }[] }} */
  let ring = { groups: [] };
  for (const name of NAMES) await nodes.start(name, { options: ["--name", name, ...(name === "n1" ? ["--bootstrap-expect", "1"] : [])] });
  await until("the ring is in balance", async () => {
    ring = await nodes.ask("n1", "RING").catch(() => ring);
    return ring.balanced && ring.groups.length === NAMES.length;
  }, 400000);
  await nodes.ask("n1", "RING PAUSE");
  await nodes.ask("n1", 'PUT Rooms {"Id":"room","N":0}');
  /** @param {string} id */
  async function leaderOf(id) {
    const { group } = await nodes.ask("n1", `RING WHERE Rooms {"Id":"${id}","N":0}`);
    return ring.groups.find((row) => row.group === group)?.leader;
  }
  for (let i = 0; i < 1000; i++) if (await leaderOf(`day${i}`) !== await leaderOf("room")) return `day${i}`;
  throw new Error("one node leads all groups");
}

/** Each of these counters stands for the start of a run. */
async function countRuns(counters = ["calls", "wakeups", "conflicts", "abandoned_runs", "scouting_runs"]) {
  const all = await Promise.all(NAMES.map((name) => nodes.ask(name, "STATS")));
  return sum(all.flatMap(({ procedures }) => counters.map((name) => procedures?.[name] ?? 0)));
}

/** @param {(process: number) => string} dayOf */
function startSubscribers(dayOf) {
  const results = Array(PROCESSES).fill(-1);
  const children = results.map((_, i) => launch([process.execPath, "bench/subscriptions/subscribers.mjs", `${SUBSCRIBERS / PROCESSES}`, dayOf(i), endpointOf(i)]));
  children.forEach(({ lines }, i) => lines.on("line", (line) => (results[i] = Number(line))));
  return {
    /** @param {number} wanted */
    untilAllHave: (wanted) => until(`all subscribers have ${wanted}`, async () => results.every((result) => result === wanted), 400000),
    stop: () => Promise.all(children.map((child) => child.stop())),
  };
}

/** Returns the milliseconds from sending each put until its result has arrived. @param {string} day @param {() => Promise<unknown>} arrival */
async function change(day, arrival) {
  const { ask, close } = client(nodes.get("n1").line), times = [];
  for (let i = 0; i < CHANGES; i++) {
    const begun = performance.now(), reply = ask(`PUT Rooms {"Id":"${day}","N":${++serial}}`).then((line) => assert.equal(line, "OK"));
    await arrival();
    times.push(performance.now() - begun);
    await Promise.all([reply, pause(Math.max(GAP_MS - times[i], 0))]);
  }
  close();
  return times;
}

/** @param {string} day */
async function measureLatency(day) {
  const subscription = connect({ endpoints: endpointOf(NAMES.length - 1) }).subscribe("day", { day }, { signal: AbortSignal.timeout(400000) });
  await subscription.next();
  await pause(GAP_MS);
  const times = await change(day, async () => assert.equal((await subscription.next()).value, serial));
  subscription.close();
  console.log(`from a put to its subscriber: median ${rounded(median(times))} ms, at most ${rounded(Math.max(...times))} ms; ${verdict(median(times) <= 20, "20 ms")}`);
}

/** @param {string} day */
async function measureSharing(day) {
  const { untilAllHave, stop } = startSubscribers(() => day);
  await untilAllHave(serial);
  await pause(GAP_MS);
  const before = await countRuns(), scoutingBefore = await countRuns(["scouting_runs"]);
  await change(day, () => untilAllHave(serial));
  const runs = (await countRuns() - before) / CHANGES, scouting = (await countRuns(["scouting_runs"]) - scoutingBefore) / CHANGES;
  await stop();
  console.log(`${SUBSCRIBERS} subscribers of one result in ${PROCESSES} processes: ${rounded(runs)} runs for a change, ` +
    `of which ${rounded(scouting)} only scout for reads of other groups; ${verdict(runs <= 30, 30)}`);
}

async function costsAtRest() {
  const runs = await countRuns(), cpuS = ofAllNodes(cpuSeconds);
  await pause(IDLE_S * 1000);
  const percent = (ofAllNodes(cpuSeconds) - cpuS) * 100 / IDLE_S, mb = ofAllNodes((pid) => memory(pid, "RssAnon")) / 1e6;
  return `${rounded(mb)} MB, ${rounded(percent)}% of a core, ${rounded((await countRuns() - runs) / IDLE_S)} runs a second`;
}

async function measureIdle() {
  console.log(`all nodes together, without subscriptions: ${await costsAtRest()}`);
  const { untilAllHave, stop } = startSubscribers((i) => `idle${i}-#`);
  await untilAllHave(0);
  console.log(`with ${SUBSCRIBERS} different idle subscriptions: ${await costsAtRest()}`);
  await stop();
}

const day = await prepare();
await measureLatency(day);
await measureSharing(day);
await measureIdle();
await nodes.remove();
