// SPDX-License-Identifier: MIT
// A key after which the key condition allows no other neither ends a page with LastEvaluatedKey, nor starts one.
import assert from "node:assert/strict";
import { before, describe, it } from "node:test";
import { useServer } from "../lib/suite.js";
import { N, S } from "../lib/values.js";

describe("the last key that a condition allows", () => {
  const db = useServer();
  const TABLES = { Numbers: [N(-2), N(0), N(3)], Strings: [S("a"), S("ab"), S("b")] };
  before(async () => {
    for (const [TableName, keys] of Object.entries(TABLES)) {
      await db.makeTable(TableName, Object.keys(keys[0])[0]);
      for (const s of keys) await db.ask("PutItem", { TableName, Item: { p: S("p"), s } });
    }
  });

  // The values are :0, :1 and :2. The page ends at the key with the position `end`.
  for (const [condition, ScanIndexForward, Limit, end, isLast, tables = Object.keys(TABLES)] of [
    ["s = :0", true, 1, 0, true],
    ["s = :1", false, 1, 1, true],
    ["s <= :1", true, 2, 1, true],
    ["s >= :1", false, 2, 1, true],
    ["s BETWEEN :0 AND :2", true, 3, 2, true],
    ["s BETWEEN :0 AND :2", false, 3, 0, true],
    ["begins_with(s, :0)", false, 2, 0, true, ["Strings"]],
    ["begins_with(s, :0)", true, 1, 0, false, ["Strings"]],
    ["s < :2", true, 2, 1, false],
    ["s > :0", false, 2, 1, false],
    ["s <= :1", false, 1, 1, false],
    ["s >= :1", true, 1, 1, false],
  ])
    it(`is ${isLast ? "" : "not "}reached by ${condition}, ${ScanIndexForward ? "ascending" : "descending"}`, async () => {
      for (const TableName of tables) {
        const values = Object.fromEntries(condition.match(/:\d/g).map((name) => [name, TABLES[TableName][name[1]]]));
        const query = {
          TableName, ScanIndexForward, ConsistentRead: true, KeyConditionExpression: `p = :p AND ${condition}`,
          FilterExpression: "attribute_not_exists(x)", ExpressionAttributeValues: { ":p": S("p"), ...values },
        };
        const key = { p: S("p"), s: TABLES[TableName][end] }, { Items, LastEvaluatedKey } = await db.ask("Query", { ...query, Limit });
        assert.deepEqual([Items.at(-1), LastEvaluatedKey], [key, isLast ? undefined : key]);
        if (isLast) await db.invalid("Query", { ...query, ExclusiveStartKey: key }, "The provided starting key does not match the range key predicate");
        else await db.ask("Query", { ...query, ExclusiveStartKey: key });
      }
    });
});
