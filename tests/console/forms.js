// SPDX-License-Identifier: MIT
// Forms explain a mistake at its field, guess no type, and lose no edit. Every screen works again on a second visit.
import assert from "node:assert/strict";
import { it } from "node:test";
import { folderWith } from "../dynamo/lib/local.js";
import { startNode } from "../dynamo/lib/server.js";
import { cellsOf, closed, errorOf, eventually, inspect, press, resultOf, run, sharedPage, suite, visit } from "./browser.js";

const MODULE = `return { table = "Places", partition_key = "Id:N", recovery_days = 1, stream = "keys_only", indexes = { Words = { text = { "Note" } } },
  procedures = {
    tag = { args = { tags = "SS", sizes = { type = "NS", max = 3 } }, run = function() return "tagged" end },
    first = function(db) return { db:get("Places", { Id = 0 }) } end,
  },
}`;

suite("forms", () => {
  const at = sharedPage(async () => {
    const server = await startNode("--scripts", folderWith({ "places.lua": MODULE }));
    await run(server, 'CREATE Post {"partition_key":"Town:S","sort_key":"No:N"}');
    await run(server, `EVAL "for n = 1, 60 do db:put('Post', { Town = 't', No = n, Zip = n <= 55 and 10060 + n or '10115', Price = n == 1 and 0.75 or 0.25 }) end"`);
    await run(server, 'UPDATE Post {"Town":"t","No":2} SET Code = "12e4567", Gone = null, Bytes = {"$binary":"aGk="}');
    await run(server, 'PUT Places {"Id":0,"Note":"first"}');
    return server;
  }, { timezoneId: "Asia/Tokyo" });
  const field = (name) => at.page.getByLabel(name, { exact: true });
  const numbers = async () => (await cellsOf(at.page, "Items")).map((cells) => Number(cells[1]));

  it("compares with every type that a value can have, whatever the first page has shown", async () => {
    const { page } = at;
    await visit(page, "#/items/Post");
    await page.getByText(/^50 items/).waitFor();
    await press(page, "Add filter");
    async function filter(name, value) {
      await field("Filter by attribute").fill(name);
      await field("Value").fill(value);
      await press(page, "Run");
    }
    for (const [name, value] of [["Code", "12e4567"], ["Gone", "null"], ["Bytes", "aGk="], ["No", "2e0"], ["No", "+2."]]) {
      await filter("Zip", "10115");
      await eventually(numbers, [55, 56, 57, 58, 59, 60]);
      await filter(name, value);
      await eventually(numbers, [2]);
    }
    await field("Comparison").selectOption(">");
    await filter("Price", ".5");
    assert.match(await errorOf(field("Type of the value")), /Choose the type of Price/);
    await field("Type of the value").selectOption("N");
    await press(page, "Run");
    await eventually(numbers, [1]);
  });

  it("warns again if an edit during a conflict meets another's change", async () => {
    const { page, server } = at, keep = () => press(page, "Keep my edits on top of theirs");
    await run(server, 'PUT Places {"Id":1,"A":"old","B":"old"}');
    await visit(page, `#/items/Places?item=${encodeURIComponent('{"Id":1}')}`);
    await field("Value of A").fill("mine");
    await run(server, 'UPDATE Places {"Id":1} SET B = "theirs"');
    await press(page, "Save");
    await page.getByText("Somebody else has changed").waitFor();
    await field("Value of B").fill("later");
    await keep();
    await page.getByText("You have also changed B.").waitFor();
    assert.deepEqual(await cellsOf(page, "Changes of the stored item"), [["B", "old", "theirs", "later"]]);
    await keep();
    await press(page, "Save");
    await closed(page);
    assert.deepEqual(await resultOf(server, 'GET Places {"Id":1}'), { Id: 1, A: "mine", B: "later" });
  });

  /** Each step expects a message at a field, and then corrects that field. */
  async function correct(action, steps) {
    for (const [name, message, text] of steps) {
      await press(at.page.getByRole("dialog"), action);
      assert.match(await errorOf(field(name)), message);
      await field(name).fill(text);
    }
    await press(at.page.getByRole("dialog"), action);
    await closed(at.page);
  }

  it("says what a table, an index and an item lack", async () => {
    const { page } = at;
    await visit(page, "#/tables");
    await press(page, "Create table");
    await field("Days of recovery").fill("abc");
    await correct("Create", [["Name", /^Enter a name/, "Plain"], ["Partition key", /^Enter the name/, "Id"], ["Days of recovery", /^Enter a whole number/, ""]]);
    await press(page, "Add index");
    await field("The index stores").selectOption("list");
    await correct("Add", [["Name", /^Enter a name/, "ByKind"], ["Partition key", /^Enter the name/, "Kind"], ["Attributes", /^Name at least one/, "Size"]]);
    await visit(page, "#/items/Plain");
    await press(page, "New item");
    await page.getByRole("radio", { name: "JSON" }).check();
    await correct("Save", [["The item as JSON", /Id needs a value/, '{"Id": "a", "L": [{"$set": [ ]}]}'], ["The item as JSON", /set cannot be empty/, '{"Id": "a", "M": {"$map": {"$set": []}}}']]);
  });

  it("begins a call with sets that can be sent", async () => {
    await visit(at.page, "#/procedures/tag");
    await press(at.page, "Call");
    await at.page.getByText("tagged").waitFor();
  });

  it("keeps showing JSON while it follows a procedure", async () => {
    const { page, server } = at;
    await visit(page, "#/procedures/first");
    await press(page, "Follow");
    await page.getByRole("radio", { name: "JSON" }).check();
    await run(server, 'PUT Places {"Id":0,"Note":"second"}');
    await page.locator(".reply").getByText("second").waitFor();
    assert.ok(await page.getByRole("radio", { name: "JSON" }).isChecked());
  });

  it("refuses a time to restore in the zone in which it was entered", async () => {
    const { page } = at;
    await visit(page, "#/recovery/Places");
    await press(page, "Restore Places to a time");
    await field("Time, in your time zone").fill("2020-01-02T03:04");
    await press(page.getByRole("dialog"), "Restore");
    assert.match(await errorOf(field("Time, in your time zone")), /not to 2020-01-02 03:04:00\.000$/);
    await press(page, "Cancel");
  });

  for (const [kind, index] of Object.entries({ global: { partition_key: "Mail:S" }, local: { sort_key: "Mail:S" } }))
    it(`corrects the duplicates of a ${kind} index from their list`, async () => {
      const { page, server } = at, table = `Users-${kind}`, listed = async () => (await cellsOf(page, "Duplicates")).length;
      await run(server, `CREATE ${table} {"partition_key":"Org:N","sort_key":"No:N"}`);
      await run(server, `EVAL "for n = 1, 202 do db:put('${table}', { Org = 1, No = n, Mail = 'm' .. (n + 1) // 2 }) end"`);
      await run(server, `ALTER ${table} ${JSON.stringify({ indexes: { ByMail: { ...index, unique: true } } })}`);
      await visit(page, `#/tables/${table}`);
      await press(page, "101 shared values");
      await press(page, "More duplicates");
      await eventually(listed, 202);
      await run(server, `EVAL "for n = 4, 202, 2 do db:delete('${table}', { Org = 1, No = n }) end"`);
      await page.reload();
      await eventually(listed, 2);
      if (kind === "global") await inspect(page, "duplicates");
      await page.getByRole("link", { name: '{"Org":1,"No":2}' }).click();
      await field("Value of Mail").fill("own");
      await press(page, "Save");
      await eventually(async () => [(await cellsOf(page, "Indexes"))[0][7], await listed()], ["active", 0]);
    });

  it("shows every screen again, also through Back", async () => {
    const { page } = at, screens = Object.entries({
      tables: "Create table", "tables/Places": "Add index", "items/Places": "Search the text", workbench: "History", "procedures/tag": "Arguments as JSON",
      "live/Places": "Waiting for writes", "live?tab=jobs": "There are no jobs", "live?tab=schedule": "There are no scheduled calls",
      health: "Running for", recovery: "Earliest time",
    });
    const shows = async (text) => {
      await page.getByText(text, { exact: true }).waitFor();
      assert.deepEqual(await page.locator(".notice.bad").allTextContents(), []);
    };
    for (const [address, text] of [...screens, ...screens]) await visit(page, `#/${address}`).then(() => shows(text));
    for (const [, text] of screens.toReversed().slice(1)) await page.goBack().then(() => shows(text));
  });
});
