// SPDX-License-Identifier: MIT
// DAX's errors have no field for a refusal's code and data.
import assert from "node:assert/strict";
import { it } from "node:test";
import { folderWith } from "../lib/local.js";
import { CLIENTS, openDax, startDax } from "./clients.js";

const MODULE = `return { table = "Rooms", partition_key = "p:S",
  before_write = function() perilune.refuse { code = "taken", message = "not free", data = 1 } end }`;

it("a DAX client gets only the message of a refusal with a code", async (t) => {
  const dax = await startDax("serve", "--scripts", folderWith({ "rooms.lua": MODULE })), client = openDax(CLIENTS[0], dax.url);
  t.after(() => {
    client.close();
    return dax.stop();
  });
  await assert.rejects(client.call("PutItem", { TableName: "Rooms", Item: { p: { S: "a" } } }), { message: /not free$/ });
});
