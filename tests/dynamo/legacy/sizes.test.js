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
    for (let i = 0; i < 20; i++) await ask("PutItem", { TableName: "Many", Item: { p: S(`${i}`) } });
    const input = { TableName: "Many", ScanFilter: forEachName(ABSENT) };
    const first = await ask("Scan", input), second = await ask("Scan", { ...input, ExclusiveStartKey: first.LastEvaluatedKey });
    assert.deepEqual([first.Count, second.Count, second.LastEvaluatedKey], [16, 4, undefined]);
  });

  it("expectations guard a write", async () => assert.deepEqual(await ask("UpdateItem", { Key, Expected: forEachName({ Exists: false }) }), {}));

  it("updates make a write", async () => assert.deepEqual(await ask("UpdateItem", { Key, AttributeUpdates: forEachName({ Action: "DELETE" }) }), {}));
});
