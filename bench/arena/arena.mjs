// examples/arena at a real size, through kills and a move: node bench/arena/arena.mjs DIRECTORY [--quick] [--nodes 1|6]
// First, each client makes each call alone. Then the players enter.
// Each player has a socket with the page's three subscriptions, and builds, searches and pays. At the end, all screens must show what the players have earned.
import assert from "node:assert/strict";
import { createHmac } from "node:crypto";
import { writeFileSync } from "node:fs";
import { parseArgs } from "node:util";
import { connect } from "../../clients/javascript/src/client.js";
import { repeat } from "../gateway/requests.mjs";
import { freePort, Nodes, pause, PROGRAM, run, until } from "../support/nodes.mjs";
import { printHead, printRow, rounded } from "../support/pairs.mjs";
import { layoutOf, startRing } from "../support/rings.mjs";
import { clientsOf } from "./clients.mjs";

/** @typedef {{ id: string, db: ReturnType<typeof connect>, screen: Record<string, any>, gold: number, floors: number, floorShownMs: number }} Player */

const { values: asked, positionals: [place] } = parseArgs({ allowPositionals: true, options: { quick: { type: "boolean" }, nodes: { type: "string", default: "1" } } });
if (!place) throw new Error("usage: arena.mjs DIRECTORY [--quick] [--nodes 1|6]");
const [ACCOUNTS, PLAYERS, LONE_CALLS, PHASE_MS, REST_MS] = asked.quick ? [500, 10, 3, 1000, 200] : [200000, 1000, 51, 20000, 10000];
const SIZE = Number(asked.nodes), SECRET = "shared", PASSWORD = "correct horse", FIRST_GOLD = 1000, FLOOR_PRICE = 10;

const nodes = new Nodes(`${place}/arena`, ["--log-level", "error", "--scripts", "examples/arena/tables", "--script-settings", `${place}/arena/settings`,
  "--gateway-rate", "0", "--gateway-connections", "20000", "--client-memory-mb", "4096"]);
const ports = await Promise.all(Array.from({ length: SIZE }, freePort)), gateway = ports.map((port) => `http://127.0.0.1:${port}`);
const points = Array.from({ length: ACCOUNTS }, (_, i) => (i * 7919) % 100000);
/** The latencies of the present phase, in milliseconds. @type {Map<string, number[]>} */
const times = new Map();

/** @param {number} i */
const handleOf = (i) => `knight ${i.toString(36)}x`;
/** @param {number} i */
const startOf = (i) => ({ options: ["--gateway", `127.0.0.1:${ports[i]}`, ...(SIZE === 1 ? ["--peer", "off"] : ["--name", `n${i + 1}`, "--zone", "abc"[i % 3]])] });
/** @param {string} source */
const evaluate = (source) => nodes.ask("n1", `EVAL ${JSON.stringify(source)}`);

/** @param {string} what @param {number} ms */
const note = (what, ms) => times.get(what)?.push(ms) ?? times.set(what, [ms]);

/** @template T @param {string} what @param {() => Promise<T>} work */
async function timed(what, work) {
  const began = performance.now(), result = await work();
  note(what, performance.now() - began);
  return result;
}

/** @param {number} i */
const openSession = (i) => evaluate(`return db:open_session("p${i}", 3600)`);

/** @param {string} table @param {(i: number) => object} itemOf */
async function importRows(table, itemOf) {
  const path = `${nodes.directory}/${table}.jsonl`;
  writeFileSync(path, points.map((_, i) => JSON.stringify(itemOf(i))).join("\n"));
  await timed(`import of ${table}`, () => run(PROGRAM, ["import", "--connect", `127.0.0.1:${nodes.get("n1").line}`, table, path]));
}

/** A password takes 27 ms, so only some players type theirs. @param {number} i @returns {Promise<Player>} */
async function enter(i) {
  const db = connect({ gateway: [...gateway.slice(i % SIZE), ...gateway.slice(0, i % SIZE)], timeoutMs: 120000 });
  /** @type {Player} */
  const player = { id: `p${i}`, db, screen: {}, gold: FIRST_GOLD, floors: 0, floorShownMs: 0 };
  db.session = i % 20 === 0 ? await timed("sign_in", () => db.call("sign_in", { handle: handleOf(i), password: PASSWORD }))
    : await openSession(i);
  for (const name of ["tower", "standing", "leaders"])
    (async () => {
      for await (const result of db.subscribe(name, {}, { onOutage() {} })) {
        if (name === "tower" && result.Floors !== player.screen.tower?.Floors) player.floorShownMs = performance.now();
        player.screen[name] = result;
      }
    })();
  return player;
}

/** As a provider does, it repeats the event until a node accepts it. @param {Player} player */
async function pay(player) {
  const body = JSON.stringify({ id: crypto.randomUUID(), player: player.id, gold: 50 });
  const headers = { "payment-signature": createHmac("sha256", SECRET).update(body).digest("hex") };
  await until("a payment is accepted", () =>
    fetch(`${gateway[Math.floor(Math.random() * SIZE)]}/payments`, { method: "POST", headers, body }).then(({ status }) => status === 204, () => false));
  player.gold += 50;
}

/** @param {Player} player @param {number} i */
async function playRound(player, i) {
  const seconds = 1 + i % 3, other = Math.floor(Math.random() * points.length);
  const dueMs = performance.now() + 1000 * seconds; // at the earliest
  await timed("build", () => player.db.call("build", { seconds }));
  [player.gold, player.floors, points[i]] = [player.gold - FLOOR_PRICE + seconds, player.floors + 1, points[i] + seconds];
  const [best] = await timed("find_players", () => player.db.read("find_players", { text: `${handleOf(other)} ` }));
  assert.equal(best.Handle, handleOf(other));
  await timed("payment", () => pay(player));
  await pause(Math.max(0, dueMs - performance.now()));
  await until("the screen shows the floor", async () => player.screen.tower?.Floors === player.floors);
  note("a due floor reaches the screen", player.floorShownMs - dueMs);
}

