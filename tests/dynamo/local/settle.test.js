// SPDX-License-Identifier: MIT
// settle(), log() and call() of the npm package
import assert from "node:assert/strict";
import { writeFileSync } from "node:fs";
import { createRequire } from "node:module";
import { join, resolve } from "node:path";
import { after, before, beforeEach, describe, it } from "node:test";
import { DynamoDB } from "@aws-sdk/client-dynamodb";
import { makeTable } from "../lib/check.js";
import { ask } from "../lib/console.js";
import { folderWith } from "../lib/local.js";
import { BINARY } from "../lib/server.js";
import { attribute, index } from "../lib/suite.js";

const { start, call, settle, failNext, log, reset, stop } = createRequire(import.meta.url)(resolve("packaging/npm/index.js"));

const table = (name, fields, body = "") => `return { table = "${name}", partition_key = "p:S", stream = "new_image",
  triggers = { work = { ${fields} run = function(records, db) for _, record in ipairs(records) do ${body} end end } } }`;
const passTo = (name) => `if record.new.n < 10 then db:put("${name}", { p = record.new.p, n = record.new.n + 1 }) end`;
const plain = (migration) => `return { table = "Plain", partition_key = "p:S", ${migration && `migrations = { { name = "one", run = ${migration} } }`} }`;
const scripts = folderWith({
  "ping.lua": table("Ping", "", passTo("Pong")),
  "pong.lua": table("Pong", "", passTo("Ping")),
  "paused.lua": table("Paused", "paused = true,"),
  "slow.lua": table("Slow", "batch_window_ms = 300000,"),
  "picky.lua": table("Picky", "", 'assert(db:get("Paused", record.keys), "no address")'),
  "dead.lua": table("Dead", "retries = 0,", 'error("given up")'),
  "patient.lua": table("Patient", "retries = 0, batch_window_ms = 50,", 'assert(record.new.p ~= "k1")'),
  "plain.lua": plain(""),
  "items.lua": `return { procedures = {
    put = function(db, args) for i = args.from or 1, args.to or 1 do db:put(args.table, { p = "k" .. i, n = 0, g = "x" }) end end,
    arrival = function(db) return db:get("Paused", { p = "k1" }) or db:wait() end,
    chat = function() for i = 1, 90 do print("line " .. i) end end,
    get = function(db, args) return db:get(args.table, { p = "k1" }) end } }`,
});

describe("settle()", () => {
  let server;
  before(async () => {
    process.env.PERILUNE_ACCESS_KEYS = "ops:meant-for-another-server";
    server = await start({ program: resolve(BINARY), scripts, quiet: true, flags: ["--partitions", "4"] });
  });
  beforeEach(reset);
  after(stop);

  it("refuses options that it would otherwise ignore", async () => {
    for (const options of ["token", { Token: "t" }, null])
      await assert.rejects(call("put", { table: "Plain" }, options), /third argument of call/);
    for (const options of [500, { timeout: 5 }]) await assert.rejects(settle(options), /timeout_ms/);
  });

  it("waits for triggers that fire each other, but not for one that is paused", async () => {
    await call("put", { table: "Paused" });
    for (let i = 0; i < 20; i++) {
      await call("put", { table: "Ping" });
      await settle();
      assert.equal((await call("get", { table: "Ping" })).n, 10);
    }
  });

  it("waits for a new index", async () => {
    const db = new DynamoDB(server.config), TableName = await makeTable(db, "Many");
    for (let from = 0; from < 3000; from += 100) await call("put", { table: TableName, from, to: from + 99 });
    await db.updateTable({ TableName, AttributeDefinitions: [attribute("g")], GlobalSecondaryIndexUpdates: [{ Create: index("ByG", "g") }] });
    await settle();
    assert.equal((await db.scan({ TableName, IndexName: "ByG", Select: "COUNT" })).Count, 3000);
  });

  it("reports a trigger's error, or waits for its retries", async () => {
    await call("put", { table: "Picky" });
    await assert.rejects(settle(), { code: "ScriptErrorException", message: /Picky\/work has failed: .*no address/ });
    await Promise.all([settle({ retries: true }), call("put", { table: "Paused" })]);
  });

  it("does the same for a migration", async () => {
    const migrate = (run) => (writeFileSync(join(scripts, "plain.lua"), plain(run)), ask(server, "RELOAD"));
    await call("put", { table: "Plain" });
    await migrate('function() error("no price") end');
    await assert.rejects(settle(), { code: "ScriptErrorException", message: /migration.*no price/ });
    await migrate("function(item) return { p = item.p } end");
    await settle({ retries: true });
    assert.doesNotMatch((await ask(server, "STATS Plain"))[0], /"migration":/);
  });

  it("leaves an error in the log of each test that causes it", async () => {
    for (let i = 0; i < 3; i++) {
      assert.doesNotMatch(log(), /given up/);
      await call("put", { table: "Dead" });
      await settle();
      assert.match(log(), /dead.lua:2: given up/);
      await reset();
    }
  });

  it("does not take the error of an earlier record for a new one", async () => {
    for (const i of [1, 2]) {
      await call("put", { table: "Patient", from: i, to: i });
      await settle();
    }
  });

  it("lets each test print as much as the first", async () => {
    for (let i = 0; i < 2; i++) {
      await call("chat");
      await settle();
      assert.match(log(), /line 90/);
      await reset();
    }
  });

  it("passes on the token of call()", async () => {
    await call("put", { table: "Paused" }, { token: "once" });
    await assert.rejects(call("put", { table: "Ping" }, { token: "once" }), { code: "IdempotentParameterMismatchException" });
  });

  it("lets call() wait, and settles meanwhile", async () => {
    const arrival = call("arrival", {}, { waitMs: 600_000 });
    await settle();
    await call("put", { table: "Paused" });
    assert.equal((await arrival).p, "k1");
  });

  it("names what is unfinished at its deadline", async () => {
    await call("put", { table: "Slow" });
    await assert.rejects(settle({ timeout_ms: 50 }), { code: "ResourceInUseException", message: /Slow\/work has records left/ });
  });

  it("rejects with the server's code, like call() and failNext()", async () => {
    await assert.rejects(settle({ retries: 1 }), { code: "ValidationException" });
    await assert.rejects(failNext({ kind: "slow" }), { code: "ValidationException" });
    await failNext({ kind: "conflict" });
    await assert.rejects(call("get"), { status: 409, code: "TransactionConflictException" });
  });
});
