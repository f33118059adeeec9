// Two regions with a round trip of 150 ms between them: node bench/regions.mjs DIRECTORY [--quick] [copy] [lag] [away]
import { spawn } from "node:child_process";
import { once } from "node:events";
import { mkdirSync, rmSync } from "node:fs";
import { CONNECTIONS, generate, load, VALUE_BYTES } from "./support/contenders.mjs";
import { client, memory, pause, PROGRAM, until } from "./support/nodes.mjs";
import { cellsOf, measurePairs, printHead, printRow, rounded, spread, untilIdle } from "./support/pairs.mjs";
import { startServer } from "./support/server.mjs";

const [place, ...words] = process.argv.slice(2);
if (!place) throw new Error("usage: regions.mjs DIRECTORY [--quick] [copy] [lag] [away]");
const directory = `${place}/regions`;
const parts = words.filter((word) => word !== "--quick");
const [COPIED, KEYS, RUNS, LAG_SECONDS, PAIRS, SECONDS] = words.includes("--quick") ? [20000, 10000, 1, 1, 3, 0.1] : [500000, 100000, 3, 5, 9, 0.5];
const [ROUND_TRIP_MS, PUTS_PER_SECOND, PROBE_MS] = [150, 5000, 10];

const wan = spawn(process.execPath, ["tests/disturbed/wan.mjs"], { stdio: ["ignore", "pipe", "inherit"] });
const control = client(Number((await once(wan.stdout, "data"))[0]));

/**
 * Two servers, of which the first has the table Bench with `keys` items.
 * @param {string} name
 * @param {number} keys
 * @param {...string} flags
 */
async function startRegions(name, keys, ...flags) {
  const links = [await control.ask("OPEN"), await control.ask("OPEN")];
  const [us, eu] = await Promise.all([["us", "eu"], ["eu", "us"]].map(async ([region, other], i) => {
    const server = await startServer([PROGRAM], ["--data", `${directory}/${name}-${region}`, "--region", region,
      "--regions", `${other}=127.0.0.1:${links[1 - i]}`, "--log-level", "error", ...flags]);
    await control.ask(`TARGET ${links[i]} ${server.line}`);
    await control.ask(`DELAY ${links[i]} ${ROUND_TRIP_MS / 2}`);
    return { ...server, ...client(server.line), protocol: "line", port: server.line };
  }));
  /** @param {string} line */
  const must = async (line) => {
    const reply = await us.ask(line);
    if (!reply.startsWith("OK")) throw new Error(`${line}: ${reply}`);
  };
  await must('CREATE Bench {"partition_key":"K:S"}');
  await load(us, keys, "--load", "--operation", "put", "--pipeline", 64);
  await untilIdle(us);
  return {
    us, eu,
    async join() {
      await must("REGION ADD Bench eu");
      await until("eu serves the table", async () => (await eu.ask('GET Bench {"K":"none"}')).startsWith("OK"));
    },
    /** @param {string} state */
    setLinks: (state) => Promise.all(links.map((link) => control.ask(`STATE ${link} ${state}`))),
    async stop() {
      for (const server of [us, eu]) server.close();
      await Promise.all([us.stop(), eu.stop()]);
      for (const region of ["us", "eu"]) rmSync(`${directory}/${name}-${region}`, { recursive: true });
    },
  };
}

/** @param {number} items */
async function measureCopy(items) {
  const rates = [], /** @type {number[][]} */ heaps = [];
  for (let run = 0; run < RUNS; run++) {
    const peaks = [0, 0];
    const { us, eu, join, stop } = await startRegions("copy", items, "--memory-mb", "64");
    const timer = setInterval(() => [us, eu].forEach(({ pid }, i) => (peaks[i] = Math.max(peaks[i], memory(pid, "RssAnon")))), 50);
    const begunMs = performance.now();
    await join();
    rates.push(items / (performance.now() - begunMs) * 1000);
    clearInterval(timer);
    heaps.push(peaks);
    const count = (await eu.ask("COUNT Bench")).match(/"count":(\d+)/)?.[1];
    if (Number(count) !== items) throw new Error(`the copy has ${count} items`);
    await stop();
  }
  printHead("items", "first copy", "largest heap of the source", "of the receiver");
  printRow(rounded(items), spread(rates, " items/s"), ...[0, 1].map((i) => spread(heaps.map((peaks) => peaks[i] / 1e6), " MB")));
}

/** Beside the load, probes are put in one region, and the other is asked for each until it has it. */
async function measureLag() {
  const { us, eu, join, stop } = await startRegions("lag", KEYS);
  /** @param {string} key */
  const probe = async (key) => {
    const begunMs = performance.now();
    await us.ask(`PUT Bench {"K":"${key}"}`);
    await pause(ROUND_TRIP_MS / 2 - (performance.now() - begunMs));
    while (!(await eu.ask(`GET Bench {"K":"${key}"}`)).includes(key)) await pause(5);
    return performance.now() - begunMs;
  };
  /** @type {number[][]} */
  const results = [];
  await join();
  for (let run = 0; run < RUNS; run++) {
    await Promise.all([us, eu].map(untilIdle));
    const puts = generate(us, KEYS, "--operation", "put", "--rate", PUTS_PER_SECOND, "--seconds", LAG_SECONDS, "--warmup", 0.5);
    const probes = [];
    await pause(500);
    for (const endMs = performance.now() + 1000 * LAG_SECONDS; performance.now() < endMs; await pause(PROBE_MS))
      probes.push(probe(`probe-${run}-${probes.length}`));
    const lags = (await Promise.all(probes)).sort((a, b) => a - b);
    results.push([(await puts).per_second, ...[0.5, 0.99].map((share) => lags[Math.floor(share * lags.length)])]);
  }
  printHead("puts", "median lag", "p99 of the lag");
  printRow(...["/s", " ms", " ms"].map((unit, i) => spread(results.map((result) => result[i]), unit)));
  await stop();
}

async function measureAway() {
  const [away, linked, local] = [await startRegions("away", KEYS), await startRegions("linked", KEYS), await startRegions("local", KEYS)];
  await Promise.all([away.join(), linked.join()]);
  await away.setLinks("mute");
  printHead("compared with", "puts while a region is away", "its puts", "ratio");
  for (const [name, other] of Object.entries({ "a linked region": linked, "a local table": local })) {
    const pairs = await measurePairs(PAIRS, async (which) => {
      await linked.us.ask("REGION WAIT Bench");
      await Promise.all([away.us, other.us, other.eu].map(untilIdle));
      return load([away, other][which].us, KEYS, "--operation", "put", "--seconds", SECONDS, "--warmup", SECONDS / 10);
    });
    printRow(name, ...cellsOf(pairs));
  }
  await Promise.all([away, linked, local].map(({ stop }) => stop()));
}

rmSync(directory, { recursive: true, force: true });
mkdirSync(directory, { recursive: true });
console.log(`a round trip of ${ROUND_TRIP_MS} ms; values of ${VALUE_BYTES} bytes; ${CONNECTIONS} connections`);
const measures = { copy: () => measureCopy(COPIED), lag: measureLag, away: measureAway };
for (const [name, measure] of Object.entries(measures))
  if (parts.length === 0 || parts.includes(name)) await measure();
control.close();
rmSync(directory, { recursive: true });
