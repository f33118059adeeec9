// SPDX-License-Identifier: MIT
// Keys, the pairs of `perilune local`, and pages of other origins.
import assert from "node:assert/strict";
import { once } from "node:events";
import { createServer } from "node:http";
import { after, before, it } from "node:test";
import { sign } from "../dynamo/lib/console.js";
import { makeFolder, secretOf } from "../dynamo/lib/keys.js";
import { startLocal } from "../dynamo/lib/local.js";
import { BINARY, run as runProgram, startNode, startSpare } from "../dynamo/lib/server.js";
import { LOST_REPLY, cellsOf, errorOf, eventually, inspect, loseReply, open, press, resultOf, run, runInWorkbench, serve, signIn, suite, visit } from "./browser.js";

/** The reason for which a button is disabled. */
async function denialOf(page, name) {
  const button = page.getByRole("button", { name, exact: true });
  assert.ok(await button.isDisabled(), name);
  await button.focus();
  return page.locator(`#${await button.getAttribute("aria-describedby")}:visible`).innerText();
}

const namesOf = async (page) => (await cellsOf(page, "Tables")).map(([name]) => name);

suite("access", () => {
  let folder;
  before(() => (folder = makeFolder({ reader: "read=Mine*", clerk: "read=Mine* call=MineProc" })));
  after(() => folder.remove());

  it("lets a key with few permissions search, see duplicates and repeat a call, and offers it no more", async (t) => {
    const server = await serve(startNode(...folder.flags));
    await run(server, 'CREATE MineNotes {"partition_key":"p:N","indexes":{"Words":{"text":["Body"]}}}', "root");
    for (const p of [1, 2]) await run(server, `PUT MineNotes {"p":${p},"Body":"jam"}`, "root");
    await run(server, 'ALTER MineNotes {"indexes":{"ByBody":{"partition_key":"Body:S","unique":true}}}', "root");
    const page = await open(t, server, "#/items/MineNotes?index=Words&text=jam", { key: "clerk", expected: LOST_REPLY });
    await page.getByText("2 hits").waitFor();
    assert.equal(await page.getByRole("button", { name: /^Delete/ }).count(), 0);
    await visit(page, "#/tables/MineNotes?duplicates=ByBody");
    await page.getByRole("link", { name: '{"p":2}' }).click();
    assert.match(await denialOf(page, "Save"), /write=MineNotes/);

    await visit(page, "#/procedures/MineProc");
    await loseReply(page, /^CALL /);
    await press(page, "Call");
    await page.getByText("it will not run twice").waitFor();
    await page.reload();
    await signIn(page, "clerk");
    await press(page, "Call");
    await page.locator(".reply").getByText(/^OK/).waitFor();
    assert.equal((await resultOf(server, 'GET MineLua {"p":"calls"}', "root")).n, 1);
  });

  for (const [where, start] of Object.entries({ "one server": (flags) => startNode(...flags), "a node of a ring that holds no data": startSpare })) {
    it(`works with a full key, and disables what a read-only key may not do, at ${where}`, async (t) => {
      const server = await serve(start(folder.flags)), page = await open(t, server), sent = [];
      page.on("request", (request) => sent.push(request.url(), request.headers(), request.postData()));
      await run(server, 'CREATE Other {"partition_key":"p:S"}', "root");
      await signIn(page, "root", "wrong");
      assert.match(await errorOf(page.getByLabel("Secret")), /^This is not the secret/);
      await signIn(page, "nobody");
      assert.match(await errorOf(page.getByLabel("Access key ID")), /no access key with this ID/);
      if (start !== startSpare) await inspect(page, "sign-in");
      await signIn(page, "root", `${secretOf("root")} `);
      await press(page, "Create table");
      await page.getByLabel("Name", { exact: true }).fill("Mine");
      await page.getByLabel("Partition key", { exact: true }).fill("p");
      await press(page, "Create");
      await press(page, "Browse items");
      await press(page, "New item");
      await page.getByLabel("Value of p").fill("one");
      await press(page, "Save");
      await page.getByRole("link", { name: 'Open "one"' }).waitFor();
      await visit(page, "#/workbench/lua");
      await runInWorkbench(page, 'return db:update("Mine", { p = "one" }, "ADD n 41", { returns = "ALL_NEW" }).n + 1');
      await page.locator(".reply pre", { hasText: "42" }).waitFor();

      await eventually(async () => (await run(server, 'GET Mine {"p":"one"}', "reader")).join(), /41/); // for the eventual reads below
      await press(page, "Sign out");
      await signIn(page, "reader");
      assert.match(await denialOf(page, "Run"), /reader lacks the permission admin=\*/);
      assert.equal(await page.getByRole("button", { name: /db:update/ }).count(), 0); // in the other key's history
      await visit(page, "#/workbench/partiql");
      await page.getByRole("textbox", { name: "PartiQL" }).press("Control+Enter");
      await eventually(async () => (await cellsOf(page, "Rows")).map((cells) => cells.join()), ["one,41"]);
      await visit(page, "#/tables");
      await eventually(() => namesOf(page), ["Mine", "MineLua"]);
      assert.match(await denialOf(page, "Create table"), /admin=\*/);
      await visit(page, "#/tables/Mine");
      for (const name of ["Settings", "Drop", "Add index"]) assert.match(await denialOf(page, name), /admin=Mine/);
      await press(page, "Browse items");
      assert.match(await denialOf(page, "New item"), /write=Mine/);
      await page.getByRole("link", { name: 'Open "one"' }).click();
      assert.ok(!(await page.getByLabel("Value of n").isEditable()));
      for (const name of ["Delete", "Save"]) assert.match(await denialOf(page, name), /write=Mine/);
      if (start !== startSpare) await inspect(page, "read-only");

      const kept = await page.evaluate(() => JSON.stringify([localStorage, sessionStorage, document.cookie, location.href]));
      assert.match(JSON.stringify(sent), /Credential=reader/);
      for (const id of ["root", "reader"]) assert.ok(!(JSON.stringify(sent) + kept).includes(secretOf(id)));
    });
  }

  it("keeps unsaved edits on the screen when the server stops accepting the key", async (t) => {
    const server = await serve(startNode(...folder.flags)), page = await open(t, server, "#/items/MineLua", { key: "root" });
    await press(page, "New item");
    await page.getByLabel("Value of p").fill("unsaved");
    await page.route("**/lines", (route) => route.fulfill({ body: "ERR UnrecognizedClientException The key is unknown.\n" }));
    await press(page, "Save");
    await page.getByRole("dialog").getByText("The server has no access key with this ID.").waitFor();
    assert.equal(await page.getByLabel("Value of p").inputValue(), "unsaved");
    await press(page, "Cancel");
    await page.getByRole("heading", { name: "Sign in" }).waitFor();
  });

  it("stops following while the server is down, and asks for a secret when it is back with keys", async (t) => {
    const first = await startNode(), page = await open(t, first, "", { expected: /ERR_CONNECTION|ERR_EMPTY_RESPONSE|status of 503/ });
    await run(first, 'CREATE Feed {"partition_key":"p:S","stream":"keys_only"}');
    await visit(page, "#/live/Feed");
    await page.getByText("following", { exact: true }).waitFor();
    await first.stop();
    await page.getByText("interrupted", { exact: true }).waitFor();
    await serve(runProgram(BINARY, ["serve", "--in-memory", "--listen", "127.0.0.1:0", "--http", new URL(first.endpoint).host, ...folder.flags]));
    await page.getByText("The server now needs an access key.").waitFor();
    await signIn(page, "root");
    await page.getByRole("link", { name: "MineLua" }).waitFor();
  });

  it("lets you choose a pair in perilune local", async (t) => {
    const server = await serve(startLocal("-inMemory"));
    const page = await open(t, server);
    await page.getByText("A pair appears here").waitFor();
    for (const id of ["ada", "bob"]) await run(server, `CREATE Of-${id} {"partition_key":"p:S"}`, id);
    await page.getByRole("button", { name: "ada · us-east-1" }).waitFor();
    await inspect(page, "pairs");
    await press(page, "bob · us-east-1");
    await eventually(() => namesOf(page), ["Of-bob"]);
    await page.reload();
    await eventually(() => namesOf(page), ["Of-bob"]);
    await press(page, "Change");
    await page.getByLabel("Access key ID").fill("bob");
    await page.getByLabel("Region").fill("eu-west-1");
    await press(page, "Open");
    await page.getByText("There are no tables yet").waitFor();
  });

  it("says why it cannot be used under another name, and is closed to pages of another origin", async (t) => {
    const server = await serve(startNode("--http-origins", "*"));
    const site = createServer((_, response) => response.writeHead(200, { "content-type": "text/html" }).end(`
      <iframe src="${server.endpoint}/console/"></iframe>
      <form method="post" enctype="text/plain" action="${server.endpoint}/console/lines">
        <input name='CREATE Planted {"partition_key":"a' value='b:S"}'><button>Send</button>
        <button formaction="${server.endpoint}/console/api">Call</button></form>`));
    await once(site.listen(0, "127.0.0.1").unref(), "listening");
    t.after(() => (site.close(), site.closeAllConnections()));
    const page = await open(t, server, "", { host: "foreign.test", expected: /^asked http:..(127\.0\.0\.1|foreign\.test):|status of 40[34]|frame-ancestors|chrome-error|console.api/ });
    await page.getByText(/--http-origins http:\/\/foreign\.test/).waitFor();

    // This page is on loopback, so the browser lets its requests through, and DynamoDB's API would serve it.
    await Promise.all([page.waitForEvent("console", (message) => /frame-ancestors/.test(message.text())), page.goto(`http://127.0.0.1:${site.address().port}/`)]);
    const create = (path, TableName) => {
      const body = JSON.stringify({
        TableName, BillingMode: "PAY_PER_REQUEST", KeySchema: [{ AttributeName: "p", KeyType: "HASH" }], AttributeDefinitions: [{ AttributeName: "p", AttributeType: "S" }],
      });
      const headers = {
        ...sign(new URL(server.endpoint).host, "/", body, { id: "any" }), "content-type": "application/x-amz-json-1.0", "x-amz-target": "DynamoDB_20120810.CreateTable",
      };
      return page.evaluate(([url, options]) => fetch(url, options).then(({ status }) => status, () => "blocked"), [server.endpoint + path, { method: "POST", body, headers }]);
    };
    assert.deepEqual([await create("/", "Allowed"), await create("/console/api", "Planted")], [200, "blocked"]);
    await run(server, "DROP Allowed");
    // A form needs no preflight, so the server itself must refuse it.
    await press(page, "Call");
    await page.getByText(/^ERR AccessDeniedException Only the console's own page/).waitFor();
    await page.goto(`http://127.0.0.1:${site.address().port}/`);
    await press(page, "Send");
    await page.getByText(/^ERR AccessDeniedException Only the console's own page/).waitFor();
    assert.deepEqual(await run(server, "TABLES"), ['END {"count":0}']);
  });
});
