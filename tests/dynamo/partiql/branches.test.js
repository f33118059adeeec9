// SPDX-License-Identifier: MIT
// A SELECT that names several keys: their order, and branches that filter on what an index lacks.
import assert from "node:assert/strict";
import { before, describe, it } from "node:test";
import { KEYS_ONLY, P, attribute, index, useServer } from "../lib/suite.js";
import { N, S } from "../lib/values.js";

describe("a SELECT of several keys", () => {
  const db = useServer();
  before(async () => {
    await db.makeTable("Tasks", "N", {
      attributes: [attribute("team"), attribute("rank", "N")],
      input: { GlobalSecondaryIndexes: [index("ByTeam", "team", "rank", KEYS_ONLY), index("ByRank", "rank", undefined, KEYS_ONLY)], LocalSecondaryIndexes: [index("Ranked", "p", "rank", KEYS_ONLY)] },
    });
    for (const [p, team, rank] of [["paint", "red", 10], ["sand", "blue", 9], ["wax", "red", -1]])
      await db.ask("PutItem", { TableName: "Tasks", Item: { p: S(p), s: N(1), team: S(team), rank: N(rank), phase: S("done") } });
  });

  /** The rows of each page, and then the message of the error that ends them, if any. */
  async function pages(rest, Limit) {
    const all = [];
    for (let NextToken, first = true; first || NextToken; first = false) {
      const page = await db.ask("ExecuteStatement", { Statement: `SELECT p FROM ${rest}`, NextToken, Limit }).catch(({ message }) => ({ message }));
      all.push(page.message ?? page.Items.map(({ p }) => p.S));
      NextToken = page.NextToken;
    }
    return all;
  }
  const lacks = (name) => `${P}Secondary index ${name} does not project one or more filter attributes: [phase]`;

  it("reads partitions in ascending order", async () => {
    assert.deepEqual(await pages("Tasks WHERE p IN ['wax', 'paint', 'sand']"), [["paint", "sand", "wax"]]);
    assert.deepEqual(await pages("Tasks WHERE p = 'wax' OR p = 'sand' OR p = 'paint'", 2), [["paint", "sand"], ["wax"]]);
    assert.deepEqual(await pages("Tasks.ByRank WHERE rank IN [10, -1, 9]"), [["wax", "sand", "paint"]]);
  });

  it("answers the other branches before it refuses a filter on what the index lacks", async () => {
    assert.deepEqual(await pages("Tasks.ByTeam WHERE (team = 'blue' AND phase <> 'done') OR team = 'red'"), [["wax", "paint"], lacks("ByTeam")]);
    assert.deepEqual(await pages("Tasks.ByTeam WHERE (team = 'blue' AND phase IS MISSING) OR team = 'none'"), [[], lacks("ByTeam")]);
    assert.deepEqual(await pages("Tasks.ByTeam WHERE team = 'red' AND ((rank < 0 AND NOT phase = 'done') OR rank > 0)"), [["paint"], lacks("ByTeam")]);
    assert.deepEqual(await pages("Tasks.Ranked WHERE (p = 'paint' AND phase <> 'done') OR (p = 'wax' AND s = 1)"), [["wax"], lacks("Ranked")]);
  });

  it("refuses at once if every branch has such a filter", async () => {
    assert.deepEqual(await pages("Tasks.ByTeam WHERE (team = 'red' AND phase = 'done') OR (team = 'blue' AND phase = 'open')"), [lacks("ByTeam")]);
  });

  it("takes the attribute for missing in a scan", async () => {
    assert.deepEqual(await pages("Tasks.ByTeam WHERE team = 'blue' OR phase = 'done'"), [["sand"]]);
  });
});
