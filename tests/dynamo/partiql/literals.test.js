// SPDX-License-Identifier: MIT
// Names where PartiQL wants a string or a value, and two clauses that are incomplete.
import assert from "node:assert/strict";
import { describe, it } from "node:test";
import { useThings } from "../lib/suite.js";

const INSERT = "INSERT INTO Things VALUE ", MALFORMED = "Statement wasn't well formed, can't be processed: ";
const KEY = "Tuple keys must be of type String. Actual type:";
const STAR = `${MALFORMED}Other expressions may not be present in the select list when '*' is used without dot notation.`;

describe("PartiQL refuses", () => {
  const db = useThings();
  for (const [Statement, message] of [
    [`${INSERT}{"p": 'a'}`, `${KEY} Id under root at 1:27:3`],
    [`${INSERT}{p: 'a'}`, `${KEY} Id under root at 1:27:1`],
    [`${INSERT}{null: 'a'}`, `${KEY} NULL under root at 1:27:4`],
    [`${INSERT}{true: 'a'}`, `${KEY} BOOL under root at 1:27:4`],
    [`${INSERT}{1: 'a'}`, `${KEY} INT under root at 1:27:1`],
    [`${INSERT}{missing: 'a'}`, `${KEY} Missing under root at 1:27:7`],
    [`UPDATE Things SET m = {"k": 1} WHERE p = 'a'`, `${KEY} Id under root at 1:24:3`],
    [`${INSERT}{'p': "text"}`, "Unsupported data type: text under key root at 1:32:6"],
    [`${INSERT}{'m': {'k': [x]}}`, "Unsupported data type: Id under key root.k[0] at 1:39:1"],
    [`${INSERT}{'m': {'k': <<1, x>>}}`, "Unsupported data type: Id under key root at 1:43:1"],
    ["DELETE FROM", `${MALFORMED}Expected identifier for simple path`],
    ["DELETE FROM WHERE p = 'a'", `${MALFORMED}Expected identifier for simple path`],
    ["SELECT *, x FROM Things", STAR],
    ["SELECT x, * FROM Things", STAR],
  ])
    it(Statement, () => db.invalid("ExecuteStatement", { Statement }, message));

  it("no key in double quotes in the argument of a CALL", () =>
    assert.rejects(db.ask("ExecuteStatement", { Statement: 'CALL nothing({"k": 1})' }), { name: "ResourceNotFoundException" }));
});
