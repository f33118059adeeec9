// SPDX-License-Identifier: MIT
// What DynamoDB's API answers when a unique index refuses a write
import assert from "node:assert/strict";
import { it } from "node:test";
import { ask, refuses } from "../lib/check.js";
import { clientOf, folderWith, startLocal } from "../lib/local.js";

const TableName = "Seats", TAKEN = /the unique index BySeat/;
const Key = { p: { S: "p" }, k: { N: "2" } }, Item = { ...Key, seat: { N: "7" } };
const Statement = "INSERT INTO Seats VALUE {'p':'p','k':2,'seat':7}";

it("refuses a duplicate in each call that writes", async (t) => {
  const server = await startLocal("-inMemory", "--scripts", folderWith({ "seats.lua":
    'return { table = "Seats", partition_key = "p:S", sort_key = "k:N", indexes = { BySeat = { sort_key = "seat:N", unique = true } } }' }));
  t.after(() => server.stop());
  const client = clientOf(server, "a");
  await ask(client, "PutItem", { TableName, Item: { ...Item, k: { N: "1" } } });
  for (const [call, input] of Object.entries({
    PutItem: { TableName, Item },
    UpdateItem: { TableName, Key, AttributeUpdates: { seat: { Value: Item.seat } } },
    BatchWriteItem: { RequestItems: { Seats: [{ PutRequest: { Item } }] } },
    ExecuteStatement: { Statement },
  })) await refuses(client, call, input, "WriteRejectedException", TAKEN);
  await assert.rejects(ask(client, "TransactWriteItems", { TransactItems: [{ Put: { TableName, Item } }] }),
    (error) => TAKEN.test(error.CancellationReasons[0].Message));
  assert.match((await ask(client, "BatchExecuteStatement", { Statements: [{ Statement }] })).Responses[0].Error.Message, TAKEN);
  assert.equal((await ask(client, "Scan", { TableName })).Count, 1);
});
