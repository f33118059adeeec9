// SPDX-License-Identifier: MIT
// While nodes stop, hang and restart, nothing acts twice, nothing stale looks current, and every view comes back by itself.
import assert from "node:assert/strict";
import { execFileSync } from "node:child_process";
import { join } from "node:path";
import { it } from "node:test";
import { freePort } from "../../bench/support/nodes.mjs";
import { ask, jsonOf } from "../dynamo/lib/console.js";
import { folderWith } from "../dynamo/lib/local.js";
import { BINARY, run as runProgram, startNode } from "../dynamo/lib/server.js";
import { LOST_REPLY, cellsOf, closed, eventually, holdReply, intercept, loseReply, open, press, resultOf, run, sharedPage, suite, visit } from "./browser.js";

const MODULE = `return {
  table = "Accounts", partition_key = "Id:S", recovery_days = 1,
  before_write = function(_, new) if new and new.Fails then error(new.Fails) end return new or true end,
  procedures = {
    deposit = { args = { id = "S" }, run = function(db, args)
      return "balance " .. db:update("Accounts", { Id = args.id }, { add = { n = 1 } }, { returns = "ALL_NEW" }).n
    end },
    other = function() end,
  },
  jobs = {
    job10 = { run = function() error "no paper" end }, job9 = { run = function() end },
    endless = { run = function(db) while true do db:update("Accounts", { Id = "endless" }, { add = { n = 1 } }) end end },
  },
}`;
const scripts = () => folderWith({ "accounts.lua": MODULE });
const balanceOf = async (server, Id) => (await resultOf(server, `GET Accounts {"Id":"${Id}"} CONSISTENT`)).n;

async function deposit(page, id) {
  await visit(page, "#/procedures/deposit");
  await eventually(() => page.getByLabel("Procedure", { exact: true }).inputValue(), "deposit");
  await page.getByLabel("Arguments as JSON").fill(JSON.stringify({ id }));
  await press(page, "Call");
}

suite("a request without an answer", () => {
  const at = sharedPage(() => startNode("--scripts", scripts()), { expected: LOST_REPLY });

  it("is called once, also after another view and a reload", async () => {
    const { page, server } = at;
    await loseReply(page, /^CALL /);
    await deposit(page, "lost");
    await page.getByText("it will not run twice").waitFor();
    await page.getByRole("link", { name: "other" }).click();
    await page.getByText("it will not run twice").waitFor({ state: "detached" });
    await page.reload();
    await page.getByRole("link", { name: "deposit" }).click();
    await page.getByText("it will not run twice").waitFor();
    for (const balance of [1, 2]) {
      await press(page, "Call");
      await page.getByText(`balance ${balance}`).waitFor();
      assert.equal(await balanceOf(server, "lost"), balance);
    }
  });

  it("is called once if the view was left before the reply, and asks before a repeat that is too late", async () => {
    const { page, server } = at;
    await holdReply(page, /^CALL /);
    await deposit(page, "left");
    await eventually(async () => (await ask(server, 'GET Accounts {"Id":"left"}'))[0], /"n":1/);
    await visit(page, "#/tables");
    await loseReply(page, /^CALL /);
    await deposit(page, "left");
    await page.getByText("may or may not have happened").waitFor();
    assert.equal(await balanceOf(server, "left"), 1);

    await page.evaluate(() => Object.keys(sessionStorage).forEach((name) => (sessionStorage[name] = sessionStorage[name].replace(/"sinceMs":\d+/, '"sinceMs":0'))));
    await page.reload();
    await press(page, "Call");
    await press(page.getByRole("dialog", { name: "Repeat this request?" }), "Cancel");
    await page.getByText("This request was not sent.").waitFor();
    assert.equal(await balanceOf(server, "left"), 1);
  });

  it("makes one backup, whether or not the first attempt has arrived", async () => {
    const { page, server } = at, faults = [loseReply, (_, pattern) => intercept(page, pattern, (route, stop) => (stop(), route.abort("connectionreset")))];
    await visit(page, "#/recovery");
    for (const [i, fault] of faults.entries()) {
      await press(page, "Make a backup");
      await page.getByLabel("Name of the backup").fill("nightly");
      await fault(page, /^RECOVERY BACKUP /);
      await press(page, "Make the backup");
      await page.getByText("may or may not have happened").waitFor();
      await press(page, "Make the backup");
      await closed(page);
      assert.equal((await resultOf(server, "RECOVERY LIST")).backups.length, i + 1);
    }
  });

  it("does not stop the samples of Health, which says that they are old", async () => {
    const { page } = at, notes = page.getByText("This may be out of date.");
    await visit(page, "#/health");
    await page.getByText("Running for").waitFor();
    await holdReply(page, /^METRICS$/);
    await notes.first().waitFor();
    await eventually(() => notes.count(), 0);
  });
});

