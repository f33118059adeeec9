// SPDX-License-Identifier: MIT
// The route for the console's calls of DynamoDB's API, without a browser.
import assert from "node:assert/strict";
import { test } from "node:test";
import { send, sign } from "../lib/console.js";
import { makeFolder } from "../lib/keys.js";
import { startNode } from "../lib/server.js";

test("/console/api needs the console's origin, a signature and the key's permission", async (t) => {
  const folder = makeFolder({ reader: "read=Mine*" }), server = await startNode(...folder.flags, "--http-origins", "*");
  t.after(() => server.stop().finally(folder.remove));
  async function execute(Statement, key, more) {
    const body = JSON.stringify({ Statement }), signed = sign(new URL(server.endpoint).host, "/", body, key);
    const headers = {
      ...signed, "authorization": "Basic YTpi", "x-perilune-authorization": signed.authorization,
      "content-type": "application/x-amz-json-1.0", "x-amz-target": "DynamoDB_20120810.ExecuteStatement", ...more,
    };
    return (await send(server, "/console/api", body, { headers })).body;
  }
  const insert = "INSERT INTO MineLua VALUE {'p': 'a'}";
  assert.match(await execute(insert, { id: "reader" }), /AccessDenied/);
  assert.match(await execute(insert, { id: "root", secret: "wrong" }), /InvalidSignature/);
  assert.match(await execute(insert, { id: "root" }, { "authorization": null, "x-perilune-authorization": null }), /MissingAuthenticationToken/);
  for (const origin of [null, "http://localhost:1"]) assert.match(await execute(insert, { id: "root" }, { origin }), /Only the console's own page/);
  assert.deepEqual(JSON.parse(await execute("SELECT * FROM MineLua", { id: "reader" })).Items, []);
});
