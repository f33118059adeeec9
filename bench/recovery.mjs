// What point-in-time recovery costs, and how fast it restores: node bench/recovery.mjs DIRECTORY [--quick] [puts] [restore]
import { mkdirSync, rmSync } from "node:fs";
import { CONNECTIONS, load, VALUE_BYTES } from "./support/contenders.mjs";
import { client, memory, PROGRAM, until } from "./support/nodes.mjs";
import { cellsOf, measurePairs, printHead, printRow, spread, untilIdle } from "./support/pairs.mjs";
import { startServer } from "./support/server.mjs";

const [place, ...words] = process.argv.slice(2);
if (!place) throw new Error("usage: recovery.mjs DIRECTORY [--quick] [puts] [restore]");
const directory = `${place}/recovery`;
const parts = words.filter((word) => word !== "--quick");
const [RESTORED, KEYS, RUNS, PAIRS, SECONDS] = words.includes("--quick") ? [20000, 10000, 1, 3, 0.1] : [500000, 100000, 3, 15, 0.5];

/**
 * A server whose table Bench has `keys` items.
 * @param {string} name
 * @param {number} keys
 * @param {object} fields are added to the definition once the items are there
 * @param {...string} flags
 */
async function startFilled(name, keys, fields, ...flags) {
  const server = await startServer([PROGRAM], ["--data", `${directory}/${name}`, ...flags]);
  const { ask, close } = client(server.line);
  const filled = {
    pid: server.pid, protocol: "line", port: server.line,
    /** @param {string} line @returns {Promise<Record<string, any>>} */
    async must(line) {
      const [, word, rest] = (await ask(line)).match(/^(\S+) ?(.*)/) ?? [];
      if (word === "ERR") throw new Error(`${line}: ${rest}`);
      return JSON.parse(rest || "{}");
    },
    async stop() {
      close();
      await server.stop();
      rmSync(`${directory}/${name}`, { recursive: true });
    },
  };
  await filled.must('CREATE Bench {"partition_key":"K:S"}');
  await load(filled, keys, "--load", "--operation", "put", "--pipeline", 64);
  await filled.must(`ALTER Bench ${JSON.stringify(fields)}`);
  return filled;
}

async function measurePuts() {
  const servers = [await startFilled("history", KEYS, { recovery_days: 35 }), await startFilled("stream", KEYS, { stream: "new_and_old_images" })];
  printHead("in flight", "with recovery", "with a stream", "ratio");
  for (const pipeline of [1, 16]) {
    const pairs = await measurePairs(PAIRS, async (which) => {
      await Promise.all(servers.map(untilIdle));
      return load(servers[which], KEYS, "--operation", "put", "--pipeline", pipeline, "--seconds", SECONDS, "--warmup", SECONDS / 10);
    });
    printRow(pipeline, ...cellsOf(pairs));
  }
  await Promise.all(servers.map(({ stop }) => stop()));
}

/** Restores the time before a number of puts, which is a fifth of the number of items. @param {number} items */
async function measureRestore(items) {
  const server = await startFilled("restore", items, { recovery_days: 35 }, "--memory-mb", "64");
  await untilIdle(server);
  const atMs = (await server.must("DESCRIBE Bench")).recovery.latest_ms;
  await load(server, items, "--operation", "put", "--pipeline", 16, "--requests", items / 5);
  const rates = [], heaps = [];
  for (let run = 0; run < RUNS; run++) {
    await untilIdle(server);
    let peak = 0;
    const begunMs = performance.now();
    await server.must(`RECOVERY RESTORE Bench AS Restored${run} AT ${atMs}`);
    await until("the table is active", async () => {
      peak = Math.max(peak, memory(server.pid, "RssAnon"));
      return (await server.must(`DESCRIBE Restored${run}`)).state === "active";
    });
    rates.push(items / (performance.now() - begunMs) * 1000);
    heaps.push(peak / 1e6);
    const { count } = await server.must(`COUNT Restored${run}`);
    if (count !== items) throw new Error(`the restored table has ${count} items`);
  }
  printHead("items", "later puts that are undone", "rate", "largest heap");
  printRow(...[items, items / 5].map((count) => count.toLocaleString("en-US")), spread(rates, " items/s"), spread(heaps, " MB"));
  await server.stop();
}

rmSync(directory, { recursive: true, force: true });
mkdirSync(directory, { recursive: true });
console.log(`values of ${VALUE_BYTES} bytes; ${CONNECTIONS} connections`);
const measures = { puts: measurePuts, restore: () => measureRestore(RESTORED) };
for (const [name, measure] of Object.entries(measures))
  if (parts.length === 0 || parts.includes(name)) await measure();
rmSync(directory, { recursive: true });
