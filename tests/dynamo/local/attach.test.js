// SPDX-License-Identifier: MIT
// A module with `attach = true` adds functions to a table whose definition stays with the API.
import assert from "node:assert/strict";
import { execFileSync } from "node:child_process";
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import { askOnce, must } from "../cluster/cache_origin.js";
import { ask, refuses } from "../lib/check.js";
import { folderWith, until } from "../lib/local.js";
import { BINARY, run, startGroups, startNode } from "../lib/server.js";

const TableName = "Orders", STREAM = { StreamEnabled: true, StreamViewType: "NEW_IMAGE" };
const SEEN = 'return { table = "Seen", partition_key = "id:S" }';
const ORDERS = `return { table = "Orders", attach = true,
  before_write = function(old, new) if new and new.bad then return nil, "bad" end return new or true end,
  triggers = { note = { retries = 0, run = function(records, db)
    for _, r in ipairs(records) do assert(r.keys.id ~= "poison"); db:update("Seen", r.keys, "ADD times 1") end
  end } } }`;

async function createOrders({ client }) {
  await ask(client, "CreateTable", { TableName, BillingMode: "PAY_PER_REQUEST", StreamSpecification: STREAM, DeletionProtectionEnabled: true,
    KeySchema: [{ AttributeName: "id", KeyType: "HASH" }], AttributeDefinitions: ["id", "who"].map((AttributeName) => ({ AttributeName, AttributeType: "S" })),
    GlobalSecondaryIndexes: [{ IndexName: "ByWho", KeySchema: [{ AttributeName: "who", KeyType: "HASH" }], Projection: { ProjectionType: "ALL" } }] });
  await ask(client, "UpdateTimeToLive", { TableName, TimeToLiveSpecification: { Enabled: true, AttributeName: "expires" } });
}

const assertGuarded = ({ client }) => refuses(client, "PutItem", { TableName, Item: { id: { S: "x" }, bad: { BOOL: true } } }, "WriteRejectedException");

async function assertAttached(server, id) {
  await assertGuarded(server);
  await must(server, `PUT Orders {"id":"${id}"}`);
  assert.equal((await until(() => must(server, `GET Seen {"id":"${id}"}`))).times, 1);
}

for (const [where, start] of [["one server", (flags) => startNode("--partitions", "2", ...flags)], ["a ring", startGroups]])
  test(`on ${where}, the functions outlast changes, a drop and restores`, async (t) => {
    const scripts = folderWith({ "seen.lua": SEEN }), server = await start(["--scripts", scripts]), { client } = server;
    t.after(() => server.stop());
    await createOrders(server);
    const { Table } = await ask(client, "DescribeTable", { TableName });
    writeFileSync(join(scripts, "orders.lua"), ORDERS);
    assert.doesNotMatch(JSON.stringify(await must(server, "RELOAD CHECK")), /discard/);
    await must(server, "RELOAD");
    assert.deepEqual((await ask(client, "DescribeTable", { TableName })).Table, Table);
    await assertAttached(server, "loaded");

    await must(server, 'PUT Orders {"id":"poison"}');
    await until(async () => (await askOnce(server, "DEADLETTERS Orders/note")).length > 1);
    await ask(client, "TagResource", { ResourceArn: Table.TableArn, Tags: [{ Key: "a", Value: "b" }] });
    await ask(client, "UpdateTable", { TableName, DeletionProtectionEnabled: false });
    await assert.rejects(ask(client, "UpdateTable", { TableName, StreamSpecification: { StreamEnabled: false } }), /triggers of orders.lua read it/);
    await assertGuarded(server);
    assert.equal((await must(server, "DEADLETTERS Orders/note REPLAY ALL")).failed, 1);
    const folder = folderWith({}), connect = `--connect=${server.line}`, perilune = (...words) => execFileSync(BINARY, words, { stdio: "pipe" });
    perilune("backup", connect, `${folder}/backup`);
    await assertAttached(server, "changed");

    const { BackupArn } = (await ask(client, "CreateBackup", { TableName, BackupName: "kept" })).BackupDetails;
    for (const [how, bringBack] of [
      ["backup", () => ask(client, "RestoreTableFromBackup", { BackupArn, TargetTableName: TableName })],
      ["folder", () => perilune("restore", connect, "--table", TableName, `${folder}/backup`)],
      ["created", () => createOrders(server)],
    ]) {
      await ask(client, "DeleteTable", { TableName });
      await bringBack();
      await until(async () => (await ask(client, "DescribeTable", { TableName })).Table.TableStatus === "ACTIVE");
      await assertGuarded(server);
      await must(server, 'ALTER Orders {"stream":"new_image"}');
      await assertAttached(server, how);
    }

    perilune("restore", `${folder}/backup`, `${folder}/data`);
    perilune("check", `${folder}/data`);
    const restored = await run(BINARY, ["serve", "--data", `${folder}/data`, "--scripts", scripts, "--listen", "127.0.0.1:0", "--http", "127.0.0.1:0"]);
    t.after(() => restored.stop());
    await must(restored, 'ALTER Orders {"stream":"new_image"}');
    await assertAttached(restored, "directory");
  });

test("a first module without attach is refused, and names what it would discard", async (t) => {
  const scripts = folderWith({ "seen.lua": SEEN }), server = await startNode("--scripts", scripts);
  const refusal = /orders.lua:1: .* lacks or changes its stream, ttl, deletion_protection, index ByWho: .*attach = true/;
  t.after(() => server.stop());
  await createOrders(server);
  writeFileSync(join(scripts, "orders.lua"), 'return { table = "Orders", partition_key = "id:S" }');
  for (const request of ["RELOAD CHECK", "RELOAD"]) assert.match(JSON.stringify(await askOnce(server, request)), refusal);
});
