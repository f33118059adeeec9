// Compares a server with TLS to one without: node bench/tls.mjs DIRECTORY [--quick]
import { mkdirSync, rmSync } from "node:fs";
import { load } from "./support/contenders.mjs";
import { PROGRAM, run } from "./support/nodes.mjs";
import { cellsOf, measurePairs, printHead, printRow, untilIdle } from "./support/pairs.mjs";
import { startServer } from "./support/server.mjs";

const [place, quick] = process.argv.slice(2);
if (!place) throw new Error("usage: tls.mjs DIRECTORY [--quick]");
const directory = `${place}/tls`;
const [KEYS, PAIRS, SECONDS] = quick ? [10000, 3, 0.1] : [100000, 9, 0.4];
const TARGET = 0.75;

/**
 * @param {string} name
 * @param {string[]} flags of the server
 * @param {string[]} options of the load generator
 */
async function start(name, flags, options) {
  const server = await startServer([PROGRAM], ["--data", `${directory}/${name}`, "--scripts", "bench/tables", ...flags]);
  /** @param {...(string | number)} more */
  const measure = (...more) => load({ protocol: "line", port: server.line }, KEYS, ...options, ...more);
  await measure("--load", "--operation", "put", "--pipeline", 64);
  return { ...server, measure };
}

rmSync(directory, { recursive: true, force: true });
mkdirSync(directory, { recursive: true });
await run("tests/certificates", [directory]);
const servers = [
  await start("with", ["--tls-cert", `${directory}/server.pem`, "--tls-key", `${directory}/server.key`], ["--tls-ca", `${directory}/ca.pem`]),
  await start("without", [], []),
];

console.log(`${KEYS} keys; ${PAIRS} pairs of ${SECONDS} s; the target is a ratio of ${TARGET}`);
printHead("operation", "in flight", "with TLS", "without", "ratio");
for (const operation of ["put", "get"]) {
  for (const pipeline of [1, 16]) {
    const pairs = await measurePairs(PAIRS, async (which) => {
      await Promise.all(servers.map(untilIdle));
      return servers[which].measure("--operation", operation, "--pipeline", pipeline, "--seconds", SECONDS, "--warmup", SECONDS / 10);
    });
    printRow(operation, pipeline, ...cellsOf(pairs));
  }
}
await Promise.all(servers.map((server) => server.stop()));
rmSync(directory, { recursive: true });
