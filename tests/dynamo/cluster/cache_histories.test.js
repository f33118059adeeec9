// SPDX-License-Identifier: MIT
// Histories of a cache in front of a server, a cluster and a ring, through faults. No read misses a write that was acknowledged
// more than --max-stale-ms before, or by the cache itself, and no write is applied twice. PL_ROUNDS repeats the faults,
// and PL_ORIGIN chooses "server", "cluster" or "ring".
import assert from "node:assert/strict";
import { after, before, describe, it } from "node:test";
import { setTimeout } from "node:timers/promises";
import { post } from "../lib/check.js";
import { until } from "../lib/keys.js";
import { findViolations } from "./cache_history.js";
import { MAX_STALE_MS, must, Origin, pause, pick } from "./cache_origin.js";
import { Workload } from "./cache_workload.js";

const outlastBound = () => setTimeout(2.5 * MAX_STALE_MS);
const anyKey = () => `p${Math.floor(Math.random() * 16)}`;

const withLinks = (command, during, afterwards, kinds) => async (origin) => {
  await origin.setLinks(command, during, kinds);
  await outlastBound();
  await origin.setLinks(command, afterwards, kinds);
};

const FAULTS = {
  "late invalidations": withLinks("DELAY", MAX_STALE_MS / 8, 0, ["line"]),
  "late fills": withLinks("DELAY", MAX_STALE_MS / 8, 0, ["http"]),
  "invalidations that take longer than the lease": withLinks("DELAY", MAX_STALE_MS * 0.7, 0, ["line"]),
  "a silent link for invalidations": withLinks("STATE", "mute", "up", ["line"]),
  "cut links": withLinks("STATE", "cut", "up"),
  "a paused cache": (_, cache) => pause(cache.pid, outlastBound),
  // Fills wait at the node that the cache asks first, which then has old data for a moment.
  "a follower that lags": async (origin) => {
    for (let i = 0; i < 10; i++, await setTimeout(10)) await pause(origin.nodes.at(-1).process.pid, () => setTimeout(60));
  },
  "a paused leader": async (origin) => pause((await origin.leader(anyKey())).process.pid, () => setTimeout(1200)),
  "a killed leader": async (origin) => {
    const leader = await origin.leader(anyKey());
    await origin.kill(leader);
    await outlastBound();
    await origin.startNode(leader);
    await origin.untilSafe();
  },
  "a change of leader": async (origin) => {
    const leader = await origin.leader();
    await must(leader, `NODE LEAD ${pick(origin.nodes.filter((node) => node !== leader)).name}`);
  },
  "partitions that move": async (origin) => {
    for (let moves = 0; moves < 8; await setTimeout(100)) moves += (await origin.move(anyKey())) ? 1 : 0;
  },
  "a partition that moves away and back behind a paused cache": (origin, cache) => pause(cache.pid, async () => {
    let P, home;
    while (!home) home = await origin.move((P = anyKey()));
    await outlastBound();
    await origin.move(P, home);
  }),
};

const ORIGINS = {
  "a server with another region": {
    start: (origin) => origin.start(1, { hasRegion: true }),
    faults: /late|invalidations|cut|^a paused cache|killed/,
    quick: /late invalidations|silent/,
  },
  "a cluster": { start: (origin) => origin.start(3), faults: /follower|leader/ },
  "a ring with another region": {
    start: (origin) => origin.start(3, { groups: 3, hasRegion: true }),
    faults: /late invalidations|(paused|killed) leader|partition/,
  },
};

describe("the check of a history", () => {
  const put = (value, sentMs, ackedMs, more) => ({ value, group: "a", sentMs, ackedMs, ...more });
  const accepts = (writes, value, beganMs, group) => findViolations([writes], [{ key: 0, value, group, beganMs, endedMs: beganMs + 1 }], 100).length === 0;

  it("refuses a read that misses a write after the bound", () => {
    const writes = [put(1, 0, 10), put(2, 20, 30)];
    assert.deepEqual([accepts(writes, 1, 129), accepts(writes, 1, 131), accepts(writes, null, 111), accepts(writes, 2, 131)], [true, false, false, true]);
  });

  it("refuses at once a read that misses a write through the cache, except in a global index", () => {
    const writes = [put(1, 0, 10), put(2, 20, 30, { isThroughCache: true })];
    assert.deepEqual([accepts(writes, 1, 29), accepts(writes, 1, 31), accepts(writes, 1, 31, "a")], [true, false, true]);
  });

  it("refuses a value that nobody has sent yet, and an index entry under its old key", () => {
    const writes = [put(1, 0, 10), put(2, 20, 30, { group: "b" })];
    assert.deepEqual([accepts(writes, 2, 5), accepts(writes, 3, 500), accepts(writes, 1, 500, "a"), accepts(writes, null, 500, "a")], [false, false, false, true]);
  });

  it("accepts a write with an unknown outcome at any later time", () => {
    assert.ok(accepts([put(1, 0, undefined), put(2, 20, 30)], 1, 500));
  });
});

// Under ThreadSanitizer, only the quick tier's part runs: #threads
const isShort = process.env.PL_QUICK;

for (const [what, { start, faults, quick }] of Object.entries(ORIGINS)) if (isShort ? quick : what.includes(process.env.PL_ORIGIN ?? "")) describe(`a cache in front of ${what}`, () => {
  const origin = new Origin();
  let cache, workload;
  before(async () => {
    await start(origin);
    cache = await origin.startCache();
    workload = new Workload(origin, cache);
  });
  after(() => Promise.all([cache?.stop(), origin.stop()]));

  // A cache that passed everything through would break no promise. A scan is a hit only if all partitions have a cache lease.
  const untilWarm = () => until(async () => {
    const scan = () => post(cache.endpoint, "DynamoDB_20120810.Scan", '{"TableName":"Stamped"}');
    return (await scan()).headers.get("x-perilune-cache") === "hit";
  });

  const names = Object.keys(FAULTS).filter((name) => (isShort ? quick : faults).test(name));
  for (let round = 0; round < (process.env.PL_ROUNDS ?? 1); round++) for (const name of names) it(`keeps its promises through ${name}`, async () => {
    await untilWarm();
    const before = await must(cache, "STATS");
    await workload.run(async () => {
      await until(async () => {
        const now = await must(cache, "STATS");
        return now.item_hits > before.item_hits + 50 && now.query_hits > before.query_hits + 50 && now.invalidated > before.invalidated;
      });
      await FAULTS[name](origin, cache);
      await untilWarm();
    });
    await workload.readEverything();
    assert.deepEqual(findViolations(workload.writes, workload.reads.splice(0), MAX_STALE_MS).slice(0, 5), []);
    await workload.checkAdditions();
  });
});
