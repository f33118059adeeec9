// SPDX-License-Identifier: MIT
// How the workbench cuts, checks and completes its text, and what the browser keeps of it. Most of these tests share one page.
import assert from "node:assert/strict";
import { it } from "node:test";
import { secretOf } from "../dynamo/lib/keys.js";
import { startNode } from "../dynamo/lib/server.js";
import { cellsOf, editorText, eventually, onceFor, open, press, resultOf, run, runInWorkbench, sharedPage, signIn, suite, visit } from "./browser.js";

suite("statements", () => {
  const at = sharedPage(async () => {
    const server = await startNode("--access-keys", `root:${secretOf("root")}`, "--partitions", "1");
    await run(server, 'CREATE Notes {"partition_key":"id:N"}', "root");
    await run(server, 'PUT Notes {"id":5,"name":"five","n":1}', "root");
    return server;
  }, { key: "root", expected: /status of 400/ });
  const stored = (id) => resultOf(at.server, `GET Notes {"id":${id}}`, "root");
  const show = async (language) => (await visit(at.page, `#/workbench/${language}`), at.page);

  it("sends nothing if a line has no verb, and takes evenly indented lines as requests", async () => {
    const page = await show("line");
    await runInWorkbench(page, 'DEL Notes {"id":5}\nIF n = 99');
    await page.getByText("Nothing was sent. There is no verb IF.").waitFor();
    assert.equal((await stored(5)).n, 1);
    await runInWorkbench(page, '  PUT Notes {\n    "id":6\n  }\n  DEL Notes {"id":5}\n    IF n = 99');
    await page.getByText("ConditionalCheckFailedException").waitFor();
    assert.deepEqual(await stored(6), { id: 6 });
  });

  it("marks the line of a mistake in a statement of several lines, or all of them if the server names no place", async () => {
    const marked = () => at.page.locator(".failed-line .CodeMirror-linenumber").allTextContents();
    for (const [language, text, lines] of [
      ["line", 'PING\nPUT Notes {\n  "é": "üüüüüüüüüü",\n  # a comment\n  "a" 1,\n  "id": 1\n}', [5]],
      ["line", "SCAN Notes\n  FILTER a = 1\n  AND b = = 2\n  LIMIT 1", [3]],
      ["line", 'SCAN Notes\n  FILTER a = 1\n  AND b = {"a" 1}\n  LIMIT 1', [3]],
      ["line", "SCAN Notes\n  LIMIT 1\n  CONSISTANT", [3]],
      ["line", "SCAN Notes\n  FILTER a = :x\n  LIMIT 1", [2]],
      ["line", 'PUT Notes\n  {"id": "text"}', [1, 2]],
      ["partiql", "\nSELECT *\nFROM Notes\nWHERE foo(id)", [4]],
      ["partiql", "SELECT *\nFORM Notes", [1, 2]],
    ]) {
      await runInWorkbench(await show(language), text);
      await eventually(marked, lines.map(String));
    }
  });

  it("knows PartiQL's comments, reads on until an item matches, and trusts only Perilune's answers", async () => {
    await run(at.server, 'CREATE Wide {"partition_key":"p:N","sort_key":"s:N"}', "root");
    for (let s = 0; s < 6; s++) await run(at.server, `PUT Wide {"p":1,"s":${s},"n":${s},"text":"${"x".repeat(390_000)}"}`, "root");
    const page = await show("partiql");
    await runInWorkbench(page, "/* don't;\n */ UPDATE/**/Notes SET t = 'a--b\n/*c*/' WHERE id = 5; SELECT s FROM Wide WHERE n = 5; SELECT s FROM Wide WHERE n = 9");
    await page.getByText("No item matches.").waitFor();
    assert.deepEqual([await cellsOf(page, "Rows"), (await stored(5)).t], [[["5"]], "a--b\n/*c*/"]);
    await onceFor(page, /SELECT \* FROM Notes/, (route) => route.fulfill({ body: "{}" }));
    await runInWorkbench(page, "SELECT * FROM Notes");
    await page.getByText("This answer is not from Perilune").waitFor();
  });

  it("completes Lua with Tab, and begins a new line with Enter", async () => {
    const page = await show("lua");
    await runInWorkbench(page, "");
    for (const [typed, key] of [["-- Notes\nlocal na", "Enter"], ["return item.na", "Tab"]]) {
      await page.keyboard.insertText(typed);
      await page.getByRole("listbox").getByText("name", { exact: true }).waitFor();
      await page.keyboard.press(key);
    }
    assert.equal(await editorText(page), "-- Notes\nlocal na\nreturn item.name");
  });

  it("forgets the history and the drafts at sign-out", async () => {
    const page = await show("line"), kept = () => page.evaluate(() => JSON.stringify([localStorage, sessionStorage]).match(/private/g)?.length);
    await runInWorkbench(page, 'PUT Notes {"id":7,"t":"private"}');
    await eventually(kept, 2);
    await press(page, "Sign out");
    assert.equal(await kept(), undefined);
  });

  it("works in a browser that blocks site data", async (t) => {
    const page = await open(t, at.server, "#/workbench");
    await page.addInitScript(() => ["localStorage", "sessionStorage"].forEach((name) =>
      Object.defineProperty(window, name, { get() { throw new DOMException("blocked", "SecurityError"); } })));
    await page.reload();
    await signIn(page, "root");
    await page.getByLabel("Theme").selectOption("dark");
    await runInWorkbench(page, "QUERY Notes WHERE id = 5 SELECT name");
    await eventually(() => cellsOf(page, "Rows"), [["five"]]);
  });
});
