// Measures what joining costs a cluster: node bench/joining.mjs MEGABYTES DIRECTORY
//
// Prints what is wanted and what was. tests/disturbed checks all but the latencies, with 200 MB.
import { createHash } from "node:crypto";
import { fileURLToPath } from "node:url";
import { client, memory, Nodes, pause, run, until } from "./support/nodes.mjs";
import { Writers } from "./support/writers.mjs";

/** @typedef {{ text: string, reached: boolean, isLatency?: boolean }} Figure */

const ITEM_BYTES = 4000;
const CALM_MS = 11000; // two checkpoints
const KILLS_AT_PERCENT = [8, 20, 32, 44, 56];
const COPY_MS_MAX = 1200000;
/** Newcomers stand for other machines: they get the processors that the founder and its clients leave. */
const ELSEWHERE = { before: ["nice", "-n", "19"] };

/** @param {string} what @param {string} value @param {boolean} reached @returns {Figure} */
const figure = (what, value, reached) =>
  ({ text: `  ${what.padEnd(74)}${value.padStart(10)}   ${reached ? "reached" : "NOT REACHED"}`, reached });

/** A result that holds only on an idle machine. @type {typeof figure} */
const latency = (what, value, reached) => ({ ...figure(what, value, reached), isLatency: true });

/** @param {number} key @param {number} version */
const put = (key, version) => `PUT Bench {"K":"k${key}","V":"${`${key}.${version}`.padStart(ITEM_BYTES - 10, "v")}"}`;

/** Each write changes an item that is there. @param {number} items */
const rewrite = (items) => (/** @type {number} */ i) => put(i % items, 1 + i);

/**
 * Ask a node about each item, many at once.
 * @param {Nodes} nodes @param {string} name @param {number} items
 * @param {(key: number) => string} request
 * @returns {Promise<string>} a hash of the replies
 */
async function askOfEach(nodes, name, items, request) {
  const { ask, close } = client(nodes.get(name).line);
  const hash = createHash("sha1");
  for (let key = 0; key < items; key += 500) {
    for (const reply of await Promise.all(Array.from({ length: Math.min(500, items - key) }, (_, i) => ask(request(key + i))))) {
      if (!reply.startsWith("OK")) throw new Error(reply);
      hash.update(reply);
    }
  }
  close();
  return hash.digest("hex");
}

/** @param {Nodes} nodes */
const untilFounderWrites = (nodes) => until("n1 takes writes", () => nodes.ask("n1", 'DEL Bench {"K":"none"}').then(() => true, () => false));

/** Start n1, and fill it. Returns the number of items. @param {Nodes} nodes @param {number} megabytes */
async function found(nodes, megabytes) {
  const items = Math.ceil(megabytes * 1e6 / ITEM_BYTES);
  await nodes.start("n1");
  await untilFounderWrites(nodes);
  await askOfEach(nodes, "n1", items, (key) => put(key, 0));
  return items;
}

/** What is looked at while newcomers copy from n1. */
class Watch {
  #memoryBytes = 0;
  #pinnedMs = 0;
  #unpinnedAt = performance.now();
  /** By connection, for those of killed processes count too. @type {Map<string, number>} */
  #received = new Map();
  /** @type {number | undefined} */
  #journalBegin;
  /** Since the first look. */
  journalBytes = 0;

  /** @param {Nodes} nodes @param {string[]} newcomers @param {number} items */
  constructor(nodes, newcomers, items) {
    this.nodes = nodes;
    this.newcomers = newcomers;
    this.items = items;
  }

