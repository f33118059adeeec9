// Measures rings on this machine: node bench/ring.mjs [pause] [latency] [etcd] [--quick] [DIRECTORY]
//
// `pause` moves partitions, `latency` times writes that need several groups, and `etcd` compares three nodes with etcd's.
import { dirname } from "node:path";
import { startEtcd } from "./support/etcd.mjs";
import { client, Nodes, pause, PROGRAM, run, until } from "./support/nodes.mjs";
import { cellsOf, measurePairs, printHead, printRow, spread, untilIdle, verdict } from "./support/pairs.mjs";
import { median } from "./support/server.mjs";
import { Writers } from "./support/writers.mjs";

/** @typedef {{ protocol: string[], servers: { pid: number, port: number }[] }} Target what the load generator needs to know */
/** @typedef {{ per_second: number, requests: number, seconds: number, empty: number, client_cpu_s: number }} Result of a run */

/** @type {Record<string, () => Promise<void>>} */
const PARTS = { pause: measurePauses, latency: measureLatencies, etcd: compareWithEtcd };
const words = process.argv.slice(2).filter((word) => word !== "--quick");
const quick = process.argv.includes("--quick");
process.setMaxListeners(0); // each server adds one
const directory = `${words.find((word) => !(word in PARTS)) ?? "build/bench"}/ring`;

const KEYS = quick ? 3000 : 100000;
const CONNECTIONS = 64;
const [PAUSE_MS, ETCD_RATIO] = [250, 5];

// --- rings and their load ---------------------------------------------------------------------------------------------

/** @param {Nodes} nodes @returns {Target} */
const targetOf = (nodes) =>
  ({ protocol: ["line", "--order-key"], servers: [...nodes.running.values()].map(({ pid, line }) => ({ pid, port: line })) });

/**
 * One run, with clients on all nodes. It throws if a request fails, or a get finds nothing.
 * @param {Target} target
 * @param {...(string | number)} options
 * @returns {Promise<Result>}
 */
async function load({ protocol, servers }, ...options) {
  const { stdout } = await run(`${dirname(PROGRAM)}/bench/load`,
    ["--protocol", ...protocol, "--keys", KEYS, ...servers.flatMap(({ port }) => ["--port", port]), ...options].map(String));
  const result = JSON.parse(stdout);
  if (result.empty > 0) throw new Error(`items are missing: ${stdout}`);
  return result;
}

/** @param {Target} target */
const fill = (target) => load(target, "--load", "--operation", "put", "--pipeline", 16);

/** @param {Nodes} nodes @param {number} size */
async function grow(nodes, size) {
  for (let i = nodes.running.size; i < size; i++)
    await nodes.start(`n${i + 1}`, { options: ["--name", `n${i + 1}`, "--zone", "abc"[i % 3], ...(i < 3 ? [] : ["--groups", "1"])] });
  await until(`${size} nodes are balanced`, async () => {
    const ring = await nodes.ask("n1", "RING");
    return ring.balanced && ring.nodes.length === size && (size === 3 ? ring.voters.length : ring.groups.length) >= size;
  });
}

/** Three nodes get the items, and then the others join. @param {number} size */
async function startRing(size) {
  const nodes = new Nodes(`${directory}-${size}`, ["--ring", "--log-level", "error"]);
  await grow(nodes, 3);
  await nodes.ask("n1", 'CREATE Bench {"partition_key":"K:S"}');
  await fill(targetOf(nodes));
  await grow(nodes, size);
  return nodes;
}

// --- pause ------------------------------------------------------------------------------------------------------------

/**
 * Move the partition of `key` to another group. Returns the longest time in which a client that writes to it got no reply.
 * @param {Nodes} nodes
 * @param {string} key
 * @param {number} turn chooses the client's node and the group
 */
async function pauseOfMove(nodes, key, turn) {
  const where = () => nodes.ask("n1", `RING WHERE Bench {"K":"${key}"}`);
  const { partition, group } = await where();
  /** @type {{ group: string }[]} */
  const groups = (await nodes.ask("n1", "RING")).groups;
  const others = groups.filter((each) => each.group !== group);
  const to = others[turn % others.length].group;
  const at = [`n${1 + turn % nodes.running.size}`];
  const writer = new Writers(nodes, { at, count: 1, request: (i) => `PUT Bench {"K":"${key}","V":"${i}"}` });
  await writer.excuse(() => pause(50)); // it connects
  await nodes.ask("n1", `RING MOVE ${partition} ${to}`);
  await until(`partition ${partition} has moved`, async () =>
    (await where()).group === to && (await nodes.ask("n1", "RING")).moves.length === 0);
  const { longestPauseMs, errors } = await writer.end();
  if (errors.length > 0) throw new Error(`a write failed during a move: ${errors[0]}`);
  return longestPauseMs;
}

