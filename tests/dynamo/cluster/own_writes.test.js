// SPDX-License-Identifier: MIT
// A client that stays on one node reads its own writes, in every way and through faults. The last nodes have slow disks, so their
// replicas lack a write when it is acknowledged. PL_ROUNDS repeats the faults, and PL_ORIGIN chooses a deployment by a word of its name.
import assert from "node:assert/strict";
import { join } from "node:path";
import { after, before, describe, it } from "node:test";
import { setTimeout } from "node:timers/promises";
import { fileURLToPath } from "node:url";
import { post } from "../lib/check.js";
import { until } from "../lib/keys.js";
import { askOnce, must, Origin, pick, withSlowSyncs } from "./cache_origin.js";
import { Client, INTERRUPTED, keyIn, typed, WRITES } from "./cache_workload.js";

const MODULES = fileURLToPath(new URL("own", import.meta.url));
const SLOW_SYNC_MS = 40, CLIENTS_PER_NODE = 2, PACE_MS = 20, INDEX_WAIT_MS = 3000, TableName = "Things";
const json = JSON.stringify;

async function streams(at, call, input) {
  const { status, text, json: reply } = await post(at.endpoint, `DynamoDBStreams_20120810.${call}`, json(input));
  if (status !== 200) throw new Error(`${call}: ${text}`);
  return reply;
}

/** One page of TAIL, as the console reads it. */
async function tail({ endpoint }, from) {
  const text = await (await fetch(`${endpoint}/console/lines`, { method: "POST", headers: { origin: endpoint }, body: `TAIL Things FROM ${from}` })).text();
  if (!/^END /m.test(text)) throw new Error(`TAIL: ${text}`);
  return { text, ...JSON.parse(/^END (.*)/m.exec(text)[1]) };
}

async function isInTail(at, from, { G }) {
  const { text, more, position } = await tail(at, from);
  return text.includes(json(G)) || (more === true && isInTail(at, position, { G }));
}

async function count(at, request) {
  const [reply] = await askOnce(at, request);
  if (reply.startsWith("ERR")) throw new Error(`${request}: ${reply}`);
  return Number(/"count":(\d+)/.exec(reply)[1]);
}

// These read after the write, and return items or their number.
const NO_KEY = { P: "none", S: 0 };
const READS = {
  GET: (c, at, item) => c.line(at, `GET Things ${json(keyIn(item))}`),
  GetItem: (c, at, item) => c.http(at, "GetItem", { TableName, Key: typed(keyIn(item)) }),
  "BATCH GET": (c, at, item) => c.line(at, `BATCH GET ${json({ Things: [NO_KEY, keyIn(item)] })}`),
  BatchGetItem: (c, at, item) => c.http(at, "BatchGetItem", { RequestItems: { Things: { Keys: [keyIn(item), NO_KEY].map(typed) } } }),
  QUERY: (c, at, { P }) => c.line(at, `QUERY Things WHERE P = "${P}"`),
  Query: (c, at, { P }) => c.http(at, "Query", { TableName, KeyConditionExpression: "P = :p", ExpressionAttributeValues: typed({ ":p": P }) }),
  "QUERY of a local index": (c, at, { P, V }) => c.line(at, `QUERY Things/ByV WHERE P = "${P}" AND V = ${V}`),
  "QUERY of a global index": (c, at, { G }) => c.line(at, `QUERY Things/ByG WHERE G = "${G}"`),
  "SCAN of a global index": (c, at, { V }) => c.line(at, `SCAN Things/ByG FILTER V = ${V}`),
  SCAN: (c, at, { V }) => c.line(at, `SCAN Things FILTER V = ${V}`),
  "COUNT of a key": (_, at, { P, V }) => count(at, `COUNT Things WHERE P = "${P}" FILTER V = ${V}`),
  "COUNT of the table": (_, at, { V }) => count(at, `COUNT Things FILTER V = ${V}`),
  "PartiQL's get": (c, at, { P }) => c.http(at, "ExecuteStatement", { Statement: `SELECT * FROM Things WHERE P = '${P}' AND S = 0` }),
  "PartiQL's query": (c, at, { P }) => c.http(at, "ExecuteStatement", { Statement: `SELECT * FROM Things WHERE P IN ['none', '${P}']` }),
};

