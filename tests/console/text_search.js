// SPDX-License-Identifier: MIT
// The search field of a table with text indexes.
import assert from "node:assert/strict";
import { it } from "node:test";
import { startServer } from "../dynamo/lib/server.js";
import { HOSTILE, cellsOf, eventually, inspect, press, run, sharedPage, suite, visit } from "./browser.js";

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
});
