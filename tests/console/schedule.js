// SPDX-License-Identifier: MIT
// Scheduled calls are listed, and can be cancelled or retried.
import assert from "node:assert/strict";
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { it } from "node:test";
import { ask } from "../dynamo/lib/console.js";
import { makeFolder, until } from "../dynamo/lib/keys.js";
import { folderWith } from "../dynamo/lib/local.js";
import { startGroups, startNode } from "../dynamo/lib/server.js";
import { HOSTILE, cellsOf, eventually, holdRequest, inspect, open, press, resultOf, run, sharedPage, suite, visit } from "./browser.js";

const MODULE = `return { table = "Calls", partition_key = "Owner:S", schedule = true, procedures = {
  later = function(db, args) db:schedule("note", { text = args.text }, { owner = args.owner, key = args.key, at = args.at }) end,
  many = function(db) for i = 1, 60 do db:schedule("note", {}, { owner = "crowd", key = tostring(100 + i), at = 4102444800 }) end end,
  note = function(db, args)
    if not db:get("Notes", { Id = "open" }) then perilune.refuse(args.text) end
    db:update("Notes", { Id = "count" }, { add = { n = 1 } })
  end,
} }`;
const NOTES = 'return { table = "Notes", partition_key = "Id:S" }';
const FAR = 4102444800, PENDING = "Pending calls in Calls", FAILED = "Failed calls in Calls";

const later = (server, args, id) => run(server, `CALL later ${JSON.stringify({ owner: "ann", text: "hello", ...args })}`, id);
const namesIn = async (page, title) => (await cellsOf(page, title)).map(([name]) => name);

for (const [what, start] of Object.entries({ "one server": (flags) => startNode(...flags), "a ring": startGroups })) suite(`scheduled calls of ${what}`, () => {
  const at = sharedPage(async () => {
    const server = await start(["--scripts", folderWith({ "calls.lua": MODULE, "notes.lua": NOTES })]);
    await until(async () => (await ask(server, "TABLES")).length === 3);
    return server;
  });

  it("lists a pending call, and cancels it", async () => {
    const { page, server } = at;
    await visit(page, "#/live");
    await page.getByRole("link", { name: "Scheduled calls" }).click();
    await page.getByText("There are no pending calls.").waitFor();
    await later(server, { key: "a", at: FAR });
    await eventually(async () => (await cellsOf(page, PENDING)).map((cells) => cells.slice(0, 5)), [["note/a", "ann", '{"text":"hello"}', "2100-01-01 00:00:00", "0"]]);
    await press(page, "Cancel note/a of ann");
    await press(page, "Cancel the call");
    await page.getByText("There are no pending calls.").waitFor();
    assert.equal((await resultOf(server, "COUNT Calls")).count, 0);
  });

  it("leaves a call alone that was moved after it was shown", async () => {
    const { page, server } = at;
    await later(server, { key: "b", at: FAR });
    await press(page, "Cancel note/b of ann");
    await later(server, { key: "b", at: FAR + 1 });
    await press(page, "Cancel the call");
    await page.getByText("That call has run or changed in the meantime").waitFor();
    await eventually(async () => (await cellsOf(page, PENDING))[0]?.[3], "2100-01-01 00:00:01");
    await run(server, 'DEL Calls {"Owner":"ann","Call":"note/b"}');
  });

  it("leads from Health to a failed call, whose retry runs once", async () => {
    const { page, server } = at;
    await later(server, { key: "c", text: HOSTILE, at: 0 });
    await visit(page, "#/health");
    await page.getByRole("link", { name: "Calls/Dead" }).click();
    await eventually(() => namesIn(page, FAILED), ["note/c"]);
    assert.ok((await cellsOf(page, FAILED))[0][5].includes(HOSTILE));
    assert.deepEqual(await namesIn(page, PENDING), []);
    await inspect(page, `schedule-${what.replace(" ", "-")}`);

    await run(server, 'PUT Notes {"Id":"open"}');
    const retry = await holdRequest(page, /^UPDATE Calls /);
    await press(page, "Retry note/c of ann");
    await run(server, 'UPDATE Calls {"Owner":"ann","Call":"note/c"} SET At = 0 REMOVE DeadAt');
    await eventually(async () => (await resultOf(server, "COUNT Calls")).count, 0);
    await retry.release();
    await page.getByText("That call has run or changed in the meantime").waitFor();
    assert.equal((await resultOf(server, "COUNT Calls")).count, 0);

    await run(server, 'DEL Notes {"Id":"open"}');
    await later(server, { key: "d", at: 0 });
    await eventually(() => namesIn(page, FAILED), ["note/d"]);
    await run(server, 'PUT Notes {"Id":"open"}');
    await press(page, "Retry note/d of ann");
    await page.getByText("There are no failed calls.").waitFor();
    await eventually(async () => (await resultOf(server, 'GET Notes {"Id":"count"} CONSISTENT')).n, 2);
  });

  it("has pages, and comes back through Back", async () => {
    const { page, server } = at;
    await run(server, "CALL many");
    await visit(page, "#/live?tab=schedule");
    await eventually(async () => (await namesIn(page, PENDING)).length, 50);
    await press(page, "Next page of the pending calls");
    await eventually(() => namesIn(page, PENDING), Array.from({ length: 10 }, (_, i) => `note/${151 + i}`));
    await visit(page, "#/tables");
    await page.goBack();
    await eventually(async () => (await namesIn(page, PENDING))[0], "note/101");
  });
});

suite("scheduled calls with a key that may only read", () => {
  it("are listed, and cannot be changed", async (t) => {
    const folder = makeFolder({ reader: "read=Calls" });
    t.after(() => folder.remove());
    writeFileSync(join(folder.path, "tables", "calls.lua"), MODULE);
    writeFileSync(join(folder.path, "tables", "notes.lua"), NOTES);
    const server = await startNode(...folder.flags);
    t.after(() => server.stop());
    await later(server, { key: "a", at: 0 }, "root");
    const page = await open(t, server, "#/live?tab=schedule", { key: "reader" });
    await eventually(() => namesIn(page, FAILED), ["note/a"]);
    for (const name of ["Retry note/a of ann", "Cancel note/a of ann"]) assert.ok(await page.getByRole("button", { name }).isDisabled(), name);
  });
});
