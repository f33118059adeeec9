// Both stores beside PostgreSQL, with data of six times the memory. README.md has the options, the method and the goals.
import { mkdirSync } from "node:fs";
import { resolve } from "node:path";
import { parseArgs } from "node:util";
import { PROGRAM } from "../support/nodes.mjs";
import { printHead, printRow, rounded, spread } from "../support/pairs.mjs";
import { ROWS } from "./rows.mjs";
import { Perilune, Postgres, ThreeNodes } from "./systems.mjs";

/** @typedef {import("./systems.mjs").System} System */
/** @typedef {import("./systems.mjs").Results} Results */

/** The options of `serve` for each store. @type {Record<string, string[]>} */
const STORES = { lmdb: ["--runs", "off"], runs: ["--runs", "on"] };
const SYSTEMS = [...Object.keys(STORES), "postgres"], ROW_NAMES = ["load", ...Object.keys(ROWS)];
const BASELINE = "baseline-", THREE = "three-";
const USAGE = `usage: cold.mjs DIRECTORY [--quick] [--row NAME]... [--system NAME]... [--baseline PROGRAM] [--keep] [--pairs N] [--scale X]
                [--items N] [--messages N] [--limit-mb N]
rows: ${ROW_NAMES.join(", ")}
systems: ${SYSTEMS.join(", ")}`;

function readOptions() {
  const text = /** @type {const} */ ({ type: "string" }), list = /** @type {const} */ ({ type: "string", multiple: true });
  const { values, positionals } = parseArgs({ allowPositionals: true, options: { "quick": { type: "boolean" }, "keep": { type: "boolean" },
    "row": list, "system": list, "baseline": text, "pairs": text, "scale": text, "items": text, "messages": text, "limit-mb": text } });
  /** @type {(given: string | undefined, full: number, quick: number) => number} */
  const number = (given, full, quick) => Number(given ?? (values.quick ? quick : full));
  const size = { items: number(values.items, 3e6, 20000), messages: number(values.messages, 4e6, 20000), limitMb: number(values["limit-mb"], 768, 768) };
  const [pairs, scale] = [number(values.pairs, 7, 1), number(values.scale, 1, 0.02)];
  const { row: rows = ROW_NAMES, system: systems = SYSTEMS } = values;
  if (positionals.length !== 1 || !rows.every((name) => ROW_NAMES.includes(name)) || !systems.every((name) => SYSTEMS.includes(name)) ||
    ![pairs, scale, size.limitMb].every((each) => each > 0)) throw new Error(USAGE);
  if (![size.items, size.messages].every((count) => count >= 20000 && count % 1000 === 0))
    throw new Error("--items and --messages must be multiples of 1000, and at least 20000");
  return { directory: resolve(positionals[0], "cold"), size, pairs, scale, rows, systems, baseline: values.baseline, isKept: values.keep, isQuick: values.quick };
}

/** @typedef {ReturnType<typeof readOptions>} Options */

/**
 * One system for each chosen store, and one more with the baseline.
 * @template T
 * @param {new (...args: ConstructorParameters<typeof Perilune>) => T} Kind
 * @param {Options} options
 */
const forEachStore = (Kind, { directory, size, systems, baseline }, prefix = "") =>
  Object.entries(STORES).filter(([store]) => systems.includes(store)).flatMap(([store, flags]) => [
    new Kind(prefix + store, directory, size, PROGRAM, flags),
    ...(baseline ? [new Kind(BASELINE + prefix + store, directory, size, baseline, flags)] : []),
  ]);

/** A single number has no spread. A share of nothing is shown as a dash. @param {number[]} numbers */
function cell(numbers) {
  const known = numbers.filter(Number.isFinite);
  return known.length > 1 ? spread(known) : known.map(rounded).join("") || "-";
}

/**
 * Prints a line for each measure and system. A ratio is the median of the ratios within each pass.
 * @param {string} row
 * @param {Map<string, Results[]>} runs of each system, one for each pass
 */
