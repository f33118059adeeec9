// SPDX-License-Identifier: MIT
// The functions of the npm package, with this build's program
import assert from "node:assert/strict";
import { spawn, spawnSync } from "node:child_process";
import { once } from "node:events";
import { createRequire } from "node:module";
import { resolve } from "node:path";
import { test } from "node:test";
import { DynamoDBClient } from "@aws-sdk/client-dynamodb";
import { makeTable } from "../lib/check.js";
import { folderWith, tablesOf, until } from "../lib/local.js";
import { BINARY } from "../lib/server.js";

const PACKAGE = resolve("packaging/npm/index.js");
const { start, reset, stop } = createRequire(import.meta.url)(PACKAGE);
const program = resolve(BINARY);
const STARTS = `require(${JSON.stringify(PACKAGE)}).start(${JSON.stringify({ program })}).then((server) => console.log(server.endpoint));`;

/** @param {string} endpoint */
const isGone = (endpoint) => fetch(endpoint).then(() => false, () => true);

test("starts servers on their own ports, and resets and stops each", async () => {
  const scripts = folderWith({ "kept.lua": 'return { table = "Kept", partition_key = "p:S" }' });
  const servers = [await start({ program }), await start({ program, scripts })];
  const clients = servers.map((server) => new DynamoDBClient(server.config));
  for (const client of clients) await makeTable(client, "Added");
  await reset();
  assert.deepEqual(await Promise.all(clients.map(tablesOf)), [["Added"], ["Kept"]]);
  await stop();
  assert.ok(await isGone(servers[1].endpoint));
  await servers[0].reset();
  assert.deepEqual(await tablesOf(clients[0]), []);
  await servers[0].stop();
  await assert.rejects(reset(), /no server is running/);
});

test("reports why a server does not start", async () => {
  await assert.rejects(start({ program, seed: "absent.json" }), /did not start \(78\):[^]*cannot read absent.json/);
  await assert.rejects(start({ program: `${program}.absent` }), /ENOENT/);
});

test("leaves no server behind a program that ends or is killed", async () => {
  const { status, stdout } = spawnSync(process.execPath, ["-e", STARTS], { encoding: "utf8", timeout: 120_000 });
  assert.equal(status, 0);
  await until(() => isGone(stdout.trim()));

  const child = spawn(process.execPath, ["-e", `${STARTS} process.stdin.resume();`]);
  const endpoint = (await once(child.stdout, "data")).toString().trim();
  assert.ok(!(await isGone(endpoint)));
  child.kill("SIGKILL");
  await until(() => isGone(endpoint));
});
