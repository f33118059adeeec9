// Compares this build with another one, while the machine does whatever else it does:
//
//   node bench/beside.mjs PERILUNE [PAIRS [MEASURE...]]    the other program; how often each is measured (41); only these
//
// Servers of both run all the time, each with a data directory of its own. A quarter of a second of load goes to one of them,
// then to the other, so that whatever slows down the disk or the processors meets both. The next pair has the other order.
// Each pair gives one ratio; the median of these is printed, with the quartiles: half of all pairs lie between them.
import { execFile, spawnSync } from "node:child_process";
import { readFileSync, rmSync } from "node:fs";
import { promisify } from "node:util";
import { Nodes } from "./support/nodes.mjs";
import { measurePairs, untilIdle } from "./support/pairs.mjs";
import { startServer } from "./support/server.mjs";

/** @typedef {import("./support/server.mjs").Server} Server */

const OURS = "build/release/perilune";
const [other, pairs, ...only] = [process.argv[2], Number(process.argv[3] ?? 41), ...process.argv.slice(4)];
const directory = "build/bench/beside";
const KEYS = 100000;
const HTTP_KEYS = 20000;
const HTTP_PAGES = 100;
const run = promisify(execFile);

// --- one measure ----------------------------------------------------------------------------------------------------

async function load(server, ...options) {
  const { stdout } = await run("build/release/bench/load", ["--protocol", "line", "--port", String(server.line), ...options]);
  return JSON.parse(stdout).per_second;
}

const lineRate = (operation, pipeline) => (server) => load(server, "--operation", operation, "--keys", String(KEYS),
  "--pipeline", String(pipeline), "--seconds", "0.25", "--warmup", "0.05");

/** The inverse of a lone client's mean latency. */
const loneRate = (server) => load(server, "--operation", "put", "--keys", String(KEYS), "--connections", "1", "--seconds", "0.25",
  "--warmup", "0.05");

const httpRate = (operation, keys) => async (server) => {
  const { stdout } = await run("wrk", ["-c", "32", "-t", "1", "-d", "1", "-s", "bench/http/calls.lua",
    `http://127.0.0.1:${server.http}/`, "--", operation, String(keys)]);
  return Number(stdout.match(/^RESULT (\d+)/m)?.[1]);
};

// --- pairs ----------------------------------------------------------------------------------------------------------

/**
 * Prints the ratio of ours to the other's.
 * @param {string} name
 * @param {(which: number) => Promise<number>} measure of ours (0) and of the other one (1)
 */
async function compare(name, measure) {
  if (only.length > 0 && !only.some((word) => name.includes(word))) return;
  const { medians, ratio, low, high } = await measurePairs(pairs, measure);
  const ratios = [ratio, low, high].map((each) => each.toFixed(2).padStart(8));
  console.log(name.padEnd(30) + ratios.join("") + medians.map((each) => each.toFixed(0).padStart(12)).join(""));
}

const data = (which) => `${directory}/${which === 0 ? "ours" : "other"}`;

/** Starts both, each in its own directory. */
const startBoth = (options) => Promise.all([OURS, other].map((program, which) =>
  startServer([program], ["--data", data(which), ...options])));

async function compareLine() {
  const options = ["--scripts", "bench/tables", "--ttl-sweep-ms", "3600000"];
  const servers = await startBoth(options);
  const memory = (which) => Number(readFileSync(`/proc/${servers[which].pid}/status`, "latin1").match(/VmRSS:\s*(\d+)/)?.[1]);
  await compare("memory when idle, KiB", async (which) => memory(which));
  for (const server of servers) {
    await load(server, "--load", "--operation", "put", "--keys", String(KEYS), "--pipeline", "64");
    await load(server, "--load", "--operation", "query", "--keys", String(KEYS), "--pipeline", "64");
    for (const operation of ["put-stream", "put-trigger", "put-trigger-keys"])
      await load(server, "--operation", operation, "--keys", String(KEYS), "--pipeline", "64", "--requests", String(2 * KEYS));
  }
  for (const operation of ["put", "get", "query", "transact-2", "transact-10", "put-stream", "put-trigger", "put-trigger-keys"]) {
    for (const pipeline of [1, 16]) {
      await compare(`${operation} x ${pipeline}`, async (which) => {
        await Promise.all(servers.map(untilIdle));
        return lineRate(operation, pipeline)(servers[which]);
      });
    }
  }
  await compare("a lone client", (which) => loneRate(servers[which]));
  await Promise.all(servers.map((server) => server.stop()));
  // Both get the same directory, because the time of a start depends on how much journal the last runs have left.
  await compare("start of a full directory, us", (which) => startTime(which, data(1), options));
}

