// SPDX-License-Identifier: MIT
// Vector indexes and SearchVectors. These requests are raw. clients/vectors.test.js uses the SDK.
import assert from "node:assert/strict";
import { before, describe, it } from "node:test";
import { HASH, P, arn, attribute, useServer } from "../lib/suite.js";
import { eventually } from "../lib/wait.js";

const V = "One or more parameter values were invalid. ";
const numbers = (...elements) => elements.map((element) => ({ N: String(element) }));
const element = (AttributeName, SearchSchemaElementType) => ({ AttributeName, SearchSchemaElementType });
const vectors = (IndexName, more) =>
  ({ IndexName, VectorAttribute: { AttributeName: "v" }, Dimensions: 2, DistanceFunction: "COSINE", Projection: { ProjectionType: "ALL" }, ...more });
const table = (TableName, VectorIndexes, ...attributes) =>
  ({ TableName, BillingMode: "PAY_PER_REQUEST", AttributeDefinitions: [attribute("p"), ...attributes], KeySchema: [HASH("p")], VectorIndexes });

const INDEXES = [
  vectors("Near"),
  vectors("Own", { DistanceFunction: "EUCLIDEAN", SearchSchema: [element("t", "HASH"), element("n", "INLINE_FILTER")], Projection: { ProjectionType: "KEYS_ONLY" } }),
];