function printResults(row, runs) {
  for (const title of new Set([...runs.values()].flat().flatMap(Object.keys))) {
    for (const [name, ours] of runs) {
      const ratios = ["postgres", BASELINE + name].map((other) => {
        const theirs = other === name ? undefined : runs.get(other);
        return theirs ? cell(ours.map((run, pass) => run[title] / theirs[pass][title])) : "";
      });
      printRow(row, title, name, cell(ours.map((run) => run[title])), ...ratios);
    }
  }
}

/** Each pass has the opposite order of the one before. @param {string} name @param {System[]} all @param {Options} options */
async function measure(name, all, { pairs, scale, isQuick }) {
  const row = ROWS[name], order = all.filter((system) => !(row.isPeriluneOnly && system instanceof Postgres));
  const runs = new Map(order.map((system) => [system.name, /** @type {Results[]} */ ([])]));
  const { warmUp } = row, seconds = Math.max(0.1, row.seconds * scale);
  if (warmUp) for (const system of order) await system.takeTurn(() => system.send(warmUp[0], "--seconds", isQuick ? seconds : warmUp[1], "--warmup", 0));
  for (let pass = 0; pass < pairs; pass++, order.reverse()) {
    for (const system of order) runs.get(system.name)?.push(await system.takeTurn(() => row.measure(system, seconds)));
  }
  printResults(name, runs);
}

/** @param {string[]} names of rows @param {Options} options */
async function measureSingleServers(names, options) {
  const { directory, size } = options;
  const postgres = options.systems.includes("postgres") ? [new Postgres("postgres", directory, size)] : [];
  const systems = [...postgres, ...forEachStore(Perilune, options)]; // PostgreSQL is the most likely one not to start
  const missing = systems.filter((system) => !system.isLoaded());
  // Data that an earlier run has kept stays. The control groups have ended the servers before this runs.
  if (!options.isKept) process.on("exit", () => missing.forEach((system) => system.removeData()));
  /** @type {Map<string, Results[]>} */
  const loads = new Map();
  for (const system of missing) loads.set(system.name, [await system.load()]);
  printResults("load", loads);
  if (names.length > 0) {
    for (const system of systems) await system.open();
    for (const name of names) await measure(name, systems, options);
    for (const system of systems) await system.close();
  }
  return [
    ...systems.filter((system) => !missing.includes(system)).map(({ name }) => `The data of ${name} was kept from an earlier run, so its load was not measured.`),
    ...postgres.filter(({ version }) => version).map(({ version }) => `PostgreSQL's version is ${version}.`),
  ];
}

/** @param {string[]} names of rows @param {Options} options */
async function measureClusters(names, options) {
  const systems = forEachStore(ThreeNodes, options, THREE);
  process.on("exit", () => systems.forEach((system) => system.removeData()));
  for (const system of systems) await system.open();
  for (const name of names) await measure(name, systems, options);
  for (const system of systems) await system.close();
}

async function main() {
  const options = readOptions(), { size, rows, pairs, scale } = options;
  const names = Object.keys(ROWS).filter((name) => rows.includes(name));
  const [forOne, forThree] = [false, true].map((hasThree) => names.filter((name) => Boolean(ROWS[name].hasThreeNodes) === hasThree));
  process.setMaxListeners(0); // there is one for each process and control group
  mkdirSync(options.directory, { recursive: true });
  console.log(`There are ${rounded(size.items)} items and ${rounded(size.messages)} messages, and each system has ${size.limitMb} MB of memory. ` +
    `The number of passes is ${pairs}${scale === 1 ? "" : `, and the runs have ${scale} times their full length`}.`);
  printHead("row", "measure", "system", "result", "ratio to PostgreSQL", "ratio to the baseline");
  const notes = forOne.length > 0 || rows.includes("load") ? await measureSingleServers(forOne, options) : [];
  if (forThree.length > 0) await measureClusters(forThree, options);
  if (notes.length > 0) console.log(`\n${notes.join("\n")}`);
}

await main().catch((error) => {
  console.error(`cold: ${error.message}`);
  process.exit(1);
});
