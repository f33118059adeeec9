// SPDX-License-Identifier: MIT
// `perilune copy` copies a rejected item again, and counts it until the target has accepted it.
import assert from "node:assert/strict";
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { after, describe, test } from "node:test";
import { must } from "../cluster/cache_origin.js";
import { startNode } from "../lib/server.js";
import { call, create, disableStream, folder, item, items, killCommands, put, readLines, scan, start, STREAM } from "./command.js";
import { failure, startProxy } from "./proxy.js";

const [source, target] = await Promise.all([1, 2].map((count) => startNode("--partitions", `${count}`)));
after(() => (killCommands(), Promise.all([source.stop(), target.stop()])));

const BAD = { n: { S: "text" } };
const follow = (name, flags = "--until-quiet 1 ", to = target) => start(source, to, `${flags}--follow --progress ${name} ${name}`);
const acceptAll = (name) => must(target, `ALTER ${name} {"attributes":null}`);
const assertEqual = async (name) => assert.deepEqual(await scan(target, name), await scan(source, name));

async function createBoth(name, all) {
  await create(source, name, all, STREAM);
  await must(target, `CREATE ${name} {"partition_key":"id:S","attributes":{"n":"N?"}}`);
}

describe("a rejected item", { concurrency: 4 }, () => {
  test("is copied again while the stream is followed", async () => {
    await createBoth("Running", items(3, BAD));
    const command = await follow("Running", "").says(/following the stream/);
    await acceptAll("Running");
    await command.until(async () => (await scan(target, "Running")).length === 3);
    await disableStream(source, "Running");
    await command.exits(0, /rejected=0\n.*has since accepted 3 /);
  });

  test("counts once, also after a restart, until it is changed, deleted or accepted", async () => {
    await createBoth("Counted", items(30, BAD));
    await follow("Counted").exits(1, /rejected=30\n/);
    const lines = readLines("Counted.rejected");
    await put(source, "Counted", [item(7), item("new")]);
    await call(source, "DeleteItem", { TableName: "Counted", Key: item(21) });
    await follow("Counted").exits(1, /rejected=28\n/);
    assert.deepEqual(readLines("Counted.rejected"), lines);
    await acceptAll("Counted");
    await disableStream(source, "Counted");
    await follow("Counted", "").exits(0);
    await assertEqual("Counted");
  });

  test("is deleted later, if that was the rejected write", async (t) => {
    await createBoth("Deleted", items(2));
    await follow("Deleted").exits(0);
    await call(source, "DeleteItem", { TableName: "Deleted", Key: item(1) });
    const refusing = await startProxy(t, target, { BatchWriteItem: () => failure("ValidationException") });
    await follow("Deleted", undefined, refusing).exits(1, /rejected=1\n/);
    await follow("Deleted").exits(0);
    await assertEqual("Deleted");
  });

  test("keeps failing the copy if the progress file lacks its key, as one of 0.4.0 does", async () => {
    await createBoth("Older", items(1, BAD));
    await follow("Older").exits(1);
    const [progress] = readLines("Older");
    delete progress.tables.Older.rejections;
    writeFileSync(join(folder, "Older"), JSON.stringify(progress));
    await acceptAll("Older");
    await follow("Older").exits(1, /rejected=1\n/);
  });

  test("keeps failing the copy if 10,000 others came before it", async () => {
    await create(source, "Many", items(10_002, BAD));
    await call(source, "UpdateTable", { TableName: "Many", ...STREAM });
    await must(target, 'CREATE Many {"partition_key":"id:S","attributes":{"n":"N?"}}');
    const command = await follow("Many", "").says(/following the stream/);
    await acceptAll("Many");
    await disableStream(source, "Many");
    await command.exits(1, /rejected=2\n/);
    await command.followAdvice().exits(0, /different=2\n/);
  });
});
