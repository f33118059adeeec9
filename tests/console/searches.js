// SPDX-License-Identifier: MIT
// A search or a new index does what its fields say, and the back button undoes the last step. These tests share one page.
import assert from "node:assert/strict";
import { it } from "node:test";
import { startServer } from "../dynamo/lib/server.js";
import { answerOnLeaving, cellsOf, closed, errorOf, eventually, holdReply, press, resultOf, run, sharedPage, suite, visit } from "./browser.js";

suite("searches", () => {
  const at = sharedPage(async () => {
    const server = await startServer();
    await run(server, 'CREATE Log {"partition_key":"Day:S","sort_key":"No:N"}');
    const items = Array.from({ length: 120 }, (_, No) => ({ Day: "mon", No, Price: No, ...(No >= 117 && { Zip: ["10115", 10115, "20095"][No - 117] }) }));
    for (let i = 0; i < items.length; i += 20) await run(server, `BATCH WRITE ${JSON.stringify({ Log: { put: items.slice(i, i + 20) } })}`);
    return server;
  });
  const numbers = async () => (await cellsOf(at.page, "Items")).map((cells) => Number(cells[1]));
  const firstNumber = async () => (await numbers())[0];
  const field = (name) => at.page.getByLabel(name, { exact: true }), upTo = () => at.page.getByRole("textbox", { name: "Up to" });
  const back = () => at.page.evaluate(() => history.back());

  async function showDay() {
    await visit(at.page, "#/tables");
    await visit(at.page, `#/items/Log?${new URLSearchParams({ where: '[{"name":"Day","test":"=","values":["mon"]}]', consistent: 1 })}`);
    await eventually(firstNumber, 0);
    return at.page;
  }

  it("refuses half a range, acts only on the search that the form shows, and counts before it deletes", async () => {
    const page = await showDay();
    await field("Comparison of No").selectOption("between");
    await upTo().fill("60");
    await press(page, "Run");
    assert.match(await errorOf(field("No")), /both ends/);
    for (const name of ["Delete all…", "Download", "Copy as…"]) {
      await press(page, name);
      await page.getByText("The search above has changed").waitFor();
      assert.equal(await page.locator("dialog").count(), 0);
    }
    await field("No").fill("10");
    const held = await holdReply(page, /^QUERY /);
    await press(page, "Run");
    await press(page, "Delete all…");
    await page.getByText("The search is still running").waitFor();
    await held.release();
    await eventually(firstNumber, 10);
    await press(page, "Delete all…");
    await page.getByText("That is 51 items now.").waitFor();
    await press(page, "Cancel");
    await closed(page);

    await press(page, "Add filter");
    await field("Comparison").selectOption("between");
    await upTo().last().fill("5");
    await press(page, "Run");
    assert.match(await errorOf(field("Filter by attribute")), /Name the attribute/);
  });

  it("finds both the string and the number where no page has shown the type, and asks for the type of a range", async () => {
    const page = await showDay();
    await press(page, "Add filter");
    await field("Filter by attribute").fill("Zip");
    await page.getByRole("group", { name: "Filter" }).getByLabel("Value", { exact: true }).fill("10115");
    await press(page, "Run");
    await eventually(numbers, [117, 118]);
    await page.reload();
    await eventually(numbers, [117, 118]);
    await field("Comparison").selectOption("<>");
    await field("Descending").check();
    await press(page, "Run");
    await eventually(async () => (await numbers()).slice(0, 2), [119, 116]);
    await field("Comparison").selectOption(">");
    await press(page, "Run");
    assert.match(await errorOf(field("Type of the value")), /Choose the type of Zip/);
    await field("Type of the value").selectOption("S");
    await press(page, "Run");
    await eventually(numbers, [119]);
  });

  it("goes to the previous page after a reload", async () => {
    const page = await showDay();
    for (const first of [50, 100]) {
      await press(page, "Next");
      await eventually(firstNumber, first);
    }
    await page.reload();
    for (const first of [50, 0]) {
      await press(page, "Previous");
      await eventually(firstNumber, first);
    }
  });

  it("closes an open item with Back, and leaves no step behind when it is cancelled", async () => {
    const page = await showDay(), price = field("Value of Price"), openItem = () => page.getByRole("link", { name: 'Open "mon",3', exact: true }).click();
    await field('Select "mon",1').check();
    for (const open of [openItem, () => press(page, "New item")]) {
      await open();
      await field("Value of No").waitFor();
      await back();
      await closed(page);
    }
    await openItem();
    await price.fill("9");
    await answerOnLeaving(page, "dismiss", back);
    await eventually(() => page.url(), /item=/);
    await press(page, "Cancel");
    await closed(page);
    assert.ok(await field('Select "mon",1').isChecked()); // so the view was never drawn again

    await page.evaluate(() => history.forward());
    await price.waitFor();
    await page.reload();
    await price.waitFor();
    await back();
    await closed(page);
    await back();
    await page.getByRole("heading", { name: "Tables" }).waitFor();
  });

  it("checks the key type of a new index against the items, and leaves another's index alone", async () => {
    const { page, server } = at, indexes = async () => (await resultOf(server, "DESCRIBE Log")).indexes;
    await visit(page, "#/tables/Log");
    await press(page, "Add index");
    await field("Name").fill("ByPrice");
    await field("Partition key").fill("Price");
    await press(page, "Add");
    assert.match(await errorOf(field("Type of the partition key")), /^In 120 items, Price has another type than String/);
    await field("Type of the partition key").selectOption("N");
    await run(server, 'ALTER Log {"indexes":{"ByPrice":{"partition_key":"Other:S"}}}');
    await press(page, "Add");
    assert.match(await errorOf(field("Name")), /already has an index ByPrice/);

    await field("Name").fill("ByZip");
    await field("Partition key").fill("Zip");
    await press(page, "Add");
    await page.getByText("In 2 items, Zip has another type than Number.").waitFor();
    await field("Type Log to confirm").fill("Log");
    await press(page, "Add anyway");
    await closed(page);
    assert.deepEqual(Object.values(await indexes()).map((index) => index.partition_key), ["Other:S", "Zip:N"]);
    await press(page, "Settings");
    await page.getByText("never expires if the value is not a number, or is more than five years in the past").waitFor();
    await press(page, "Cancel");
  });
});
