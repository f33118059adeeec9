// SPDX-License-Identifier: MIT
// How a statement may be written.
import assert from "node:assert/strict";
import { before, describe, it } from "node:test";
import { useThings } from "../lib/suite.js";
import { BOOL, L, M, N, NULL, S, SS } from "../lib/values.js";

const MALFORMED = /^Statement wasn't well formed, can't be processed: /;

describe("a statement", () => {
  const db = useThings();
  const run = async (Statement, Parameters) => (await db.ask("ExecuteStatement", { Statement, Parameters })).Items;
  const holds = async (condition) => (await run(`SELECT p FROM Things WHERE p = 'a' AND (${condition})`)).length === 1;

  before(() => db.put("a", { n: N("0.25"), t: S("x"), yes: BOOL(true), none: NULL, b: { B: "AQ==" }, l: L(N(1)), m: M({ k: N(2), "a b": N(3) }), ss: SS("x"), p2: S("-- no comment") }));

  describe("has white space in", () => {
    for (const [what, text] of [
      ["a comment to the end of the line", "SELECT t -- the text\nFROM Things WHERE p = 'a' -- and no more"],
      ["a comment between signs", "SELECT/* all */t FROM Things/**/WHERE p = /* which\n? */ 'a'"],
      ["several", "-- one\n-- two\n/* three */ SELECT t FROM Things WHERE p = 'a' /* four */ -- five"],
      ["one after which it ends", "SELECT t FROM Things WHERE p = 'a';  "],
    ])
      it(what, async () => assert.deepEqual(await run(text), [{ t: S("x") }]));
    it("no condition after a comment and a carriage return", async () => assert.deepEqual(await run("SELECT t FROM Things -- none\rWHERE p = 'b'"), []));
    it("no string", async () => assert.ok(await holds("p2 = '-- no comment'")));
    it("no comment that never ends", () => db.invalid("ExecuteStatement", { Statement: "SELECT t FROM Things /* WHERE p = 'a'" }, MALFORMED));
    it("no second statement", () => db.invalid("ExecuteStatement", { Statement: "SELECT t FROM Things; SELECT p FROM Things" }, MALFORMED));
  });

  describe("has numbers such as", () => {
    for (const number of [".25", "0.25", "00.250", "2.5e-1", ".025e1", "25.e-2"]) it(number, async () => assert.ok(await holds(`n = ${number}`)));
    for (const number of ["-.5", "-0.5", "+.5", "5."]) it(number, async () => assert.ok(await holds(`n <> ${number}`)));
    for (const number of ["1..2", "5e", ".", "1.2.3"]) it(`but not ${number}`, () => db.invalid("ExecuteStatement", { Statement: `SELECT * FROM Things WHERE n = ${number}` }, MALFORMED));
  });

  describe("asks whether", () => {
    for (const [name, ...types] of [
      ["yes", "BOOL", "BOOLEAN"], ["none", "NULL"], ["b", "BLOB"], ["t", "STRING"], ["n", "numeric"], ["l", "LIST"], ["m", "STRUCT", "tuple"], ["absent", "MISSING"],
    ])
      for (const type of types) {
        it(`${name} is ${type}`, async () => assert.ok((await holds(`${name} IS ${type}`)) && !(await holds(`${name} IS NOT ${type}`))));
        if (name !== "absent") it(`what is missing is ${type}`, async () => assert.ok(!(await holds(`absent IS ${type}`)) && (await holds(`absent IS NOT ${type}`))));
      }
    it("a set is none of them", async () => assert.ok(!(await holds("ss IS LIST OR ss IS STRING"))));
    it("an attribute exists", async () => assert.ok((await holds("attribute_exists(m.k) AND attribute_not_exists(m.x)")) && !(await holds("attribute_not_exists(t)"))));
    it("no value exists", () =>
      db.invalid("ExecuteStatement", { Statement: "SELECT * FROM Things WHERE attribute_exists('t')" }, "Operator or function requires a document path; operator or function: attribute_exists"));
  });

  describe("may say", () => {
    for (const condition of [
      "@n = .25", "n > - 1", "n > -(1)", "n = - -.25", "n > -0 AND n > +0.0", "m.k IN (2)", "l <> (1, 2)", "(m).k = 2", "BEGINS_WITH(t, 'x') AND Size(l) = 1", "1 IS NUMERIC",
      "begins_with(t, 'x') = true", "false = contains(t, 'y')", "(n > 1) <> true", "n IS NUMERIC(5)", "$a_1 IS MISSING", "NOT t > 5",
      ["name", "type", "status", "data", "year", "month", "hour", "item"].map((name) => `${name} IS MISSING`).join(" AND "),
    ])
      it(condition, async () => assert.ok((await holds(condition)) && !(await holds(`NOT (${condition})`))));
    it("4,000 parentheses", async () => assert.ok(await holds(`${"(".repeat(4000)}t = 'x'${")".repeat(4000)}`)));
    it("? in a literal of one level", async () => assert.equal((await run("SELECT p FROM Things WHERE p = 'a' AND l = [?]", [N(1)])).length, 1));
  });

  it("has steps in brackets too", async () => {
    for (const path of ["m.k", "m['k']", 'm["k"]', "m[k]"]) assert.ok(await holds(`${path} = 2`), path);
    assert.ok(await holds("m['a b'] = 3"));
    await db.invalid("ExecuteStatement", { Statement: "SELECT * FROM Things WHERE m[''] = 1" }, "Path component cannot be an empty string");
  });

  describe("that updates", () => {
    it("may begin with FROM", async () => {
      await db.put("u", { n: N(1), was: S("x") });
      assert.deepEqual(await run("FROM Things WHERE p = 'u' AND n = 1 SET n = n + 1, t = ? REMOVE was RETURNING MODIFIED NEW *", [S("y")]), [{ n: N(2), t: S("y") }]);
      assert.deepEqual(await db.get("u"), { n: N(2), t: S("y") });
      await db.refuses("ExecuteStatement", { Statement: "FROM Things WHERE p = 'u' AND n = 1 SET n = 5" }, "ConditionalCheckFailedException");
      await db.invalid("ExecuteStatement", { Statement: "FROM Things WHERE p = 'u'" }, MALFORMED);
      await db.invalid("ExecuteStatement", { Statement: "FROM Things SET n = 5 WHERE p = 'u'" }, MALFORMED);
    });
    it("may fall back on a value", async () => {
      await db.put("i", { n: N(1) });
      await run("UPDATE Things SET n = if_not_exists(n, 7), c = if_not_exists(c, 0) + 1, l = list_append(if_not_exists(l, ?), [2]) WHERE p = 'i'", [L(N(1))]);
      assert.deepEqual(await db.get("i"), { n: N(1), c: N(1), l: L(N(1), N(2)) });
    });
  });
});