async function compareHttp() {
  const servers = await startBoth([]);
  for (const server of servers) {
    const url = `http://127.0.0.1:${server.http}/`;
    await run("node", ["bench/http/fill.mjs", url, String(HTTP_KEYS), String(HTTP_PAGES)]);
  }
  for (const [operation, keys] of [["put", HTTP_KEYS], ["get", HTTP_KEYS], ["query", HTTP_PAGES]]) {
    await compare(`HTTP ${operation}`, async (which) => {
      await Promise.all(servers.map(untilIdle));
      return httpRate(operation, keys)(servers[which]);
    });
  }
  await Promise.all(servers.map((server) => server.stop()));
}

/** Two clusters of three nodes. The clients are at the leader, or at a follower. */
async function compareClusters() {
  const clusters = [0, 1].map((which) => new Nodes(data(which), ["--scripts", "bench/beside", "--log-level", "error"]));
  const places = [];
  for (const [which, nodes] of clusters.entries()) {
    for (const name of ["n1", "n2", "n3"]) await nodes.start(name, { program: [OURS, other][which] });
    const leader = await nodes.settled();
    places.push({ leader: nodes.get(leader), follower: nodes.get(leader === "n1" ? "n2" : "n1") });
    await load(nodes.get(leader), "--load", "--operation", "put", "--keys", String(KEYS), "--pipeline", "64");
  }
  for (const place of ["leader", "follower"]) {
    for (const [operation, pipeline] of [["put", 1], ["put", 16], ["get", 16]]) {
      await compare(`3 nodes, ${place}: ${pipeline} ${operation}s`, async (which) => {
        await Promise.all(clusters.flatMap((nodes) => [...nodes.running.values()]).map(untilIdle));
        return lineRate(operation, pipeline)(places[which][place]);
      });
    }
    await compare(`3 nodes, ${place}: transfers`, async (which) => {
      await Promise.all(clusters.flatMap((nodes) => [...nodes.running.values()]).map(untilIdle));
      return load(places[which][place], "--template", `CALL move {"from":"<${KEYS}>","to":"<${KEYS}>"}`, "--seconds", "0.25", "--warmup", "0.05");
    });
    await compare(`3 nodes, ${place}: lone client`, (which) => loneRate(places[which][place]));
  }
  await Promise.all(clusters.map((nodes) => nodes.remove()));
}

/** In microseconds. */
async function startTime(which, folder, options) {
  const server = await startServer([which === 0 ? OURS : other], ["--data", folder, ...options]);
  await server.stop();
  return 1000 * server.startedMs;
}

function clear() {
  rmSync(directory, { recursive: true, force: true });
  spawnSync("mkdir", ["-p", directory]);
}

if (!other || !(pairs > 0)) throw new Error("usage: ./dev bench --beside PERILUNE [PAIRS [MEASURE...]]");
console.log(`${"".padEnd(30)}${"ratio".padStart(8)}${"from".padStart(8)}${"to".padStart(8)}${"ours".padStart(12)}${"other".padStart(12)}`);
clear();
await compare("start of an empty one, us", (which) => {
  rmSync(data(which), { recursive: true, force: true });
  return startTime(which, data(which), ["--scripts", "bench/tables"]);
});
clear();
await compareLine();
clear();
await compareHttp();
clear();
await compareClusters();
rmSync(directory, { recursive: true, force: true });
