// SPDX-License-Identifier: MIT
// `perilune copy --follow` is interrupted and resumed, while either side is dropped, restored or altered, or the stream is replaced.
// After exit code 0 the tables are equal, or the command has named the difference. It never deletes what the source has not deleted.
// PL_SEED chooses the histories, and PL_ROUNDS how many each fault gets. PL_COPY names another release's program.
import assert from "node:assert/strict";
import { existsSync } from "node:fs";
import { join } from "node:path";
import { after, describe, test } from "node:test";
import { setTimeout } from "node:timers/promises";
import { isDeepStrictEqual } from "node:util";
import { eventually } from "../lib/wait.js";
import { call, create, definitions, disableStream, folder, item, items, keySchema, killCommands, put, scan, start, STREAM } from "./command.js";
import { startRestorable } from "./restorable.js";

const SEED = Number(process.env.PL_SEED ?? 1), ROUNDS = Number(process.env.PL_ROUNDS ?? (process.env.PL_QUICK ? 1 : 3)), KEYS = 300;
after(killCommands);

const index = (IndexName) => ({ IndexName, KeySchema: keySchema("n"), Projection: { ProjectionType: "KEYS_ONLY" } });
const ATTRIBUTES = { AttributeDefinitions: definitions({ id: "S", n: "N" }) };
const indexesOf = async (server, TableName) => (await call(server, "DescribeTable", { TableName })).Table.GlobalSecondaryIndexes ?? [];

async function ttlOf(server, TableName) {
  const ttl = (await call(server, "DescribeTimeToLive", { TableName })).TimeToLiveDescription;
  return ttl.TimeToLiveStatus === "ENABLED" ? [ttl.AttributeName] : [];
}

/** The names of the table's indexes, and that of its time to live. */
const definitionOf = async (server, name) => [...(await indexesOf(server, name)).map((each) => each.IndexName), ...(await ttlOf(server, name))];

async function recreate({ name, below }, server, more) {
  await call(server, "DeleteTable", { TableName: name });
  await create(server, name, items(below(3)), more);
}

async function alter({ name: TableName, below }, server) {
  const indexes = await eventually(() => indexesOf(server, TableName), (all) => all.every((each) => each.IndexStatus === "ACTIVE"));
  const [ttl] = await ttlOf(server, TableName), choice = below(3);
  if (choice === 0)
    return call(server, "UpdateTimeToLive", { TableName, TimeToLiveSpecification: { Enabled: !ttl, AttributeName: ttl ?? `ttl${below(1e6)}` } });
  const update = choice === 1 && indexes.length > 0 ? { Delete: { IndexName: indexes[0].IndexName } } : { Create: index(`By${below(1e6)}`) };
  return call(server, "UpdateTable", { TableName, ...(update.Create && ATTRIBUTES), GlobalSecondaryIndexUpdates: [update] });
}

const FAULTS = {
  "nothing else happens": () => {},
  "the source is created again": (history) => recreate(history, history.source, STREAM),
  "the target is created again": (history) => (history.kept.clear(), recreate(history, history.target)),
  "the source is restored": ({ source }) => source.restore(),
  "the target is restored": ({ target, kept }) => (kept.clear(), target.restore()),
  "the source is altered": (history) => alter(history, history.source),
  "the target is altered": (history) => alter(history, history.target),
  async "the stream is replaced"(history) {
    await disableStream(history.source, history.name);
    await write(history);
    await setTimeout(history.below(600));
    await call(history.source, "UpdateTable", { TableName: history.name, ...STREAM });
  },
};

/** Half of the writes go to a few hot keys. */
async function write({ source, name: TableName, below, deleted }) {
  for (let count = 3 + below(25); count > 0; count--) {
    const Key = item(below(2) === 0 ? below(4) : below(KEYS));
    if (below(4) > 0) await put(source, TableName, [{ ...Key, n: { N: `${below(1e6)}` } }]);
    else deleted.add(Key.id.S), await call(source, "DeleteItem", { TableName, Key });
  }
}

