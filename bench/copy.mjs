// perilune copy beside import, and its lag under writes: node bench/copy.mjs DIRECTORY [--quick]
import { appendFileSync, mkdirSync, rmSync } from "node:fs";
import { generate, VALUE_BYTES } from "./support/contenders.mjs";
import { client, pause, PROGRAM, run, until } from "./support/nodes.mjs";
import { spread } from "./support/pairs.mjs";
import { launch, startServer } from "./support/server.mjs";

const [place, size] = process.argv.slice(2);
if (!place) throw new Error("usage: copy.mjs DIRECTORY [--quick]");
const directory = `${place}/copy`, rows = `${directory}/rows.jsonl`, ROWS_AT_ONCE = 10000, RATE = 2000;
const [ITEMS, RUNS, SECONDS] = size === "--quick" ? [30000, 1, 2] : [1000000, 3, 20];

/** @param {string} name of its new data directory */
async function start(name) {
  rmSync(`${directory}/${name}`, { recursive: true, force: true });
  const server = await startServer([PROGRAM], ["--data", `${directory}/${name}`]);
  const connected = { ...server, ...client(server.line), protocol: "line", port: server.line };
  await connected.ask('CREATE Bench {"partition_key":"K:S"}');
  return connected;
}

/** Run a command that handles all items. @param {...string} words */
async function measure(...words) {
  const begunMs = performance.now(), { stderr } = await run("time", ["-f", "%M", PROGRAM, ...words]);
  return { rate: ITEMS / (performance.now() - begunMs) * 1000, megabytes: Number(stderr.trim().split("\n").at(-1)) * 1024 / 1e6 };
}

/**
 * The seconds until each of a series of writes shows in the target, while others write too.
 * @param {Awaited<ReturnType<typeof start>>[]} servers
 * @param {string[]} command
 */
async function measureLags([source, target], command) {
  await source.ask('ALTER Bench {"stream":"keys_only"}');
  const follower = launch([PROGRAM, ...command, "--follow", "--no-scan"]), lags = [];
  const writing = generate(source, ITEMS, "--operation", "put", "--rate", RATE, "--seconds", SECONDS, "--warmup", 0);
  do {
    const begunMs = performance.now(), key = `{"K":"probe${begunMs}"}`;
    await source.ask(`PUT Bench ${key}`);
    await until("the write is copied", async () => (await target.ask(`GET Bench ${key}`)).includes("probe"));
    lags.push((performance.now() - begunMs) / 1000);
  } while (!await Promise.race([writing, pause(20)]));
  await source.ask('ALTER Bench {"stream":null}');
  if (await follower.ended !== 0) throw new Error("the copy has failed");
  return lags;
}

rmSync(directory, { recursive: true, force: true });
mkdirSync(directory, { recursive: true });
for (let first = 0; first < ITEMS; first += ROWS_AT_ONCE)
  appendFileSync(rows, Array.from({ length: ROWS_AT_ONCE }, (_, i) => `{"K":"k${String(first + i).padStart(7, "0")}","V":"${"i".repeat(VALUE_BYTES)}"}\n`).join(""));

/** @type {Record<string, { rate: number, megabytes: number }[]>} */
const results = { import: [], copy: [], verify: [] };
for (let i = 1; i <= RUNS; i++) {
  const source = await start("source"), target = await start("target");
  const command = ["copy", "--from", `http://127.0.0.1:${source.http}`, "--to", `http://127.0.0.1:${target.http}`, "Bench"];
  results.import.push(await measure("import", "--connect", `127.0.0.1:${source.line}`, "Bench", rows));
  results.copy.push(await measure(...command, "--progress", `${directory}/progress${i}`));
  if (i === RUNS) {
    const lags = await measureLags([source, target], [...command, "--progress", `${directory}/following`]);
    console.log(`highest lag of ${lags.length} writes, at ${RATE} puts/s: ${Math.max(...lags).toFixed(2)} s`);
    results.verify.push(await measure(...command, "--verify"));
  }
  for (const server of [source, target]) {
    server.close();
    await server.stop();
  }
}
for (const [name, runs] of Object.entries(results))
  console.log(`${name} of ${ITEMS} items: ${spread(runs.map(({ rate }) => rate), " items/s")}, peak memory ${Math.max(...runs.map(({ megabytes }) => megabytes)).toFixed(0)} MB`);
rmSync(directory, { recursive: true });