/** @param {string} phase */
function report(phase) {
  for (const [what, all] of times) {
    const sorted = all.toSorted((a, b) => a - b);
    printRow(phase, what, all.length, ...[0.5, 0.99].map((share) => rounded(sorted[Math.floor(share * all.length)])));
  }
  times.clear();
}

/** Each client gets the last of the remaining accounts, because it deletes them. @param {import("./clients.mjs").Client} client */
async function callAlone({ name: phase, hasCallers, timeCalls }) {
  const first = points.length - LONE_CALLS, accounts = [];
  for (let i = first; i < points.length; i++) accounts.push({ i, caller: `p${i}`, session: await openSession(i) });
  /** @type {{ name: string, argsOf?: (i: number) => Record<string, string | number>, isRead?: boolean, isOpen?: boolean }[]} */
  const operations = [
    { name: "sign_up", isOpen: true, argsOf: (i) => ({ handle: `${phase.length} ${phase.slice(0, 6)} ${i}`, password: PASSWORD }) },
    { name: "sign_in", isOpen: true, argsOf: (i) => ({ handle: handleOf(i), password: PASSWORD }) },
    { name: "leaders", isOpen: true, isRead: true },
    { name: "tower", isRead: true },
    { name: "standing", isRead: true },
    { name: "find_players", isRead: true, argsOf: (i) => ({ text: handleOf(i) }) },
    { name: "build", argsOf: () => ({ seconds: 3600 }) },
    { name: "delete_account", argsOf: () => ({ password: PASSWORD }) },
  ];
  for (const { name, argsOf = () => ({}), isRead = false, isOpen } of operations) {
    if (isOpen || hasCallers)
      times.set(name, await timeCalls(accounts.map(({ i, ...who }) => ({ name, args: argsOf(i), isRead, ...(!isOpen && who) }))));
  }
  if (hasCallers) points.length = first;
  report(phase);
}

/** @param {string} phase @param {Player[]} players @param {() => Promise<unknown>} disturb */
async function playBeside(phase, players, disturb) {
  let isOver = false;
  const playing = Promise.all(players.map(async (player, i) => {
    for (await pause(Math.random() * REST_MS); !isOver; await pause(Math.random() * REST_MS)) await playRound(player, i);
  }));
  await Promise.race([playing, Promise.all([pause(PHASE_MS), pause(PHASE_MS / 4).then(disturb)])]);
  isOver = true;
  await playing;
  report(phase);
}

/** The leader of the scores, and then a move of their partition. */
async function killAndMove() {
  const { partition, group, leader } = SIZE === 1 ? { leader: "n1" } : await nodes.ask("n1", 'RING WHERE Scores {"League":"world","Player":"p0"}');
  await nodes.kill(leader);
  await pause(2000);
  await nodes.start(leader, startOf(Number(leader.slice(1)) - 1));
  if (SIZE === 1) return;
  const moved = partition || 1, { groups } = await layoutOf(nodes); // partition 0 cannot move
  const target = groups.find((each) => !each.partitions.includes(moved)) ?? assert.fail(`${group} is the only group`);
  await nodes.ask("n1", "RING RESUME");
  await until("the move begins", () => nodes.ask("n1", `RING MOVE ${moved} ${target.group}`).then(() => true, () => false));
  await until("the partition has moved", async () => (await layoutOf(nodes)).groups.some((each) => each.group === target.group && each.partitions.includes(moved)));
}

/** @param {Player[]} players */
async function checkScreens(players) {
  const best = points.toSorted((a, b) => b - a);
  for (const [i, { screen, gold, floors }] of players.entries())
    await until(`the screen of player ${i} is right`, async () => screen.tower.Gold === gold && screen.tower.Floors === floors &&
      screen.standing.Points === points[i] && screen.standing.Rank === 1 + best.indexOf(points[i]) && screen.leaders[9].Points === best[9], 30000);
  assert.equal((await nodes.ask("n1", "CHECK")).ok, true);
}

writeFileSync(`${nodes.directory}/settings`, `payment_secret = ${SECRET}\n`, { mode: 0o600 });
await (SIZE === 1 ? nodes.start("n1", startOf(0)) : startRing(nodes, SIZE, startOf));
printHead(`${rounded(ACCOUNTS)} accounts, ${PLAYERS} players, ${SIZE} nodes`, "operation", "count", "median ms", "p99 ms");
const Hash = await evaluate(`return perilune.hash_password("${PASSWORD}")`);
await importRows("Players", (i) => ({ Id: `p${i}`, Handle: handleOf(i), Hash, Gold: FIRST_GOLD, Floors: 0 }));
await importRows("Scores", (i) => ({ League: "world", Player: `p${i}`, Handle: handleOf(i), Points: points[i] }));
report("importing");
for (const client of clientsOf(nodes.get("n1"), gateway[0])) await callAlone(client);
/** @type {Player[]} */
const players = [];
await repeat(PLAYERS, async (i) => (players[i] = await enter(i)));
report("entering");
await playBeside("calm", players, async () => {});
await playBeside(SIZE === 1 ? "a kill" : "a kill and a move", players, killAndMove);
await checkScreens(players);
console.log("\nAll screens show the right gold, floors, points, ranks and leaders.");
await nodes.remove();
process.exit(0); // which ends the subscriptions
