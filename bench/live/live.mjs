// Calls that wait, and indexes with `from`: node bench/live/live.mjs DIRECTORY [--quick] [--pairs N] [--calls N]
import assert from "node:assert/strict";
import { mkdirSync, rmSync } from "node:fs";
import { connect } from "node:net";
import { createInterface } from "node:readline";
import { parseArgs } from "node:util";
import { load, startPerilune, startRedis } from "../support/contenders.mjs";
import { client, cpuSeconds, memory, pause, until } from "../support/nodes.mjs";
import { cellsOf, measurePairs, printHead, printRow, rounded, untilIdle, verdict } from "../support/pairs.mjs";
import { median } from "../support/server.mjs";

/** @typedef {import("../support/contenders.mjs").Contender} Contender */

const { values, positionals: [place] } = parseArgs({ allowPositionals: true,
  options: { quick: { type: "boolean" }, pairs: { type: "string" }, calls: { type: "string" } } });
if (!place) throw new Error("usage: live.mjs DIRECTORY [--quick] [--pairs N] [--calls N]");
const directory = `${place}/live`;
const PAIRS = Number(values.pairs ?? (values.quick ? 1 : 11)), CALLS = Number(values.calls ?? (values.quick ? 500 : 10000));
const [STEPS, SECONDS, KEYS] = values.quick ? [20, 0.1, 1000] : [150, 0.5, 100000];
const WAIT = "WAIT 600000", CALLS_PER_CONNECTION = 20;
let serial = 0;

/** @param {Contender} server @param {(line: string) => void} hear */
function listen({ port }, hear) {
  const socket = connect(port, "127.0.0.1").setNoDelay(true);
  createInterface({ input: socket }).on("line", hear);
  return socket;
}

/** @param {Contender} server @param {number} count */
async function untilParked({ port }, count) {
  const { ask, close } = client(port);
  await until(`${count} calls wait`, async () => JSON.parse((await ask("STATS")).slice(3)).procedures?.waiting === count);
  close();
}

/** The server's CPU time for one step, in microseconds. @param {Contender} server @param {() => Promise<unknown>} step */
async function costOf(server, step) {
  await untilIdle(server);
  const before = cpuSeconds(server.pid);
  for (let i = 0; i < STEPS; i++) await step();
  return (cpuSeconds(server.pid) - before) * 1e6 / STEPS;
}

/** The median time from a write to its waiter's answer, in microseconds. @param {Contender} server */
async function measureLatency(server) {
  let onAnswer = () => {};
  const isRedis = server.protocol === "resp", times = [];
  const waiter = listen(server, (line) => (line.includes("hello") ? onAnswer() : assert.doesNotMatch(line, /^-?ERR/)));
  const writer = listen(server, (line) => assert.doesNotMatch(line, /^-?ERR/));
  for (let i = 0; i < STEPS; i++) {
    const after = serial++, answered = new Promise((resolve) => (onAnswer = () => resolve(performance.now())));
    waiter.write(isRedis ? `XREAD BLOCK 0 STREAMS chat ${after}\n` : `CALL follow {"q":"chat","after":${after}} ${WAIT}\n`);
    await pause(2);
    const begun = performance.now();
    writer.write(isRedis ? `XADD chat ${serial} Text hello\n` : `PUT Jobs {"Q":"chat","N":${serial},"Text":"hello"}\n`);
    times.push((await answered - begun) * 1000);
  }
  for (const socket of [waiter, writer]) socket.destroy();
  return median(times);
}