async function measurePauses() {
  const nodes = await startRing(6);
  await nodes.ask("n1", "RING PAUSE"); // or the planner would answer each move with one of its own
  const request = (/** @type {number} */ i) => `PUT Bench {"K":"light${i % 1000}","V":"${String(i).padEnd(256, "x")}"}`;
  const light = new Writers(nodes, { at: [...nodes.running.keys()], count: 6, restMs: 10, request });
  const begun = performance.now();
  const pauses = [];
  for (let i = 0; pauses.length < (quick ? 3 : 24); i++) {
    const { partition } = await nodes.ask("n1", `RING WHERE Bench {"K":"moved${i}"}`);
    if (partition !== 0) pauses.push(Math.round(await pauseOfMove(nodes, `moved${i}`, i))); // partition 0 never moves
  }
  const { count, errors } = await light.end();
  if (errors.length > 0) throw new Error(`a write failed during a move: ${errors[0]}`);
  const longest = Math.max(...pauses);
  console.log(`\n6 nodes with ${KEYS} items; other clients put ${Math.round(1000 * count / (performance.now() - begun))} a second`);
  printHead("moves", "pause of the partition", "longest", "goal");
  printRow(pauses.length, spread(pauses, " ms"), `${longest} ms`, verdict(longest < PAUSE_MS, `${PAUSE_MS} ms`));
  await nodes.remove();
}

// --- latency ----------------------------------------------------------------------------------------------------------

/** An item of about 256 bytes. Each has a new key and a new index key. @param {number} i */
const itemOf = (i) => `{"K":"key${i}","G":"group${i}","V":"${"x".repeat(230)}"}`;
const plainPut = (/** @type {number} */ i) => `PUT Plain ${itemOf(i)}`;
/** @type {{ name: string, most: number, request: (i: number) => string }[]} `most` is in plain puts */
const WRITES = [
  { name: "put with a global index", most: 2.5, request: (i) => `PUT Indexed ${itemOf(i)}` },
  { name: "transaction of two puts", most: 4,
    request: (i) => `TRANSACT [{"put":"Plain","item":${itemOf(i)}},{"put":"Plain","item":${itemOf(-i)}}]` },
];

/**
 * One run of one client, with one request in flight. Returns the median latency in milliseconds.
 * @param {number} port
 * @param {() => string} nextRequest
 */
async function medianLatency(port, nextRequest) {
  const { ask, close } = client(port);
  const times = [];
  for (const end = performance.now() + (quick ? 100 : 1000); performance.now() < end;) {
    const [request, begun] = [nextRequest(), performance.now()];
    const reply = await ask(request);
    times.push(performance.now() - begun);
    if (!reply.startsWith("OK")) throw new Error(`a write failed: ${reply}`);
  }
  close();
  return median(times);
}

async function measureLatencies() {
  const nodes = new Nodes(`${directory}-latency`, ["--ring", "--log-level", "error"]);
  await grow(nodes, 6);
  await nodes.ask("n1", "RING PAUSE"); // no partition may move during a run
  await nodes.ask("n1", 'CREATE Plain {"partition_key":"K:S"}');
  await nodes.ask("n1", 'CREATE Indexed {"partition_key":"K:S","indexes":{"ByG":{"partition_key":"G:S"}}}');
  const { servers } = targetOf(nodes);
  let items = 0;
  console.log("\n6 nodes and one client, which uses another node for each pair of runs; items of 256 bytes");
  printHead("write", "median latency", "of a plain put", "ratio", "goal");
  for (const { name, most, request } of WRITES) {
    let runs = 0;
    const pairs = await measurePairs(quick ? 1 : 2 * servers.length, (which) =>
      medianLatency(servers[(runs++ >> 1) % servers.length].port, () => [request, plainPut][which](++items)));
    printRow(name, ...cellsOf(pairs, " ms"), verdict(pairs.ratio <= most, most));
  }
  await nodes.remove();
}

// --- etcd -------------------------------------------------------------------------------------------------------------

/** @param {Result[]} results */
const clientShare = (results) => `${median(results.map((result) => 100 * result.client_cpu_s / result.seconds)).toFixed(0)} %`;

async function compareWithEtcd() {
  const [count, seconds] = quick ? [1, 0.3] : [3, 2];
  const [nodes, etcd] = [await startRing(3), await startEtcd(`${directory}-etcd`)];
  const targets = [targetOf(nodes), { protocol: ["grpc"], servers: etcd.servers }];
  await fill(targets[1]);
  console.log(`\nthree nodes beside three of etcd ${etcd.version}; ${KEYS} items of 256 bytes; ${CONNECTIONS} connections over all nodes`);
  printHead("operation", "in flight", "Perilune", "etcd", "ratio", "Perilune's client, of a core", "etcd's", "goal");
  // The gets come first, because etcd keeps each version that a put replaces.
  for (const operation of ["get-consistent", "put"]) {
    for (const pipeline of [1, 16]) {
      /** @type {Result[][]} */
      const results = [[], []];
      const pairs = await measurePairs(count, async (which) => {
        await Promise.all(targets.flatMap(({ servers }) => servers).map(untilIdle));
        const result = await load(targets[which], "--operation", operation, "--connections", CONNECTIONS, "--pipeline", pipeline,
          "--seconds", seconds, "--warmup", seconds / 5);
        results[which].push(result);
        return result.per_second;
      });
      printRow(operation.replace("-", ", "), pipeline, ...cellsOf(pairs), ...results.map(clientShare), verdict(pairs.ratio >= ETCD_RATIO, ETCD_RATIO));
    }
  }
  await Promise.all([nodes.remove(), etcd.remove()]);
}

const chosen = words.filter((word) => word in PARTS);
for (const part of chosen.length > 0 ? chosen : Object.keys(PARTS)) await PARTS[part]();
