// The gateway beside Node.js before Redis: node bench/gateway/gateway.mjs DIRECTORY [--quick]
// Both check a session in each request, and sync their writes. A result is the CPU time of all of a contender's servers.
import assert from "node:assert/strict";
import { once } from "node:events";
import { mkdirSync, rmSync } from "node:fs";
import { parseArgs } from "node:util";
import { startPerilune, startRedis, VALUE_BYTES } from "../support/contenders.mjs";
import { cpuSeconds, freePort, memory, PROGRAM, until } from "../support/nodes.mjs";
import { cellsOf, measurePairs, printHead, printRow, rounded, verdict } from "../support/pairs.mjs";
import { launch } from "../support/server.mjs";
import { agent, call, httpOf, post, repeat, sendAll } from "./requests.mjs";

/**
 * @typedef {object} Site
 * @property {number} port
 * @property {number[]} pids
 * @property {string[]} sessions
 * @property {(site: Site, session: string, show: (text: string) => void) => Promise<() => void>} view follows the board, until its result is called
 */

const { values, positionals: [place] } = parseArgs({ allowPositionals: true, options: { quick: { type: "boolean" } } });
if (!place) throw new Error("usage: gateway.mjs DIRECTORY [--quick]");
const directory = `${place}/gateway`;
const [PAIRS, REQUESTS, VIEWERS, UPDATES, SOCKETS] = values.quick ? [1, 500, 100, 3, 200] : [7, 30000, 2000, 20, 10000];
const NOTE = "x".repeat(VALUE_BYTES);

/** @type {Site["view"]} */
async function viewBySocket({ port }, session, show) {
  const socket = new WebSocket(`ws://127.0.0.1:${port}/perilune/socket`);
  /** @param {string} [seen] */
  const ask = (seen) => socket.send(JSON.stringify({ id: 1, read: "board", session, seen, wait: 30 }));
  socket.onmessage = ({ data }) => {
    const { status, body } = JSON.parse(data);
    assert.equal(status, 200, data);
    ask(body.version);
    show(body.result);
  };
  await once(socket, "open");
  ask();
  await once(socket, "message");
  return () => socket.close();
}

/** @type {Site["view"]} */
async function viewByEvents(site, session, show) {
  const events = await post(site.port, "read/board", session, {});
  events.on("data", (event) => show(JSON.parse(String(event).slice("data: ".length))));
  return () => events.destroy();
}

/**
 * Resolves to what ends them.
 * @param {Site} site
 * @param {number} count
 * @param {(text: string) => void} show
 */
async function openViewers(site, count, show) {
  /** @type {(() => void)[]} */
  const ends = [];
  await repeat(count, async (i) => ends.push(await site.view(site, site.sessions[i % VIEWERS], show)));
  return () => ends.forEach((end) => end());
}

/**
 * In microseconds for each of `count` things.
 * @param {Site} site
 * @param {number} count
 * @param {() => Promise<unknown>} work
 */
async function measureCpu({ pids }, count, work) {
  const spent = () => pids.reduce((sum, pid) => sum + cpuSeconds(pid), 0), before = spent();
  await work();
  return 1e6 * (spent() - before) / count;
}

/**
 * @param {Site} site
 * @param {string} path
 * @param {object} args
 */
function measureRequest(site, path, args) {
  const keyField = () => (path.startsWith("call") ? `Idempotency-Key: ${crypto.randomUUID()}\r\n` : "");
  return measureCpu(site, REQUESTS, () =>
    sendAll(site.port, REQUESTS, (i) => httpOf(path, args, `Authorization: Bearer ${site.sessions[i % VIEWERS]}\r\n${keyField()}`)));
}

/** @param {Site} site */
async function measureUpdate(site) {
  let newest = "none yet", shown = 0;
  const end = await openViewers(site, VIEWERS, (each) => (shown += Number(each === newest)));
  const result = await measureCpu(site, UPDATES * VIEWERS, async () => {
    for (let update = 1; update <= UPDATES; update++) {
      newest = crypto.randomUUID();
      await call(site.port, "announce", site.sessions[0], { text: newest });
      await until("all viewers have the update", async () => shown === update * VIEWERS);
    }
  });
  end();
  return result;
}

rmSync(directory, { recursive: true, force: true });
mkdirSync(directory, { recursive: true });
const ports = [await freePort(), await freePort()];
// All clients have one address here, so its share of the limits must be enough for all.
const perilune = await startPerilune(directory, "bench/gateway/tables", PROGRAM,
  ["--gateway", `127.0.0.1:${ports[0]}`, "--gateway-rate", "1000000", "--gateway-connections", "200000", "--client-memory-mb", "16384"]);
const redis = await startRedis(directory), web = launch(["node", "bench/gateway/rival.mjs", `${ports[1]}`, `${redis.port}`]);
await once(web.lines, "line");
/** @type {Site[]} */
const sites = [{ port: ports[0], pids: [perilune.pid], sessions: [], view: viewBySocket }, { port: ports[1], pids: [web.pid, redis.pid], sessions: [], view: viewByEvents }];
for (const site of sites)
  await repeat(VIEWERS, async (i) => (site.sessions[i] = await call(site.port, "enter", "", { name: `user ${i}` })));

const emptyBytes = memory(perilune.pid, "RssAnon"), endViewers = await openViewers(sites[0], SOCKETS, () => {});
console.log(`${SOCKETS} sockets, each with a subscription, take ${rounded((memory(perilune.pid, "RssAnon") - emptyBytes) / 1e6)} MB`);
endViewers();

/** @type {[string, number, (site: Site) => Promise<number>][]} */
const rows = [
  ["a write with a key", 0.5, (site) => measureRequest(site, "call/set", { text: NOTE })],
  ["a read of one item", 0.5, (site) => measureRequest(site, "read/get", {})],
  [`an update for one of ${VIEWERS} viewers`, 1, measureUpdate],
];
printHead(`CPU time, ${PAIRS} pairs`, "Perilune", "Node.js and Redis", "ratio", "goal");
for (const [what, goal, measure] of rows) {
  const pairs = await measurePairs(PAIRS, (which) => measure(sites[which]));
  printRow(what, ...cellsOf(pairs, " µs"), verdict(pairs.ratio <= goal, goal));
}
agent.destroy();
await Promise.all([perilune, web, redis].map((server) => server.stop()));
rmSync(directory, { recursive: true });
