// Measures import, export, backup and restore, and what a backup costs writers: node bench/data.mjs ITEMS [DIRECTORY]
import { spawn } from "node:child_process";
import { once } from "node:events";
import { appendFileSync, mkdirSync, readFileSync, rmSync } from "node:fs";
import { PROGRAM, run } from "./support/nodes.mjs";
import { cellsOf, measurePairs, printHead, printRow, spread } from "./support/pairs.mjs";
import { startServer } from "./support/server.mjs";

/** @typedef {import("./support/server.mjs").Server} Server */

const ITEMS = Number(process.argv[2]);
const VALUE_BYTES = 100;
const [RUNS, PAIRS, SECONDS] = ITEMS < 1000000 ? [1, 1, 0.3] : [3, 9, 1];
const directory = `${process.argv[3] ?? "build/bench"}/transfer`;
const [data, rows, file, backup] = ["data", "rows", "file", "backup"].map((name) => `${directory}/${name}`);

/** @param {...string} paths */
const remove = (...paths) => paths.forEach((path) => rmSync(path, { recursive: true, force: true }));

/** @param {(server: Server, connect: string) => Promise<unknown>} work gets a server with empty tables */
async function withServer(work) {
  const server = await startServer([PROGRAM], ["--scripts", "bench/tables", "--data", data]);
  await work(server, `--connect=127.0.0.1:${server.line}`);
  await server.stop();
  remove(data);
}

/**
 * Puts per second of 64 connections.
 * @param {Server} server
 * @param {...(string | number)} options
 * @returns {Promise<number>}
 */
async function puts(server, ...options) {
  const { stdout } = await run("build/release/bench/load", ["--protocol", "line", "--port", server.line, "--operation", "put",
    "--keys", ITEMS, "--value-bytes", VALUE_BYTES, ...options].map(String));
  return JSON.parse(stdout).per_second;
}

/** The runs of each command, by its label. @type {Record<string, { rate: number, megabytes: number }[]>} */
const results = {};

/**
 * Run a command and note its result. Memory is the process's own: mapped pages of a store are the kernel's cache.
 * @param {string} label
 * @param {...string} words
 */
async function measure(label, ...words) {
  const begun = performance.now();
  const child = spawn(PROGRAM, words, { stdio: ["ignore", "ignore", "pipe"] });
  let peakKb = 0, said = "";
  const sampler = setInterval(() => {
    peakKb = Math.max(peakKb, Number(readFileSync(`/proc/${child.pid}/status`, "latin1").match(/RssAnon:\s*(\d+)/)?.[1] ?? 0));
  }, 20);
  child.stderr.on("data", (text) => (said += text));
  const end = () => child.kill("SIGKILL");
  process.on("exit", end);
  child.on("exit", () => {
    clearInterval(sampler);
    process.off("exit", end);
  });
  if ((await once(child, "close"))[0] !== 0) throw new Error(said);
  (results[label] ??= []).push({ rate: ITEMS / (performance.now() - begun) * 1000, megabytes: peakKb / 1000 });
}

/** The load generator's items, in its order. An export has them in the store's order, which imports faster. */
function writeRows() {
  for (let first = 0; first < ITEMS; first += 10000) {
    appendFileSync(rows, Array.from({ length: Math.min(10000, ITEMS - first) },
      (_, i) => `{"K":"k${String(first + i).padStart(7, "0")}","V":"${"v".repeat(VALUE_BYTES)}"}\n`).join(""));
  }
}

/**
 * The result of `work`, while one backup follows another.
 * @param {string} connect
 * @param {() => Promise<number>} work
 */
async function duringBackups(connect, work) {
  let child, over = false;
  const result = work().finally(() => {
    over = true;
    child.kill();
  });
  while (!over) {
    child = spawn(PROGRAM, ["backup", connect, file], { stdio: "ignore" });
    if ((await once(child, "exit"))[0] !== 0 && !over) throw new Error("a backup failed");
    remove(file);
  }
  return result;
}

/**
 * Runs with and without a backup take turns, so that whatever else slows the machine meets both.
 * @param {Server} server
 * @param {string} connect
 * @param {number} pipeline
 */
async function measureWriters(server, connect, pipeline) {
  const write = () => puts(server, "--pipeline", pipeline, "--seconds", SECONDS, "--warmup", 0.2);
  printRow(pipeline, ...cellsOf(await measurePairs(PAIRS, (which) => (which === 0 ? duringBackups(connect, write) : write()))));
}

console.log(`${ITEMS} items with values of ${VALUE_BYTES} bytes; ${RUNS} runs of each command`);
remove(directory);
mkdirSync(directory, { recursive: true });
writeRows();
for (let i = 0; i < RUNS; i++) {
  await withServer(async (server, connect) => {
    await measure("import of JSON lines", "import", connect, "Bench", rows);
    for (const format of ["json", "csv", "s3"]) {
      await measure(`export as \`${format}\``, "export", connect, "--format", format, "Bench", file);
      remove(file);
    }
    await measure("backup", "backup", connect, backup);
    if (i > 0) return;
    printHead("in flight", "puts during a backup", "without one", "ratio");
    for (const pipeline of [1, 16]) await measureWriters(server, connect, pipeline);
  });
  await measure("restore, with its check", "restore", backup, data);
  remove(data, backup);
  await measure("import with `--data`", "import", "--data", data, "--scripts", "bench/tables", "Bench", rows);
  remove(data);
}
printHead("command", "items", "memory");
for (const [label, runs] of Object.entries(results))
  printRow(label, spread(runs.map(({ rate }) => rate), "/s"), spread(runs.map(({ megabytes }) => megabytes), " MB"));
remove(directory);
