// Sustained writes: beside Redis, at a fixed rate, in YCSB's mixes, and within the memory budget.
import { writeFileSync } from "node:fs";
import { generate, startRedis } from "../support/contenders.mjs";
import { memory } from "../support/nodes.mjs";
import { measurePairs } from "../support/pairs.mjs";
import { plot } from "../support/plot.mjs";
import { median } from "../support/server.mjs";
import { ms, printTable, whole, writtenBytes } from "./database.mjs";

/** @typedef {import("./database.mjs").Database} Database */
/** @typedef {import("../support/contenders.mjs").Result} Result */

const PUTS = ["--operation", "put", "--warmup", 0];

/** The length of a window: 5 s in a run of 60 s. @param {Database} database */
const windowOf = (database) => Math.min(5, database.size.seconds / 8);

/** @param {Database} database @param {string} name @param {Record<string, Result>} results */
function savePlot(database, name, results) {
  const { items, nodes } = database.size;
  const path = `${database.directory}-${items}-${nodes}-${name}.svg`;
  /** @param {(window: import("../support/contenders.mjs").Rates) => number} valueOf */
  const lines = (valueOf) => Object.entries(results).map(([line, { windows }]) => ({ name: line, values: windows.map(valueOf) }));
  writeFileSync(path, plot([{ title: "Puts per second", lines: lines((window) => window.per_second) },
    { title: "p99 latency in ms", lines: lines((window) => window.p99_us / 1000) }], windowOf(database)));
  console.log(`plotted in ${path}\n`);
}

/**
 * Each run begins with nothing left to write, and its bytes include the checkpoint after it. The pairs at a fixed rate show how
 * much of the latency is the machine's.
 * @param {Database} database
 */
export async function besideRedis(database) {
  const { items, seconds, pairs } = database.size;
  const redis = await startRedis(database.directory);
  await generate(redis, items, "--load", "--operation", "put", "--pipeline", 64);
  const rows = [];
  let topRates = [0, 0];
  const largestStore = database.watchStore();
  for (const pipeline of [1, 16]) {
    /** @type {(Result & { bytes: number })[][]} */
    const results = [[], []];
    const { ratio, medians } = await measurePairs(pairs, async (which) => {
      if (which === 0) await database.warm();
      const before = writtenBytes(database.directory);
      const result = await generate([database, redis][which], items, ...PUTS, "--pipeline", pipeline, "--seconds", seconds,
        "--window", windowOf(database));
      await database.settle();
      results[which].push({ ...result, bytes: (writtenBytes(database.directory) - before) / result.requests });
      return result.per_second;
    });
    topRates = medians;
    rows.push(...results.map((runs, which) => [pipeline, ["Perilune", "Redis"][which], `${whole(medians[which])}/s`,
      which === 0 ? ratio.toFixed(2) : "", runs.map((each) => ms(each.p99_us)).join(", "), ms(Math.max(...runs.map((each) => each.max_us))),
      whole(median(runs.map((each) => each.bytes)))]));
    savePlot(database, `redis-${pipeline}`, { Perilune: results[0][0], Redis: results[1][0] });
  }
  await database.warm();
  const gets = await measurePairs(pairs, async (which) =>
    (await generate([database, redis][which], items, "--operation", "get", "--pipeline", 16, "--seconds", seconds / 10)).per_second);
  console.log(`Pipelined gets: ${whole(gets.medians[0])}/s, and for Redis ${whole(gets.medians[1])}/s. The median ratio is ${gets.ratio.toFixed(2)}.`);
  const rate = Math.round(topRates[0] / 4);
  const steady = await measurePairs(pairs, async (which) => {
    if (which === 0) await database.warm();
    const result = await generate([database, redis][which], items, ...PUTS, "--pipeline", 16, "--rate", rate, "--seconds", seconds);
    await database.settle();
    return result.p99_us;
  });
  await redis.stop();
  const [ours, theirs] = steady.results.map((runs) => runs.map(ms).join(", "));
  console.log(`At ${whole(rate)} puts a second, the runs' p99 is ${ours}; for Redis ${theirs}. The store took up to ${largestStore()}.\n`);
  printTable(["in flight", "server", "puts", "median ratio", "p99 of each run", "longest wait", "bytes written for a put"], rows);
}

/**
 * Compares the rates with those of another build, which has loaded the same table.
 * @param {Database} database
 * @param {Database} baseline
 */
export async function besideBaseline(database, baseline) {
  const { seconds, pairs } = database.size;
  const rows = [];
  for (const [operation, pipeline, length] of [["put", 1, seconds / 2], ["put", 16, seconds], ["get", 16, seconds / 10]]) {
    const { ratio, low, high, medians } = await measurePairs(pairs, async (which) => {
      const measured = [database, baseline][which];
      await measured.warm();
      const result = await measured.load("--operation", operation, "--warmup", 0, "--pipeline", pipeline, "--seconds", length);
      await measured.settle();
      return result.per_second;
    });
    rows.push([operation, pipeline, ...medians.map((rate) => `${whole(rate)}/s`), ratio.toFixed(2), `${low.toFixed(2)} to ${high.toFixed(2)}`]);
  }
  printTable(["operation", "in flight", "this build", "baseline", "median ratio", "middle half of the ratios"], rows);
}

