// What cold.mjs measures on the loaded data. README.md describes the rows.

/** @typedef {import("./systems.mjs").System} System */
/** @typedef {import("./systems.mjs").Work} Work */
/** @typedef {import("./systems.mjs").Results} Results */
/**
 * @typedef {object} Row
 * @property {number} seconds of one run
 * @property {(system: System, seconds: number) => Promise<Results>} measure one run
 * @property {[Work, number]} [warmUp] runs for so many seconds before the first pass, to fill the cache with the pages that this row keeps there
 * @property {boolean} [isPeriluneOnly]
 * @property {boolean} [hasThreeNodes]
 */

const PAGE_BYTES = 4096;
const RARE_RATE = 10000, RARE_PERCENT = 1, BYSTANDER_RATE = 900;

/** YCSB's mixes, and ours. @satisfies {Record<string, Work>} */
const { A, B, C, E, TRANSFERS, CHAT, SCANS, BYSTANDERS } = {
  A: { mix: "get=50,put=50" },
  B: { mix: "get=95,put=5" },
  C: { mix: "get=1" },
  E: { mix: "scan=95,insert=5" },
  TRANSFERS: { mix: "transfer=1" },
  CHAT: { mix: "append=50,newest=50", table: /** @type {const} */ ("messages") },
  SCANS: { mix: "scan=1" },
  BYSTANDERS: { mix: "get=1,put=1,peek=1", options: ["--hot", 100, "--connections", 9] },
};

/** @param {Work} work @returns {Work} */
const zipf = (work) => ({ ...work, options: ["--zipf"] });
/** @param {number} seconds */
const lasting = (seconds) => ["--seconds", seconds, "--warmup", Math.min(0.5, seconds / 4)];

/** @param {import("../support/contenders.mjs").Result} result @returns {Results} */
const latencies = ({ kinds }) => Object.fromEntries(Object.entries(kinds).flatMap(([kind, { p50_us, p99_us }]) =>
  [[`${kind}: median ms`, p50_us / 1000], [`${kind}: p99 ms`, p99_us / 1000]]));

/** Brings the hot items into the cache of each node. @param {System} system */
const readHotItems = (system) => system.send({ ...BYSTANDERS, mix: "get=1" }, "--requests", 2000 * system.ports.length);

/** @param {Work} work @param {number} seconds @param {Row["warmUp"]} [warmUp] @returns {Row} */
const peak = (work, seconds, warmUp) => ({
  seconds,
  warmUp,
  measure: async (system, time) => ({ "requests a second": (await system.send(work, ...lasting(time))).per_second }),
});

/** @param {Work} work @param {number} rate @param {number} seconds @returns {Row} */
const paced = (work, rate, seconds) => ({
  seconds,
  measure: async (system, time) => latencies(await system.send(work, "--rate", rate, ...lasting(time))),
});

/** @param {Work} [others] what the other clients do meanwhile, as fast as they can @returns {Row} */
const bystanders = (others) => ({
  seconds: 4,
  async measure(system, time) {
    await readHotItems(system);
    const [cached, cold] = await Promise.all([system.send(BYSTANDERS, "--rate", BYSTANDER_RATE, ...lasting(time)),
      others && system.send(others, ...lasting(time))]);
    return { ...latencies(cached), ...(cold && { "the others' requests a second": cold.per_second }) };
  },
});

/**
 * A read of several pages makes the first share look better than it is, so the second one counts the requests instead.
 * @param {string} mix
 * @returns {Row}
 */
const rare = (mix) => ({
  seconds: 4,
  warmUp: [C, 6], // a server whose cache is not full yet reads ahead
  isPeriluneOnly: true,
  async measure(system, time) {
    await readHotItems(system);
    const before = system.diskReads();
    const { sent, p99_us } = await system.send({ mix }, "--hot", 100 - RARE_PERCENT, "--rate", RARE_RATE, "--seconds", time, "--warmup", 0);
    const after = system.diskReads();
    const [pages, waits, cold] = [(after.bytes - before.bytes) / PAGE_BYTES, after.sharedWaits - before.sharedWaits, sent * RARE_PERCENT / 100];
    return {
      "% of disk reads for which an I/O thread or the shard waited": 100 * waits / pages,
      "such waits for 100 cold requests": 100 * waits / cold,
      "pages read for a cold request": pages / cold,
      "p99 ms": p99_us / 1000,
    };
  },
});

/**
 * The rows run in this order. `rare-gets` is first, because a checkpoint of earlier writes would add to its disk reads.
 * @type {Record<string, Row>}
 */
export const ROWS = {
  "rare-gets": rare("get=1"),
  "rare-mix": rare(BYSTANDERS.mix),
  "C-zipf": peak(zipf(C), 4, [zipf(C), 6]),
  "B-zipf": peak(zipf(B), 4),
  "A-zipf": peak(zipf(A), 8),
  "E-zipf": peak(zipf(E), 4),
  "E-uniform": peak(E, 3),
  "C-uniform": peak(C, 4),
  "B-uniform": peak(B, 4),
  "A-uniform": peak(A, 12),
  "transfer": peak(TRANSFERS, 8),
  "A-paced": paced(A, 4000, 70), // lasts through several checkpoints
  "transfer-paced": paced(TRANSFERS, 1000, 10),
  "alone": bystanders(),
  "beside-gets": bystanders(C),
  "beside-transfers": bystanders(TRANSFERS),
  "beside-scans": bystanders(SCANS),
  "chat": peak(CHAT, 6, [CHAT, 2]),
  "chat-paced": paced(CHAT, 600, 10),
  "three-beside-scans": { ...bystanders(SCANS), warmUp: [SCANS, 3], hasThreeNodes: true },
};
