// SPDX-License-Identifier: MIT
// What an SDK sees of declared types, and of an index with several entries for an item.
import assert from "node:assert/strict";
import { describe, it } from "node:test";
import { fileURLToPath } from "node:url";
import { useServer } from "../lib/suite.js";
import { N, S } from "../lib/values.js";

describe("the tables of examples/blog", () => {
  const db = useServer("--scripts", fileURLToPath(new URL("../../../examples/blog/tables", import.meta.url)));
  const TableName = "Articles", ByTag = { TableName, IndexName: "ByTag" };
  const article = (id, ...tags) => ({ Id: S(id), Author: S("ada"), Title: S("T"), Body: S(""), Tags: { L: tags.map((tag) => S(tag)) }, Favourites: N(0) });

  async function pages(call, input) {
    const rows = [];
    let page = {};
    do {
      page = await db.ask(call, { ...input, Limit: 1, ExclusiveStartKey: page.LastEvaluatedKey });
      rows.push(...page.Items.map(({ Tag, Id }) => `${Tag.S} ${Id.S}`));
    } while (page.LastEvaluatedKey);
    return rows.sort();
  }

  it("have a row for each tag in queries and scans", async () => {
    for (const Item of [article("a", "lua", "moon"), article("b", "lua"), article("c")]) await db.ask("PutItem", { TableName, Item });
    assert.deepEqual(await pages("Query", { ...ByTag, KeyConditionExpression: "Tag = :t", ExpressionAttributeValues: { ":t": S("lua") } }), ["lua a", "lua b"]);
    assert.deepEqual(await pages("Scan", ByTag), ["lua a", "lua b", "moon a"]);
  });

  it("refuse a wrong type", async () => {
    const message = "the attribute Title of Articles must be a string (S), but it is a number (N)", Item = { ...article("d"), Title: N(1) };
    await db.invalid("PutItem", { TableName, Item }, message);
    await db.invalid("BatchWriteItem", { RequestItems: { Articles: [{ PutRequest: { Item } }] } }, message);
    await assert.rejects(db.ask("TransactWriteItems", { TransactItems: [{ Put: { TableName, Item } }] }), /ValidationError/);
    await db.invalid("ExecuteStatement", { Statement: "CALL search({'text': 1})" }, "the argument text of search must be a string (S), but it is a number (N)");
  });
});
