// SPDX-License-Identifier: MIT
// The console under a path prefix, behind a proxy's login or TLS, and behind a load balancer.
import assert from "node:assert/strict";
import { it } from "node:test";
import { ask } from "../dynamo/lib/check.js";
import { makeFolder } from "../dynamo/lib/keys.js";
import { startFollower, startNode } from "../dynamo/lib/server.js";
import { cellsOf, eventually, inspect, open, press, resultOf, run, runInWorkbench, serve, suite, visit } from "./browser.js";
import { LOGIN, startNginx } from "./nginx.js";

const LONG = { skip: Boolean(process.env.PL_QUICK) };

suite("behind nginx", () => {
  // With keys and TLS, the console may be opened under a name that is not loopback's.
  for (const [key, hasTls, host] of [[undefined], ["root"], ["root", true, "foreign.test"]]) {
    it(`works under a prefix and a login, ${key ? "with" : "without"} keys${hasTls ? ", over TLS" : ""}`, LONG, async (t) => {
      const folder = makeFolder({}), server = await serve(startNode(...(key ? folder.flags : [])));
      t.after(() => folder.remove());
      await run(server, 'CREATE Products {"partition_key":"Id:S"}', key);
      await run(server, 'PUT Products {"Id":"mug","Stock":12}', key);
      const proxy = await serve(startNginx([server], { asksLogin: true, hasTls }));
      const page = await open(t, proxy, "#/workbench/partiql", { key, host, httpCredentials: LOGIN, ignoreHTTPSErrors: true });
      const base = proxy.endpoint.replace("127.0.0.1", host ?? "127.0.0.1");
      await runInWorkbench(page, "UPDATE Products SET Stock = 77 WHERE Id = 'mug'; SELECT * FROM Products");
      await eventually(() => cellsOf(page, "Rows"), [["mug", "77"]]);

      await visit(page, "#/items/Products");
      await page.getByRole("link", { name: 'Open "mug"' }).click();
      await page.getByLabel("Value of Stock").fill("78");
      await press(page, "Save");
      await eventually(() => cellsOf(page, "Items"), [["mug", "78"]]);
      assert.equal((await resultOf(server, 'GET Products {"Id":"mug"}', key)).Stock, 78);
      await press(page, "Copy as…");
      await page.getByRole("radio", { name: "AWS CLI" }).check();
      await page.getByText(`--endpoint-url ${base}/ `).waitFor();
      assert.equal((await page.goto(`${base}/console`)).url(), `${base}/console/`);
    });
  }

  it("plots one node at a time behind a load balancer", LONG, async (t) => {
    const { nodes } = await serve(startFollower([])), page = await open(t, await serve(startNginx(nodes)), "#/health");
    const points = () => page.evaluate(async () => (await import("./lib/metrics.js")).samples.points);
    for (const [node, role] of [["n1", "leader"], ["n2", "follower"]]) {
      await page.getByLabel("Plots of the node").selectOption(node);
      await page.getByRole("heading", { name: `This node, ${node}` }).waitFor();
      // Only n1 gets calls of DynamoDB's API.
      await eventually(async () => (await ask(nodes[0].client, "ListTables"), (await points()).filter(({ measuredMs }) => measuredMs > 0).length >= 2), true);
      const all = await points();
      assert.deepEqual(all.filter(({ state }) => (state.role === "leader") !== (role === "leader")), []);
      assert.equal(all.some(({ counts }) => counts.http > 0), node === "n1");
      assert.equal(await page.locator(".badges", { hasText: "this node" }).locator("b").innerText(), node);
    }
    await inspect(page, "health-balanced");
  });
});
