// Measures rings on this machine: node bench/ring.mjs [cpu] [pause] [latency] [etcd] [--quick] [DIRECTORY]
//
// One machine cannot show that a ring has a higher rate, because all nodes share its cores. So `cpu` measures how much of
// the work and of the data is left for the busiest node. `pause` moves partitions, `latency` times writes that need
// several groups, and `etcd` compares three nodes with etcd's.
import { readdirSync, statSync } from "node:fs";
import { dirname } from "node:path";
import { startEtcd } from "./etcd.mjs";
import { client, cpuSeconds, Nodes, pause, PROGRAM, run, until } from "./nodes.mjs";
import { measurePairs, untilIdle } from "./pairs.mjs";
import { median } from "./server.mjs";
import { Writers } from "./writers.mjs";

/** @typedef {{ protocol: string[], servers: { pid: number, port: number }[] }} Target what the load generator needs to know */
/** @typedef {{ per_second: number, requests: number, seconds: number, empty: number, client_cpu_s: number }} Result of a run */

/** @type {Record<string, () => Promise<void>>} */
const PARTS = { cpu: measureSpreading, pause: measurePauses, latency: measureLatencies, etcd: compareWithEtcd };
const words = process.argv.slice(2).filter((word) => word !== "--quick");
const quick = process.argv.includes("--quick");
process.setMaxListeners(0); // each server adds one
const directory = `${words.find((word) => !(word in PARTS)) ?? "build/bench"}/ring`;

const KEYS = quick ? 3000 : 100000;
const CONNECTIONS = 64;
/** A replica writes its changes to its store this often. That is part of what a put costs. */
const CHECKPOINT_MS = 5000;
/** The sizes of the rings, and the most that a node should have of one group's CPU time and of its data. */
const RINGS = [{ size: 6, cpu: 0.5, data: 0.55 }, { size: 12, cpu: 0.3, data: 0.3 }].slice(0, quick ? 1 : 2);
const [IDLE_PERCENT, PAUSE_MS, ETCD_RATIO] = [2.5, 250, 5];

/** @param {boolean} reached @param {string | number} target */
const verdict = (reached, target) => `${reached ? "reached" : "NOT REACHED"}: ${target}`;
/** @param {...(string | number)} cells */
const printRow = (...cells) => console.log(`| ${cells.join(" | ")} |`);
/** @param {...string} titles */
const printHead = (...titles) => console.log(`\n| ${titles.join(" | ")} |\n|${"---|".repeat(titles.length)}`);
/** @param {Result[]} results */
const rateOf = (results) => `${median(results.map((result) => result.per_second)).toLocaleString("en-US")}/s`;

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

/** Three nodes get the items, and then the others join: so moves and their cleanup decide what a node holds. @param {number} size */
async function startRing(size) {
  const nodes = new Nodes(`${directory}-${size}`, ["--ring", "--log-level", "error"]);
  await grow(nodes, 3);
  await nodes.ask("n1", 'CREATE Bench {"partition_key":"K:S"}');
  await fill(targetOf(nodes));
  await grow(nodes, size);
  return nodes;
}

/**
 * The most CPU time that one of the servers uses during `work`, in seconds.
 * @param {Target} target
 * @param {() => Promise<unknown>} work
 */
async function busiestDuring({ servers }, work) {
  const before = servers.map(({ pid }) => cpuSeconds(pid));
  await work();
  return Math.max(...servers.map(({ pid }, i) => cpuSeconds(pid) - before[i]));
}

// --- cpu --------------------------------------------------------------------------------------------------------------

/** The most records that a node has in its stores, and the most bytes of store files. @param {Nodes} nodes */
async function fullest(nodes) {
  const most = { records: 0, bytes: 0 };
  for (const name of nodes.running.keys()) {
    const folder = `${nodes.directory}/${name}/data`;
    let [records, bytes] = [0, 0];
    for (const file of readdirSync(folder).filter((each) => each.endsWith(".mdb"))) {
      records += Number((await run("mdb_stat", ["-n", `${folder}/${file}`])).stdout.match(/Entries: (\d+)/)?.[1]);
      bytes += 512 * statSync(`${folder}/${file}`).blocks;
    }
    most.records = Math.max(most.records, records);
    most.bytes = Math.max(most.bytes, bytes);
  }
  return most;
}

/** @param {Nodes} ring @param {Nodes} oneGroup @param {number} wanted of the data */
async function measureAtRest(ring, oneGroup, wanted) {
  const seconds = quick ? 1 : 5;
  await pause(CHECKPOINT_MS + 1000);
  const percent = 100 / seconds * await busiestDuring(targetOf(ring), () => pause(1000 * seconds));
  const [part, all] = [await fullest(ring), await fullest(oneGroup)];
  const share = part.records / all.records;
  console.log(`the fullest node holds ${share.toFixed(2)} of the records (${part.records} of ${all.records})   ${verdict(share <= wanted, wanted)}`);
  console.log(`the largest store files, which never shrink, take ${(part.bytes / all.bytes).toFixed(2)} of the disk space`);
  console.log(`the busiest idle node uses ${percent.toFixed(2)} % of a core   ${verdict(percent <= IDLE_PERCENT, `${IDLE_PERCENT} %`)}`);
}

/**
 * One run. It ends just before the next checkpoint is due, and the measurement goes on until that is over.
 * Returns the busiest node's microseconds for a put.
 * @param {Target} target
 * @param {number} connections
 * @param {number} pipeline
 * @param {Result[]} results gets the run's
 */