// Each makes one write, and says whether it was seen.
const CHECKS = {
  ...Object.fromEntries(Object.entries(READS).map(([name, read]) => [name, async ({ c, at, item, write }) => {
    await write(at);
    const found = await read(c, at, item);
    return Array.isArray(found) ? found.some(({ V }) => V === item.V) : found === 1;
  }])),
  async "GET after a delete"({ c, at, item, write }) {
    await write(at);
    await setTimeout(3 * SLOW_SYNC_MS);
    await WRITES[pick(["DEL", "DeleteItem"])](c, at, item);
    return (await READS.GET(c, at, item)).length === 0;
  },
  async "GET after SYNC"({ c, at, item, write, elsewhere }) {
    await write(elsewhere);
    await c.line(at, "SYNC");
    await READS.GET(c, at, NO_KEY); // with several groups, only the first read of a group goes to its leader in any case
    return (await READS.GET(c, at, item))[0]?.V === item.V;
  },
  async "TAIL from before the write"({ at, item, write }) {
    const { position } = await tail(at, "latest");
    await write(at);
    return isInTail(at, position, item);
  },
  async "TAIL from after the write"({ at, item, write }) {
    await write(at);
    const { position } = await tail(at, "latest");
    await setTimeout(3 * SLOW_SYNC_MS);
    return !await isInTail(at, position, item);
  },
  async GetRecords({ at, item, write }) {
    const [{ StreamArn }] = (await streams(at, "ListStreams", { TableName })).Streams;
    const { Shards } = (await streams(at, "DescribeStream", { StreamArn })).StreamDescription;
    const iterators = await Promise.all(Shards.map(({ ShardId }) => streams(at, "GetShardIterator", { StreamArn, ShardId, ShardIteratorType: "LATEST" })));
    await write(at);
    return json(await Promise.all(iterators.map((iterator) => streams(at, "GetRecords", iterator)))).includes(json(item.G));
  },
};

