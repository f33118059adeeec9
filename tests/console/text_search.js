// SPDX-License-Identifier: MIT
// The search field of a table with text indexes.
import assert from "node:assert/strict";
import { readFile } from "node:fs/promises";
import { it } from "node:test";
import { startServer } from "../dynamo/lib/server.js";
import { HOSTILE, cellsOf, closed, eventually, inspect, press, resultOf, run, sharedPage, suite, visit } from "./browser.js";

suite("the text search", () => {
  const at = sharedPage(startServer);

  it("marks the words in snippets that stay text, and turns pages within a tenant", async () => {
    const { page, server } = at, hits = async () => (await cellsOf(page, "Hits")).map((cells) => cells.slice(0, -1));
    const indexes = { All: { text: ["Body"], language: "english" }, OfOrg: { text: ["Body", "Sub title"], partition_key: "Org:N" } };
    const put = Array.from({ length: 23 }, (_, i) => ({ Id: `k${i}`, Org: i === 0 ? 2 : 1, Body: "jam" }));
    await run(server, `CREATE Tickets ${JSON.stringify({ partition_key: "Id:S", indexes })}`);
    await run(server, `BATCH WRITE ${JSON.stringify({ Tickets: { put: [...put, { Id: "odd", Body: `Printers ${HOSTILE}` }] } })}`);
    await visit(page, "#/tables/Tickets");
    await page.getByText("text (Body, Sub title)").waitFor();
    await visit(page, "#/items/Tickets");

    await page.getByLabel("Search the text").fill('printer" AFTER (');
    await press(page, "Find");
    await eventually(hits, [['"odd"', `Printers ${HOSTILE}`]]);
    assert.deepEqual(await page.locator(".snippet *").allTextContents(), ["Printers"]);
    await inspect(page, "text-search");
    await page.getByLabel("All words").check();
    await press(page, "Find");
    await page.getByText("No item has these words").waitFor();

    await page.getByLabel("Text index").selectOption("OfOrg");
    await page.getByLabel("Search the text").fill("ja");
    await press(page, "Find");
    await page.getByText("This index searches the items of one Org.").waitFor();
    await page.getByLabel("Org", { exact: true }).fill("1");
    await press(page, "Find");
    await press(page, "More hits");
    await page.getByText("22 hits").waitFor();
    assert.equal(new Set((await hits()).map(([key]) => key)).size, 22);
    await page.getByRole("region", { name: "Text search" }).getByRole("button", { name: 'Open "k7"' }).click();
    await page.getByRole("dialog").waitFor();
  });

  it("keeps its hits current, and in the address, and downloads and deletes only them", async () => {
    const { page, server } = at, keys = async () => (await cellsOf(page, "Hits")).map(([key]) => key), dialog = page.getByRole("dialog");
    await run(server, 'CREATE Notes {"partition_key":"Id:N","indexes":{"Words":{"text":["Body"],"partition_key":"Org:N"}}}');
    await run(server, `EVAL "for n = 1, 140 do db:put('Notes', { Id = n, Org = n <= 135 and 1 or 2, Body = n % 27 == 0 and 'tea' or 'jam' }) end"`);
    await visit(page, "#/items/Notes");
    await page.getByLabel("Org", { exact: true }).fill("1");
    await page.getByLabel("Search the text").fill("jam");
    await press(page, "Find");
    await page.getByText("20 hits").waitFor();
    const [changed, edited, deleted] = await keys();
    await run(server, `UPDATE Notes {"Id":${changed}} SET Body = "jam, with many other words"`);
    await press(page, "More hits");
    await page.getByText("40 hits").waitFor();
    await page.reload();
    await eventually(async () => new Set(await keys()).size, 40);

    await press(page, `Open ${edited}`);
    await page.getByLabel("Value of Body").fill("tea");
    await press(page, "Save");
    await closed(page);
    await eventually(async () => (await keys())[0], deleted);
    await page.getByLabel(`Select ${deleted}`, { exact: true }).check();
    await press(page, "Delete 1 selected…");
    await press(dialog, "Delete");
    await eventually(async () => (await keys()).includes(deleted), false);

    await press(page, "Copy as…");
    await page.getByRole("radio", { name: "Lua" }).check();
    assert.equal((await resultOf(server, `EVAL ${JSON.stringify(`return (${(await page.locator(".request").textContent()).slice("return ".length)})`)}`)).length, 40);
    await press(dialog, "Close");
    await press(page, "Download");
    await page.getByLabel("Format").selectOption("jsonl");
    const [file] = await Promise.all([page.waitForEvent("download"), press(dialog, "Download")]);
    assert.equal((await readFile(await file.path(), "utf8")).match(/"jam/g).length, 128);
    await press(page, "Add filter");
    await page.getByLabel("Filter by attribute").fill("Body");
    await page.getByRole("group", { name: "Filter" }).getByLabel("Value", { exact: true }).fill("jam");
    await press(page, "Delete all…");
    await page.getByText("A text search does not use the keys and filters of the form above. Remove them first.").waitFor();
    await press(page, "Remove the filter");
    await press(page, "Delete all…");
    await page.getByLabel("Type Notes to confirm").fill("Notes");
    await press(dialog, "Delete");
    await page.getByText("No item has these words").waitFor();
    assert.equal((await resultOf(server, "COUNT Notes CONSISTENT")).count, 11);
    await press(page, "Run");
    await page.getByText(/^11 items/).waitFor();
  });
});