describe("vector indexes", () => {
  const db = useServer();
  async function ask(call, input) {
    const { status, json } = await db.post(call, input);
    assert.equal(status, 200, JSON.stringify(json));
    return json;
  }
  async function invalid(call, input, sentence) {
    const { json } = await db.post(call, input);
    assert.deepEqual([json.__type?.split("#")[1], json.message], ["ValidationException", sentence]);
  }
  const search = (more) => ({ TableName: "Docs", IndexName: "Near", SearchVector: numbers(1, 0), TopK: 10, ...more });
  const own = (SearchConditionExpression, more) =>
    search({ IndexName: "Own", SearchConditionExpression, ExpressionAttributeValues: { ":t": { S: "x" } }, ...more });
  const found = async (input) => (await ask("SearchVectors", input)).SearchResults.map(({ Item, Score }) => [Item.p.S, Score]);
  const described = async (TableName) => (await ask("DescribeTable", { TableName })).Table;
  const untilActive = (TableName) => eventually(() => described(TableName),
    ({ TableStatus, VectorIndexes }) => TableStatus === "ACTIVE" && VectorIndexes.every(({ IndexStatus }) => IndexStatus === "ACTIVE"));

  before(async () => {
    await ask("CreateTable", table("Docs", INDEXES, attribute("t"), attribute("n", "N")));
    for (const [p, t, n, ...v] of [["a", "x", 1, 2, 0], ["b", "x", 2, 4, 4], ["c", "y", 3, 0, 1]])
      await db.ask("PutItem", { TableName: "Docs", Item: { p: { S: p }, t: { S: t }, n: { N: String(n) }, v: { L: numbers(...v) }, more: { S: "m" } } });
  });

  it("are described as they were defined", async () => {
    const { VectorIndexes, AttributeDefinitions, GlobalSecondaryIndexes } = await described("Docs");
    assert.deepEqual(VectorIndexes.map(({ IndexSizeBytes: _, ...rest }) => rest),
      INDEXES.map((index) => ({ ...index, IndexStatus: "ACTIVE", ItemCount: 3, IndexArn: `${arn("Docs")}/index/${index.IndexName}` })));
    assert.deepEqual(AttributeDefinitions.map(({ AttributeName }) => AttributeName).sort(), ["n", "p", "t"]);
    assert.equal(GlobalSecondaryIndexes, undefined);
  });

  it("return the nearest items first, with their scores", async () => {
    assert.deepEqual(await found(search()), [["a", 0], ["b", 0.29289323], ["c", 1]]);
    assert.deepEqual(await found(search({ TableName: arn("Docs"), TopK: 1 })), [["a", 0]]);
    assert.deepEqual(await found(own("t = :t")), [["a", 1], ["b", 5]]);
    assert.deepEqual(await found(own("t = :t AND n > :n", { ExpressionAttributeValues: { ":t": { S: "x" }, ":n": { N: "1" } } })), [["b", 5]]);
  });

  it("return the projected attributes, and the vector only on request", async () => {
    const best = async (input) => (await ask("SearchVectors", input)).SearchResults[0].Item;
    assert.deepEqual(Object.keys(await best(search())).sort(), ["more", "n", "p", "t"]);
    assert.deepEqual(Object.keys(await best(own("t = :t"))).sort(), ["n", "p", "t"]);
    assert.deepEqual(await best(search({ ProjectionExpression: "#v", ExpressionAttributeNames: { "#v": "v" } })), { v: { L: numbers(2, 0) } });
    assert.deepEqual((await ask("SearchVectors", search({ ReturnConsumedCapacity: "TOTAL" }))).ConsumedCapacity, { VectorSearchRequestBytes: 1024 });
  });

  const put = (more) => ({ TableName: "Docs", Item: { p: { S: "bad" }, ...more } });
  const create = (more, ...attributes) => table("Refused", [vectors("Near", more)], ...attributes);
  const filters = Array.from({ length: 19 }, (_, i) => `f${i}`);
  const add = (index) => ({ TableName: "Docs", VectorIndexUpdates: [{ Create: index }] });
  const tooMany = (count, type, limit) =>
    `${P}Value '${count}' at 'SearchSchema' failed to satisfy constraint: Member must have ${type} count less than or equal to ${limit}`;
  const DEFINED = `${P}Conflicting attribute definition for 'p'. An attribute cannot be defined in AttributeDefinitions when used as a VectorAttribute.`;
  const TWO_SIZES = `${P}Conflicting attribute definition for 'v'. All VectorIndexes on the same vector attribute must use the same dimensions.`;
  for (const [what, call, input, sentence] of [
    ["too many results", "SearchVectors", search({ TopK: 101 }), "Provided TopK value '101' is out of valid range. The value must be between 1 and 100 inclusive"],
    ["a search for a text", "SearchVectors", search({ SearchVector: [{ N: "1" }, { S: "2" }] }),
      "Search vector contains invalid values. All values in the search vector must be a 32-bit floating-point number attribute"],
    ["a search of another size", "SearchVectors", search({ SearchVector: numbers(1) }), "Input search vector dimension 1 does not match vector index dimension 2"],
    ["an unknown index", "SearchVectors", search({ IndexName: "Other" }), "The table does not have the specified index: Other"],
    ["a search without its HASH", "SearchVectors", search({ IndexName: "Own" }), "SearchConditionExpression must be provided when SearchSchema has a HASH key"],
    ["a function", "SearchVectors", own("begins_with(t, :t)"),
      "Invalid SearchConditionExpression: The function is not allowed in a search condition; function: begins_with"],
    ["a scan", "Scan", { TableName: "Docs", IndexName: "Near" }, "Scan operation not supported on this index type"],
    ["a statement", "ExecuteStatement", { Statement: 'SELECT * FROM "Docs"."Near"' }, "Scan operation not supported on this index type"],
    ["a vector of another size", "PutItem", put({ v: { L: numbers(1) } }), `${V}Invalid size for parameter v, Expected: 2, Actual: 1 IndexName: Near`],
    ["a filter of another type", "PutItem", put({ n: { S: "1" } }), `${V}Attribute 'n' type mismatch. Expected: N, Actual: S. IndexName: Own`],
    ["too many dimensions", "CreateTable", create({ Dimensions: 4097 }), `${P}Number of dimensions must be between 1 and 4096 inclusive.`],
    ["an undefined filter", "CreateTable", create({ SearchSchema: [element("n", "INLINE_FILTER")] }), `${P}One element in SearchSchema is not defined in attribute definitions`],
    ["a provisioned table", "CreateTable", { ...create(), BillingMode: "PROVISIONED", ProvisionedThroughput: { ReadCapacityUnits: 1, WriteCapacityUnits: 1 } },
      `${P}Vector indexes are only supported for PAY_PER_REQUEST tables`],
    ["a change to provisioned", "UpdateTable", { TableName: "Docs", BillingMode: "PROVISIONED", ProvisionedThroughput: { ReadCapacityUnits: 1, WriteCapacityUnits: 1 } },
      `${P}Tables with vector indexes must be in PAY_PER_REQUEST mode`],
    ["an attribute that is twice in the schema", "CreateTable", create({ SearchSchema: [element("t", "HASH"), element("t", "INLINE_FILTER")] }, attribute("t")),
      `${P}Duplicate attribute in SearchSchema: t`],
    ["a second HASH", "CreateTable", create({ SearchSchema: [element("t", "HASH"), element("p", "HASH")] }, attribute("t")), tooMany(2, "HASH", 1)],
    ["a 19th filter", "CreateTable", create({ SearchSchema: filters.map((name) => element(name, "INLINE_FILTER")) }, ...filters.map((name) => attribute(name))),
      tooMany(19, "INLINE_FILTER", 18)],
    ["a key as the vector", "CreateTable", create({ VectorAttribute: { AttributeName: "p" } }), DEFINED],
    ["a key as the vector of an added index", "UpdateTable", add(vectors("More", { VectorAttribute: { AttributeName: "p" } })), DEFINED],
    ["two sizes of one vector", "CreateTable", table("Refused", [vectors("Near"), vectors("More", { Dimensions: 3 })]), TWO_SIZES],
    ["another size in an added index", "UpdateTable", add(vectors("More", { Dimensions: 3 })), TWO_SIZES],
    ["a sixth index", "CreateTable", table("Refused", [1, 2, 3, 4, 5, 6].map((i) => vectors(`Near${i}`))), `${P}VectorIndex count exceeds the per-table limit of 5`],
  ])
    it(`refuse ${what}`, () => invalid(call, input, sentence));

  it("refuse requests that lack a member, or have one of the wrong kind", async () => {
    const variants = (input) => Object.keys(input).flatMap((name) => [undefined, null, {}, [], [null], [{}], true].map((value) => ({ ...input, [name]: value })));
    const index = vectors("More"), update = (change) => ["UpdateTable", { TableName: "Docs", VectorIndexUpdates: [change] }];
    for (const [call, input] of [
      ...variants(search()).map((input) => ["SearchVectors", input]),
      ...variants(index).flatMap((wrong) => [["CreateTable", table("Refused", [wrong])], update({ Create: wrong })]),
      ...[[null], [{}], [{ AttributeName: "p" }]].map((SearchSchema) => ["CreateTable", create({ SearchSchema })]),
      ...[null, {}, { Delete: {} }, { Create: index, Delete: { IndexName: "Near" } }].map(update),
    ])
      assert.equal((await db.post(call, input)).status, 400, JSON.stringify(input));
  });

  it("are added to a table with items, and deleted", async () => {
    const TableName = "Later", update = (change, more) => ask("UpdateTable", { TableName, VectorIndexUpdates: [change], ...more });
    await db.makeTable(TableName);
    for (const [p, v] of [["good", { L: numbers(0, 3) }], ["wrong", { S: "v" }]]) await db.ask("PutItem", { TableName, Item: { p: { S: p }, v } });
    await update({ Create: vectors("Near", { SearchSchema: [element("n", "INLINE_FILTER")] }) }, { AttributeDefinitions: [attribute("n", "N")] });
    await untilActive(TableName);
    assert.deepEqual(await found(search({ TableName })), [["good", 1]]);
    await update({ Delete: { IndexName: "Near" } });
    await invalid("SearchVectors", search({ TableName }), "The table does not have the specified index: Near");
    assert.deepEqual((await described(TableName)).AttributeDefinitions, [attribute("p")]);
  });

  it("are restored with an override only if it repeats their schema", async () => {
    const { BackupArn } = (await db.ask("CreateBackup", { TableName: "Docs", BackupName: "schema" })).BackupDetails;
    await eventually(() => ask("DescribeBackup", { BackupArn }), (json) => json.BackupDescription.BackupDetails.BackupStatus === "AVAILABLE");
    const restore = (SearchSchema) => ({ BackupArn, TargetTableName: "Same", VectorIndexOverride: [{ ...INDEXES[1], SearchSchema }] });
    const [hash, filter] = INDEXES[1].SearchSchema;
    for (const schema of [[hash], [hash, hash], [hash, element("more", "INLINE_FILTER")], [element("n", "HASH"), element("t", "INLINE_FILTER")]])
      await invalid("RestoreTableFromBackup", restore(schema),
        `${P}Index Own does not match a secondary index that existed in the source table and cannot be created during the restore`);
    await ask("RestoreTableFromBackup", restore([filter, hash]));
    await untilActive("Same");
    assert.deepEqual(await found(own("t = :t", { TableName: "Same" })), [["a", 1], ["b", 5]]);
  });

  it("are restored from a backup, unless an override leaves them out", async () => {
    const { BackupArn } = (await db.ask("CreateBackup", { TableName: "Docs", BackupName: "kept" })).BackupDetails;
    const { BackupDescription } = await eventually(() => ask("DescribeBackup", { BackupArn }), (json) => json.BackupDescription.BackupDetails.BackupStatus === "AVAILABLE");
    assert.deepEqual(BackupDescription.SourceTableFeatureDetails.VectorIndexes, INDEXES);
    for (const [TargetTableName, VectorIndexOverride, count] of [["Whole", undefined, 2], ["Part", [INDEXES[0]], 1]]) {
      await ask("RestoreTableFromBackup", { BackupArn, TargetTableName, VectorIndexOverride });
      await untilActive(TargetTableName);
      assert.deepEqual(await found(search({ TableName: TargetTableName })), await found(search()));
      assert.equal((await described(TargetTableName)).VectorIndexes.length, count);
    }
  });
});
