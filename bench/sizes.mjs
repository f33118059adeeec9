// sizes.mjs DIRECTORY [--quick] [--mb N] [--program PERILUNE]: the disk space of real JSON, beside SQLite and PostgreSQL.
// The items are the package descriptions that apt has on this machine, which the Debian project's maintainers have written.
import { execFileSync } from "node:child_process";
import { createHash } from "node:crypto";
import { mkdirSync, rmSync, statSync } from "node:fs";
import { resolve } from "node:path";
import { parseArgs } from "node:util";
import { output } from "./support/contenders.mjs";
import { client, PROGRAM } from "./support/nodes.mjs";
import { startPostgres } from "./support/postgres.mjs";
import { startServer } from "./support/server.mjs";
import { printTable, whole } from "./sustained/database.mjs";

/** @typedef {{ id: string, json: string }} Row */

const { values, positionals } = parseArgs({
  allowPositionals: true,
  options: { quick: { type: "boolean" }, mb: { type: "string" }, program: { type: "string" } },
});
const FOLDER = resolve(positionals[0] ?? "build/bench", "sizes");
const BYTES_MAX = 1e6 * Number(values.mb ?? (values.quick ? 1 : 20));
const BATCHES = 40; // for the load, and again for the overwrites

/** The fields of each package. */
function readPackages() {
  const text = execFileSync("apt-cache", ["dumpavail"], { encoding: "utf8", maxBuffer: 1 << 29 });
  if (!text) throw new Error("apt has no package lists: run apt-get update");
  return text.trim().split("\n\n").map((paragraph) =>
    Object.fromEntries([...paragraph.matchAll(/^(\S+): (.*(?:\n .*)*)/gm)].map(([, name, value]) => [name, value])));
}

/**
 * Batches that write each item twice, in two scattered orders.
 * @param {Record<string, string>[]} packages
 * @param {number} count of packages in an item. With 1, it has only a few fields
 */
function makeLoad(packages, count) {
  /** @type {Row[]} */
  const rows = [];
  let bytes = 0;
  for (let at = 0; at < packages.length && bytes < BYTES_MAX; at += count) {
    const { Package, Version, Section, Priority, Size, Description } = packages[at];
    const fields = count === 1 ? { Package, Version, Section, Priority, Size, Description } : { Packages: packages.slice(at, at + count) };
    const id = `package-${at}`, json = JSON.stringify({ Rev: 0, Id: id, ...fields });
    rows.push({ id, json });
    bytes += Buffer.byteLength(json);
  }
  /** @type {Row[][]} */
  const batches = Array.from({ length: 2 * BATCHES }, () => []);
  for (const pass of [0, 1])
    for (const { id, json } of rows)
      batches[pass * BATCHES + createHash("sha256").update(id + pass).digest().readUInt32LE() % BATCHES]
        .push({ id, json: json.replace('"Rev":0', `"Rev":${pass}`) });
  return { batches: batches.filter((batch) => batch.length > 0), bytes, itemCount: rows.length };
}

/** With little memory, it makes many checkpoints, like a large database. @param {Row[][]} batches @param {string} compress */
async function perilune(batches, compress) {
  const data = `${FOLDER}/compress-${compress}`;
  const server = await startServer([values.program ?? PROGRAM], ["--data", data, "--memory-mb", "12", "--compress", compress]);
  const connection = client(server.line);
  const ask = async (/** @type {string} */ line) => {
    const reply = await connection.ask(line);
    if (!reply.startsWith("OK")) throw new Error(reply);
  };
  await ask('CREATE Items {"partition_key":"Id:S"}');
  for (const batch of batches) await Promise.all(batch.map(({ json }) => ask(`PUT Items ${json}`)));
  connection.close();
  await server.stop();
  const { size } = statSync(`${data}/data/0.mdb`);
  rmSync(data, { recursive: true });
  return size;
}

/** @param {Row[]} batch */
const upsert = (batch) => `INSERT INTO items VALUES ${batch.map(({ id, json }) => `('${id}','${json.replaceAll("'", "''")}')`)}
  ON CONFLICT (id) DO UPDATE SET item = excluded.item;\n`;

/** @param {Row[][]} batches */
async function sqlite(batches) {
  const file = `${FOLDER}/sqlite`;
  await output(["sqlite3", "-bail", file], `CREATE TABLE items (id text PRIMARY KEY, item text);\n${batches.map(upsert).join("")}`);
  const { size } = statSync(file);
  rmSync(file);
  return size;
}

/** It is vacuumed after each fifth of the rows, as autovacuum would do. @param {Row[][]} batches */
async function postgres(batches) {
  const writes = batches.map((batch, i) => upsert(batch) + ((i + 1) % (BATCHES / 5) === 0 ? "VACUUM items;\n" : ""));
  return Number(await database.sql(`CREATE TABLE items (id text PRIMARY KEY, item jsonb);
    ${writes.join("")} SELECT pg_total_relation_size('items'); DROP TABLE items;`));
}

rmSync(FOLDER, { recursive: true, force: true });
mkdirSync(`${FOLDER}/postgres`, { recursive: true });
const packages = readPackages(), database = await startPostgres(`${FOLDER}/postgres`), table = [];
for (const count of [1, 2, 24]) {
  const { batches, bytes, itemCount } = makeLoad(packages, count);
  const sizes = [await perilune(batches, "off"), await perilune(batches, "on"), await sqlite(batches), await postgres(batches)];
  table.push([`${whole(bytes / itemCount)} B`, whole(itemCount), ...sizes.map((size) => (size / bytes).toFixed(2))]);
}
await database.stop();
console.log("The size of the files divided by that of the JSON, without journals:\n");
printTable(["mean item", "items", "Perilune", "with `--compress on`", "SQLite, text", "PostgreSQL, `jsonb`"], table);
