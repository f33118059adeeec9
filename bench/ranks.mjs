// What a ranked index costs beside a plain one and Redis's sorted sets: node bench/ranks.mjs DIRECTORY [--quick]
// It prints the servers' CPU time for a request, with 16 connections. Neither server syncs its writes.
import { mkdirSync, rmSync, writeFileSync } from "node:fs";
import { generate, output, startRedis } from "./support/contenders.mjs";
import { client, cpuSeconds, PROGRAM } from "./support/nodes.mjs";
import { printHead, printRow, rounded } from "./support/pairs.mjs";
import { median, startServer } from "./support/server.mjs";

/** @typedef {{ pid: number, port: number, protocol: string }} Target */

const [place, size] = process.argv.slice(2);
if (!place) throw new Error("usage: ranks.mjs DIRECTORY [--quick]");
const [PASSES, SECONDS, BOARDS] = size === "--quick" ? [1, 0.2, [2000]] : [5, 1, [200000, 2000000]];
const POINTS_MAX = 1000000, BATCH = 1000;

const MODULE = `return { procedures = { rank = function(db, args)
  local points = db:get("Ranked", { Season = 1, Player = args.player }).Points
  return 1 + db:count("Ranked/ByPoints", { Season = 1, Points = perilune.gt(points) })
end } }`;

const pointsOf = (/** @type {number} */ player) => player * 7919 % POINTS_MAX;

/** @param {number} line @param {number} redisPort @param {number} players */
async function fill(line, redisPort, players) {
  const { ask, close } = client(line);
  await ask("ORDER KEY");
  for (const table of ["Ranked", "Plain"]) {
    const ByPoints = { sort_key: "Points:N", project: "keys_only", ranked: table === "Ranked" };
    await ask(`CREATE ${table} ${JSON.stringify({ partition_key: "Season:N", sort_key: "Player:N", indexes: { ByPoints } })}`);
    for (let first = 1; first <= players; first += BATCH) {
      const put = (/** @type {number} */ Player) => ask(`PUT ${table} ${JSON.stringify({ Season: 1, Player, Points: pointsOf(Player) })}`);
      const failure = (await Promise.all(Array.from({ length: BATCH }, (_, i) => put(first + i)))).find((reply) => reply !== "OK");
      if (failure) throw new Error(failure);
    }
  }
  close();
  await output(["redis-cli", "-h", "127.0.0.1", "-p", redisPort, "--pipe"],
    Array.from({ length: players }, (_, i) => `ZADD board ${pointsOf(i + 1)} ${i + 1}\r\n`).join(""));
}

/** @param {Target} target @param {string} template @param {number} connections */
async function send(target, template, connections) {
  const result = await generate(target, 100, "--template", template, "--connections", connections, "--seconds", SECONDS, "--warmup", 0);
  if (result.failed > 0) throw new Error(`${result.failed} requests have failed: ${template}`);
  return result;
}

/** Checkpoints are left out, because they fall into only some runs. @param {Target} target @param {string} template */
async function measureUs(target, template) {
  const usedSeconds = () => cpuSeconds(target.pid, /^pl-(checkpoint|prepare|space)/), times = [];
  for (let pass = 0; pass <= PASSES; pass++) {
    const before = usedSeconds(), { sent } = await send(target, template, 16);
    times.push((usedSeconds() - before) * 1e6 / sent);
  }
  return rounded(median(times.slice(1)));
}

const directory = `${place}/ranks`, rates = [];
printHead("players", "request", "ranked index, µs", "plain index, µs", "Redis, µs");
for (const players of BOARDS) {
  rmSync(directory, { recursive: true, force: true });
  mkdirSync(`${directory}/tables`, { recursive: true });
  writeFileSync(`${directory}/tables/rank.lua`, MODULE);
  const server = await startServer([PROGRAM], ["--data", `${directory}/data`, "--scripts", `${directory}/tables`, "--sync", "never"]);
  const ours = { pid: server.pid, port: server.line, protocol: "line" }, redis = await startRedis(directory, false);
  const rank = `CALL rank {"player":<${players}>}`, board = rounded(players);
  const change = (/** @type {string} */ table) => `UPDATE ${table} {"Season":1,"Player":<${players}>} ADD Points <100>`;
  await fill(server.line, redis.port, players);
  printRow(board, "a count above some points", await measureUs(ours, `COUNT Ranked/ByPoints WHERE Season = 1 AND Points > <${POINTS_MAX}>`), "",
    await measureUs(redis, `ZCOUNT board <${POINTS_MAX}> +inf`));
  printRow(board, "a player's rank", await measureUs(ours, rank), "", await measureUs(redis, `ZREVRANK board <${players}>`));
  printRow(board, "a change of points", await measureUs(ours, change("Ranked")), await measureUs(ours, change("Plain")),
    await measureUs(redis, `ZINCRBY board <100> <${players}>`));
  const [changes, ranks] = await Promise.all([send(ours, change("Ranked"), 64), send(ours, rank, 16)]);
  rates.push(`With ${board} players, 64 clients make ${rounded(changes.per_second)} changes a second while 16 others get ${rounded(ranks.per_second)} ranks.`);
  await Promise.all([server.stop(), redis.stop()]);
}
rmSync(directory, { recursive: true, force: true });
console.log(`\n${rates.join("\n")}`);