// PartiQL's UPDATE needs an item that exists.
const PUTS = Object.keys(WRITES).filter((name) => !/^DEL|^Delete|PartiQL's UPDATE/.test(name));
let serial = 0;

/** Runs the checks in turn at a node or a cache. Its two keys change after a failure, because that write may still arrive. */
class Checker {
  misses = [];
  /** The checks that have ended since the test last cleared this. */
  done = new Set();
  /** A call, a SYNC or a transaction across groups sends all reads of its node to the leader, which hides mistakes with keys. So these have their own phase. */
  isKeyless = false;
  #client = new Client();
  #key = serial++;

  constructor(origin, at) {
    Object.assign(this, { origin, at });
  }

  // A cache promises nothing for global indexes and streams.
  names = () => Object.keys(CHECKS).filter((name) => (this.isKeyless || !name.includes("SYNC")) &&
    !(this.at.isCache && /global|SYNC|TAIL|GetRecords/.test(name)));

  #puts = () => PUTS.filter((how) => (this.origin.isRing ? /CALL|^transact/i : /CALL/).test(how) === this.isKeyless);

  async run(signal) {
    for (let turn = 7 * this.#key; !signal.aborted; turn++, await setTimeout(PACE_MS))
      if (this.at.isCache || this.at.process) await this.#check(this.names()[turn % this.names().length], pick(this.#puts()));
    this.#client.close();
  }

  async #check(name, how) {
    const { at } = this, c = this.#client;
    const items = ["a", "b"].map((letter) => ({ P: `${letter}${this.#key}`, S: 0, V: ++serial, G: `g${serial}` }));
    const item = WRITES[how].length > 3 ? pick(items) : items[0];
    let mayIndexLag = false; // a write waits only so long for the groups of its index entries
    const write = (where) => {
      const beganMs = performance.now();
      return WRITES[how](c, where, ...items).finally(() => (mayIndexLag = this.origin.isRing && performance.now() - beganMs > 0.9 * INDEX_WAIT_MS));
    };
    try {
      const isSeen = await CHECKS[name]({ c, at, item, write, elsewhere: pick(this.origin.running()) });
      if (!isSeen && !(mayIndexLag && name.includes("global index"))) this.misses.push(`${name} at ${at.name} misses ${how} of ${json(item)}`);
      this.done.add(name);
    } catch (error) {
      if (!INTERRUPTED.test(error.message)) this.misses.push(`${name} at ${at.name} fails: ${error.message}`);
      this.#key = serial++;
    }
  }
}

async function restart(origin, node) {
  await origin.kill(node);
  node.program = undefined;
  await origin.startNode(node);
  await origin.untilSafe();
}

const FAULTS = {
  "a rolling upgrade": async (origin, untilChecked) => {
    for (const node of [...origin.nodes].reverse()) await restart(origin, node).then(untilChecked);
  },
  "no fault": () => {},
  "a restart of a follower": async (origin) => {
    const leader = await origin.leader();
    await restart(origin, origin.nodes.findLast((node) => node !== leader));
  },
  "a killed leader": async (origin) => restart(origin, await origin.leader()),
  "partitions that move": async (origin) => {
    for (let moves = 0; moves < 4;) moves += (await origin.move(`p${serial++}`)) ? 1 : 0;
  },
};

// The fourth node of a ring shares the zone of the third, and reads from it what it does not hold.
const DEPLOYMENTS = {
  "a cluster": { size: 3 },
  "a ring with one group and a spare": { size: 4, flags: ["--ring"] },
  "a ring with several groups": { size: 4, groups: 4 },
};
const previous = process.env.PL_PREVIOUS;

for (const [what, { size, flags, groups }] of Object.entries(DEPLOYMENTS)) if (what.includes(process.env.PL_ORIGIN ?? "")) describe(`a client of ${what}`, () => {
  const origin = new Origin();
  const applies = (name) => (name === "no fault") === Boolean(process.env.PL_QUICK) && (groups || !name.includes("move")) && (name.includes("upgrade") ? previous : !process.env.PL_UPGRADES);
  let cache;
  before(() => origin.start(size, { flags, groups, modules: MODULES, adjust(node, folder) {
    if (applies("a rolling upgrade")) node.program = previous;
    if (node.name >= "n3") Object.assign(node, { zone: "slow", environment: withSlowSyncs(join(folder, `${node.name}.surroundings`), SLOW_SYNC_MS) });
  } }));
  after(() => Promise.all([cache?.stop(), origin.stop()]));

  for (let round = 0; round < (process.env.PL_ROUNDS ?? 1); round++) for (const name of Object.keys(FAULTS).filter(applies)) it(`reads its own writes through ${name}`, async () => {
    for (const node of origin.nodes) await must(node, `CALL put_both ${json({ one: { P: "first", S: 0 }, other: { P: "second", S: 0 } })}`);
    if (!origin.nodes[0].program) cache ??= Object.assign(await origin.startCache(), { name: "the cache", isCache: true });
    await setTimeout(5 * SLOW_SYNC_MS);
    const teams = [...origin.nodes, ...cache ? [cache] : []].map((at) => Array.from({ length: CLIENTS_PER_NODE }, () => new Checker(origin, at)));
    const checkers = teams.flat(), stop = new AbortController(), running = checkers.map((checker) => checker.run(stop.signal));
    const untilChecked = () => {
      for (const { done } of checkers) done.clear();
      return until(async () => checkers.some(({ misses }) => misses.length > 0) ||
        teams.every((team) => team[0].names().every((check) => team.some(({ done }) => done.has(check)))));
    };
    try {
      await FAULTS[name](origin, untilChecked);
      await untilChecked();
      for (const checker of checkers) checker.isKeyless = true;
      await untilChecked();
    } finally {
      stop.abort();
      await Promise.all(running);
    }
    assert.deepEqual(checkers.flatMap(({ misses }) => misses).slice(0, 10), []);
  });

  it("finds no state before its write when its node has crashed and started again", async () => {
    const leader = await origin.leader(), c = new Client();
    for (const at of process.env.PL_QUICK ? [leader] : origin.nodes) {
      await origin.untilSafe();
      const items = Array.from({ length: 8 }, () => ({ P: `crash${++serial}`, S: 0, V: serial, G: `g${serial}` })); // some are in each group
      await Promise.all(items.map((item) => must(at, `PUT Things ${json(item)}`)));
      await origin.kill(at);
      await origin.startNode(at);
      await Promise.all(items.flatMap((item) => ["GetItem", "Query", "COUNT of the table"].map(async (name) => {
        let found;
        await until(async () => (found = await READS[name](c, at, item).catch((error) => assert.match(error.message, INTERRUPTED))) !== undefined);
        assert.ok(found === 1 || found[0]?.V === item.V, `${name} at ${at.name} misses ${json(item)}`);
      })));
    }
    c.close();
  });
});
