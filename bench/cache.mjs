// The cache beside Redis and memcached: node bench/cache.mjs DIRECTORY [--quick] [hits] [latency] [lag] [memory] [ratio]
import { mkdirSync, rmSync } from "node:fs";
import { CONNECTIONS, generate, load, startMemcached, startRedis, VALUE_BYTES } from "./support/contenders.mjs";
import { client, memory, pause, PROGRAM } from "./support/nodes.mjs";
import { cellsOf, measurePairs, printHead, printRow, spread, untilIdle } from "./support/pairs.mjs";
import { startCache, startServer } from "./support/server.mjs";

const [place, ...words] = process.argv.slice(2);
if (!place) throw new Error("usage: cache.mjs DIRECTORY [--quick] [hits] [latency] [lag] [memory] [ratio]");
const directory = `${place}/cache`;
const parts = words.filter((word) => word !== "--quick");
const [KEYS, PAIRS, SECONDS, RUNS, LAG_SECONDS, BUDGET_MB, TRACE] =
  words.includes("--quick") ? [10000, 3, 0.1, 1, 1, 16, 40000] : [200000, 9, 0.4, 3, 3, 64, 200000];
const [PUTS_PER_SECOND, MB] = [10000, 1 << 20];

/** @param {number} number */
const format = (number) => Math.round(number).toLocaleString("en-US");
/** A get of a key as bench/load names it. @param {number} key */
const get = (key) => `GET Bench {"K":"k${String(key).padStart(7, "0")}"}`;

/** @param {import("./support/server.mjs").Server} server */
function asContender(server) {
  const { ask, close } = client(server.line);
  const stop = () => {
    close();
    return server.stop();
  };
  return { ...server, ask, stop, protocol: "line", port: server.line, stats: async () => JSON.parse((await ask("STATS")).slice(3)) };
}

/**
 * A server with `keys` items in the table Bench, and its cache.
 * @param {number} keys
 * @param {...string} flags of the cache
 */
async function startBoth(keys, ...flags) {
  const origin = asContender(await startServer([PROGRAM], ["--data", `${directory}/origin`, "--scripts", "bench/tables"]));
  await load(origin, keys, "--load", "--operation", "put", "--pipeline", 64);
  const cache = asContender(await startCache([PROGRAM], origin, flags));
  while ((await cache.stats()).item_hits === 0) await cache.ask(get(0));
  await untilIdle(origin);
  const stop = async () => {
    await cache.stop();
    await origin.stop();
    rmSync(`${directory}/origin`, { recursive: true });
  };
  return { origin, cache, stop };
}

/**
 * Gets these keys, 64 at a time.
 * @param {{ ask: (line: string) => Promise<string> }} server
 * @param {number[]} keys
 */
async function getAll({ ask }, keys) {
  for (let i = 0; i < keys.length; i += 64) {
    for (const reply of await Promise.all(keys.slice(i, i + 64).map((key) => ask(get(key)))))
      if (!reply.startsWith("OK {")) throw new Error(reply);
  }
}

/** @param {number} from @param {number} to */
const range = (from, to) => Array.from({ length: to - from }, (_, i) => from + i);

async function measureHits() {
  const { cache, stop } = await startBoth(KEYS);
  const rivals = { Redis: await startRedis(directory, false), memcached: await startMemcached() };
  for (const rival of Object.values(rivals)) await load(rival, KEYS, "--load", "--operation", "put", "--pipeline", 64);
  await getAll(cache, range(0, KEYS));
  const before = await cache.stats();
  printHead("beside", "in flight", "cache", "the other", "ratio");
  for (const [name, rival] of Object.entries(rivals)) {
    for (const pipeline of [1, 16]) {
      const pairs = await measurePairs(PAIRS, (which) =>
        load([cache, rival][which], KEYS, "--operation", "get", "--pipeline", pipeline, "--seconds", SECONDS, "--warmup", SECONDS / 10));
      printRow(name, pipeline, ...cellsOf(pairs));
    }
  }
  const after = await cache.stats();
  console.log(`\n${format(after.item_hits - before.item_hits)} hits, ${after.item_misses - before.item_misses} misses, ${after.passed - before.passed} passed through`);
  await Promise.all([stop(), ...Object.values(rivals).map((rival) => rival.stop())]);
}

async function measureLatency() {
  const HOT = 1000;
  const { origin, cache, stop } = await startBoth(KEYS);
  const redis = await startRedis(directory, false);
  await load(redis, HOT, "--load", "--operation", "put");
  await getAll(cache, range(0, HOT));
  /** @type {[string, import("./support/contenders.mjs").Contender, string, number][]} */
  const rows = [["a hit, beside Redis", redis, "get", HOT], ["a miss, beside the origin", origin, "get", KEYS], ["a put, beside the origin", origin, "put", KEYS]];
  printHead("a single client's request", "cache", "the other", "ratio");
  for (const [name, other, operation, keys] of rows) {
    const pairs = await measurePairs(PAIRS, async (which) => {
      if (keys > HOT) await cache.ask("INVALIDATE Bench");
      return (await generate([cache, other][which], keys, "--operation", operation, "--connections", 1, "--requests", 1000)).p50_us;
    });
    printRow(name, ...cellsOf(pairs, " µs"));
  }
  await Promise.all([stop(), redis.stop()]);
}

