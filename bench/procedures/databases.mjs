// Starts each database on loopback, in an empty directory, with a workload's tables. All sync a write before they acknowledge it.
import { readFileSync, writeFileSync } from "node:fs";
import { resolve } from "node:path";
import { output, startRedis } from "../support/contenders.mjs";
import { client, Nodes, PROGRAM } from "../support/nodes.mjs";
import { startPostgres } from "../support/postgres.mjs";
import { launch, startServer } from "../support/server.mjs";

/** @typedef {import("./workloads.mjs").Workload} Workload */
/**
 * @typedef {object} Database
 * @property {string} protocol of the load generator
 * @property {{ pid: number, port: number }[]} servers
 * @property {(table: string, column: string) => Promise<number>} total the sum of a column
 * @property {() => Promise<unknown>} stop
 */
/** @typedef {(directory: string, workload: Workload, program?: string) => Promise<Database>} Start */

const HERE = "bench/procedures";

// --- Perilune ---------------------------------------------------------------------------------------------------------

const SUM_OF_PAGE = JSON.stringify(`local page, sum = db:scan_page(args.table, { after = args.after, consistent = true, limit = 2000 }), 0
  for _, item in ipairs(page.items) do sum = sum + item[args.column] end
  return { sum = sum, next = page.last_key }`);

/** @param {Workload} workload */
const optionsFor = ({ modules = "tables" }) => ["--scripts", resolve(HERE, modules), "--sync", "always", "--log-level", "error"];

/**
 * @param {import("../support/server.mjs").Server[]} nodes
 * @param {Workload} workload
 * @param {Database["stop"]} stop
 * @returns {Promise<Database>}
 */
async function fillPerilune(nodes, { tables }, stop) {
  const connection = client(nodes[0].line);
  const ask = async (/** @type {string} */ line) => {
    const reply = await connection.ask(line);
    if (!reply.startsWith("OK")) throw new Error(`${line}: ${reply}`);
    return JSON.parse(reply.slice(3) || "null");
  };
  await ask("ORDER ITEM");
  for (const { name, columns, keys, rows } of tables) {
    const indexes = name === "Queue" ? { ByDue: { sort_key: "Due:N" } } : undefined;
    await ask(`CREATE ${name} ${JSON.stringify({ partition_key: "Id:N", sort_key: keys === 2 ? "No:N" : undefined, indexes })}`);
    const puts = rows.map((row) => `PUT ${name} ${JSON.stringify(Object.fromEntries(columns.map((column, i) => [column, row[i]])))}`);
    while (puts.length > 0) await Promise.all(puts.splice(0, 1000).map(ask));
  }
  /** @type {(table: string, column: string, after?: object) => Promise<number>} */
  const total = async (table, column, after) => {
    const { sum, next } = await ask(`EVAL ${SUM_OF_PAGE} ${JSON.stringify({ table, column, after })}`);
    return sum + (next ? await total(table, column, next) : 0);
  };
  return { protocol: "line", servers: nodes.map(({ pid, line }) => ({ pid, port: line })), total, stop };
}

/** @type {Start} */
export async function oneNode(directory, workload, program = PROGRAM) {
  const server = await startServer([program], ["--data", directory, ...optionsFor(workload)]);
  return fillPerilune([server], workload, server.stop);
}

/** @type {Start} */
export async function sixNodes(directory, workload, program = PROGRAM) {
  // The nodes share this machine's cores, and waiting for a core must not cause an election.
  const nodes = new Nodes(directory, ["--ring", "--election-timeout-ms", "4000", "--io-threads", "1", ...optionsFor(workload)]);
  for (let i = 0; i < 6; i++) await nodes.start(`n${i + 1}`, { program, options: ["--name", `n${i + 1}`, "--zone", "abc"[i % 3]] });
  await output([program, "ring", "wait", "--nodes", 6, "--connect", `127.0.0.1:${nodes.get("n1").line}`]);
  return fillPerilune([...nodes.running.values()], workload, () => nodes.remove());
}

// --- the others -------------------------------------------------------------------------------------------------------

/** @type {Start} */
export async function redis(directory, { tables }) {
  const { pid, port, protocol, stop } = await startRedis(directory);
  const cli = ["redis-cli", "-e", "-h", "127.0.0.1", "-p", port];
  await output([...cli, "FUNCTION", "LOAD", readFileSync(`${HERE}/redis.lua`, "utf8")]);
  await output([...cli, "-x", "FCALL", "fill", 0], JSON.stringify(tables));
  return { protocol, servers: [{ pid, port }], stop, total: (table, column) => output([...cli, "FCALL", "total", 0, table, column]).then(Number) };
}

/** @type {Start} */
export async function tarantool(directory, { tables }) {
  writeFileSync(`${directory}/tables.json`, JSON.stringify(tables));
  const { pid, lines, stop } = launch(["tarantool", `${HERE}/tarantool.lua`, directory]);
  for await (const address of lines) {
    /** @type {Database["total"]} */
    const total = (table, column) => output(["tarantool", "-e",
      `print(require("net.box").connect("${address}"):call("total", { "${table}", "${column}" })) os.exit()`]).then(Number);
    return { protocol: "iproto", servers: [{ pid, port: Number(address.split(":")[1]) }], total, stop };
  }
  throw new Error("Tarantool did not start");
}

/** @param {import("./workloads.mjs").Table} table */
const tableAsSql = ({ name, columns, types, keys, rows }) => [
  `CREATE TABLE ${name} (${columns.map((column, i) => `${column} ${types[i]}`)}, PRIMARY KEY (${columns.slice(0, keys)}));`,
  name === "Queue" ? "CREATE INDEX ON Queue (Id, Due);" : "",
  `COPY ${name} FROM STDIN;`, ...rows.map((row) => row.join("\t")), "\\.", `VACUUM ANALYZE ${name};`,
].join("\n");

/** @type {Start} */
export async function postgres(directory, { tables }) {
  const { pid, port, stop, sql } = await startPostgres(directory);
  await sql([...tables.map(tableAsSql), readFileSync(`${HERE}/postgres.sql`, "utf8")].join("\n"));
  return { protocol: "postgres", servers: [{ pid, port }], stop, total: (table, column) => sql(`SELECT sum(${column}) FROM ${table}`).then(Number) };
}