/** Workers that lease have equal arguments, and the others have names. @param {Contender} server @param {string} procedure @param {number} count */
async function measureJob(server, procedure, count) {
  let onAnswer = () => {};
  const { ask, close } = client(server.port), queue = `queue${serial++}`;
  const call = () => workers.write(`#w CALL ${procedure} {"q":"${queue}","name":${procedure === "lease" ? 0 : serial++}} ${WAIT}\n`);
  const workers = listen(server, (line) => (assert.match(line, /^#w OK \d/), onAnswer()));
  for (let i = 0; i < count; i++) call();
  await untilParked(server, count);
  const cost = await costOf(server, async () => {
    const key = `"Q":"${queue}","N":${serial++}`;
    await Promise.all([new Promise((resolve) => (onAnswer = () => resolve(0))), ask(`PUT Jobs {${key},"Due":1}`)]);
    if (procedure === "lease") await ask(`DEL Jobs {${key}}`);
    call();
  });
  workers.destroy();
  close();
  await untilParked(server, 0);
  return cost;
}

/** Each call waits on a key of its own. Returns what ends them. @param {Contender} server */
async function parkCalls(server) {
  const sockets = Array.from({ length: Math.ceil(CALLS / CALLS_PER_CONNECTION) }, () => listen(server, assert.fail));
  for (let i = 0; i < CALLS; i++) sockets[i % sockets.length].write(`#w CALL follow {"q":"idle${i}","after":0} ${WAIT}\n`);
  await untilParked(server, CALLS);
  return () => {
    for (const socket of sockets) socket.destroy();
    return untilParked(server, 0);
  };
}

/** @param {Contender} server @param {boolean} hasCalls */
async function measurePuts(server, hasCalls) {
  const end = hasCalls ? await parkCalls(server) : undefined;
  await untilIdle(server);
  const rate = await load(server, KEYS, "--operation", "put", "--pipeline", 16, "--seconds", SECONDS, "--warmup", SECONDS / 10);
  await end?.();
  return rate;
}

/** @param {Contender} server @param {string} table */
async function measureAdd(server, table) {
  const { ask, close } = client(server.port);
  const Body = Array.from({ length: 6400 }, (_, i) => `word${100 + i % 900}`).join(" ");
  assert.equal(await ask(`PUT ${table} ${JSON.stringify({ K: "text", Body })}`), "OK");
  return costOf(server, async () => assert.equal(await ask(`UPDATE ${table} {"K":"text"} ADD Views 1`), "OK")).finally(close);
}

/** @param {string} what @param {string} unit @param {number} goal a ratio: the least if it is under 1, else the most @param {(which: number) => Promise<number>} measure */
async function compare(what, unit, goal, measure) {
  const pairs = await measurePairs(PAIRS, measure);
  printRow(what, ...cellsOf(pairs, unit), verdict(goal < 1 ? pairs.ratio >= goal : pairs.ratio <= goal, goal));
}

rmSync(directory, { recursive: true, force: true });
mkdirSync(directory, { recursive: true });
const servers = [await startPerilune(directory, "bench/live"), await startRedis(directory)], [perilune] = servers;

await untilIdle(perilune);
const emptyBytes = memory(perilune.pid, "RssAnon"), endCalls = await parkCalls(perilune);
const usedMb = (memory(perilune.pid, "RssAnon") - emptyBytes) / 1e6;
console.log(`${CALLS} parked calls, ${CALLS_PER_CONNECTION} on each connection, take ${rounded(usedMb)} MB; ${verdict(usedMb < CALLS / 100, `${CALLS / 100} MB`)}`);
await endCalls();

printHead(`${PAIRS} pairs`, "first", "second", "ratio", "goal");
await compare("from a put to its waiter's answer: Perilune, Redis", " µs", 1.5, (which) => measureLatency(servers[which]));
for (const procedure of ["take", "lease"])
  await compare(`CPU time of a job with \`${procedure}\`: 1,000 workers, 10`, " µs", 3, (which) => measureJob(perilune, procedure, [1000, 10][which]));
await compare("CPU time of `ADD` beside 50 KB: with `from`, without an index", " µs", 2, (which) => measureAdd(perilune, ["Texts", "Bench"][which]));
await load(perilune, KEYS, "--load", "--operation", "put", "--pipeline", 64);
await compare(`puts: beside ${CALLS} parked calls, alone`, "/s", 0.95, (which) => measurePuts(perilune, which === 0));
await Promise.all(servers.map((server) => server.stop()));
rmSync(directory, { recursive: true });
