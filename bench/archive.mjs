// What the archive costs at a steady rate of puts, and how fast it is replayed: node bench/archive.mjs DIRECTORY [--quick]
import { mkdirSync, rmSync } from "node:fs";
import { CONNECTIONS, generate, load, VALUE_BYTES } from "./support/contenders.mjs";
import { client, cpuSeconds, memory, pause, PROGRAM, run } from "./support/nodes.mjs";
import { measurePairs, spread, untilIdle } from "./support/pairs.mjs";
import { launch, startServer } from "./support/server.mjs";

const [place, size] = process.argv.slice(2);
if (!place) throw new Error("usage: archive.mjs DIRECTORY [--quick]");
const directory = `${place}/archive`, ARCHIVE = [`${directory}/archive`, "--key-file", `${directory}/key`];
const [KEYS, RATE, PAIRS, SECONDS] = size === "--quick" ? [2000, 500, 1, 2] : [100000, 10000, 5, 10];

/** @param {number} number */
const thousands = (number) => Math.round(number).toLocaleString("en-US");

/** @param {string} name of its data directory */
async function startFilled(name) {
  const server = await startServer([PROGRAM], ["--data", `${directory}/${name}`]);
  const filled = { ...server, ...client(server.line), protocol: "line", port: server.line };
  await filled.ask('CREATE Bench {"partition_key":"K:S"}');
  await load(filled, KEYS, "--load", "--operation", "put", "--pipeline", 64);
  return filled;
}

rmSync(directory, { recursive: true, force: true });
mkdirSync(directory, { recursive: true });
await run(PROGRAM, ["secret", `${directory}/key`]);
const servers = [await startFilled("archived"), await startFilled("plain")];
const command = ["archive", "run", ...ARCHIVE, "--connect", `127.0.0.1:${servers[0].port}`];
await run(PROGRAM, [...command, "--once"]);
const archiver = launch([PROGRAM, ...command]);
await pause(1000); // the metric still shows the time before the first base for a moment
let puts = 0, lagMs = 0;

/** The server's CPU seconds for each put. @param {number} which */
async function measure(which) {
  const server = servers[which];
  await Promise.all(servers.map(untilIdle));
  const before = cpuSeconds(server.pid), running = generate(server, KEYS, "--operation", "put", "--rate", RATE, "--seconds", SECONDS, "--warmup", 0);
  while (!await Promise.race([running, pause(250)])) {
    const lag = Number((await server.ask("STATS")).match(/"archive_lag_ms":(\d+)/)?.[1]);
    if (which === 0) lagMs = Math.max(lagMs, lag);
  }
  const count = (await running).per_second * SECONDS;
  if (which === 0) {
    puts += count;
    await pause(5000); // the archiver reads the last interval
  }
  return (cpuSeconds(server.pid) - before) / count;
}

const { medians, ratio, low, high } = await measurePairs(PAIRS, measure);
console.log(`${thousands(RATE)} puts/s of ${VALUE_BYTES} bytes on ${CONNECTIONS} connections, archived to a folder`);
console.log(`highest lag: ${(lagMs / 1000).toFixed(1)} s; the archiver's peak memory: ${thousands(memory(archiver.pid, "VmHWM") / 1e6)} MB`);
console.log(`server CPU for a put: ${(medians[0] * 1e6).toFixed(1)} µs with the archive, ${(medians[1] * 1e6).toFixed(1)} µs without; ` +
  `median ratio ${ratio.toFixed(2)}, middle half ${low.toFixed(2)} to ${high.toFixed(2)}`);
await archiver.stop();
await run(PROGRAM, [...command, "--once"]);
for (const server of servers) {
  server.close();
  await server.stop();
}

const seconds = [];
while (seconds.length < PAIRS) {
  const begunMs = performance.now();
  await run(PROGRAM, ["restore", ...ARCHIVE, `${directory}/restored`]);
  seconds.push((performance.now() - begunMs) / 1000);
  rmSync(`${directory}/restored`, { recursive: true });
}
console.log(`restore of a base of ${thousands(KEYS)} items and ${thousands(puts)} puts: ${spread(seconds, " s")}`);
rmSync(directory, { recursive: true });