/** Beside the load, a cached item is changed at the origin, and the cache is asked until it has the new value. */
async function measureLag() {
  const { origin, cache, stop } = await startBoth(KEYS);
  /** @type {number[][]} */
  const results = [];
  for (let run = 0, value = 0; run < RUNS; run++) {
    const puts = generate(origin, KEYS, "--operation", "put", "--rate", PUTS_PER_SECOND, "--seconds", LAG_SECONDS, "--warmup", 0.5);
    /** @type {number[]} */
    const lags = [];
    await pause(500);
    for (const endMs = performance.now() + 1000 * LAG_SECONDS; performance.now() < endMs; await pause(2)) {
      const key = `"K":"probe-${++value}"`;
      await cache.ask(`GET Bench {${key}}`);
      await origin.ask(`PUT Bench {${key}}`);
      const begunMs = performance.now();
      while (!(await cache.ask(`GET Bench {${key}}`)).includes(key)) continue;
      lags.push(performance.now() - begunMs);
    }
    lags.sort((a, b) => a - b);
    results.push([(await puts).per_second, ...[0.5, 0.99].map((share) => lags[Math.floor(share * lags.length)])]);
  }
  printHead("puts at the origin", "median time until a read is fresh", "p99 of that time");
  printRow(...["/s", " ms", " ms"].map((unit, i) => spread(results.map((result) => result[i]), unit)));
  await stop();
}

/**
 * Prints a table with one row.
 * @param {() => Promise<number[]>} measure one run, which returns a number for each title
 * @param {Record<string, string>} units by the titles
 */
async function repeat(measure, units) {
  /** @type {number[][]} */
  const results = [];
  while (results.length < RUNS) results.push(await measure());
  printHead(...Object.keys(units));
  printRow(...Object.values(units).map((unit, i) => spread(results.map((result) => result[i]), unit)));
}

/** Items of one size displace those of another, which leaves the allocator the most holes. */
async function measureMemory() {
  const sizes = [VALUE_BYTES, 3000, 30000, 200000];
  const ends = [...sizes.map((bytes) => Math.max(100, Math.round(0.6 * BUDGET_MB * MB / bytes))), 0];
  const { origin, cache, stop } = await startBoth(ends[0], "--memory-mb", `${BUDGET_MB}`);
  for (let i = 1; i < sizes.length; i++) await load(origin, ends[i], "--load", "--operation", "put", "--value-bytes", sizes[i]);
  let filledBytes = 0;
  for (let i = 0; filledBytes < 10 * BUDGET_MB * MB; i = (i + 1) % sizes.length) {
    const before = await cache.stats(), keys = range(ends[i + 1], ends[i]);
    await getAll(cache, [...keys, ...keys.filter((key) => key % 7 === 0)]);
    filledBytes += ((await cache.stats()).item_misses - before.item_misses) * sizes[i];
  }
  const result = ["VmRSS", "VmHWM"].map((name) => memory(cache.pid, name) / MB);
  await stop();
  return result;
}

/**
 * Keys with a Zipf distribution of exponent 0.99, the same ones in each run.
 * @param {number} keys
 * @param {number} count
 */
function drawZipf(keys, count) {
  let sum = 0, random = 1;
  const sums = range(0, keys).map((rank) => (sum += (rank + 1) ** -0.99));
  return range(0, count).map(() => {
    const wanted = (random = random * 48271 % 2147483647) / 2147483647 * sum;
    let low = 0;
    for (let high = keys - 1; low < high;) {
      const middle = (low + high) >> 1;
      if (sums[middle] < wanted) low = middle + 1;
      else high = middle;
    }
    return low;
  });
}

/** @param {number[]} trace @param {number} entries */
function hitsOfLru(trace, entries) {
  const kept = new Set(), oldest = kept.values();
  return trace.filter((key) => {
    const isHit = kept.delete(key);
    if (kept.add(key).size > entries) kept.delete(oldest.next().value);
    return isHit;
  }).length;
}

/** In the middle third of the trace, every other request belongs to a pass over all keys. */
async function measureRatio() {
  const { cache, stop } = await startBoth(TRACE, "--memory-mb", "16");
  const trace = drawZipf(TRACE, 3 * TRACE).flatMap((key, i) => (i >= TRACE && i < 2 * TRACE ? [key, 2 * TRACE - 1 - i] : [key]));
  const before = await cache.stats();
  await getAll(cache, trace);
  const { item_hits, entries } = await cache.stats();
  await stop();
  return [entries, ...[item_hits - before.item_hits, hitsOfLru(trace, entries)].map((hits) => 100 * hits / trace.length)];
}

rmSync(directory, { recursive: true, force: true });
mkdirSync(directory, { recursive: true });
console.log(`${format(KEYS)} items with values of ${VALUE_BYTES} bytes; ${CONNECTIONS} connections; ${PAIRS} pairs of ${SECONDS} s`);
const measures = {
  hits: measureHits, latency: measureLatency, lag: measureLag,
  memory: () => repeat(measureMemory, { "resident memory at the end": " MiB", "at its peak": " MiB" }),
  ratio: () => repeat(measureRatio, { "entries": "", "hit ratio": " %", "of LRU": " %" }),
};
for (const [name, measure] of Object.entries(measures))
  if (parts.length === 0 || parts.includes(name)) await measure();
rmSync(directory, { recursive: true });
