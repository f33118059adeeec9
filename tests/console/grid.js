// SPDX-License-Identifier: MIT
// Columns, selections, and work on many items. These tests share one page.
import assert from "node:assert/strict";
import { execFileSync } from "node:child_process";
import { readFileSync } from "node:fs";
import { it } from "node:test";
import { startServer } from "../dynamo/lib/server.js";
import { HOSTILE, cellsOf, closed, errorOf, eventually, inspect, intercept, press, resultOf, run, sharedPage, suite, visit } from "./browser.js";

suite("the grid", () => {
  const at = sharedPage(startServer);
  const countOf = async (table) => (await resultOf(at.server, `COUNT ${table} CONSISTENT`)).count;
  const numbered = (length, item) => Array.from({ length }, (_, i) => ({ Id: `k${100 + i}`, ...item(i) }));

  async function showNew(table, items, definition = {}) {
    await run(at.server, `CREATE ${table} ${JSON.stringify({ partition_key: "Id:S", ...definition })}`);
    for (let i = 0; i < items.length; i += 25) await run(at.server, `BATCH WRITE ${JSON.stringify({ [table]: { put: items.slice(i, i + 25) } })}`);
    await visit(at.page, `#/items/${table}?consistent=1`);
    await at.page.getByRole("heading", { name: table }).waitFor();
    await at.page.getByText(/read units?/).waitFor();
    return at.page;
  }

  async function confirm(name) {
    await at.page.getByLabel(`Type ${name} to confirm`).fill(name);
    await at.page.keyboard.press("Enter");
    await closed(at.page);
  }

  it("tells similar values apart, and widens, hides and dates columns", async () => {
    const long = `TENANT#${"0".repeat(50)}#USER#0001`;
    const page = await showNew("Alike", [
      { Id: "ada", At: 1700000000, V: 42 }, { Id: "ada ", At: 1700000000000, V: "42" }, { Id: "ada\n", V: "null" }, { Id: "a\u00a0da", V: null }, { Id: long, V: long },
    ].map((item) => ({ ...item, [HOSTILE]: 1 })));
    const areCut = () => page.getByText(long).evaluateAll((values) => values.map((value) => value.scrollWidth > value.clientWidth));
    assert.deepEqual(await areCut(), [false, true]);
    await press(page, "Columns");
    for (const [name, form] of [["At", "date"], ["V", "wide"], [HOSTILE, "hidden"]]) await page.getByLabel(`Show ${name} as`).selectOption(form);
    await inspect(page, "columns");
    await press(page, "Apply");
    await eventually(areCut, [false, false]);
    await page.reload();
    await eventually(async () => (await cellsOf(page, "Items")).sort(), [
      ['"a\\u00a0da"', "", "null"], ['"ada "', "2023-11-14 22:13:20", '"42"'], ['"ada\\n"', "", '"null"'], [long, "", long], ["ada", "2023-11-14 22:13:20", "42"],
    ]);
    await page.getByRole("button", { name: "Skip to the content" }).press("Enter");
    assert.match(await page.locator(":focus").getAttribute("aria-label"), /^Open /);
    await page.getByLabel('Select "ada"', { exact: true }).check();
    await inspect(page, "selection");
  });

  it("shows the items that are nearest to a selected one", async () => {
    const near = { vector: "V", dimensions: 2, distance: "euclidean", partition_key: "T:S", project: "keys_only" };
    const page = await showNew("Points", [{ Id: "a", T: "t", V: [0, 0] }, { Id: "b", T: "t", V: [3, 4] }, { Id: "c", V: [0, 1] }], { indexes: { Near: near } });
    await page.getByLabel('Select "a"').check();
    await press(page, "Nearest items");
    await eventually(() => cellsOf(page, "Nearest items"), [["0", "a", "t"], ["5", "b", "t"]]);
    await inspect(page, "nearest");
    await press(page, "Close");
    await page.getByLabel('Select "a"').uncheck();
    await page.getByLabel('Select "c"').check();
    await press(page, "Nearest items");
    await page.getByText("This item is not in the index").waitFor();
    await press(page, "Close");
  });

  it("deletes the selected items, the results of a filter on a nested number, and everything", async () => {
    const page = await showNew("Many", numbered(130, (i) => ({ lines: [{ qty: i % 2 }] })));
    const kept = (await cellsOf(page, "Items"))[0][0];
    await page.getByLabel("Select this page").check();
    await page.getByLabel(`Select "${kept}"`).uncheck();
    await press(page, "Delete 49 selected…");
    await press(page, "Delete");
    await page.getByText("Delete all…").waitFor();
    assert.deepEqual([await countOf("Many"), await countOf(`Many WHERE Id = "${kept}"`)], [81, 1]);

    const even = await countOf("Many FILTER lines[0].qty = 0");
    await press(page, "Add filter");
    await page.getByLabel("Filter by attribute").fill("lines[0].qty");
    await page.getByLabel("Type of the value").selectOption("N");
    await page.getByLabel("Value", { exact: true }).fill("1");
    await press(page, "Run");
    await page.getByText(/81 scanned/).waitFor();
    await press(page, "Delete all…");
    await page.getByText("SCAN Many FILTER lines[0].qty = 1").waitFor();
    await inspect(page, "delete-all");
    await confirm("Many");
    await page.getByText("No item matches").waitFor();
    assert.equal(await countOf("Many"), even);

    await visit(page, "#/items/Many?size=25");
    await press(page, "Delete all…");
    await confirm("Many");
    await page.getByText("This table has no items").waitFor();
  });

  it("saves beside a busy counter, but not over another's edit, and keeps its place", async () => {
    const page = await showNew("Busy", numbered(45, () => ({ title: "old", views: 0 })));
    const [Id] = (await cellsOf(page, "Items"))[40], update = (change) => run(at.server, `UPDATE Busy {"Id":"${Id}"} ${change}`);
    const offset = () => page.locator(".grid .scroller").evaluate((scroller) => scroller.scrollTop);
    await page.getByLabel(`Open "${Id}"`).click();
    const place = await offset();
    await page.getByLabel("Value of title").fill("mine");
    for (const meanwhile of ['SET title = "theirs"', "ADD views 1"]) {
      await update("ADD views 1");
      await press(page, "Save");
      await page.getByText("Write only the attributes that I edited").waitFor();
      await update(meanwhile);
      await press(page, "Write only the attributes that I edited");
      if (meanwhile.startsWith("ADD")) break;
      await page.getByText("theirs", { exact: true }).waitFor();
      await press(page, "Keep my edits on top of theirs");
    }
    await eventually(async () => (await cellsOf(page, "Items"))[40], [Id, "mine", "3"]);
    assert.ok(place > 0);
    assert.equal(await offset(), place);
  });

  it("takes typed JSON, and copies the request as programs that work", async () => {
    const page = await showNew("Typed", []), json = page.getByLabel("The item as JSON");
    await press(page, "New item");
    await page.getByRole("radio", { name: "JSON" }).check();
    await json.fill('{"Id":{"S":"t"},"n":1}');
    await press(page, "Save");
    assert.match(await errorOf(json), /but n is not/);
    await json.fill(String.raw`{"Item":{"Id":{"S":"t"},"B":{"L":[{"B":"AP8iXA=="},{"BS":["AA=="]},{"BOOL":false},{"NULL":true},{"N":"1.00000000000000000001"},{"S":"'\"\n🌕"}]}}}`);
    const expected = String.raw`{"B":[{"$binary":"AP8iXA=="},{"$set":[{"$binary":"AA=="}]},false,null,1.00000000000000000001,"'\"\n🌕"],"Id":"t"}`;
    const assertStored = async () => assert.deepEqual(await run(at.server, 'DEL Typed {"Id":"t"} RETURN ALL_OLD'), [`OK ${expected}`]);
    await press(page.getByRole("dialog"), "Copy as…");
    for (const [name, program, ...words] of [["JavaScript", process.execPath, "--input-type=module"], ["Python", "/usr/bin/python3"]]) {
      await page.getByRole("radio", { name }).check();
      const input = await page.getByLabel("Request", { exact: true }).textContent();
      execFileSync(program, words, { input, cwd: new URL("../dynamo/", import.meta.url), env: { AWS_EC2_METADATA_DISABLED: "true" }, stdio: "pipe" });
      await assertStored();
    }
    await inspect(page, "copy-python");
    await press(page, "Close");
    await press(page, "Save");
    await closed(at.page);
    await assertStored();
  });

  it("downloads a provisioned table in small pages, and waits when it is throttled", async () => {
    const page = await showNew("Slow", numbered(12, () => ({ Text: "x".repeat(8000) })), { throughput: { read: 10, write: 1000 } }), limits = [];
    // A real throttle would depend on the speed of the machine.
    const stop = await intercept(page, /^SCAN Slow LIMIT /, (route) => {
      const [, limit] = /LIMIT (\d+)/.exec(route.request().postData());
      return limits.push(Number(limit)) === 3 ? route.fulfill({ body: "ERR ProvisionedThroughputExceededException Too fast.\n" }) : route.fallback();
    });
    await press(page, "Download");
    await page.getByLabel("Format").selectOption("jsonl");
    const [download] = await Promise.all([page.waitForEvent("download"), press(page.getByRole("dialog"), "Download")]);
    assert.equal(readFileSync(await download.path(), "utf8").trim().split("\n").length, 12);
    assert.ok(limits.length > 3 && Math.max(...limits) <= 5, `${limits}`);
    stop();
  });

  it("says how many items an expiry attribute deletes, and asks first", async () => {
    const now = Math.floor(Date.now() / 1000), page = await showNew("Aging", numbered(4, (i) => ({ at: [now - 3600, now - 60, now + 86_400, 5][i] })));
    await visit(page, "#/tables/Aging");
    await press(page, "Settings");
    await page.getByLabel("Expiry attribute").fill("at ");
    await press(page, "Save");
    await page.getByText("This deletes 2 items at once").waitFor();
    await inspect(page, "expiry");
    await page.keyboard.press("Escape");
    await page.getByText("Nothing was changed.").waitFor();
    assert.equal((await resultOf(at.server, "DESCRIBE Aging")).ttl, undefined);
    await press(page, "Save");
    await confirm("Aging");
    assert.equal((await resultOf(at.server, "DESCRIBE Aging")).ttl, "at");
  });

  it("shows the part of a list, a set or a long text that has changed", async () => {
    const text = "x".repeat(300), lines = Array.from({ length: 8 }, () => ({ text, qty: 1 }));
    const page = await showNew("Changing", [{ Id: "a", lines, list: [1, 2, 3], tags: { $set: ["a", "b"] }, text: `${text}old` }], { stream: "new_and_old_images" });
    await run(at.server, `UPDATE Changing {"Id":"a"} SET lines[7].qty = 5, list = [0,1,2,3], tags = {"$set":["a","c"]}, text = "${text}new"`);
    await visit(page, "#/live/Changing?from=oldest");
    await eventually(() => page.locator(".record", { hasText: "modify" }).locator("dt, del, ins").allTextContents(),
      ["lines[7].qty", "1", "5", "list[0]", "0", "tags (members)", 'set "b"', 'set "c"', "text", `…${text.slice(-20)}old`, `…${text.slice(-20)}new`]);
  });
});
