// SPDX-License-Identifier: MIT
// Unlike expressions, legacy parameters have no limit but the size of the request.
import assert from "node:assert/strict";
import { before, describe, it } from "node:test";
import { attribute, index, KEYS_ONLY, useServer } from "../lib/suite.js";
import { N, S } from "../lib/values.js";

const names = Array.from({ length: 65000 }, (_, i) => `a${i}`);
const ABSENT = { ComparisonOperator: "NULL" };
const PRESENT = { ComparisonOperator: "NOT_NULL" };

/** @param {object} value */
const forEachName = (value) => Object.fromEntries(names.map((name) => [name, value]));

describe("65,000 legacy", () => {
  const db = useServer();
  const Key = { p: S("a") };
  /** @type {(call: string, input: object) => Promise<any>} */
  const ask = async (call, input) => (await db.post(call, { TableName: "Things", ...input })).json;

  before(async () => {
    await db.makeTable("Things", undefined, { attributes: [attribute("g")], input: { GlobalSecondaryIndexes: [index("ByG", "g", undefined, KEYS_ONLY)] } });
    await ask("PutItem", { Item: { ...Key, n: N(1) } });
  });

  it("conditions filter a scan", async () => {
    assert.equal((await ask("Scan", { ScanFilter: forEachName(ABSENT) })).Count, 1);
    assert.equal((await ask("Scan", { ScanFilter: { ...forEachName(ABSENT), n: ABSENT } })).Count, 0);
  });

  it("alternatives filter a query", async () => {
    const KeyConditions = { p: { ComparisonOperator: "EQ", AttributeValueList: [Key.p] } };
    assert.equal((await ask("Query", { KeyConditions, QueryFilter: { ...forEachName(PRESENT), n: PRESENT }, ConditionalOperator: "OR" })).Count, 1);
  });

  it("conditions are refused by an index that lacks their attributes", async () => {
    const KeyConditions = { g: { ComparisonOperator: "EQ", AttributeValueList: [S("g")] } };
    assert.match((await ask("Query", { IndexName: "ByG", KeyConditions, QueryFilter: forEachName(ABSENT) })).message, /filter attributes: \[a0, a1, /);
  });

  it("conditions end a page early, and the next one continues", async () => {
    await db.makeTable("Many");
    for (let first = 0; first < 1000; first += 25) {
      const Many = Array.from({ length: 25 }, (_, i) => ({ PutRequest: { Item: { p: S(`${first + i}`), v: S("x".repeat(100)) } } }));
      await db.ask("BatchWriteItem", { RequestItems: { Many } });
    }
    const first = await ask("Scan", { TableName: "Many", ScanFilter: forEachName(ABSENT) }); // all items need 65 million tests
    assert.ok(first.Count > 0 && first.Count < 1000, `${first.Count}`);
    const rest = await ask("Scan", { TableName: "Many", ExclusiveStartKey: first.LastEvaluatedKey });
    assert.equal(new Set([...first.Items, ...rest.Items].map((item) => item.p.S)).size, 1000);
    assert.equal(first.Count + rest.Count, 1000);
  });

  it("conditions find each attribute of a wide item, and no other", async () => {
    const Key = { p: S("wide") }, even = names.filter((_, i) => i % 2 === 0);
    await ask("PutItem", { Item: { ...Key, ...Object.fromEntries(even.map((name) => [name, { NULL: true }])) } });
    const Expected = { "0": ABSENT, ...forEachName(ABSENT), ...Object.fromEntries(even.map((name) => [name, PRESENT])), p: PRESENT, z: ABSENT };
    assert.deepEqual(await ask("DeleteItem", { Key, Expected }), {});
  });

  it("expectations guard a write", async () => assert.deepEqual(await ask("UpdateItem", { Key, Expected: forEachName({ Exists: false }) }), {}));

  it("updates make a write", async () => assert.deepEqual(await ask("UpdateItem", { Key, AttributeUpdates: forEachName({ Action: "DELETE" }) }), {}));
});
