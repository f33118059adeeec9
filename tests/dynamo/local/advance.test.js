// SPDX-License-Identifier: MIT
// advance() of the npm package, and POST /advance #threads
import assert from "node:assert/strict";
import { createRequire } from "node:module";
import { resolve } from "node:path";
import { after, before, beforeEach, describe, it } from "node:test";
import { DynamoDB } from "@aws-sdk/client-dynamodb";
import { folderWith, startLocal } from "../lib/local.js";
import { BINARY } from "../lib/server.js";

const { start, call, settle, advance, reset, stop } = createRequire(import.meta.url)(resolve("packaging/npm/index.js"));

const HOUR = 3600;
const note = (name) => `db:update("Notes", { p = "n" }, "ADD ${name} 1")`;
const table = (name, trigger) => `return { table = "${name}", partition_key = "p:S", ttl = "at", stream = "keys_only", triggers = { t = { ${trigger} } } }`;
const scripts = folderWith({
  "timers.lua": table("Timers", `on = { "remove" }, run = function(records, db) for _ = 1, #records do ${note("fired")} end end`),
  "slow.lua": table("Slow", `batch_window_ms = 300000, run = function(_, db) ${note("batches")} end`),
  "hooks.lua": table("Hooks", `ordered = false, retries = 12, deliver = function(_, db) ${note("tries")} error "down" end`),
  "notes.lua": `return { table = "Notes", partition_key = "p:S", recovery_days = 1,
    jobs = { hourly = { cron = "${(new Date().getUTCMinutes() + 30) % 60} * * * *", run = function(db) ${note("runs")} end },
      look = { cron = "${(new Date().getUTCMinutes() + 30) % 60} * * * *", run = function(db)
        local seen = { timersSeen = db:count("Timers"), firedSeen = (db:get("Notes", { p = "n" }) or {}).fired or 0 }
        db:update("Notes", { p = "n" }, { set = seen })
      end } },
    procedures = {
      put = function(db, args) for i = 1, args.count or 1 do db:put(args.table, { p = "k" .. i, at = args.ttl and perilune.now() + args.ttl }) end end,
      notes = function(db) return db:get("Notes", { p = "n" }) or {} end } }`,
});
const noted = async (name) => (await call("notes"))[name] ?? 0;
const hoursAhead = (now) => Math.abs(Math.round((now - Date.now() / 1000) / HOUR));

describe("advance()", () => {
  let server;
  before(async () => (server = await start({ program: resolve(BINARY), scripts, quiet: true, flags: ["--partitions", "4"] })));
  beforeEach(reset);
  after(stop);

  it("fires timers and runs jobs, in the same way after each reset", async () => {
    for (let i = 0; i < 3; i++) {
      await call("put", { table: "Timers", count: 100, ttl: 2 * HOUR });
      assert.equal(hoursAhead(await advance(HOUR)), 1);
      assert.deepEqual([await noted("fired"), await noted("runs")], [0, 1]);
      await advance(HOUR);
      assert.deepEqual([await noted("fired"), await noted("runs")], [100, 2]);
      await reset();
    }
  });

  it("runs a job only after the items have expired, and their triggers have run", async () => {
    await call("put", { table: "Timers", count: 100, ttl: 60 });
    await advance(2 * HOUR);
    assert.deepEqual([await noted("timersSeen"), await noted("firedSeen")], [0, 100]);
  });

  it("ends batch windows and the pauses before retries", async () => {
    await call("put", { table: "Slow" });
    await call("put", { table: "Hooks" });
    await advance(60);
    assert.equal(await noted("batches"), 0);
    for (let i = 0; i < 11; i++) await advance(60);
    assert.deepEqual([await noted("batches"), await noted("tries")], [1, 13]);
  });

  it("leaves no gap in a table's history", async () => {
    const dynamodb = new DynamoDB(server.config);
    const RestoreDateTime = new Date(1000 * (await advance(HOUR) + 600));
    await advance(HOUR);
    await dynamodb.restoreTableToPointInTime({ SourceTableName: "Notes", TargetTableName: "Earlier", RestoreDateTime });
    await settle();
    assert.equal((await dynamodb.scan({ TableName: "Earlier" })).Items[0].runs.N, "1");
  });

  it("refuses what is no time ahead", async () => {
    for (const seconds of [undefined, -1, "5", NaN, 1e9]) await assert.rejects(advance(seconds), /seconds: expected a number/);
  });
});

it("moves only the clock of the caller's pair, and none on a disk", async (t) => {
  const [inMemory, onDisk] = [await startLocal("-inMemory"), await startLocal("-dbPath", folderWith({}))];
  t.after(() => Promise.all([inMemory.stop(), onDisk.stop()]));
  const post = async ({ endpoint }, key, seconds) =>
    (await fetch(`${endpoint}/advance?key=${key}&region=local`, { method: "POST", body: JSON.stringify({ seconds }) })).json();
  for (const [key, hours] of [["a", 1], ["a", 2], ["b", 1]]) assert.equal(hoursAhead((await post(inMemory, key, HOUR)).now), hours);
  assert.match((await post(onDisk, "a", 1)).message, /only a server in memory/);
});
