// How long large loads take, beside PostgreSQL. README.md has the method and the options.
import { mkdirSync, rmSync, existsSync } from "node:fs";
import { resolve } from "node:path";
import { parseArgs } from "node:util";
import { PROGRAM } from "../support/nodes.mjs";
import { cellsOf, measurePairs, printHead, printRow, rounded, spread, verdict } from "../support/pairs.mjs";
import { median } from "../support/server.mjs";
import { measurePostgres } from "./postgres.mjs";
import { writeRows } from "./rows.mjs";
import { Ways } from "./ways.mjs";
import { Workplace } from "./workplace.mjs";

/** @typedef {{ title: string, measure: (ways: Ways) => Promise<number>, beside: [string, string, number?][], isOptional?: boolean }} Row */

const { values: asked, positionals: [directory] } = parseArgs({ allowPositionals: true, options: {
  quick: { type: "boolean" }, row: { type: "string", multiple: true }, baseline: { type: "string" }, passes: { type: "string", default: "3" },
  scale: { type: "string", default: "1" }, bytes: { type: "string", default: "1000" }, csv: { type: "boolean" }, scattered: { type: "boolean" },
  keep: { type: "boolean" }, alone: { type: "boolean" },
} });
if (!directory) throw new Error("usage: loads.mjs DIRECTORY [OPTION...]");
const CAP_MB = 192, BYTES = Number(asked.bytes), PASSES = asked.quick ? 1 : Number(asked.passes);
const COUNT = Math.round((asked.quick ? 0.005 : Number(asked.scale)) * 6 * CAP_MB * 1e6 / BYTES);

/** Each comparison has a title, a way of postgres.mjs, and perhaps the goal for the ratio. @type {Record<string, Row>} */
const ROWS = {
  "import": { title: "import", measure: (ways) => ways.import(), beside: [["COPY", "copy", 1.17]] },
  "data": { title: "import --data", measure: (ways) => ways.importAtRest(false), beside: [["COPY", "copy", 0.5], ["COPY with wal_level=minimal", "minimal"]] },
  "data-indexed": { title: "import --data, with a global index", measure: (ways) => ways.importAtRest(true), beside: [["COPY and an index", "indexed"]] },
  "restore": { title: "restore", measure: (ways) => ways.restore(false), beside: [["COPY", "copy", 0.33]] },
  "restore-indexed": { title: "restore, with a global index", measure: (ways) => ways.restore(true), beside: [["COPY and an index", "indexed", 0.36]] },
  "restore-table": { title: "restore --table", measure: (ways) => ways.restoreTable(), beside: [["COPY", "copy", 0.92]] },
  "index": { title: "a new index", measure: (ways) => ways.change("index"), beside: [["CREATE INDEX", "index", 3]] },
  "unique": { title: "a new unique index", measure: (ways) => ways.change("unique"), beside: [["CREATE UNIQUE INDEX", "unique", 5.3]] },
  "migration": { title: "a migration", measure: (ways) => ways.change("migration"), beside: [["a rewrite by ALTER TABLE", "rewrite", 1.72]] },
  "join": { title: "a new node", measure: (ways) => ways.join(), beside: [["COPY", "copy", 0.67]] },
  "copy": { title: "copy", measure: (ways) => ways.copy(), beside: [["COPY", "copy", 1.5]] },
  "ring-import": { title: "import into six nodes", measure: (ways) => ways.inRing(false), beside: [["COPY", "copy"]], isOptional: true },
  "ring-index": { title: "a new index on six nodes", measure: (ways) => ways.inRing(true), beside: [["CREATE INDEX", "index"]], isOptional: true },
};

/** @param {string} name */
function rowOf(name) {
  if (!Object.hasOwn(ROWS, name)) throw new Error(`${name} is none of ${Object.keys(ROWS).join(", ")}`);
  return ROWS[name];
}

/** @param {Workplace} place @param {Ways} ways @param {Row[]} rows */
async function compareWithPostgres(place, ways, rows) {
  const ours = rows.map(() => /** @type {number[]} */ ([])), theirs = [];
  for (let pass = 0; pass < PASSES; pass++) {
    if (!asked.alone) theirs.push(await measurePostgres(place, CAP_MB));
    for (const [i, row] of rows.entries()) ours[i].push(await ways.measure(row.measure));
  }
  printHead(`${rounded(COUNT)} rows of ${BYTES} bytes`, "Perilune", "PostgreSQL's way", "its time", "ratio", "goal");
  for (const [i, { title, beside }] of rows.entries()) {
    if (asked.alone) printRow(title, spread(ours[i], " s"), "", "", "", "");
    for (const [theirTitle, way, goal] of asked.alone ? [] : beside) {
      const times = theirs.map((pass) => pass[way]), ratios = ours[i].map((seconds, pass) => seconds / times[pass]);
      printRow(title, spread(ours[i], " s"), theirTitle, spread(times, " s"), spread(ratios), goal ? verdict(median(ratios) <= goal, goal) : "");
    }
  }
}

/** @param {Ways[]} both */
async function compareBystanders(both) {
  const pairs = await measurePairs(asked.quick ? 1 : 5, (which) => both[which].measure((ways) => ways.besideFill(asked.quick ? 0.2 : 6)));
  printHead("beside a new index", "this build", "the baseline", "ratio");
  printRow("p99 of other clients' puts", ...cellsOf(pairs, " ms"));
}

const folder = resolve(`${directory}/loads-${COUNT}-${BYTES}${asked.baseline ? "-baseline" : ""}`), format = asked.csv ? "csv" : "jsonl";
mkdirSync(folder, { recursive: true });
const place = new Workplace(folder, CAP_MB * 2 ** 20);
const waysOf = (/** @type {string} */ program) => new Ways(place, { program, count: COUNT, format, isScattered: asked.scattered ?? false });
try {
  for (const path of [`${place.inputs}/rows.${format}`, `${place.inputs}/rows.tsv`]) if (!existsSync(path)) await writeRows(path, COUNT, BYTES);
  await waysOf(asked.baseline ?? PROGRAM).prepare();
  if (asked.baseline) await compareBystanders([waysOf(PROGRAM), waysOf(asked.baseline)]);
  else await compareWithPostgres(place, waysOf(PROGRAM), asked.row?.map(rowOf) ?? Object.values(ROWS).filter((row) => !row.isOptional));
} finally {
  rmSync(asked.keep ? place.work : folder, { recursive: true, force: true, maxRetries: 10 });
}
process.exit(0); // which ends any server that is left
