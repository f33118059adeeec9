// The targets for puts that never pause: the store's size, the rate beside Redis, and the latency at a fixed rate.
import { rmSync, statSync } from "node:fs";
import { generate, startRedis } from "../support/contenders.mjs";
import { cellsOf, measurePairs, printHead, printRow, rounded, verdict } from "../support/pairs.mjs";
import { whole } from "./database.mjs";

/** @typedef {import("./database.mjs").Database} Database */

const STEADY_RATE = 10000;
const REDIS_SECONDS_MAX = 30; // it does not rewrite its log here, so it has no periodic work

/**
 * Pairs of runs beside Redis. A run with too few checkpoints does not count, and all further runs are longer.
 * @param {Database} database
 * @param {(result: import("../support/contenders.mjs").Result) => number} valueOf
 * @param {...(string | number)} options of the load generator
 */
async function measureOverCheckpoints(database, valueOf, ...options) {
  const { items, pairs, checkpoints = 3 } = database.size;
  let { seconds } = database.size;
  const redis = await startRedis(database.directory);
  const completed = async () => (await database.ask("STATS")).checkpoints;
  /** @param {Parameters<typeof generate>[0]} server @param {number} duration in seconds */
  const put = async (server, duration) =>
    valueOf(await generate(server, items, "--operation", "put", "--warmup", 0, "--pipeline", 16, "--seconds", duration, ...options));
  const measureOurs = async () => {
    for (;;) {
      await database.warm();
      const before = await completed();
      const value = await put(database, seconds);
      const count = await completed() - before;
      console.log(`A run of ${seconds} s gave ${rounded(value)}, and had ${count} checkpoints${count < checkpoints ? ", so it does not count" : ""}.`);
      await database.settle();
      if (count >= checkpoints) return value;
      seconds = Math.ceil(seconds * (checkpoints + 1) / (count + 0.5));
    }
  };
  try {
    await generate(redis, items, "--load", "--operation", "put", "--pipeline", 64);
    return await measurePairs(pairs, (which) => (which === 0 ? measureOurs() : put(redis, Math.min(seconds, REDIS_SECONDS_MAX))));
  } finally {
    await redis.stop();
    rmSync(`${database.directory}/appendonlydir`, { recursive: true, force: true });
  }
}

/**
 * LMDB's file never shrinks, so its length is the most that the store has taken.
 * @param {Database} database
 */
export async function topRate(database) {
  const rates = await measureOverCheckpoints(database, (result) => result.per_second);
  const storeBytes = database.storeFiles().reduce((sum, file) => sum + statSync(file).size, 0);
  const { size_bytes: itemBytes } = await database.ask("STATS Bench");
  printHead("measure", "Perilune", "compared with", "ratio", "target");
  printRow("pipelined puts, beside Redis", ...cellsOf(rates), [0.8, 0.85].map((target) => verdict(rates.ratio >= target, target)).join("; "));
  printRow("the store, beside its items", `${whole(storeBytes / 1e6)} MB`, `${whole(itemBytes / 1e6)} MB`, (storeBytes / itemBytes).toFixed(2),
    verdict(storeBytes < 2 * itemBytes, "under 2"));
  console.log();
}

/** @param {Database} database */
export async function steadyLatency(database) {
  const { latencyMemoryMb } = database.size;
  if (latencyMemoryMb) {
    await database.stop();
    await database.start("--memory-mb", latencyMemoryMb);
  }
  const latencies = await measureOverCheckpoints(database, (result) => result.p99_us / 1000, "--rate", STEADY_RATE);
  const [ours, theirs] = latencies.medians;
  printHead("measure", "Perilune", "Redis", "ratio", "target");
  printRow(`p99 at ${whole(STEADY_RATE)} puts a second`, ...cellsOf(latencies, " ms"),
    verdict(ours < 10 || ours <= theirs, "under 10 ms, or no worse than Redis"));
  console.log();
}
