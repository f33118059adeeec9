// SPDX-License-Identifier: MIT
// Starts the servers of python_client.py, and runs it.
import assert from "node:assert/strict";
import { it } from "node:test";
import { freePort } from "../../../bench/support/nodes.mjs";
import { execute, PYTHON, PYTHON_ENV, security } from "../lib/packages.js";
import { startNode } from "../lib/server.js";
import { scripts, startStage } from "./stage.js";

it("the Python client passes its tests without a warning", async (t) => {
  const { server, proxy, stop } = await startStage(), { ca, flags } = await security(), secure = await startNode("--scripts", scripts, ...flags);
  t.after(() => Promise.all([stop(), secure.stop()]));
  const env = { ...PYTHON_ENV, SERVER: server.endpoint, STAGE: proxy, SECURE: secure.endpoint, CA: ca, CLOSED: `http://127.0.0.1:${await freePort()}` };
  assert.match(await execute([PYTHON, "-W", "ignore::DeprecationWarning", "tests/dynamo/packages/python_client.py"], { env }), /^\.+\n-+\nRan .*\n\nOK\n$/);
});
