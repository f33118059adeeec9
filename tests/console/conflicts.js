// SPDX-License-Identifier: MIT
// Writes that meet another change, a slow link or a lost reply, and clicks that come twice. These tests share one page.
import assert from "node:assert/strict";
import { it } from "node:test";
import { folderWith } from "../dynamo/lib/local.js";
import { startNode } from "../dynamo/lib/server.js";
import { LOST_REPLY, cellsOf, closed, errorOf, eventually, holdReply, holdRequest, inspect, loseReply, press, resultOf, run, sharedPage, suite, visit } from "./browser.js";

const set = (...$set) => ({ $set });
/** The value at first, mine, theirs, the result, and the paths that clash. */
const MERGES = [
  ["members of a map", { a: 1, b: 1, c: 1 }, { a: 2, b: 1 }, { a: 1, b: 2, c: 1, d: 1 }, { a: 2, b: 2, d: 1 }],
  ["maps that both have added", undefined, { a: 1 }, { b: 1 }, { a: 1, b: 1 }],
  ["a map that looks like a tag", { $a: 1, b: 1, c: 1 }, { $a: 1, c: 1 }, { $a: 1, b: 1 }, { $map: { $a: 1 } }],
  ["members of a set", set(1, 2, 3), set(4, 3, 2), set(1, 2, 5), set(2, 5, 4)],
  ["a set that loses all members", set(1, 2), set(1), set(2), undefined],
  ["elements of a list", [{ n: 1 }, 2, 3], [{ n: 1, m: 1 }, 5, 3], [{ n: 7 }, 2, 9], [{ n: 7, m: 1 }, 5, 9]],
  ["two appends", [1], [1, 2], [1, 3], [1, 3, 2]],
  ["appends that begin alike", [1], [1, 2, 3], [1, 2, 4], [1, 2, 4, 3]],
  ["an insertion that is part of theirs", [1], [2, 1], [3, 2, 1], [3, 2, 1]],
  ["an insertion before an edit", [1, 2], [1, 5], [0, 1, 2], [0, 1, 5]],
  ["the same change", { a: 1 }, { a: 2 }, { a: 2 }, { a: 2 }],
  ["one value", { a: 1, b: 1 }, { a: 2, b: 1 }, { a: 3, b: 3 }, { a: 2, b: 3 }, ["V.a"]],
  ["an edit of what was removed", { a: 1 }, { a: 2 }, undefined, { a: 2 }, ["V"]],
  ["an edit of a list that was reordered", [{ a: 1 }, { a: 2 }], [{ a: 1, n: 1 }, { a: 2 }], [{ a: 2 }, { a: 1 }], [{ a: 1, n: 1 }, { a: 2 }], ["V"]],
];

const MODULE = `local function count(db, id) return db:update("Things", { Id = id }, { add = { n = 1 } }, { returns = "ALL_NEW" }).n end
return {
  table = "Things", partition_key = "Id:S",
  procedures = {
    count = { args = { id = "S", b = "N?", c = "S?", d = "BOOL?" }, result = "S", run = function(db, args) return "count " .. count(db, args.id) end },
    book = function() perilune.refuse { code = "taken", message = "The seat is taken.", data = { seat = 17 } } end,
  },
  jobs = { tick = { run = function(db) count(db, "tick") end }, rest = { cron = "@daily", paused = true, run = function() end } },
}`;