suite("a server that restarts", () => {
  it("brings back each view that was first opened without it, and still shows a job's failures", async (t) => {
    const flags = ["serve", "--scripts", scripts(), "--data", join(folderWith({}), "data"), "--listen", "127.0.0.1:0", "--http", `127.0.0.1:${await freePort()}`];
    let server = await runProgram(BINARY, flags);
    const page = await open(t, server, "#/tables", { expected: /ERR_CONNECTION_|ERR_EMPTY_RESPONSE/ });
    t.after(() => server.stop());
    for (let times = 0; times < 2; times++) await ask(server, "JOB job10");
    for (const [address, text] of [["#/health", "Running for"], ["#/recovery", "There are no backups"], ["#/live?tab=jobs", "no paper"]]) {
      await visit(page, "#/tables");
      await page.reload();
      await page.getByText("recovery", { exact: true }).waitFor();
      await server.stop();
      await visit(page, address);
      await page.getByRole("button", { name: "Try again" }).waitFor();
      server = await runProgram(BINARY, flags);
      await page.getByText(text).first().waitFor();
    }
    await eventually(async () => (await cellsOf(page, "Jobs")).map((cells) => cells.slice(0, 4)),
      [["endless", "idle", "0", "0"], ["job9", "idle", "0", "0"], ["job10", "failed", "0", "2"]]);

    for (const message of ["first", "second"]) await ask(server, `PUT Accounts {"Id":"a","Fails":"${message}"}`);
    await visit(page, "#/live/Accounts");
    await eventually(async () => (await cellsOf(page, "Errors")).join("|"), /^before_write,accounts.lua:3: second,2 × .*with any message, at accounts.lua:3,[^|]*$/);
  });
});

suite("three nodes", () => {
  it("show the leader's jobs at a follower, a stopped node under a selection, and call once after the loss of the majority", async (t) => {
    const secret = join(folderWith({}), "secret"), nodes = [], folder = scripts();
    execFileSync(BINARY, ["secret", secret]);
    for (const name of ["n1", "n2", "n3"])
      nodes.push(await startNode("--name", name, "--zone", name, "--peer", "127.0.0.1:0", "--cluster-secret", secret, "--scripts", folder,
        ...nodes.length === 0 ? ["--bootstrap-expect", "1"] : ["--join", nodes[0].peer]));
    await eventually(async () => jsonOf((await ask(nodes[0], "HEALTH")).at(-1).replace(/^ERR.*/, "{}")).safe, true);
    const [leader, follower, stopped] = nodes, atFollower = await open(t, follower, "#/live?tab=jobs");
    const page = await open(t, leader, "#/health");
    t.after(() => (process.kill(follower.pid, "SIGCONT"), Promise.all(nodes.map((node) => node.stop()))));

    const job = ask(leader, "JOB endless");
    await press(atFollower, "Stop endless");
    assert.match((await job).at(-1), /stopped/);
    await atFollower.getByRole("button", { name: "Run endless now" }).waitFor();
    await atFollower.close();

    const node = page.locator(".node", { has: page.getByText("n3", { exact: true }) });
    await page.locator(".verdict.good").waitFor();
    await node.getByText("n3", { exact: true }).selectText();
    await stopped.stop();
    await node.getByText("missing", { exact: true }).waitFor();
    assert.equal(await page.locator(".verdict.good").count(), 0);
    assert.equal(await page.evaluate(() => String(getSelection())), "n3");

    await run(leader, 'PUT Accounts {"Id":"doubt","n":0}');
    await visit(page, "#/procedures/deposit");
    await page.getByLabel("Arguments as JSON").fill('{"id": "doubt"}');
    process.kill(follower.pid, "SIGSTOP");
    await press(page, "Call");
    await page.getByText("it will not run twice").waitFor();
    process.kill(follower.pid, "SIGCONT");
    await eventually(async () => (await ask(leader, 'PUT Accounts {"Id":"back"}'))[0], /^OK/);
    await press(page, "Call");
    await page.getByText("balance 1").waitFor();
    assert.equal(await balanceOf(leader, "doubt"), 1);
  });
});
