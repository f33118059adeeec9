// SPDX-License-Identifier: MIT
// The precision and the capacity of vector indexes.
import assert from "node:assert/strict";
import { before, describe, it } from "node:test";
import { ALL, KEYS_ONLY, attribute, useServer } from "../lib/suite.js";
import { L, N, S } from "../lib/values.js";

const Dimensions = 300, TableName = "Goods";
const vector = (...first) => L(...Array.from({ length: Dimensions }, (_, i) => N(first[i] ?? "0.123456789012345678")));
const index = (IndexName, Projection, SearchSchema) => ({ IndexName, Projection, SearchSchema, Dimensions, DistanceFunction: "EUCLIDEAN", VectorAttribute: { AttributeName: "v" } });
const element = (AttributeName, SearchSchemaElementType) => ({ AttributeName, SearchSchemaElementType });

describe("a vector index", () => {
  const db = useServer();
  const LONG_TENTH = "0.1000000000000000055511151231";
  const search = (shop, condition, values, more) => db.ask("SearchVectors", {
    TableName, IndexName: "Whole", SearchVector: vector().L, TopK: 5, SearchConditionExpression: ["shop = :shop", condition].filter(Boolean).join(" AND "),
    ExpressionAttributeValues: { ":shop": N(shop), ...values }, ...more,
  });
  before(async () => {
    const VectorIndexes = [index("Whole", ALL, [element("shop", "HASH"), element("price", "INLINE_FILTER")]), index("Keys", KEYS_ONLY)];
    await db.makeTable(TableName, undefined, { attributes: [attribute("shop", "N"), attribute("price", "N")], input: { VectorIndexes } });
    await db.ask("PutItem", { TableName, Item: { p: S("pin"), shop: N(LONG_TENTH), price: N(LONG_TENTH), v: vector("0.2500000000001", "0.1", "16777217") } });
  });

  it("returns its vectors as floats, and the table keeps the digits", async () => {
    const { SearchResults: [{ Item }] } = await search(LONG_TENTH, "", {}, { ProjectionExpression: "v, price" });
    assert.deepEqual([...Item.v.L.slice(0, 4), Item.price], [N(0.25), N(0.1), N(16777216), N(0.12345679), N(LONG_TENTH)]);
    assert.deepEqual((await db.ask("GetItem", { TableName, Key: { p: S("pin") }, ConsistentRead: true })).Item.v.L[0], N("0.2500000000001"));
  });

  it("compares filters as doubles, and its HASH attribute exactly", async () => {
    for (const [condition, count] of [["price = :n", 1], ["price <> :n", 0], ["price > :n", 0], ["price <= :n", 1], ["price IN (:n)", 1], ["price BETWEEN :n AND :n", 1]])
      assert.equal((await search(LONG_TENTH, condition, { ":n": N(0.1) })).SearchResults.length, count, condition);
    assert.deepEqual((await search(LONG_TENTH, "price = :n", { ":n": N("0.10000000000000002") })).SearchResults, []);
    assert.deepEqual((await search(0.1)).SearchResults, []);
  });

  it("reports the bytes of each entry that a write changes, and charges 4 bytes for a dimension", async () => {
    const Key = { p: S("a") }, vectorBytes = "v".length + 4 * Dimensions, keyBytes = 2, shopBytes = 6;
    const consumed = async (call, input) => [(await db.ask(call, { TableName, ReturnConsumedCapacity: "INDEXES", ...input })).ConsumedCapacity].flat()[0];
    const written = (Whole, Keys) => ({ Whole: { VectorWriteRequestBytes: Whole }, ...(Keys && { Keys: { VectorWriteRequestBytes: Keys } }) });
    const Item = { ...Key, shop: N(1), v: vector() }, both = written(keyBytes + shopBytes + vectorBytes, keyBytes + vectorBytes);

    assert.deepEqual(await consumed("PutItem", { Item }), { TableName, CapacityUnits: 2, Table: { CapacityUnits: 2 }, VectorIndexes: both });
    assert.equal((await consumed("PutItem", { Item })).VectorIndexes, undefined);
    for (const note of ["x", "y"]) {
      const { VectorIndexes } = await consumed("UpdateItem", { Key, UpdateExpression: "SET n = :n", ExpressionAttributeValues: { ":n": S(note) } });
      assert.deepEqual(VectorIndexes, written(keyBytes + shopBytes + 2 + vectorBytes));
    }
    assert.equal((await consumed("DeleteItem", { Key, ReturnConsumedCapacity: "TOTAL" })).VectorIndexes, undefined);
    assert.deepEqual((await consumed("TransactWriteItems", { TransactItems: [{ Put: { TableName, Item } }] })).VectorIndexes, both);
    assert.deepEqual((await consumed("BatchWriteItem", { RequestItems: { [TableName]: [{ DeleteRequest: { Key } }] } })).VectorIndexes, both);
  });

  it("charges a search for the entries of its results, whatever is projected", async () => {
    for (const p of ["x", "y"]) await db.ask("PutItem", { TableName, Item: { p: S(p), shop: N(2), t: S("t".repeat(999)), v: vector() } });
    const bytes = async (shop, ProjectionExpression) =>
      (await search(shop, "", {}, { ProjectionExpression, ReturnConsumedCapacity: "TOTAL" })).ConsumedCapacity.VectorSearchRequestBytes;
    const entries = 2 * (2 + 6 + 1000 + 66);
    assert.deepEqual([await bytes(2), await bytes(2, "p"), await bytes(2, "v"), await bytes(3)], [entries, entries, entries + 2 * 4 * Dimensions, 1024]);
  });
});
