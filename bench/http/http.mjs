// Compares the HTTP API with dynalite and with a no-op server: node bench/http/http.mjs DIRECTORY [--quick] [rates] [call]
//
// Perilune syncs each put, and dynalite keeps its data in memory. The no-op server shows what wrk and the kernel cost.
import { rmSync } from "node:fs";
import { availableParallelism } from "node:os";
import { dirname } from "node:path";
import { installDynalite } from "../support/contenders.mjs";
import { freePort, PROGRAM, run, until } from "../support/nodes.mjs";
import { cellsOf, measurePairs, printHead, printRow, untilIdle, verdict } from "../support/pairs.mjs";
import { launch, startServer } from "../support/server.mjs";

/** @typedef {{ pid: number, http: number, stop: () => Promise<unknown> }} Server */

const [place, ...words] = process.argv.slice(2);
if (!place) throw new Error("usage: http.mjs DIRECTORY [--quick] [rates] [call]");
const directory = `${place}/http`;
const parts = words.filter((word) => word !== "--quick");
const [KEYS, PAGES, PAIRS] = words.includes("--quick") ? [2000, 20, 1] : [20000, 200, 9];
const WRK = ["-c", 32, "-t", Math.ceil(availableParallelism() / 2), "-d", 1, "-s", "bench/http/calls.lua"]; // the servers have the other cores
/** @type {Record<string, string>} */
const TITLES = { put: "PutItem", get: "GetItem", query: "Query of 100 items", call: "`POST /call/NAME`" };

/** @param {{ http: number }} server */
const urlOf = ({ http }) => `http://127.0.0.1:${http}/`;
/** @param {Server} server */
const fill = (server) => run(process.execPath, ["bench/http/fill.mjs", urlOf(server), `${KEYS}`, `${PAGES}`]);

/** @param {(port: string) => string[]} command @returns {Promise<Server>} */
async function startOther(command) {
  const http = await freePort(), server = { ...launch(command(`${http}`)), http };
  await until("the server answers", () => fetch(urlOf(server)).then(() => true, () => false));
  return server;
}

/** The requests per second of one run. @param {Server} server @param {string} operation of calls.lua */
async function rate(server, operation) {
  const { stdout } = await run("wrk", [...WRK, urlOf(server), "--", operation, operation === "query" ? PAGES : KEYS].map(String));
  const [, perSecond, errors] = stdout.match(/^RESULT (\d+) (\d+)$/m) ?? [];
  if (errors !== "0") throw new Error(`requests failed:\n${stdout}`);
  return Number(perSecond);
}

/**
 * @param {string} operation
 * @param {string} name of what it is compared with
 * @param {Server} other
 * @param {number} least the goal for the ratio
 */
async function compare(operation, name, other, least, otherOperation = operation) {
  const pairs = await measurePairs(PAIRS, async (which) => {
    await Promise.all([perilune, other].map(untilIdle));
    return which === 0 ? rate(perilune, operation) : rate(other, otherOperation);
  });
  printRow(TITLES[operation], name, ...cellsOf(pairs), verdict(pairs.ratio >= least, least));
}

async function compareServers() {
  const program = await installDynalite();
  const dynalite = await startOther((port) => [process.execPath, program, "--host", "127.0.0.1", "--port", port, "--createTableMs", "0"]);
  await fill(dynalite);
  for (const [operation, least] of Object.entries({ put: 6, get: 6, query: 12 })) await compare(operation, "dynalite", dynalite, least);
  await dynalite.stop();
  for (const { operation, replyBytes, least } of [{ operation: "put", replyBytes: 2, least: 0.85 }, { operation: "get", replyBytes: 300, least: 0.95 }]) {
    const nothing = await startOther((port) => [`${dirname(PROGRAM)}/bench/nothing`, port, `${replyBytes}`]);
    await compare(operation, "a no-op server", nothing, least);
    await nothing.stop();
  }
}

/** The procedure's module adopts the table that is already filled. */
async function compareCalls() {
  await perilune.stop();
  perilune = await startServer([PROGRAM], ["--data", directory, "--scripts", "bench/procedures/tables"]);
  await compare("call", "PartiQL", perilune, 1, "partiql");
}

rmSync(directory, { recursive: true, force: true });
let perilune = await startServer([PROGRAM], ["--data", directory]);
await fill(perilune);
printHead("operation", "beside", "Perilune", "the other", "ratio", "goal");
for (const [name, measure] of Object.entries({ rates: compareServers, call: compareCalls }))
  if (parts.length === 0 || parts.includes(name)) await measure();
await perilune.stop();
rmSync(directory, { recursive: true });