/**
 * Puts as fast as they go, and then at half and a quarter of that rate.
 * @param {Database} database
 */
export async function steadyPuts(database) {
  const options = [...PUTS, "--pipeline", 16, "--seconds", 1.5 * database.size.seconds, "--window", windowOf(database)];
  const term = async () => (await database.ask("STATS")).term ?? 0;
  /** @type {Record<string, Result>} */
  const results = {};
  const rows = [];
  for (const [name, share] of Object.entries({ "top rate": 0, "half of it": 0.5, "a quarter": 0.25 })) {
    await database.warm();
    const [bytesBefore, termBefore] = [writtenBytes(database.directory), await term()];
    const rate = share === 0 ? [] : ["--rate", Math.round(results["top rate"].per_second * share)];
    const largestStore = database.watchStore();
    const { per_second: perSecond, windows, max_us: longest, requests } = results[name] = await database.load(...options, ...rate);
    const largest = largestStore();
    await database.settle();
    rows.push([name, `${whole(perSecond)}/s`, `${whole(Math.min(...windows.map((window) => window.per_second)))}/s`,
      ms(Math.max(...windows.map((window) => window.p99_us))), ms(longest),
      whole((writtenBytes(database.directory) - bytesBefore) / requests / database.size.nodes), largest,
      await term() - termBefore]);
  }
  printTable(["puts", "rate", "in the slowest window", "p99 in the worst window", "longest wait", "bytes for a put and node", "largest store",
    "elections"], rows);
  savePlot(database, "puts", results);
}

/**
 * YCSB's core workloads. E comes last, because it needs a second table.
 * @param {Database} database
 */
export async function mixes(database) {
  const rows = [];
  await database.warm();
  for (const [name, operation, writes] of [["A", "get", 50], ["B", "get", 5], ["C", "get", 0], ["E", "query-from", 5]]) {
    if (name === "E") await database.load("--load", "--operation", "query", "--pipeline", 16).then(() => database.settle());
    const options = ["--operation", operation, "--writes", writes, "--zipf", "--seconds", database.size.seconds / 4];
    const top = await database.load(...options);
    const half = await database.load(...options, "--rate", Math.round(top.per_second / 2));
    rows.push([name, `${writes} %`, `${whole(top.per_second)}/s`, ms(top.p99_us), ms(half.p99_us)]);
  }
  await database.settle();
  printTable(["mix", "writes", "top rate", "p99", "p99 at half of the rate"], rows);
}

/**
 * The heap under full load, and the restart after a kill at the worst moment: when the most is unflushed. A twentieth of the budget
 * stands for a table that is twenty times as large.
 * @param {Database} database
 */
export async function withinBudget(database) {
  const rows = [];
  for (const options of [["--memory-mb", "51"], []]) {
    await database.stop();
    await database.start(...options);
    await database.warm();
    const { memory_budget_bytes: budget } = await database.ask("STATS");
    let heap = 0, most = 0, isOver = false;
    const sample = async () => {
      heap = Math.max(heap, ...database.servers.map((server) => memory(server.pid, "RssAnon")));
      return (await database.ask("STATS")).unflushed_bytes;
    };
    const bytesBefore = writtenBytes(database.directory);
    const measured = database.load(...PUTS, "--pipeline", 16, "--seconds", database.size.seconds).finally(() => (isOver = true));
    for (; !isOver; await new Promise((resolve) => setTimeout(resolve, 20))) most = Math.max(most, await sample());
    const bytes = (writtenBytes(database.directory) - bytesBefore) / (await measured).requests;
    const cut = database.load(...PUTS, "--pipeline", 16, "--seconds", 2 * database.size.seconds).catch(() => {}).finally(() => (isOver = false));
    let unflushed = 0;
    while (isOver && (unflushed = await sample()) < 0.95 * most) await new Promise((resolve) => setTimeout(resolve, 20));
    await database.stop("SIGKILL");
    await cut;
    const begun = performance.now();
    await database.start(...options);
    await database.ask('PUT Bench {"K":"after the kill"}');
    rows.push([`${whole(budget / 2 ** 20)} MiB`, `${whole((await measured).per_second)}/s`, whole(bytes), ms((await measured).max_us),
      `${whole(heap / 2 ** 20)} MiB`, `${whole(unflushed / 2 ** 20)} MiB`, `${((performance.now() - begun) / 1000).toFixed(1)} s`]);
    await database.settle();
  }
  printTable(["budget", "puts", "bytes for a put", "longest wait", "largest heap", "unflushed at the kill",
    "restart, until a put is answered"], rows);
}
