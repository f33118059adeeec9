// Reads of a store that is not in the page cache. The runs are short, because each read makes the store a little warmer.
import { generate } from "../support/contenders.mjs";
import { PROGRAM, run } from "../support/nodes.mjs";
import { cellsOf, measurePairs } from "../support/pairs.mjs";
import { printTable } from "./database.mjs";

/** @typedef {import("./database.mjs").Database} Database */

const CACHED_KEYS = 1000;
/** A cold run reads one item for so many of the table, which leaves nine of ten reads cold. */
const COLD_SHARE = 40;

/**
 * The rate of random reads of pages from the store's own file, past the page cache.
 * @param {Database} database
 * @param {number} seconds
 * @param {...string} options of fio
 * @returns {Promise<number>}
 */
async function readDisk(database, seconds, ...options) {
  const { stdout } = await run("fio", ["--name=disk", `--filename=${database.storeFiles().at(-1)}`, "--readonly", "--rw=randread", "--bs=4k", "--direct=1",
    "--invalidate=0", "--ioengine=libaio", "--iodepth=64", "--time_based", `--runtime=${Math.ceil(seconds)}`, "--output-format=json", ...options]);
  return JSON.parse(stdout).jobs[0].read.iops;
}

/** @param {Database} database */
const diskRate = (database) => readDisk(database, database.size.seconds / 20);

/** @param {Database} database @param {string} operation @param {number} pipeline */
async function coldRate(database, operation, pipeline) {
  await database.evict();
  const requests = Math.ceil(database.size.items / COLD_SHARE);
  return (await database.load("--operation", operation, "--pipeline", pipeline, "--requests", requests)).per_second;
}

/**
 * The p99 of gets of a few cached items in ms, while other connections get 10,000 items a second: cold ones, or the same few. A
 * busy disk can delay all processes of a virtual machine, so in the third variant fio reads as much as the cold gets would.
 * @param {Database} database
 * @param {"cold" | "cached" | "cached and fio"} others
 */
async function cachedP99(database, others) {
  const seconds = database.size.items / COLD_SHARE / 50000 + 0.1;
  const gets = ["--operation", "get", "--warmup", 0.3, "--seconds", seconds];
  if (others === "cold") await database.evict();
  await generate(database, CACHED_KEYS, "--operation", "get", "--requests", 20 * CACHED_KEYS);
  const [cached] = await Promise.all([generate(database, CACHED_KEYS, ...gets, "--connections", 8, "--rate", 2000),
    generate(database, others === "cold" ? database.size.items : CACHED_KEYS, ...gets, "--rate", 10000),
    others === "cached and fio" && readDisk(database, seconds, "--rate_iops=10000")]);
  return cached.p99_us / 1000;
}

/** @param {Database} database @param {boolean} isCold */
async function exportSeconds(database, isCold) {
  await (isCold ? database.evict() : database.warm());
  const begun = performance.now();
  await run("sh", ["-c", 'exec "$0" export --connect "$1" Bench >/dev/null', PROGRAM, `127.0.0.1:${database.port}`]);
  return (performance.now() - begun) / 1000;
}

/** @param {Database} database */
export async function coldReads(database) {
  /** What is measured, what it is compared with, the unit and one run. @type {[string, string, string, (which: number) => Promise<number>][]} */
  const comparisons = [
    ["gets, 1 in flight", "`fio`", "/s", (which) => (which ? diskRate(database) : coldRate(database, "get", 1))],
    ["gets, 16 in flight", "`fio`", "/s", (which) => (which ? diskRate(database) : coldRate(database, "get", 16))],
    ["puts, 16 in flight", "`fio`", "/s", (which) => (which ? diskRate(database) : coldRate(database, "put", 16))],
    ["p99 of cached gets, beside cold ones", "beside cached ones", " ms", (which) => cachedP99(database, which ? "cached" : "cold")],
    ["the same", "beside cached ones and `fio`", " ms", (which) => cachedP99(database, which ? "cached and fio" : "cold")],
    ["export", "a cached store", " s", (which) => exportSeconds(database, which === 0)],
  ];
  const rows = [];
  for (const [name, other, unit, measure] of comparisons) rows.push([name, other, ...cellsOf(await measurePairs(database.size.pairs, measure), unit)]);
  printTable(["what", "compared with", "cold", "the other", "ratio"], rows);
}
