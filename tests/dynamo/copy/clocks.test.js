// SPDX-License-Identifier: MIT
// No wrong clock makes `perilune copy` succeed wrongly. PL_SEED chooses the histories, and PL_ROUNDS their number.
import assert from "node:assert/strict";
import { mkdtempSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { after, describe, test } from "node:test";
import { setTimeout } from "node:timers/promises";
import { BINARY, run, startNode } from "../lib/server.js";
import { call, create, disableStream, enableTtl, folder, inSeconds, item, items, killCommands, newSurroundings, put, scan, start, STREAM } from "./command.js";
import { startProxy } from "./proxy.js";

const SEED = Number(process.env.PL_SEED ?? 1), ROUNDS = Number(process.env.PL_ROUNDS ?? (process.env.PL_QUICK ? 4 : 16));
const KEYS = 120, HOUR_S = 3600, OFFSETS_S = [0, 0, 90, 400, HOUR_S, 9 * HOUR_S], LEAPS_S = [30 * HOUR_S, 9000 * HOUR_S];
const server = await startNode("--partitions", "1");
after(() => (killCommands(), server.stop()));

/** A wall clock for the processes that get its `variables`. */
function newClock(aheadS) {
  const variables = newSurroundings();
  const set = (seconds) => writeFileSync(variables.PL_SURROUNDINGS, BigInt64Array.of(BigInt(seconds * 1000)), { flag: "r+" });
  set(aheadS);
  return { set, variables };
}

/** `host` is its own, so nothing takes its port during a restart. */
async function startWithClock(t, host, clock) {
  const words = ["serve", "--data", mkdtempSync(join(folder, "data-")), "--partitions", "4", "--listen", `${host}:0`, "--http"];
  const serve = (http) => run(BINARY, [...words, http], undefined, clock.variables);
  const side = await serve(`${host}:0`);
  side.restart = async () => (await side.stop(), Object.assign(side, await serve(new URL(side.endpoint).host)));
  t.after(() => side.stop());
  return side;
}

/** Only a leap beyond the stream's retention may fail the copy, so most histories cannot pass by failing. */
async function play(t, round) {
  let state = (((SEED % 1e6) * 7919 + round) * 104729) % 2147483646 + 1;
  const below = (bound) => Math.floor((state = (state * 48271) % 2147483647) / 7) % bound;
  const leaps = round % 4 === 3, offsets = leaps ? [...OFFSETS_S, ...LEAPS_S] : OFFSETS_S;
  const offset = () => offsets[below(offsets.length)] * (below(2) === 0 ? 1 : -1);
  const clocks = [1, 2, 3].map(() => newClock(offset())), name = `Stepped${round}`;
  const sides = await Promise.all([0, 1].map((i) => startWithClock(t, `127.0.${i + 1}.${1 + (round % 250)}`, clocks[i]))), [source, target] = sides;
  const resume = () => start(source, target, `--follow --segments 1 --rate 60 --progress ${name} ${name}`, clocks[2].variables);
  const hasOldRecords = below(2) === 0;
  await create(source, name, items(KEYS), hasOldRecords ? STREAM : {});
  if (!hasOldRecords) await call(source, "UpdateTable", { TableName: name, ...STREAM });
  clocks[0].set(offset());
  let command = await resume().until(async () => (await scan(target, name).catch(() => [])).length > 0);
  for (let step = 0; step < 6; step++) {
    for (const clock of clocks) if (below(3) > 0) clock.set(offset());
    if (below(4) === 0) await sides[below(2)].restart();
    if (below(5) === 0) command.signal("SIGKILL"), await command.ended, (command = resume());
    for (let count = 1 + below(8); count > 0; count--) {
      const Key = item(below(2 * KEYS));
      if (below(3) > 0) await put(source, name, [{ ...Key, step: { N: `${step}` } }]);
      else await call(source, "DeleteItem", { TableName: name, Key });
    }
    await setTimeout(below(900));
  }
  await disableStream(source, name);
  if (leaps && (await command.ended) !== 0) return void (await command.exits(1, /has a gap|is not complete/));
  await command.exits(0);
  assert.deepEqual(await scan(target, name), await scan(source, name), command.err);
}

describe(`a copy with PL_SEED=${SEED}`, { concurrency: 4 }, () => {
  for (let round = 0; round < ROUNDS; round++) test(`ends equal or fails while all clocks step (${round})`, (t) => play(t, round));
});

const anHourAhead = () => ({
  DescribeTable: (_input, forward, _request, response) => (response.setHeader("Date", new Date(Date.now() + HOUR_S * 1000).toUTCString()), forward()),
});

test("skips no record after a scan that a crash has kept out of the progress file", async (t) => {
  await create(server, "Crashed", items(2), STREAM);
  const source = await startProxy(t, server, anHourAhead()), words = "--follow --until-quiet 1 --progress crashed Crashed=Resumed";
  const target = await startProxy(t, server, { BatchWriteItem: (_, forward) => forward().then(() => new Promise(() => {})) });
  await (await start(source, target, words).until(async () => (await scan(server, "Resumed").catch(() => [])).length === 2)).kill();
  await call(server, "DeleteItem", { TableName: "Crashed", Key: item(1) });
  await start(source, server, words).exits(0);
  assert.deepEqual(await scan(server, "Resumed"), items(1));
});

test("--verify finds a missing item that only the source's clock calls expired", async (t) => {
  await create(server, "Living", items(1, { expires: inSeconds(HOUR_S / 2) }));
  await enableTtl(server, "Living");
  await create(server, "Lacking");
  assert.match((await start(await startProxy(t, server, anHourAhead()), server, "--verify Living=Lacking").exits(1)).out, /"missing"/);
});

test("fails if the target's clock has expired items early", async (t) => {
  const target = await startWithClock(t, "127.0.0.1", newClock(HOUR_S));
  await create(server, "Early", items(3, { expires: inSeconds(HOUR_S / 2) }), STREAM);
  await enableTtl(server, "Early");
  const command = await start(server, target, "--follow Early").says(/following the stream/);
  await command.until(async () => (await scan(target, "Early")).length === 0);
  await disableStream(server, "Early");
  await command.exits(1, /the target's clock is ahead[^]*3 of the items differ/);
});
