// SPDX-License-Identifier: MIT
// PartiQL statements keep the rule of a unique global index
import assert from "node:assert/strict";
import { it } from "node:test";
import { ask, refuses } from "../lib/check.js";
import { clientOf, folderWith, startLocal } from "../lib/local.js";

const TAKEN = /the unique index ByMail/;
const insert = (id, mail) => ({ Statement: `INSERT INTO Users VALUE {'id':${id},'mail':'${mail}'}` });
const update = (id, mail) => ({ Statement: `UPDATE Users SET mail = '${mail}' WHERE id = ${id}` });

it("takes, swaps and frees values with statements", async (t) => {
  const server = await startLocal("-inMemory", "--scripts", folderWith({ "users.lua":
    'return { table = "Users", partition_key = "id:N", indexes = { ByMail = { partition_key = "mail:S", unique = true } } }' }));
  t.after(() => server.stop());
  const client = clientOf(server, "a");
  for (const statement of [insert(1, "a"), insert(2, "b")]) await ask(client, "ExecuteStatement", statement);
  for (const statement of [insert(3, "a"), update(2, "a")]) {
    await refuses(client, "ExecuteStatement", statement, "WriteRejectedException", TAKEN);
    assert.match((await ask(client, "BatchExecuteStatement", { Statements: [statement] })).Responses[0].Error.Message, TAKEN);
    await assert.rejects(ask(client, "ExecuteTransaction", { TransactStatements: [statement] }),
      (error) => TAKEN.test(error.CancellationReasons[0].Message));
  }
  await ask(client, "ExecuteTransaction", { TransactStatements: [update(1, "b"), update(2, "a")] });
  await ask(client, "ExecuteStatement", { Statement: "DELETE FROM Users WHERE id = 2" });
  await ask(client, "ExecuteStatement", insert(3, "a"));
  const { Items } = await ask(client, "Scan", { TableName: "Users" });
  assert.deepEqual(Items.map(({ id, mail }) => id.N + mail.S).sort(), ["1b", "3a"]);
});
