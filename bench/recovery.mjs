// What point-in-time recovery costs, and how fast it restores: node bench/recovery.mjs DIRECTORY [--quick] [puts] [restore] [large]
import { mkdirSync, rmSync } from "node:fs";
import { CONNECTIONS, load, VALUE_BYTES } from "./contenders.mjs";
import { client, memory, PROGRAM, until } from "./nodes.mjs";
import { measurePairs, untilIdle } from "./pairs.mjs";
import { median, startServer } from "./server.mjs";

const [place, ...words] = process.argv.slice(2);
if (!place) throw new Error("usage: recovery.mjs DIRECTORY [--quick] [puts] [restore] [large]");
const directory = `${place}/recovery`;
const parts = words.filter((word) => word !== "--quick");
const [RESTORED, KEYS, RUNS, PAIRS, SECONDS] = words.includes("--quick") ? [20000, 10000, 1, 3, 0.1] : [500000, 100000, 3, 15, 0.5];

/** @param {number} number */
const thousands = (number) => Math.round(number).toLocaleString("en-US");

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
  for (const pipeline of [1, 16]) {
    const { medians, ratio, low, high } = await measurePairs(PAIRS, async (which) => {
      await Promise.all(servers.map(untilIdle));
      return load(servers[which], KEYS, "--operation", "put", "--pipeline", pipeline, "--seconds", SECONDS, "--warmup", SECONDS / 10);
    });
    console.log(`puts, ${pipeline} in flight: ${thousands(medians[0])}/s with recovery, ${thousands(medians[1])}/s with a stream; ` +
      `median ratio ${ratio.toFixed(2)}, middle half ${low.toFixed(2)} to ${high.toFixed(2)}`);
  }
  await Promise.all(servers.map(({ stop }) => stop()));
}

/**
 * Restores the time before a number of puts, which is a fifth of the number of items.
 * @param {number} items
 * @param {number} runs
 */
async function measureRestore(items, runs) {
  const server = await startFilled("restore", items, { recovery_days: 35 }, "--memory-mb", "64");
  await untilIdle(server);
  const atMs = (await server.must("DESCRIBE Bench")).recovery.latest_ms;
  await load(server, items, "--operation", "put", "--pipeline", 16, "--requests", items / 5);
  const rates = [];
  let peak = 0;
  for (let run = 0; run < runs; run++) {
    await untilIdle(server);
    const begunMs = performance.now();
    await server.must(`RECOVERY RESTORE Bench AS Restored${run} AT ${atMs}`);
    await until("the table is active", async () => {
      peak = Math.max(peak, memory(server.pid, "RssAnon"));
      return (await server.must(`DESCRIBE Restored${run}`)).state === "active";
    });
    rates.push(items / (performance.now() - begunMs) * 1000);
    const { count } = await server.must(`COUNT Restored${run}`);
    if (count !== items) throw new Error(`the restored table has ${count} items`);
  }
  console.log(`restore of ${thousands(items)} items that undoes ${thousands(items / 5)} puts: ${thousands(median(rates))} items/s ` +
    `(${rates.map(thousands).join(", ")}); at most ${thousands(peak / 1e6)} MB of heap`);
  await server.stop();
}

rmSync(directory, { recursive: true, force: true });
mkdirSync(directory, { recursive: true });
console.log(`values of ${VALUE_BYTES} bytes; ${CONNECTIONS} connections\n`);
const measures = { puts: measurePuts, restore: () => measureRestore(RESTORED, RUNS), large: () => measureRestore(4 * RESTORED, 1) };
for (const [name, measure] of Object.entries(measures))
  if (parts.length === 0 || parts.includes(name)) await measure();
rmSync(directory, { recursive: true });