  /** How much each newcomer that runs has copied, in percent; 100 only when it is whole. */
  async look() {
    const stats = await this.nodes.ask("n1", "STATS");
    this.journalBytes = stats.journal_end - (this.#journalBegin ??= stats.journal_end);
    if (stats.oldest_reader_lag === 0) this.#unpinnedAt = performance.now();
    this.#pinnedMs = Math.max(this.#pinnedMs, performance.now() - this.#unpinnedAt);
    return Promise.all(this.newcomers.filter((name) => this.nodes.running.has(name)).map(async (name) => {
      const row = await this.nodes.row(name);
      this.#memoryBytes = Math.max(this.#memoryBytes, memory(this.nodes.get(name).pid, "RssAnon"));
      return row.state === "up" ? 100 : Math.min(99, row.copied_percent ?? 0);
    }));
  }

  /** @param {string} what @param {(percents: number[]) => boolean | Promise<boolean>} holds */
  until(what, holds) {
    this.#unpinnedAt = performance.now();
    return until(what, async () => holds(await this.look()), COPY_MS_MAX);
  }

  /** Bytes that have come to the newcomers, as the kernel counts them. Call it before a node is killed too. */
  async countTraffic() {
    const { stdout } = await run("ss", ["-tinpHO", "state", "established"]);
    for (const { pid } of this.newcomers.map((name) => this.nodes.get(name))) {
      for (const line of stdout.split("\n").filter((each) => each.includes(`pid=${pid},`))) {
        const [, , here, there] = line.trim().split(/\s+/);
        this.#received.set(`${pid} ${here} ${there}`, Number(line.match(/bytes_received:(\d+)/)?.[1] ?? 0));
      }
    }
    return [...this.#received.values()].reduce((sum, bytes) => sum + bytes, 0);
  }

  /** When nobody writes any more. */
  async figures() {
    const names = ["n1", ...this.newcomers];
    const { applied } = await this.nodes.row("n1");
    for (const name of names) await this.until(`${name} has caught up`, async () => (await this.nodes.row(name)).applied >= applied);
    const traffic = (await this.countTraffic()) / this.newcomers.length / (this.items * ITEM_BYTES + this.journalBytes);
    const hashes = await Promise.all(names.map((name) => askOfEach(this.nodes, name, this.items, (key) => `GET Bench {"K":"k${key}"}`)));
    const different = hashes.filter((hash) => hash !== hashes[0]).length;
    return [
      figure(`traffic to a newcomer, of the data and ${(this.journalBytes / 1e6).toFixed(0)} MB of new journal: at most 1.2`,
        traffic.toFixed(2), traffic > 0.8 && traffic <= 1.2),
      latency("a reader pins the store: under 1 s", `${this.#pinnedMs.toFixed(0)} ms`, this.#pinnedMs < 1000),
      figure("memory of a newcomer: under 512 MB", `${(this.#memoryBytes / 1e6).toFixed(0)} MB`, this.#memoryBytes < 512e6),
      figure("newcomers whose items are not the founder's: none", String(different), different === 0),
    ];
  }
}

/** @param {number} begun */
const secondsSince = (begun) => `${((performance.now() - begun) / 1000).toFixed(1)} s`;

/** @param {Nodes} nodes @param {Watch} watch */
async function killBothEnds(nodes, watch) {
  await watch.countTraffic();
  await Promise.all([...watch.newcomers, "n1"].map((name) => nodes.kill(name)));
  await Promise.all([nodes.start("n1"), ...watch.newcomers.map((name) => nodes.start(name, ELSEWHERE))]);
  await untilFounderWrites(nodes);
}

/**
 * Two newcomers copy a database from its only node, while 16 clients write and both ends are killed five times. That node is the
 * only voter: what writers notice from its kill until it leads again is left out.
 * @param {Nodes} nodes @param {number} megabytes
 * @returns {Promise<Figure[]>}
 */
export async function joinThroughKills(nodes, megabytes) {
  const watch = new Watch(nodes, ["n2", "n3"], await found(nodes, megabytes));
  const writers = new Writers(nodes, { at: ["n1"], count: 16, restMs: 12, request: rewrite(watch.items) });
  await writers.excuse(() => pause(1000));
  await pause(CALM_MS);
  const calm = writers.look();
  const begun = performance.now();
  let kills = 0;
  await watch.look();
  await Promise.all(watch.newcomers.map((name) => nodes.start(name, ELSEWHERE)));
  for (const mark of KILLS_AT_PERCENT) {
    await watch.until(`${mark} % are copied`, (percents) => Math.max(...percents) >= mark);
    if (Math.max(...await watch.look()) < 100) kills++;
    await writers.excuse(() => killBothEnds(nodes, watch));
  }
  await watch.until("both are whole", (percents) => Math.min(...percents) === 100);
  const busy = await writers.end();
  return [
    figure(`${megabytes} MB to two newcomers in ${secondsSince(begun)}; kills of both ends meanwhile: 5`, String(kills), kills === 5),
    latency(`p99 of ${busy.count} writes, ${calm.p99Ms.toFixed(1)} ms before: at most twice that`, `${busy.p99Ms.toFixed(1)} ms`,
      busy.p99Ms <= 2 * calm.p99Ms),
    latency(`longest pause of writes, ${calm.longestPauseMs.toFixed(0)} ms before: under 500 ms`, `${busy.longestPauseMs.toFixed(0)} ms`,
      busy.longestPauseMs < 500),
    figure("errors of writers: none", busy.errors[0] ?? "0", busy.errors.length === 0),
    ...await watch.figures(),
  ];
}

/**
 * A newcomer copies 200 MB while clients write as fast as they can. It is held back until they have made 1 GB of journal.
 * @param {Nodes} nodes
 * @returns {Promise<Figure[]>}
 */
export async function joinUnderFullLoad(nodes) {
  const watch = new Watch(nodes, ["n2"], await found(nodes, 200));
  await nodes.start("n2", { options: ["--copy-bytes-per-second", "2000000"] });
  await watch.until("the copy has begun", ([percent]) => percent > 0 && percent < 100);
  const writers = new Writers(nodes, { at: ["n1"], count: 16, inFlight: 32, request: rewrite(watch.items) });
  await watch.until("1 GB is written", () => watch.journalBytes >= 1e9);
  const shown = (await nodes.show()).match(/copying +\d+ MB from n1: \d+ %, .* left/)?.[0];
  const begun = performance.now();
  await watch.countTraffic();
  await nodes.kill("n2");
  await nodes.start("n2");
  await watch.until("it is whole", ([percent]) => percent === 100);
  const { errors } = await writers.end();
  return [
    figure(`node list after 1 GB of journal: ${shown}`, "", shown !== undefined),
    figure(`at full pace it is whole ${secondsSince(begun)} later; errors of writers: none`, errors[0] ?? "0", errors.length === 0),
    ...await watch.figures(),
  ];
}

if (process.argv[1] === fileURLToPath(import.meta.url)) {
  const [megabytes, place] = process.argv.slice(2);
  if (!(Number(megabytes) > 0) || !place) throw new Error("usage: joining.mjs MEGABYTES DIRECTORY");
  for (const join of [joinThroughKills, joinUnderFullLoad]) {
    const nodes = new Nodes(`${place}/joining`, ["--scripts", "bench/tables", "--log-level", "error"]);
    for (const { text } of await join(nodes, Number(megabytes))) console.log(text);
    console.log();
    await nodes.remove();
  }
}
