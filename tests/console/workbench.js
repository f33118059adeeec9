// SPDX-License-Identifier: MIT
// The workbench, in each of its languages.
import assert from "node:assert/strict";
import { after, before, it } from "node:test";
import { startServer } from "../dynamo/lib/server.js";
import { HOSTILE, cellsOf, editorText, eventually, inspect, open, press, run, runInWorkbench, suite, visit } from "./browser.js";

const DIGITS = "98765432109876543210987654321098765432";

suite("the workbench", () => {
  let server;
  before(async () => {
    server = await startServer();
    await run(server, 'CREATE Books {"partition_key":"Shelf:S","sort_key":"No:N"}');
    for (const No of [1, 2, 3]) await run(server, `PUT Books {"Shelf":"a","No":${No},"Title":${JSON.stringify(HOSTILE)},"Weight":${DIGITS}}`);
  });
  after(() => server?.stop());

  it("runs lines until one fails, completes them, and keeps a history", async (t) => {
    const page = await open(t, server, "#/workbench"), hints = page.getByRole("listbox");
    await runInWorkbench(page, '# A comment\nQUERY Books WHERE Shelf = "a"\n  LIMIT 2 CONSISTENT\nGET Books {"Shelf":1}\nDEL Books {"Shelf":"a","No":1}');
    await page.getByText("The statements after this one were not run").waitFor();
    assert.deepEqual(await cellsOf(page, "Rows"), [["a", "1", HOSTILE, DIGITS], ["a", "2", HOSTILE, DIGITS]]);
    assert.match(await page.locator(".failed-line").innerText(), /GET Books/);
    assert.equal(await page.locator(".CodeMirror .cm-keyword").first().innerText(), "QUERY");
    await inspect(page, "workbench");
    await press(page, "Next page");
    await eventually(() => cellsOf(page, "Rows"), [["a", "3", HOSTILE, DIGITS]]);

    for (const drop of ["DROP Books", "REGION REMOVE Books eu FORCE DROP"]) {
      await runInWorkbench(page, drop);
      await page.getByLabel("Type Books to confirm").press("Escape");
      await page.locator(".reply", { hasText: drop }).getByText("This request was not sent").waitFor();
    }

    await page.locator(".CodeMirror").evaluate((element) => (element.CodeMirror.setValue(""), element.CodeMirror.focus()));
    for (const [typed, completed] of [["sc", "SCAN"], [" bo", "Books"], [" FIL", "FILTER"], [" Wei", "Weight"]]) {
      await page.keyboard.insertText(typed);
      await hints.getByText(completed, { exact: true }).waitFor();
      await page.keyboard.press("Enter");
    }
    assert.equal(await editorText(page), "SCAN Books FILTER Weight");
    await page.keyboard.press("Tab");
    assert.equal(await page.locator(":focus").innerText(), "Run");

    await page.reload();
    await page.getByRole("button", { name: /A comment/ }).click();
    assert.match(await editorText(page), /^# A comment\nQUERY/);
  });

  it("runs PartiQL", async (t) => {
    const page = await open(t, server, "#/workbench/partiql", { expected: /status of 400/ });
    await runInWorkbench(page, `INSERT INTO Books VALUE {'Shelf': 'b;--', 'No': ${DIGITS}}; -- it's a comment\nSELECT "No" FROM Books WHERE Shelf = 'a' AND "No" = 2;\n\nSELEC`);
    await page.getByText("ValidationException").waitFor();
    assert.deepEqual(await cellsOf(page, "Rows"), [["2"]]);
    assert.match(await page.locator(".failed-line").innerText(), /SELEC$/);
    assert.match((await run(server, 'QUERY Books WHERE Shelf = "b;--" CONSISTENT'))[0], new RegExp(DIGITS));
  });

  it("runs Lua, points at the line of an error, and never runs what an address brings", async (t) => {
    const page = await open(t, server, "#/workbench/lua");
    await page.getByRole("textbox", { name: "Lua" }).press("Control+Enter"); // the example
    await page.locator(".reply pre", { hasText: '"a"' }).waitFor();
    await runInWorkbench(page, `print [[${HOSTILE}]]\n\nerror [[${HOSTILE}]]\nreturn 1`);
    assert.equal(await page.locator(".failed-line .line-error").innerText(), HOSTILE);
    assert.match(await page.locator(".failed-line").innerText(), /^3\s+error /);
    assert.equal(await page.locator(".printed").innerText(), HOSTILE);
    await inspect(page, "lua");

    const text = 'db:delete("Books", { Shelf = "a", No = 1 })';
    await visit(page, `#/workbench/lua?${new URLSearchParams({ text })}`);
    await eventually(() => editorText(page), text);
    await runInWorkbench(page, 'return db:query_page("Books", { Shelf = "a" }).items');
    await eventually(async () => (await cellsOf(page, "Rows")).map(([, number]) => number), ["1", "2", "3"]);
  });
});