/** The ways in which a fault can meet the command. Each returns the function that lets the command go on. */
const INTERRUPTIONS = [
  () => () => {},
  (history) => (history.command.signal("SIGSTOP"), () => history.command.signal("SIGCONT")),
  ...["SIGKILL", "SIGINT"].map((signal) => async (history) => (await stop(history, signal), () => resume(history))),
  async (history) => (await stop(history, "SIGINT"), await resume(history, "--until-quiet 1 ").ended, () => resume(history)),
];

const stop = ({ command }, signal) => (command.signal(signal), command.ended);
const resume = (history, flags = "") =>
  (history.command = start(history.source, history.target, `${flags}--follow --segments 1 --progress ${history.name} ${history.name}`));

async function step(history, fault) {
  await write(history);
  await setTimeout(history.below(700));
  const goOn = await INTERRUPTIONS[history.below(INTERRUPTIONS.length)](history);
  for (const { id } of await scan(history.target, history.name)) history.kept.add(id.S);
  await FAULTS[fault](history);
  if (history.below(2) === 0) await write(history);
  goOn();
}

async function begin(t, name, seed) {
  let state = seed % 2147483646 + 1;
  const below = (bound) => Math.floor((state = (state * 48271) % 2147483647) / 7) % bound;
  const [source, target] = await Promise.all([startRestorable(t), startRestorable(t)]);
  const history = { name, source, target, below, kept: new Set(), deleted: new Set() };
  await create(source, name, items(KEYS / 2), { ...ATTRIBUTES, GlobalSecondaryIndexes: [index("First")] });
  await call(source, "UpdateTable", { TableName: name, ...STREAM });
  const command = resume(history, below(2) === 0 ? "--rate 60 " : "");
  await command.until(async () => existsSync(join(folder, name)) && (await scan(target, name).catch(() => [])).length > 0);
  await write(history);
  await Promise.all([source.backUp(), target.backUp()]);
  return history;
}

async function assertEqualOrNamed({ source, target, name }, { err }) {
  const [wanted, found] = await Promise.all([source, target].map((server) => definitionOf(server, name)));
  for (const part of [...wanted, ...found].filter((each) => wanted.includes(each) !== found.includes(each)))
    assert.match(err, new RegExp(`warning: .*${part}`));
  if (!isDeepStrictEqual(await scan(target, name), await scan(source, name)))
    assert.match(err, /already finished[^]*warning: the source has a new stream/, `the items differ after exit code 0:\n${err}`);
}

async function play(t, name, seed, fault) {
  const history = await begin(t, name, seed), { source, target, below } = history, kinds = Object.keys(FAULTS);
  const faults = [kinds[0], fault, fault !== kinds[0] && below(3) === 0 ? kinds[below(kinds.length)] : kinds[0]];
  for (const each of faults) await step(history, each);
  await stop(history, "SIGINT");
  const isCutOver = below(2) === 0 && !faults.includes("the stream is replaced");
  if (isCutOver) await disableStream(source, name);
  const last = resume(history, isCutOver ? "" : "--until-quiet 1 "), code = await last.ended;
  t.diagnostic(`${faults.join(", ")}: exit code ${code}`);

  const left = new Set((await scan(target, name)).map(({ id }) => id.S));
  assert.deepEqual([...history.kept].filter((id) => !left.has(id) && !history.deleted.has(id)), [], `it has deleted items:\n${last.err}`);
  if (faults.every((each) => /nothing|altered/.test(each))) await last.exits(0);
  if (code === 0) return assertEqualOrNamed(history, last);
  await last.exits(1);
  if (faults.some((each) => each.includes("created again"))) return;
  await assertEqualOrNamed(history, await last.followAdvice().exits(0));
}

describe(`a copy with PL_SEED=${SEED}`, { concurrency: 4 }, () => {
  for (let round = 0; round < ROUNDS; round++)
    for (const [number, fault] of Object.keys(FAULTS).entries())
      test(`tells the truth if ${fault} (${round})`, (t) => play(t, `Table${round}-${number}`, (SEED * 7919 + round * 8 + number) * 104729, fault));
});
