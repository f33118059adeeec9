// SPDX-License-Identifier: MIT
// Which bytes count, for a page and for a write that fails.
import assert from "node:assert/strict";
import { describe, it } from "node:test";
import { useThings } from "../lib/suite.js";

describe("sizes in PartiQL", () => {
  const db = useThings();

  it("a page of several keys ends with the item that crosses 1 MB of what is read", async () => {
    for (const p of "abcde") await db.put(p, { v: { S: "x".repeat(400000) } });
    for (const columns of ["p", "*"]) {
      const Statement = `SELECT ${columns} FROM Things WHERE p IN ['a', 'b', 'c', 'd', 'e']`;
      const first = await db.ask("ExecuteStatement", { Statement });
      const second = await db.ask("ExecuteStatement", { Statement, NextToken: first.NextToken });
      assert.deepEqual([first, second].map(({ Items }) => Items.map(({ p }) => p.S).join("")), ["abc", "de"]);
    }
  });

  it("a duplicate INSERT in a batch costs by the stored item", async () => {
    await db.put("small");
    const Statements = [`{'p': 'small', 'v': '${"x".repeat(3000)}'}`, "{'p': 'new'}"].map((item) => ({ Statement: `INSERT INTO Things VALUE ${item}` }));
    const { ConsumedCapacity } = await db.ask("BatchExecuteStatement", { Statements, ReturnConsumedCapacity: "TOTAL" });
    assert.equal(ConsumedCapacity[0].CapacityUnits, 1 + 1);
  });
});
