// SPDX-License-Identifier: MIT
// The view of tables, and the frame around all views.
import assert from "node:assert/strict";
import { after, before, it } from "node:test";
import { fileURLToPath } from "node:url";
import { startNode, startServer } from "../dynamo/lib/server.js";
import { HOSTILE, cellsOf, errorOf, eventually, inspect, open, press, resultOf, run, serve, suite, visit } from "./browser.js";

const CHAT = fileURLToPath(new URL("../../examples/chat", import.meta.url));

suite("tables", () => {
  let server;
  before(async () => (server = await startServer("--scripts", CHAT)));
  after(() => server?.stop());

  it("opens on the list, and marks a module's table", async (t) => {
    await run(server, `CREATE Odd ${JSON.stringify({ partition_key: `${HOSTILE}:S`, ttl: `${HOSTILE}2`, recovery_days: 3 })}`);
    await run(server, 'PUT Users {"UserID":"ada","Name":"Ada"}');
    const page = await open(t, server);
    await eventually(async () => (await cellsOf(page, "Tables")).slice(1), [
      ["Messages", "ChatID S", "MsgID S", "2", "0", "0 B", "modulestreamexpiry", "Items"],
      ["Odd", `${HOSTILE} S`, "", "", "0", "0 B", "expiryrecovery", "Items"],
      ["Users", "UserID S", "", "", "1", "16 B", "module", "Items"],
    ]);
    await inspect(page, "tables");
    await page.getByRole("link", { name: "Odd", exact: true }).click();
    await page.getByText(`${HOSTILE}2`).waitFor();
    await visit(page, "#/tables/Messages");
    await eventually(async () => (await cellsOf(page, "Indexes")).map((cells) => cells.slice(0, 5)),
      [["ByLikes", "local", "ChatID S", "Likes N", "keys only"], ["ByUser", "global", "UserID S", "ChatID S", "a Lua function's result"]]);
    await page.getByRole("button", { name: "Drop" }).focus();
    assert.match(await page.getByRole("tooltip").innerText(), /messages\.lua defines this table/);
    await inspect(page, "table");
    await visit(page, `#/tables/${encodeURIComponent(HOSTILE)}`);
    await page.getByText(`No table or index can have the name ${HOSTILE}`).waitFor();
    await visit(page, "#/tables/Nothing");
    await page.getByText("ResourceNotFoundException").waitFor();
  });

  it("loads only what the first view needs, and finds no file through another", async (t) => {
    const page = await open(t, server, "#/nothing");
    await page.addInitScript(() => {
      const { fetch } = window, sent = [];
      window.fetch = (url, options) => (sent.push(options.body ?? "start"), fetch(url, options));
      new MutationObserver((_, observer) => {
        if (!document.querySelector("main tbody tr")) return;
        observer.disconnect();
        const files = performance.getEntriesByType("resource").map(({ name }) => name).filter((name) => /\.(js|css)$/.test(name));
        const named = [...document.head.querySelectorAll("link, script")].map((element) => element.href ?? element.src);
        window.firstView = { sent: [...sent], files: files.length, unnamed: files.filter((file) => !named.includes(file)) };
      }).observe(document, { childList: true, subtree: true });
    });
    await page.goto(page.url().replace(/#.*/, ""));
    const { sent, files, unnamed } = await (await page.waitForFunction(() => window.firstView)).jsonValue();
    assert.deepEqual({ sent: [...new Set(sent)], unnamed }, { sent: ["start", "TABLES"], unnamed: [] });
    assert.ok(files <= 11, `${files} files`);
  });

  it("adds a unique index, and lists its duplicates", async (t) => {
    await run(server, 'CREATE Members {"partition_key":"Id:N"}');
    for (const [id, mail] of [[1, "a"], [2, "a"], [3, "b"]]) await run(server, `PUT Members {"Id":${id},"Mail":"${mail}"}`);
    const page = await open(t, server), dialog = page.getByRole("dialog");
    await visit(page, "#/tables/Members");
    await press(page, "Add index");
    await dialog.getByLabel("Name", { exact: true }).fill("ByMail");
    await dialog.getByLabel("Partition key", { exact: true }).fill("Mail");
    await dialog.getByLabel("Unique").check();
    await press(dialog, "Add");
    await eventually(async () => (await cellsOf(page, "Indexes")).map((cells) => cells[1]), ["global, unique"]);
    await press(page, "1 shared value");
    await eventually(() => cellsOf(page, "Duplicates"), [1, 2].map((id) => ['{"Mail":"a"}', `{"Id":${id}}`]));
    await run(server, "DROP Members");
  });

  it("creates a table by keyboard, adds an index, and drops it only by name", async (t) => {
    const page = await open(t, server), dialog = page.getByRole("dialog"), name = dialog.getByLabel("Name", { exact: true });
    await page.getByRole("button", { name: "Create table" }).press("Enter");
    await dialog.waitFor();
    for (const keys of ["a", "Tab", "I", "d", "Tab", "N", "Tab", "Enter"]) await page.keyboard.press(keys);
    assert.match(await errorOf(name), /3/);
    await inspect(page, "create-table");
    await name.fill("Carts");
    await name.press("Enter");
    await page.getByRole("heading", { name: "Carts" }).waitFor();
    assert.equal((await resultOf(server, "DESCRIBE Carts")).partition_key, "Id:N");

    await run(server, 'PUT Carts {"Id":1,"Owner":"ada"}');
    await press(page, "Add index");
    await name.fill("ByOwner");
    await dialog.getByLabel("Partition key", { exact: true }).fill("Owner");
    await press(dialog, "Add");
    await eventually(async () => (await cellsOf(page, "Indexes")).map((cells) => [cells[0], cells[5], cells[7]]), [["ByOwner", "1", "active"]]);

    await press(page, "Settings");
    await dialog.getByLabel("Days of recovery").fill("99");
    await press(dialog, "Save");
    assert.match(await errorOf(dialog.getByLabel("Days of recovery")), /35/);
    await dialog.getByLabel("Days of recovery").fill("2");
    await press(dialog, "Save");
    await page.getByRole("link", { name: "2 days" }).waitFor();

    await press(page, "Drop");
    const typed = dialog.getByLabel("Type Carts to confirm");
    await typed.fill("carts");
    await typed.press("Enter");
    assert.equal(await errorOf(typed), "This is not Carts.");
    await run(server, "DESCRIBE Carts");
    await typed.fill("Carts");
    await typed.press("Enter");
    await page.getByRole("heading", { name: "Tables" }).waitFor();
    assert.doesNotMatch((await run(server, "TABLES")).join(), /Carts/);
  });

  it("shows a lost connection, comes back by itself, and keeps the theme", async (t) => {
    const alone = await serve(startNode());
    const page = await open(t, alone, "", { expected: /ERR_INTERNET_DISCONNECTED/ });
    await page.getByText("There are no tables yet").waitFor();
    await page.context().setOffline(true);
    await visit(page, "#/tables?again");
    await page.getByText("The connection to the server is lost").waitFor();
    await page.getByRole("button", { name: "Try again" }).waitFor();
    await inspect(page, "lost");
    await run(alone, 'CREATE Later {"partition_key":"Id:S"}');
    await page.context().setOffline(false);
    await page.getByRole("link", { name: "Later", exact: true }).waitFor();
    assert.equal(await page.getByText("The connection to the server is lost").count(), 0);

    const background = () => page.locator("body").evaluate((body) => getComputedStyle(body).backgroundColor), light = await background();
    await page.getByLabel("Theme").selectOption("dark");
    await page.reload();
    await page.getByRole("link", { name: "Later", exact: true }).waitFor();
    assert.notEqual(await background(), light);
  });
});
