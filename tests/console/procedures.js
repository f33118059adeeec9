// SPDX-License-Identifier: MIT
// The view of procedures, and where else the console shows a module's functions.
import assert from "node:assert/strict";
import { it } from "node:test";
import { folderWith } from "../dynamo/lib/local.js";
import { startNode } from "../dynamo/lib/server.js";
import { HOSTILE, cellsOf, errorOf, eventually, inspect, press, resultOf, runInWorkbench, sharedPage, suite, visit } from "./browser.js";

const MODULE = `return {
  table = "Counts", partition_key = "Id:S", before_write = function(old, new) return new end,
  procedures = {
    refuse = function() return nil, [[${HOSTILE}]] end,
    add = { args = { id = "S", by = "N?" }, run = function(db, args)
      db:update("Counts", { Id = args.id }, { add = { n = args.by or 1 } })
      return { { added = args.id } }
    end },
  },
}`;

suite("procedures", () => {
  const at = sharedPage(() => startNode("--scripts", folderWith({ "counts.lua": MODULE })));

  it("lists them with their arguments, and calls them", async () => {
    const { page, server } = at, args = page.getByLabel("Arguments as JSON");
    await visit(page, "#/procedures/add");
    await eventually(() => cellsOf(page, "Procedures"), [["add", "by N?id S", "trusted clients", "counts.lua"], ["refuse", "not declared", "trusted clients", "counts.lua"]]);
    assert.equal(await args.inputValue(), '{"id": ""}');
    await args.fill("[]");
    await press(page, "Call");
    assert.match(await errorOf(args), /JSON object/);
    await args.fill('{"id": "a",\n "by": 2}');
    await page.getByLabel("Token").fill("once");
    for (let times = 0; times < 2; times++) {
      await press(page, "Call");
      await eventually(() => cellsOf(page, "Rows"), [["a"]]);
    }
    assert.equal((await resultOf(server, 'GET Counts {"Id":"a"}')).n, 2);
    await inspect(page, "procedures");
    await visit(page, "#/procedures/refuse");
    await press(page, "Call");
    await page.getByText(HOSTILE).waitFor();
  });

  it("completes their names, and shows that a table has before_write", async () => {
    const { page } = at;
    await visit(page, "#/workbench");
    await runInWorkbench(page, "");
    await page.keyboard.insertText("CALL ");
    await page.keyboard.press("Control+Space");
    await eventually(() => page.locator(".CodeMirror-hint :first-child").allTextContents(), ["add", "refuse"]);
    await visit(page, "#/tables/Counts");
    await page.getByText("before_write").waitFor();
  });
});

const TYPED = `return { procedures = { hold = { result = "S", run = function(_, args) return "held " .. args.kind end, args = {
  kind = { type = "S", one_of = { "firm", "soft" } }, weeks = { type = "N", integer = true, min = 1, max = 52 },
  guests = { type = "L", max = 2, of = { type = "M", fields = { Name = "S", Age = "N?" } } },
} } } }`;

suite("a procedure with nested types", () => {
  const at = sharedPage(() => startNode("--scripts", folderWith({ "hold.lua": TYPED })));

  it("shows its rules, and begins with arguments that keep them", async () => {
    const { page } = at;
    await visit(page, "#/procedures/hold");
    await eventually(() => cellsOf(page, "Declared types"), [
      ["guests", "array, length at most 2"], ["guests[]", "object"], ["guests[].Age", "number, optional"], ["guests[].Name", "string"],
      ["kind", '"firm" or "soft"'], ["weeks", "integer, at least 1, at most 52"], ["(result)", "string"],
    ]);
    await press(page, "Call");
    await page.getByText("held firm").waitFor();
  });
});

const PUBLIC = `return { table = "Sessions", sessions = true, procedures = {
  greet = { callers = "signed_in", args = {}, run = function(db) return "hello, " .. db.caller.id end },
  page = { callers = "anyone", route = "GET /u/:name", run = function() return { body = "" } end },
} }`;

suite("procedures with callers", () => {
  const at = sharedPage(() => startNode("--scripts", folderWith({ "sessions.lua": PUBLIC })));

  it("shows who may call each, and calls and follows one as a given caller", async () => {
    const { page } = at;
    await visit(page, "#/procedures/greet");
    await eventually(async () => (await cellsOf(page, "Procedures")).map((cells) => cells[2]), ["signed-in users", "anyoneGET /u/:name"]);
    await press(page, "Call");
    await page.getByText("MissingAuthenticationTokenException").waitFor();
    for (const [action, caller] of [["Call", "ann"], ["Follow", "bob TOKEN x"]]) {
      await page.getByLabel("Caller", { exact: true }).fill(caller);
      await press(page, action);
      await page.getByText(`hello, ${caller}`).waitFor();
    }
  });
});

const LIVE = `return { table = "Notes", partition_key = "Id:S", procedures = {
  note = function(db) return { db:get("Notes", { Id = "a" }) or perilune.refuse "no note yet" } end,
  clear = function(db) db:delete("Notes", { Id = "a" }) end,
} }`;

suite("following a procedure", () => {
  const at = sharedPage(() => startNode("--scripts", folderWith({ "notes.lua": LIVE })));

  it("shows each result until it is stopped, and never writes", async () => {
    const { page, server } = at, waiting = async () => (await resultOf(server, "STATS")).procedures.waiting;
    await visit(page, "#/procedures/note");
    await press(page, "Follow");
    await page.getByText("no note yet").waitFor();
    for (const text of ["first", "second"]) {
      await resultOf(server, `UPDATE Notes {"Id":"a"} SET Words = "${text}" RETURN ALL_NEW`);
      await eventually(() => cellsOf(page, "Rows"), [["a", text]]);
    }
    await eventually(waiting, 1);
    await press(page, "Stop");
    await eventually(waiting, 0);
    await visit(page, "#/procedures/clear");
    await press(page, "Follow");
    await page.getByText("a live read cannot write").waitFor();
    await page.getByText("No longer following.").waitFor();
  });
});
