// What is special about a store with sorted runs: queries across them, walks behind deleted rows, and the space of a dropped table.
import { rmSync } from "node:fs";
import { generate, startRedis } from "../support/contenders.mjs";
import { client, pause, PROGRAM, until } from "../support/nodes.mjs";
import { measurePairs } from "../support/pairs.mjs";
import { median, startServer } from "../support/server.mjs";
import { ms, printTable, whole } from "./database.mjs";

/** @typedef {import("./database.mjs").Database} Database */
/** @typedef {(line: string) => Promise<string>} Ask */

const BATCH = 500;
const RUNS = 8;

/** @param {Ask} ask @param {number} count @param {(n: number) => string} line */
async function writeMany(ask, count, line) {
  for (let first = 0; first < count; first += BATCH) {
    const replies = await Promise.all(Array.from({ length: Math.min(BATCH, count - first) }, (_, i) => ask(line(first + i))));
    if (replies.some((reply) => reply !== "OK")) throw new Error(`a write failed: ${replies.find((reply) => reply !== "OK")}`);
  }
}

/** In microseconds, from the fastest. @param {Ask} ask @param {string} line @param {number} count */
async function latencies(ask, line, count) {
  const times = [];
  for (let i = 0; i < count; i++) {
    const begun = performance.now();
    const reply = await ask(line);
    if (!reply.startsWith("END")) throw new Error(`${line}: ${reply}`);
    times.push(1000 * (performance.now() - begun));
  }
  return times.sort((a, b) => a - b);
}

/**
 * Pipelined queries of 100 rows beside Redis. First all rows lie in one run. Then a part of each query's rows is rewritten in each of seven
 * more. The parts differ in size, because similar runs would be merged.
 * @param {Database} database
 */
export async function queries(database) {
  const rows = Math.min(200000, database.size.items), { ask, close } = client(database.port);
  const redis = await startRedis(database.directory), servers = [database, redis];
  for (const server of servers) await generate(server, rows, "--load", "--operation", "query", "--pipeline", 64);
  await database.settle();
  const compare = async () => {
    const { medians, ratio } = await measurePairs(3 * database.size.pairs, async (which) => {
      await ask(`PUT Bench {"K":"no pause","At":${Date.now()}}`); // in a pause of the writes, the runs would be merged
      return (await generate(servers[which], rows, "--operation", "query", "--pipeline", 16, "--seconds", database.size.seconds / 40)).per_second;
    });
    return [(await database.ask("STATS")).sorted_runs, ...medians.map((rate) => `${whole(rate)}/s`), ratio.toFixed(2)];
  };
  const results = [["one", ...await compare()]];
  for (let run = 1; run < RUNS; run++) {
    const count = run === 1 ? 6 : 12;
    await writeMany(ask, rows / 100 * count, (i) =>
      `PUT BenchRange {"P":"p${String(Math.floor(i / count)).padStart(7, "0")}","S":${100 + i % count * RUNS + run},"V":"${"x".repeat(256)}"}`);
    await until("the rows are flushed", async () => (await database.ask("STATS")).unflushed_bytes === 0);
  }
  results.push(["eight", ...await compare()]);
  close();
  await redis.stop();
  printTable(["runs with the rows", "runs of the store", "queries", "Redis", "median ratio"], results);
}

/**
 * A queue of 200,000 rows in the large store, of which the first half is deleted. Both steps have reached a run before the next one.
 * @param {Database} database
 */
export async function behindDeletes(database) {
  const rows = Math.min(200000, database.size.items), { ask, close } = client(database.port);
  await ask('CREATE Queue {"partition_key":"P:N","sort_key":"K:N"}');
  await writeMany(ask, rows, (k) => `PUT Queue {"P":1,"K":${k},"V":"${"x".repeat(256)}"}`);
  await database.settle();
  await writeMany(ask, rows / 2, (k) => `DEL Queue {"P":1,"K":${k}}`);
  await until("the deletes are flushed", async () => (await database.ask("STATS")).unflushed_bytes === 0);
  // The filter drops the row, so that the reply has one line.
  const times = await latencies(ask, "QUERY Queue WHERE P = 1 LIMIT 1 FILTER attribute_not_exists(V)", 1000);
  await ask("DROP Queue");
  close();
  printTable(["query", "median", "p99", "longest"],
    [[`of the first row behind ${whole(rows / 2)} deleted ones`, ms(median(times)), ms(times[989]), ms(times[999])]]);
}

/**
 * The time until nine tenths of the large table's space is back. This ends the table, so it comes last.
 * @param {Database} database
 */
export async function afterDrop(database) {
  const before = (await database.ask("STATS")).store_bytes, data = `${database.directory}/n1`;
  await database.stop();
  const server = await startServer([PROGRAM], ["--data", data]); // without its module, so that the table can be dropped
  const begun = performance.now();
  await database.ask("DROP Bench", server.line);
  while ((await database.ask("STATS", server.line)).store_bytes > before / 10 && performance.now() - begun < 600000) await pause(250);
  const after = (await database.ask("STATS", server.line)).store_bytes;
  printTable(["store before DROP", "afterwards", "time"],
    [[`${whole(before / 1e6)} MB`, `${whole(after / 1e6)} MB`, `${whole((performance.now() - begun) / 1000)} s`]]);
  await server.stop();
  rmSync(data, { recursive: true });
}
