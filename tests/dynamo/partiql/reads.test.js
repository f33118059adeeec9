// SPDX-License-Identifier: MIT
// What a SELECT reads for its WHERE, in which order, and what its columns are called.
import assert from "node:assert/strict";
import { before, describe, it } from "node:test";
import { attribute, index, useServer } from "../lib/suite.js";
import { L, M, N, S } from "../lib/values.js";

const OVERLAP = "Overlapping conditions with range keys are not supported in where clause";

describe("a SELECT", () => {
  const db = useServer();
  const run = (Statement, more = {}) => db.ask("ExecuteStatement", { Statement, ...more });
  const found = async (where, more) => (await run(`SELECT p, s FROM Pages WHERE ${where}`, more)).Items.map(({ p, s }) => p.S + s.N);

  before(async () => {
    await db.makeTable("Pages", "N", { attributes: [attribute("g")], input: { GlobalSecondaryIndexes: [index("ByG", "g")] } });
    await db.makeTable("Shops");
    for (const p of ["a", "b"])
      for (let s = 0; s < 20; s++) await db.ask("PutItem", { TableName: "Pages", Item: { p: S(p), s: N(s), g: S("g"), v: N(s % 2) } });
  });

  describe("refuses alternatives that may find one row twice:", () => {
    for (const where of [
      "p = 'a' AND v = 1 OR p = 'a' AND s = 3", "p = 'a' OR p = 'a' AND s > 3", "p = 'a' AND (s <= 3 OR s >= 3)", "p = 'a' AND (s BETWEEN 1 AND 5 OR s = 5)",
      "p = 'a' AND (s = 1 OR s = 1.0)", "p = 'a' AND (s = 1 OR v = 1)", "p = 'a' AND s IN [1, 1.0]", "p IN ['a', 'a']",
      "p = 'a' AND (s < 9 OR s > 5 AND s < 2 OR s = 7)",
    ])
      it(where, () => db.invalid("ExecuteStatement", { Statement: `SELECT * FROM Pages WHERE ${where}` }, OVERLAP));
    for (const [where, count] of [["p = 'a' AND (s < 3 OR s >= 3)", 20], ["p = 'a' AND s = 3 OR p = 'b' AND s = 3", 2], ["p = 'a' AND (s > 5 AND s < 2 OR s < 9)", 9], ["p = 'a' AND (v = 1 OR g = 'g')", 20]])
      it(`but not ${where}`, async () => assert.equal((await found(where)).length, count));
    it("but not where a key is compared in a way that no read knows", async () => assert.equal((await found("p = 'a' AND (s <> 3 OR v = 1)")).length, 20));
  });

  it("with two bounds refuses no value that is empty or too long for a key", async () => {
    const long = "z".repeat(3000);
    await db.makeTable("Words", "S");
    await run("INSERT INTO Words VALUE {'p': 'a', 's': 'm'}");
    for (const [p, count] of [["a", 1], ["", 0], [long, 0]])
      for (const bounds of ["s > 'a' AND s < 'n'", "s >= '' AND s < 'n'", "s < 'n' AND s >= ''", `s < '${long}' AND s > 'a'`])
        assert.equal((await run(`SELECT s FROM Words WHERE p = '${p}' AND ${bounds}`)).Items.length, count);
  });

  describe("puts rows in order:", () => {
    for (const [order, wanted] of [
      ["p, s", ["a1", "a2", "b1", "b2"]],
      ["p DESC, s ASC", ["b1", "b2", "a1", "a2"]],
      ["s DESC, p", ["a2", "a1", "b2", "b1"]],
      ["p NULLS FIRST, s DESC NULLS LAST", ["a2", "a1", "b2", "b1"]],
      ["p", ["a2", "a1", "b2", "b1"]],
    ])
      it(`ORDER BY ${order}`, async () => {
        assert.deepEqual(await found(`p IN ['b', 'a'] AND s BETWEEN 1 AND 2 ORDER BY ${order}`), wanted);
        assert.deepEqual(await found(`p IN ['b', 'a'] AND s IN [2, 1] ORDER BY ${order}`), wanted);
      });
    it("not by what is no key", () =>
      db.invalid("ExecuteStatement", { Statement: "SELECT * FROM Pages WHERE p = 'a' ORDER BY s, v" }, "Attribute v in ORDER BY clause must be part of the primary key"));
  });

  describe("calls a value by the last step of its path:", () => {
    before(() => db.ask("PutItem", { TableName: "Shops", Item: { p: S("s"), m: M({ a: M({ b: N(1) }), l: L(M({ x: N(2) }), L(N(3))) }), l: L(S("0"), S("1")), b: S("top") } }));
    const select = async (paths) => (await run(`SELECT ${paths} FROM Shops WHERE p = 's'`)).Items;
    for (const [paths, wanted] of [
      ["m.a.b", { b: N(1) }], ["l[1]", { "l[1]": S("1") }], ["m.l[0]", { "l[0]": M({ x: N(2) }) }], ["m.l[0].x, p", { x: N(2), p: S("s") }], ["m.l[1][0]", { "l[1][0]": N(3) }],
      ["m.none, l[9]", {}], ["m.a", { a: M({ b: N(1) }) }],
    ])
      it(paths, async () => assert.deepEqual(await select(paths), [wanted]));
    it("never two by one name", () => db.invalid("ExecuteStatement", { Statement: "SELECT b, m.a.b FROM Shops" }, "Duplicate identifiers in select clause: b"));
    it("in a batch too", async () =>
      assert.deepEqual((await db.ask("BatchExecuteStatement", { Statements: [{ Statement: "SELECT m.a.b FROM Shops WHERE p = 's'" }] })).Responses[0].Item, { b: N(1) }));
    it("but not in a transaction", async () =>
      assert.deepEqual((await db.ask("ExecuteTransaction", { TransactStatements: [{ Statement: "SELECT m.a.b FROM Shops WHERE p = 's'" }] })).Responses[0].Item, { m: M({ a: M({ b: N(1) }) }) }));
  });
});
