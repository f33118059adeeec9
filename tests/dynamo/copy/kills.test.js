// SPDX-License-Identifier: MIT
// `perilune copy --follow` under writes and kills. moto is an independent implementation of the API.
import assert from "node:assert/strict";
import { existsSync } from "node:fs";
import { join } from "node:path";
import { after, test } from "node:test";
import { setTimeout } from "node:timers/promises";
import { run, startGroups, startNode } from "../lib/server.js";
import { eventually } from "../lib/wait.js";
import { call, create, definitions, disableStream, enableTtl, folder, inSeconds, item, items, itemsOfEachType, keySchema, killCommands, readLines, scan, start, STREAM } from "./command.js";
import { splitStream, startProxy } from "./proxy.js";

const PYTHON = "build/moto/bin/python", KILLS = Number(process.env.PL_KILLS ?? 20), ITEMS = 300, WRITES_PER_KILL = 12;
// moto's own command serves on many threads, but its tables have no locks.
const SERVE_MOTO = `
import logging, os, signal
from moto.server import create_backend_app, DomainDispatcherApplication
from werkzeug.serving import make_server
signal.signal(signal.SIGTERM, lambda *_: os._exit(0))
logging.getLogger("werkzeug").setLevel(logging.ERROR)
server = make_server("127.0.0.1", 0, DomainDispatcherApplication(create_backend_app))
print(f"moto at 127.0.0.1:{server.port}.", flush=True)
server.serve_forever()`;
const skip = !existsSync(PYTHON) && "moto is not installed";
const [ring, moto] = await Promise.all([startGroups(["--ttl-sweep-ms", "100"]), skip ? undefined : run(PYTHON, ["-c", SERVE_MOTO], /moto at (?<http>\S+:\d+)\./, { TZ: "UTC" })]);
after(() => (killCommands(), Promise.all([ring.stop(), moto?.stop()])));

let seed = Number(process.env.PL_SEED ?? 1) % 2147483646 + 1;
const below = (bound) => (seed = (seed * 48271) % 2147483647) % bound;

function writeOne(server, TableName) {
  const Key = item(below(ITEMS + 50)), n = { N: `${below(1e6)}` };
  return call(server, ...[
    ["PutItem", { TableName, Item: { ...Key, n } }],
    ["PutItem", { TableName, Item: { ...Key, expires: inSeconds(-5) } }],
    ["UpdateItem", { TableName, Key, UpdateExpression: "ADD n :n", ExpressionAttributeValues: { ":n": n } }],
    ["DeleteItem", { TableName, Key }],
  ][below(4)]);
}

async function copyUnderKills(name, source, target, entrance = source) {
  await create(source, name, [...items(ITEMS), ...itemsOfEachType(0)], { AttributeDefinitions: definitions({ id: "S", n: "N" }),
    GlobalSecondaryIndexes: [{ IndexName: "ByN", KeySchema: keySchema("n"), Projection: { ProjectionType: "KEYS_ONLY" } }] });
  await enableTtl(source, name);
  await call(source, "UpdateTable", { TableName: name, ...STREAM }); // only now, so the stream cannot make up for the scan
  const words = `--follow --segments 2 --progress ${name} ${name}`;
  for (let i = 0; i < KILLS; i++) {
    const command = start(entrance, target, `--rate 40 ${words}`);
    await (i === 0 ? command.until(() => existsSync(join(folder, name))) : command.says(/resuming/));
    for (let n = 0; n < WRITES_PER_KILL; n++) await writeOne(source, name);
    await setTimeout(below(900));
    await command.kill();
  }
  assert.ok(readLines(name)[0].tables[name].scanned > 0, "the killed commands have made progress");
  // moto deletes no expired items, and cannot describe a disabled stream.
  if (source !== moto) {
    await eventually(() => scan(source, name), (all) => all.every(({ expires }) => !expires));
    await disableStream(source, name);
  }
  await start(entrance, target, source === moto ? `--until-quiet 1 ${words}` : words).exits(0);
  const read = async (server) => (await scan(server, name)).filter(({ expires }) => source !== moto || !expires);
  assert.deepEqual(await read(target), await read(source));
  assert.equal((await call(target, "DescribeTable", { TableName: name })).Table.GlobalSecondaryIndexes[0].IndexName, "ByN");
  await start(source, target, `--verify ${name}`).exits(0);
}

test("from moto to a ring", { skip }, () => copyUnderKills("There", moto, ring));

test("from a ring to moto", { skip }, () => copyUnderKills("Back", ring, moto));

test("through a proxy that splits shards", async (t) => {
  const source = await startNode("--partitions", "1", "--ttl-sweep-ms", "100");
  t.after(() => source.stop());
  await copyUnderKills("Split", source, ring, await startProxy(t, source, splitStream(20)));
});

test("--verify ignores spellings, the order of sets and expired items, but not a time that never expires", { skip }, async () => {
  await create(moto, "Spelled", [item(1, { n: { N: "1.50" }, set: { NS: ["2", "1e1", "1"] } }), item(2, { expires: inSeconds(-60) }), item(3, { expires: { N: "5" } })]);
  await enableTtl(moto, "Spelled");
  await create(ring, "Spelled", [item(1, { n: { N: "1.5" }, set: { NS: ["1", "2", "10"] } })]);
  assert.equal((await start(moto, ring, "--verify Spelled").exits(1)).out, '{"table":"Spelled","key":{"id":{"S":"3"}},"difference":"missing"}\n');
  await start(moto, moto, "--repair Spelled").exits(1, /itself a source/);
});
