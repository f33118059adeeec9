// SPDX-License-Identifier: MIT
// A server of the test file's own, on ports that it picks itself, in a directory that goes with it.
import { execFileSync, spawn } from "node:child_process";
import { appendFileSync, mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { setTimeout } from "node:timers/promises";
import { fileURLToPath } from "node:url";
import { DynamoDBClient } from "@aws-sdk/client-dynamodb";
import { DynamoDBStreamsClient } from "@aws-sdk/client-dynamodb-streams";
import { askNode, eventually, logs, settled } from "./wait.js";

export const BINARY = process.env.PL_SERVER ?? join(process.env.PL_BUILD ?? "build/sanitize", "perilune");
const MOVING_RING = fileURLToPath(new URL("../../moving-ring", import.meta.url));

const CREDENTIALS = { accessKeyId: "AKIDEXAMPLE", secretAccessKey: "secret" };
const ANY_PORTS = ["--listen", "127.0.0.1:0", "--http", "127.0.0.1:0"];
const SERVER_STARTED = /line protocol +(?<line>\S+)[^]*DynamoDB API +(?<http>https?:\S+)[^]*\n {2}tables /;
const CACHE_STARTED = /DynamoDB's API at (?<http>[^\s,]+), line protocol at (?<line>[^\s,]+)[\s,]/;
const FOR_CLIENTS = /^--(access-keys|keys-file|line-access|http-origins|region|account|io-threads|idle-timeout|max-(line-bytes|in-flight|connections))$/;
const TABLES_SPREAD_MS = 300;
// Each thread of a spare dials the leader for its first request. That waits for about two election timeouts, and then fails with
// "X leads: send it there". A busy machine can take longer than the default, and a spare has no other use for this setting.
const PATIENT = ["--election-timeout-ms", "60000"];

// A test that is ended from outside takes its servers with it.
const running = new Set();
process.once("exit", () => running.forEach((child) => child.kill("SIGKILL")));
for (const signal of ["SIGINT", "SIGTERM"]) process.once(signal, () => process.exit(1));

/**
 * Start it; resolves when it serves. `stop()` ends it and removes its data. With PL_FOLLOWER it is a follower in a cluster,
 * with PL_SPARE a node of a ring that holds no data, with PL_RING one of six nodes whose partitions move, and with PL_CACHE a cache.
 * @param {...string} flags
 */
export function startServer(...flags) {
  if (process.env.PL_RING) return launch(MOVING_RING, [BINARY, "6"], flags);
  if (process.env.PL_SPARE) return startSpare(flags);
  if (process.env.PL_CACHE) return startCached(flags);
  if (process.env.PL_IN_MEMORY) return run(BINARY, ["serve", "--in-memory", ...ANY_PORTS, ...flags]);
  return process.env.PL_FOLLOWER ? startFollower(flags) : startNode(...flags);
}

/**
 * Only the first node votes, so it stays the leader however slow the machine is. Resolves to the last node, whose `stop()` ends all.
 * @param {string[]} flags for all nodes
 * @param {string[]} zones one for each node that holds data
 * @param {string} [spareZone]
 */
async function startCluster(flags, zones, spareZone) {
  const folder = mkdtempSync(join(tmpdir(), "perilune-dynamo-"));
  const secret = join(folder, "secret");
  execFileSync(BINARY, ["secret", secret]);
  const member = ["--peer", "127.0.0.1:0", "--cluster-secret", secret, "--voters", "1", ...flags];
  const nodes = [];
  const add = async (zone, ...more) => {
    const joining = nodes.length === 0 ? ["--bootstrap-expect", "1"] : ["--join", nodes[0].peer];
    nodes.push(await startNode("--name", `n${nodes.length + 1}`, "--zone", zone, ...joining, ...more, ...member));
  };
  const stop = () => nodes.reduceRight((stopped, node) => stopped.finally(() => node.stop()), Promise.resolve());
  try {
    for (const zone of zones) await add(zone);
    if (spareZone) {
      await waitForHolders(nodes[0], flags); // so no replica is left for the last node
      await add(spareZone, ...PATIENT);
      await waitForHolders(nodes.at(-1), flags);
    }
    for (const node of nodes) await waitUntilReady(node);
    await settled(nodes, keyIn(flags));
  } catch (error) {
    await stop(); // nodes that run would keep the test from ending
    throw error;
  } finally {
    rmSync(folder, { recursive: true });
  }
  return { ...nodes.at(-1), nodes, stop };
}

/** The id and secret of the first key in --access-keys. @param {string[]} flags */
const keyIn = (flags) => (flags.includes("--access-keys") ? /^([^:]*):([^,]*)/.exec(flags[flags.indexOf("--access-keys") + 1]).slice(1) : undefined);

/** @param {{ endpoint: string }} node */
const waitUntilReady = ({ endpoint }) => eventually(async () => (await fetch(endpoint, { method: "HEAD" })).ok);

/**
 * Wait until what a node says of the ring meets a condition.
 * @param {{ line: string }} node
 * @param {string[]} flags that it was started with
 * @param {(ring: any) => boolean} holds
 */
const waitForRing = (node, flags, holds) => eventually(() => askNode(node, "RING", keyIn(flags)), holds);

/** @param {{ line: string }} node @param {string[]} flags */
const waitForHolders = (node, flags) => waitForRing(node, flags, (ring) => ring.holders?.length === 3);

/**
 * A ring of one node, with 8 partitions in four groups.
 * @param {string[]} flags
 */
export async function startGroups(flags) {
  const node = await startCluster(["--ring", "--groups", "4", "--partitions", "8", ...flags], ["a"]);
  await waitForRing(node, flags, (ring) => ring.groups?.length === 4 && ring.balanced);
  return node;
}

/**
 * A node joins as a spare, and gets its replica later.
 * @param {string[]} flags
 */
export async function startFollower(flags) {
  const node = await startCluster(flags, ["a", "b"]);
  await eventually(() => askNode(node, "STATS", keyIn(flags)), ({ role }) => role === "follower");
  await settled(node.nodes, keyIn(flags));
  return node;
}

/**
 * The spare of a cluster that is no ring.
 * @param {string[]} flags
 */
export const startFourthNode = (flags) => startCluster(flags, ["a", "a", "a", "a"]);

/**
 * The other node of zone b answers its eventual reads.
 * @param {string[]} flags
 */
export async function startSpare(flags) {
  const spare = await startCluster(["--ring", "--groups", "0", ...flags], ["a", "b", "c"], "b");
  // Until the spare has heard of a schema change it forwards the client's bytes, which is not what these tests are for.
  spare.client.middlewareStack.add((next, { commandName }) => async (args) => {
    const result = await next(args);
    if (/^(Create|Update|Delete)Table|^UpdateTimeToLive|agResource/.test(commandName)) await setTimeout(TABLES_SPREAD_MS);
    return result;
  });
  return spare;
}

/** @param {...string} flags */
export const startNode = (...flags) => launch(BINARY, ["serve"], flags);

/**
 * A cache in front of a server or of several nodes. It resolves when the cache has reached its origin.
 * It uses the first key of its own `--access-keys` at the origin.
 * @param {{ endpoint: string, line?: string } | { endpoint: string, line?: string }[]} origin without `line`, the cache works by TTL
 * @param {...string} flags
 */
export async function startCache(origin, ...flags) {
  const nodes = [origin].flat(), lines = nodes.flatMap((node) => node.line ?? []);
  const [AWS_ACCESS_KEY_ID, AWS_SECRET_ACCESS_KEY] = keyIn(flags) ?? Object.values(CREDENTIALS);
  const words = ["cache", "--origin", nodes.map((node) => node.endpoint).join(), "--origin-line", lines.join() || "off"];
  const cache = await run(BINARY, [...words, ...ANY_PORTS, ...flags], CACHE_STARTED, { AWS_ACCESS_KEY_ID, AWS_SECRET_ACCESS_KEY });
  await waitUntilReady(cache);
  return cache;
}

/** @param {string[]} flags of the origin. The cache also gets those that concern clients */
async function startCached(flags) {
  const origin = await startNode(...flags);
  const cache = await startCache(origin, ...flags.filter((_, i) => FOR_CLIENTS.test(flags[i]) || FOR_CLIENTS.test(flags[i - 1])));
  return { ...cache, stop: () => cache.stop().finally(() => origin.stop()) };
}

/** @param {string} program @param {string[]} words @param {string[]} flags */
export async function launch(program, words, flags) {
  const folder = mkdtempSync(join(tmpdir(), "perilune-dynamo-"));
  const node = await run(program, [...words, "--data", join(folder, "data"), ...ANY_PORTS, ...flags], SERVER_STARTED);
  return { ...node, stop: () => node.stop().finally(() => rmSync(folder, { recursive: true, force: true })) };
}

/**
 * Start a process, and wait for its start lines.
 * @param {string} program
 * @param {string[]} words
 * @param {RegExp} [started] finds the addresses `line` and `http` in them
 * @param {Record<string, string>} [environment] besides this program's own
 */
export async function run(program, words, started = SERVER_STARTED, environment = {}) {
  const child = spawn(program, words, { stdio: ["ignore", "pipe", "pipe"], env: { ...process.env, ...environment } });
  const ended = new Promise((resolve) => child.once("exit", resolve));
  running.add(child);
  child.once("exit", () => running.delete(child));
  const said = [];
  logs.add(said);
  child.once("exit", (code) => code === 0 && logs.delete(said));
  const { line, http } = await new Promise((resolve, reject) => {
    const take = (chunk) => {
      said.push(chunk);
      if (process.env.PL_NODE_LOGS) appendFileSync(join(process.env.PL_NODE_LOGS, `${child.pid}.log`), chunk);
      const match = started.exec(said.join(""));
      if (match) resolve(match.groups);
    };
    child.stdout.setEncoding("utf8").on("data", take);
    child.stderr.setEncoding("utf8").on("data", take);
    child.once("error", reject);
    child.once("exit", (code) => reject(new Error(`the server ended with ${code}:\n${said.join("")}`)));
  });
  const endpoint = http.includes("://") ? http : `http://${http}`;
  const options = { endpoint, region: "us-east-1", credentials: CREDENTIALS, maxAttempts: 1 };
  return {
    endpoint,
    said,
    ended,
    pid: child.pid,
    line, // the line protocol's HOST:PORT
    peer: /other nodes +(\S+)/.exec(said.join(""))?.[1],
    client: new DynamoDBClient(options),
    streams: new DynamoDBStreamsClient(options),
    async stop() {
      this.client.destroy();
      this.streams.destroy();
      child.kill("SIGTERM");
      const code = await ended;
      if (code !== 0) throw new Error(`the server ended with ${code}:\n${said.join("")}`);
    },
  };
}