suite("acting once", () => {
  const at = sharedPage(() => startNode("--scripts", folderWith({ "things.lua": MODULE })), { expected: LOST_REPLY });
  const stored = (Id) => resultOf(at.server, `GET Things {"Id":"${Id}"} CONSISTENT`);
  const update = (Id, change) => run(at.server, `UPDATE Things {"Id":"${Id}"} ${change}`);
  const valueOf = (name) => at.page.getByLabel(`Value of ${name}`, { exact: true });
  const changes = () => cellsOf(at.page, "Changes of the stored item");
  const rowOf = async (Id) => (await cellsOf(at.page, "Items")).find(([first]) => first === Id)?.filter(Boolean);

  async function openItem(item) {
    await run(at.server, `PUT Things ${JSON.stringify(item)}`);
    await visit(at.page, `#/items/Things?${new URLSearchParams({ item: JSON.stringify({ Id: item.Id }) })}`);
    await valueOf("Id").waitFor();
    return at.page;
  }

  async function showProcedure(name, args) {
    await visit(at.page, `#/procedures/${name}`);
    await eventually(() => at.page.getByLabel("Procedure", { exact: true }).inputValue(), name);
    await at.page.getByLabel("Arguments as JSON").fill(JSON.stringify(args));
    return at.page;
  }

  for (const [what, base, mine, theirs, merged, clashes = []] of MERGES) it(`${clashes.length > 0 ? "reports a clash at" : "merges"} ${what}`, async () => {
    const item = (V) => (V === undefined ? {} : { V }), items = { base: item(base), mine: item(mine), theirs: item(theirs) };
    assert.deepEqual(await at.page.evaluate(async (all) => (await import("./lib/merge.js")).merge(all), items), { item: item(merged), clashes });
  });

  it("shows another's change inside a long map, and keeps it", async () => {
    const a = "x".repeat(285), page = await openItem({ Id: "map", Addr: { a, zip: "111" } });
    await valueOf("Addr").fill(JSON.stringify({ a, zip: "111", floor: 2 }));
    await update("map", 'SET Addr.zip = "999"');
    await press(page, "Save");
    await eventually(changes, [["Addr.zip", '"111"', '"999"', "unchanged"]]);
    await press(page, "Keep my edits on top of theirs");
    await press(page, "Save");
    await closed(page);
    assert.deepEqual((await stored("map")).Addr, { a, floor: 2, zip: "999" });
  });

  it("says where the edits would replace another's change", async () => {
    const page = await openItem({ Id: "clash", Addr: { zip: 1 }, Bill: { zip: 1 } });
    await valueOf("Addr").fill('{"zip": 2}');
    await press(page, "Remove Bill");
    await update("clash", "SET Addr.zip = 3, Bill.zip = 3");
    await press(page, "Save");
    await eventually(changes, [["Addr.zip", "1", "3", "2"], ["Bill.zip", "1", "3", "your Bill replaces this"]]);
    await page.getByText("You have also changed Addr.zip, Bill.").waitFor();
    await inspect(page, "clash");
    await press(page, "Cancel");
    await closed(page);
  });

  it("shows a save that ends after Cancel, or says that it has failed", async () => {
    const page = await openItem({ Id: "slow", V: "old" });
    await valueOf("V").fill("new");
    let held = await holdRequest(page, /^UPDATE /);
    await press(page, "Save");
    await press(page, "Cancel");
    await closed(page);
    await held.release();
    await eventually(() => rowOf("slow"), ["slow", "new"]);

    await page.getByRole("link", { name: 'Open "slow"' }).click();
    await valueOf("V").fill("newer");
    held = await holdRequest(page, /^UPDATE /);
    await press(page, "Save");
    await press(page, "Cancel");
    await update("slow", 'SET V = "theirs"');
    await held.release();
    await page.locator("#toasts").getByText("Nothing was written.").waitFor();
    await eventually(() => rowOf("slow"), ["slow", "theirs"]);
  });

  it("reports the error of any dialog that was cancelled during its request", async () => {
    const { page, server } = at;
    await run(server, 'CREATE Late {"partition_key":"Id:S"}');
    await visit(page, "#/recovery");
    await press(page, "Make a backup");
    const held = await holdRequest(page, /^RECOVERY BACKUP /);
    await press(page, "Make the backup");
    await press(page, "Cancel");
    await run(server, "DROP Late");
    await held.release();
    await page.locator("#toasts").getByText(/Late/).waitFor();
  });

  it("knows its own save, creation and deletion after a lost reply", async () => {
    const page = await openItem({ Id: "lost", V: { b: 1 } });
    async function twice(pattern, act, done) {
      await loseReply(page, pattern);
      await act();
      await page.getByRole("dialog").getByText("may or may not have happened").waitFor();
      await act();
      await page.getByText(done).waitFor();
      await closed(page);
    }
    await valueOf("V").fill('{"b": 1, "a": 2}');
    await twice(/^UPDATE /, () => press(page, "Save"), "Saved the item");
    await eventually(() => rowOf("lost"), ["lost", '{"a":2,"b":1}']);
    await press(page, "New item");
    await valueOf("Id").fill("born");
    await twice(/^PUT /, () => press(page, "Save"), "Created the item");
    await page.getByRole("link", { name: 'Open "born"' }).click();
    await twice(/^DEL /, async () => {
      await press(page, "Delete");
      await press(page.getByRole("dialog", { name: "Delete this item?" }), "Delete");
    }, "Deleted the item");
    await eventually(() => rowOf("born"), undefined);
  });

  async function saveUnanswered(text) {
    await valueOf("V").fill(text);
    await loseReply(at.page, /^UPDATE /);
    const failed = at.page.waitForEvent("requestfailed", (request) => request.postData()?.startsWith("UPDATE "));
    await press(at.page, "Save");
    await failed;
    await at.page.getByRole("dialog").getByText("may or may not have happened").waitFor();
  }

  for (const [what, lost, last] of [["a further append", ["[1,2]"], [1, 2, 3]], ["an edit that is taken back", ["[1,2]"], [1]], ["a third edit", ["[1,2]", "[1,3]"], [4]]])
    it(`stores ${what} after a lost reply as the form shows it`, async () => {
      const page = await openItem({ Id: "again", V: [1] });
      for (const text of lost) await saveUnanswered(text);
      await valueOf("V").fill(JSON.stringify(last));
      await press(page, "Save");
      await closed(page);
      assert.deepEqual((await stored("again")).V, last);
    });

  it("tells its own append from another's after a lost reply", async () => {
    const page = await openItem({ Id: "both", V: [1] });
    await saveUnanswered("[1,2]");
    await update("both", "SET V = list_append(V, [9])");
    await valueOf("V").fill("[1,2,3]");
    await press(page, "Save");
    await eventually(changes, [["V[2]", "absent", "9", "3"]]);
    await press(page, "Keep my edits on top of theirs");
    await press(page, "Save");
    await closed(page);
    assert.deepEqual((await stored("both")).V, [1, 2, 9, 3]);
  });

  it("does not blame somebody else for a change that may be its own, and shows it after Cancel", async () => {
    const page = await openItem({ Id: "doubt", V: "a" });
    await saveUnanswered("b");
    await update("doubt", 'SET V = "z"');
    await press(page, "Save");
    await page.getByText("perhaps by your own save").waitFor();
    await press(page, "Cancel");
    await closed(page);
    await eventually(() => rowOf("doubt"), ["doubt", "z"]);
  });

  it("writes the members of a map beside a busy counter, unless somebody has changed them", async () => {
    const page = await openItem({ Id: "busy", V: { hits: 0, "a.b": 1, old: 1 } }), onlyMine = "Write only the attributes that I edited";
    await valueOf("V").fill('{"hits": 0, "a.b": 2, "set": 3}');
    await update("busy", "SET V.hits = 1");
    await press(page, "Save");
    await eventually(changes, [["V.hits", "0", "1", "unchanged"]]);
    await update("busy", "SET V.old = 5");
    await press(page, onlyMine);
    await page.getByText("You have also changed V.old.").waitFor();
    assert.equal(await page.getByText(onlyMine).count(), 0);
    await press(page, "Keep my edits on top of theirs");
    await update("busy", "SET V.hits = 2");
    await press(page, "Save");
    await eventually(changes, [["V.hits", "1", "2", "unchanged"]]);
    await update("busy", "SET V.hits = 3");
    await press(page, onlyMine);
    await closed(page);
    assert.deepEqual((await stored("busy")).V, { hits: 3, "a.b": 2, set: 3 });
  });

  it("goes from a new attribute's name to its value with Enter, and refuses a repeated key", async () => {
    const page = await openItem({ Id: "keys", M: {} }), json = page.getByLabel("The item as JSON");
    await valueOf("M").fill('{"a": 1, "\\u0061": 2}');
    await press(page, "Save");
    assert.match(await errorOf(valueOf("M")), /appears twice/);
    await valueOf("M").fill('{"a": {"a": "\\"a\\":"}, "b": [{"a": 1}, {"a": 2}]}');
    await press(page, "Add attribute");
    for (const key of ["N", "Enter", "v"]) await page.keyboard.press(key);
    await page.getByRole("radio", { name: "JSON" }).check();
    const text = await json.inputValue();
    await json.fill(text.replace("{", '{"N": "first",'));
    await press(page, "Save");
    assert.match(await errorOf(json), /The key "N" appears twice/);
    await json.fill(text);
    await press(page, "Save");
    await closed(page);
    assert.deepEqual(await stored("keys"), { Id: "keys", M: { a: { a: '"a":' }, b: [{ a: 1 }, { a: 2 }] }, N: "v" });
  });

  /** A double click whose first click has had its effect, as on a fast link. */
  async function doubleClick(target, effect) {
    await target.click();
    await effect();
    await target.hover();
    await at.page.mouse.down({ clickCount: 2 });
    await at.page.mouse.up({ clickCount: 2 });
  }

  it("calls once for a double click, a held key, or a repeat after a lost reply, and shows the reply on the screen", async () => {
    const page = await showProcedure("count", { id: "calls" }), call = page.getByRole("button", { name: "Call", exact: true });
    const replied = (n) => page.locator(".reply").getByText(`count ${n}`).waitFor();
    await doubleClick(call, async () => {
      await replied(1);
      const { y, height } = await page.locator(".reply").boundingBox();
      assert.ok(y >= 0 && y + height <= 800, `the reply is at ${y}`);
    });
    await page.getByLabel("Token").focus();
    await page.keyboard.down("Enter");
    await replied(2);
    await page.keyboard.down("Enter");
    await page.keyboard.up("Enter");
    await loseReply(page, /^CALL /);
    await call.click();
    await page.getByText("it will not run twice").waitFor();
    await call.click();
    await replied(3);
    assert.equal((await stored("calls")).n, 3);
  });

  it("shows the code and data of a refusal", async () => {
    const page = await showProcedure("book", {});
    for (const action of ["Call", "Follow"]) {
      await press(page, action);
      if (action === "Follow") await page.getByText("Following.").waitFor();
      await eventually(() => page.locator(".reply .notice").innerText(), /The seat is taken\.\s+WriteRejectedException, refused with the code taken\s+\{"seat": 17\}/);
    }
    await page.getByLabel("Token").fill("t");
    await press(page, "Follow");
    assert.match(await errorOf(page.getByLabel("Token")), /takes no token/);
  });

  it("runs a job once for a double click, and shows that one is paused", async () => {
    const { page } = at, start = page.getByRole("button", { name: "Run tick now" }), sent = [];
    const jobs = async () => (await cellsOf(page, "Jobs")).map((cells) => cells.slice(0, 3)).sort();
    page.on("request", (request) => request.postData()?.startsWith("JOB ") && sent.push(request.postData()));
    await visit(page, "#/live?tab=jobs");
    await doubleClick(start, () => eventually(jobs, [["rest", "paused", "0"], ["tick", "idle", "1"]]));
    const held = await holdRequest(page, /^JOB /);
    for (let times = 0; times < 2; times++) await start.press("Enter");
    await held.release();
    await eventually(async () => (await jobs())[1], ["tick", "idle", "2"]);
    assert.deepEqual(sent, ["JOB tick", "JOB tick"]);
  });

  it("opens one dialog for two clicks on a slow link", async () => {
    const { page } = at;
    for (const [address, name, file] of [["#/tables", "Create table", "table_forms"], ["#/items/Things", "Delete all…", "item_deletion"], ["#/items/Things", "Download", "item_export"]]) {
      await visit(page, address);
      await page.reload();
      const held = await holdReply(page, new RegExp(`${file}\\.js$`)), target = page.getByRole("button", { name });
      await target.dblclick();
      await target.click();
      await held.release();
      await page.getByRole("dialog").getByRole("button", { name: "Cancel" }).click();
      await closed(page);
    }
  });
});
