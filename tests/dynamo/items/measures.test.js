// SPDX-License-Identifier: MIT
// How strings, list indexes, updates and item collections are counted.
import assert from "node:assert/strict";
import { before, describe, it } from "node:test";
import { counted } from "../lib/check.js";
import { attribute, index, useThings } from "../lib/suite.js";
import { L, M, N, S, SS } from "../lib/values.js";

describe("the API", () => {
  const db = useThings();
  before(() => db.makeTable("Posts", "N", { attributes: [attribute("day")], input: { LocalSecondaryIndexes: [index("ByDay", "p", "day")] } }));

  it("counts the size of a string in UTF-16 units", async () => {
    await db.put("emoji", { text: S("aü€😀") });
    await db.update("emoji", "REMOVE x", { ":n": N(5) }, { ConditionExpression: "size(#t) = :n", ExpressionAttributeNames: { "#t": "text" } });
    assert.equal((await db.ask("ExecuteStatement", { Statement: "SELECT p FROM Things WHERE p = 'emoji' AND size(text) = 5" })).Items.length, 1);
  });

  it("refuses a list index with a leading zero", async () => {
    await db.put("list", { l: L(N(0)) });
    await db.invalid("UpdateItem", db.things("list", { UpdateExpression: "REMOVE l[01]" }), counted('Invalid UpdateExpression: Syntax error; token: "1", near: "01]"'));
    await db.invalid("GetItem", db.things("list", { ProjectionExpression: "l[00]" }), 'Invalid ProjectionExpression: Syntax error; token: "0", near: "00]"');
    assert.deepEqual((await db.ask("GetItem", db.things("list", { ProjectionExpression: "l[0], l[100]", ConsistentRead: true }))).Item, { l: L(N(0)) });
  });

  it("measures what SET and ADD carry, with all names of their paths", async () => {
    const TOO_MUCH = "Item size to update has exceeded the maximum allowed size", cover = S("c".repeat(300_000));
    const update = (surplus) => db.things("album", {
      UpdateExpression: "SET m.cover = if_not_exists(m.cover, :cover) ADD notes :note",
      ExpressionAttributeValues: { ":cover": cover, ":note": SS("n".repeat(109_600 - "mcovernotes".length + surplus)) },
    });
    await db.put("album", { m: M({ cover: S("old") }) });
    await db.invalid("UpdateItem", update(1), TOO_MUCH);
    await db.invalid("TransactWriteItems", { TransactItems: [{ Update: update(1) }] }, TOO_MUCH);
    await db.invalid("ExecuteStatement", { Statement: "UPDATE Things SET m = if_not_exists(m, ?), p2 = if_not_exists(p, ?) WHERE p = 'album'", Parameters: [cover, cover] }, TOO_MUCH);
    await db.ask("UpdateItem", update(0));
    await db.ask("TransactWriteItems", { TransactItems: [{ Update: update(0) }] });
  });

  it("reports each item collection once", async () => {
    const items = ["bees", "hens", "bees", "bees"].map((p, s) => ({ p: S(p), s: N(s) }));
    for (const [call, input] of [
      ["BatchWriteItem", { RequestItems: { Posts: items.map((Item) => ({ PutRequest: { Item } })) } }],
      ["TransactWriteItems", { TransactItems: items.map((Item) => ({ Put: { TableName: "Posts", Item } })) }],
    ]) {
      const { ItemCollectionMetrics } = await db.ask(call, { ...input, ReturnItemCollectionMetrics: "SIZE" });
      assert.deepEqual(ItemCollectionMetrics.Posts.map(({ ItemCollectionKey }) => ItemCollectionKey.p.S).sort(), ["bees", "hens"]);
    }
  });

  it("names the write units of a transaction's indexes", async () => {
    const Put = { TableName: "Posts", Item: { p: S("owls"), s: N(1), day: S("today") } };
    const { ConsumedCapacity } = await db.ask("TransactWriteItems", { TransactItems: [{ Put }], ReturnConsumedCapacity: "INDEXES" });
    assert.deepEqual(ConsumedCapacity[0].LocalSecondaryIndexes, { ByDay: { CapacityUnits: 1, WriteCapacityUnits: 1 } });
  });
});