async function timeForPut(target, connections, pipeline, results) {
  const [runMs, waitMs] = quick ? [300, 0] : [CHECKPOINT_MS - 300, 400];
  const seconds = await busiestDuring(target, async () => {
    // A run by time does not count the replies that come while it ends, though their CPU time is measured.
    const result = await load(target, "--operation", "put", "--connections", connections, "--pipeline", pipeline,
      "--seconds", runMs / 1000, "--warmup", 0);
    results.push({ ...result, requests: result.requests + connections * pipeline });
    await pause(waitMs);
    await Promise.all(target.servers.map(untilIdle));
  });
  return 1e6 * seconds / results[results.length - 1].requests;
}

/** @param {Nodes} ring @param {Nodes} oneGroup @param {number} wanted of the CPU time */
async function measurePuts(ring, oneGroup, wanted) {
  const targets = [ring, oneGroup].map(targetOf);
  const groups = [(await ring.ask("n1", "RING")).groups.length, 1];
  printHead("in flight", "busiest node, for a put", "with one group", "median ratio", "real rate", "with one group", "target");
  for (const perGroup of [true, false]) {
    /** @type {Result[][]} */
    const results = [[], []];
    const { medians, ratio } = await measurePairs(quick ? 1 : 3, (which) =>
      timeForPut(targets[which], CONNECTIONS * (perGroup ? groups[which] : 1), perGroup ? 16 : 1, results[which]));
    printRow(perGroup ? `1,024 for each of ${groups[0]} groups` : "64 in all", ...medians.map((us) => `${us.toFixed(1)} µs`),
      ratio.toFixed(2), ...results.map(rateOf), perGroup ? verdict(ratio <= wanted, wanted) : "none");
  }
}

async function measureSpreading() {
  const oneGroup = await startRing(3);
  for (const { size, cpu, data } of RINGS) {
    console.log(`\n${size} nodes in three zones, beside one group on three nodes; ${KEYS} items of 256 bytes`);
    const ring = await startRing(size);
    await measureAtRest(ring, oneGroup, data);
    await measurePuts(ring, oneGroup, cpu);
    await ring.remove();
  }
  await oneGroup.remove();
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
  printHead("moves", "shortest pause of the partition", "median", "longest", "target");
  printRow(pauses.length, ...[Math.min(...pauses), median(pauses), longest].map((ms) => `${ms} ms`), verdict(longest < PAUSE_MS, `${PAUSE_MS} ms`));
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
 * One run of one client, with one request in flight. Returns the median latency in microseconds.
 * @param {number} port
 * @param {() => string} nextRequest
 */
async function medianLatency(port, nextRequest) {
  const { ask, close } = client(port);
  const times = [];
  for (const end = performance.now() + (quick ? 100 : 1000); performance.now() < end;) {
    const [request, begun] = [nextRequest(), performance.now()];
    const reply = await ask(request);
    times.push(1000 * (performance.now() - begun));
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
  printHead("write", "median latency", "of a plain put", "median ratio", "quartiles", "target");
  for (const { name, most, request } of WRITES) {
    let runs = 0;
    const { medians, ratio, low, high } = await measurePairs(quick ? 1 : 2 * servers.length, (which) =>
      medianLatency(servers[(runs++ >> 1) % servers.length].port, () => [request, plainPut][which](++items)));
    printRow(name, ...medians.map((us) => `${us.toFixed(0)} µs`), ratio.toFixed(2), `${low.toFixed(2)} to ${high.toFixed(2)}`,
      verdict(ratio <= most, most));
  }
  await nodes.remove();
}

// --- etcd -------------------------------------------------------------------------------------------------------------

/** @param {Result[]} results */
const clientShare = (results) => `${median(results.map((result) => 100 * result.client_cpu_s / result.seconds)).toFixed(0)} %`;

async function compareWithEtcd() {
  const [pairs, seconds] = quick ? [1, 0.3] : [3, 2];
  const [nodes, etcd] = [await startRing(3), await startEtcd(`${directory}-etcd`)];
  const targets = [targetOf(nodes), { protocol: ["grpc"], servers: etcd.servers }];
  await fill(targets[1]);
  console.log(`\nthree nodes beside three of etcd ${etcd.version}; ${KEYS} items of 256 bytes; ${CONNECTIONS} connections over all nodes`);
  printHead("operation", "in flight", "Perilune", "etcd", "median ratio", "lowest and highest", "Perilune's client, of a core", "etcd's", "target");
  // The gets come first, because etcd keeps each version that a put replaces.
  for (const operation of ["get-consistent", "put"]) {
    for (const pipeline of [1, 16]) {
      /** @type {Result[][]} */
      const results = [[], []];
      const { ratio, low, high } = await measurePairs(pairs, async (which) => {
        await Promise.all(targets.flatMap(({ servers }) => servers).map(untilIdle));
        const result = await load(targets[which], "--operation", operation, "--connections", CONNECTIONS, "--pipeline", pipeline,
          "--seconds", seconds, "--warmup", seconds / 5);
        results[which].push(result);
        return result.per_second;
      });
      printRow(operation, pipeline, ...results.map(rateOf), ratio.toFixed(1), `${low.toFixed(1)} to ${high.toFixed(1)}`,
        ...results.map(clientShare), verdict(ratio >= ETCD_RATIO, ETCD_RATIO));
    }
  }
  await Promise.all([nodes.remove(), etcd.remove()]);
}

const chosen = words.filter((word) => word in PARTS);
for (const part of chosen.length > 0 ? chosen : Object.keys(PARTS)) await PARTS[part]();
