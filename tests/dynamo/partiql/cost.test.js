// SPDX-License-Identifier: MIT
// What a SELECT costs, how many items it looks at, and where its pages end.
import assert from "node:assert/strict";
import { before, describe, it } from "node:test";
import { attribute, index, KEYS_ONLY, useServer } from "../lib/suite.js";
import { N, S } from "../lib/values.js";

// Two partitions of ten items. Each item is just under 4 KB, so each one that is looked at costs half a unit.
const ITEMS = ["a", "b"].flatMap((p) => Array.from({ length: 10 }, (_, s) => ({ p: S(p), s: N(s), g: S(`g${s % 5}`), t: S(p + s), v: N(s % 2), text: S("t".repeat(4040)) })));
const SCAN = [ITEMS.length, ITEMS.length / 2];

describe("a SELECT", () => {
  const db = useServer();
  const run = (from, where, more, columns = "p, s") => db.ask("ExecuteStatement", { Statement: `SELECT ${columns} FROM ${from} WHERE ${where}`, ReturnConsumedCapacity: "INDEXES", ...more });
  const rows = ({ Items }) => Items.map(({ p, s }) => p.S + s.N);

  /**
   * @param {string} from
   * @param {string} where
   * @returns {Promise<object[]>} all pages under a Limit of 1
   */
  async function pages(from, where) {
    const all = [];
    do all.push(await run(from, where, { Limit: 1, NextToken: all.at(-1)?.NextToken }));
    while (all.at(-1).NextToken && all.length <= 2 * ITEMS.length);
    return all;
  }

  /**
   * Under a Limit of 1 a page ends with each item that is looked at. A read of a missing partition at the end gives the last of them a token too.
   * @param {string} from
   * @param {string} where
   * @returns {Promise<number>}
   */
  const countTouched = async (from, where) => (await pages(from, `(${where}) OR ${from.endsWith("ByG") ? "g" : "p"} = 'zz'`)).length - 1;

  before(async () => {
    await db.makeTable("Pages", "N", {
      attributes: [attribute("g"), attribute("t")],
      input: { GlobalSecondaryIndexes: [index("ByG", "g", "t")], LocalSecondaryIndexes: [index("ByT", "p", "t", KEYS_ONLY)] },
    });
    await db.ask("BatchWriteItem", { RequestItems: { Pages: ITEMS.map((Item) => ({ PutRequest: { Item } })) } });
  });

  // The condition, the rows that it finds, the items that it looks at, its units.
  const COSTS = {
    Pages: [
      ["p = 'a' AND s = 3", "a3", 1, 0.5],
      ["3 = s AND 'a' = p", "a3", 1, 0.5],
      ["p = 'a' AND s = 99", "", 0, 0.5],
      ["p = 'c'", "", 0, 0.5],
      ["p = 'a'", "a0 a1 a2 a3 a4 a5 a6 a7 a8 a9", 10, 5],
      ["p = 'a' AND t = 'a4'", "a4", 10, 5],
      ["p = 'a' AND p = 'a' AND s = 3 AND s = 3.0", "a3", 1, 0.5],
      ["p IN ['a'] AND p = 'a' AND s IN (3)", "a3", 1, 0.5],
      ["p = 'a' AND s = 3 AND v = 0", "", 1, 0.5],
      ["p = 'a' AND s IN [7, 3]", "a3 a7", 2, 1],
      ["p = 'a' AND s IN [3, 99]", "a3", 1, 1],
      ["p = 'a' AND s IN [97, 98, 99]", "", 0, 1.5],
      ["p = 'a' AND s IN [9, 0, 4] AND v = 0", "a0 a4", 3, 1.5],
      ["p = 'a' AND (s = 8 OR 1 = s)", "a1 a8", 2, 1],
      ["p = 'a' AND (s IN [5, 1] OR s = 3)", "a1 a3 a5", 3, 1.5],
      ["p = 'a' AND s = 7 OR p = 'a' AND s = 3", "a3 a7", 2, 1],
      ["p = 'a' AND s = 7 OR p = 'b' AND s = 3", "a7 b3", 2, 1],
      ["p = 'a' AND s = 3 AND v = 0 OR p = 'a' AND s = 7 AND v = 1", "a7", 2, 1],
      ["p IN ['a', 'b'] AND s = 2", "a2 b2", 2, 1],
      ["p IN ['a', 'b', 'c'] AND s IN [4, 3]", "a3 a4 b3 b4", 4, 3],
      ["(p = 'a' OR p = 'b') AND (s = 1 OR s = 99)", "a1 b1", 2, 2],
      ["p IN ['c', 'd', 'e']", "", 0, 1.5],
      ["p = 'a' AND s < 2", "a0 a1", 2, 1],
      ["p = 'a' AND s <= 2", "a0 a1 a2", 3, 1.5],
      ["p = 'a' AND s > 7", "a8 a9", 2, 1],
      ["p = 'a' AND 7 <= s", "a7 a8 a9", 3, 1.5],
      ["p = 'a' AND s BETWEEN 4 AND 6", "a4 a5 a6", 3, 1.5],
      ["p = 'a' AND s BETWEEN 4.1 AND 4.9", "", 0, 0.5],
      ["p = 'a' AND s >= 4 AND s <= 6", "a4 a5 a6", 3, 1.5],
      ["p = 'a' AND s < 6 AND s > 4", "a5", 1, 0.5],
      ["p = 'a' AND s > 6 AND s < 4", "", 0, 0.5],
      ["p = 'a' AND (s > 8 OR s < 1)", "a0 a9", 2, 1],
      ["p = 'a' AND (s BETWEEN 1 AND 2 OR s = 5)", "a1 a2 a5", 3, 1.5],
      ["p IN ['a', 'b'] AND s BETWEEN 1 AND 2", "a1 a2 b1 b2", 4, 2],
      ["p = 'a' AND s < 3 AND (v = 1 OR t = 'a0')", "a0 a1", 3, 1.5],
      ["p = 'a' AND s = 3 AND NOT v = 0", "a3", 1, 0.5],
      ["p = 'a' AND s <> 3 AND t = 'a4'", "a4", ...SCAN],
      ["p = 'a' AND NOT s > 0", "a0", ...SCAN],
      ["p = 'a' AND s > 7 AND s > 8", "a9", ...SCAN],
      ["p = 'a' AND s IS MISSING", "", ...SCAN],
      ["p = 'a' AND size(s) = 1", "", ...SCAN],
      ["p = 'a' AND s = 1 OR t = 'a2'", "a1 a2", ...SCAN],
      ["p = 1 AND s >= 1 AND s <= 2", "", ...SCAN],
      ["t = 'none' OR p = 1", "", ...SCAN],
    ],
    "Pages.ByG": [
      ["g = 'g1'", "a1 a6 b1 b6", 4, 2],
      ["g = 'g1' AND begins_with(t, 'b')", "b1 b6", 2, 1],
      ["g = 'g1' AND t IN ['b6', 'a1', 'none']", "a1 b6", 2, 1.5],
      ["g IN ['g1', 'g2'] AND t = 'a2'", "a2", 1, 1],
      ["g = 'g1' AND s = 6", "a6 b6", 4, 2],
      ["t = 'a2'", "a2", ...SCAN],
    ],
    "Pages.ByT": [
      ["p = 'a' AND t BETWEEN 'a1' AND 'a3'", "a1 a2 a3", 3, 0.5],
      ["p = 'a' AND t IN ['a1', 'a2', 'a3']", "a1 a2 a3", 3, 1.5],
    ],
  };
  for (const [from, costs] of Object.entries(COSTS))
    for (const [where, found, touched, units] of costs)
      it(`of ${from} where ${where} looks at ${touched} for ${units}`, async () => {
        const said = await run(from, where);
        assert.deepEqual([rows(said).join(" "), await countTouched(from, where), said.ConsumedCapacity.CapacityUnits], [found, touched, units]);
        assert.equal(said.ConsumedCapacity.Table.CapacityUnits, from === "Pages" ? units : 0);
        if (from !== "Pages.ByG") assert.equal((await run(from, where, { ConsistentRead: true })).ConsumedCapacity.CapacityUnits, 2 * units);
      });

  it("reads 100 keys in each of 50 partitions", async () => {
    const list = (length, make) => Array.from({ length }, (_, i) => make(i));
    const said = await run("Pages", `p IN ['a', ${list(49, (i) => `'${i}'`)}] AND s IN [${list(100, (i) => i + 9)}]`);
    assert.deepEqual([rows(said), said.ConsumedCapacity.CapacityUnits], [["a9"], 2500]);
  });

  for (const [where, ...wanted] of [
    ["s = 1", "a1 0.5"],
    ["s IN [2, 1]", "a1 0.5", "a2 0.5"],
    ["s IN [1, 99]", "a1 0.5", " 0.5"],
    ["s IN [-1, 2]", "a2 1"],
    ["s BETWEEN 1 AND 2", "a1 0.5", "a2 0.5"],
    ["s > 0 AND s < 3 ORDER BY s DESC", "a2 0.5", "a1 0.5"],
    ["(s <= 0 OR s BETWEEN 4 AND 5)", "a0 0.5", "a4 0.5", "a5 0.5"],
  ])
    it(`has ${wanted.length} pages of one row where ${where}`, async () =>
      assert.deepEqual((await pages("Pages", `p = 'a' AND ${where}`)).map((page) => `${rows(page)} ${page.ConsumedCapacity.CapacityUnits}`), wanted));

  it("charges the table for each row that a local index fetches", async () => {
    const { Items, ConsumedCapacity } = await run("Pages.ByT", "p = 'a' AND t < 'a3' AND s = 1", {}, "v");
    assert.deepEqual([Items, ConsumedCapacity.Table, ConsumedCapacity.LocalSecondaryIndexes], [[{ v: N(1) }], { CapacityUnits: 1.5 }, { ByT: { CapacityUnits: 0.5 } }]);
  });
  it("takes what an index does not hold for missing in a scan", async () => {
    assert.deepEqual(rows(await run("Pages.ByT", "t = 'a1' AND v IS MISSING", {}, "p, s, v")), ["a1"]);
  });
});
