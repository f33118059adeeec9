// SPDX-License-Identifier: MIT
// DynamoDB's API has no text indexes, so it neither shows nor changes them.
import assert from "node:assert/strict";
import { before, describe, it } from "node:test";
import { ask } from "../lib/console.js";
import { HASH, attribute, useServer } from "../lib/suite.js";

describe("a table with a text index", () => {
  const db = useServer();
  const askLine = async (request) => (await ask(db, request)).at(-1);
  const addIndex = (IndexName) => db.post("UpdateTable", {
    TableName: "Notes",
    AttributeDefinitions: [attribute("g")],
    GlobalSecondaryIndexUpdates: [{ Create: { IndexName, KeySchema: [HASH("g")], Projection: { ProjectionType: "ALL" } } }],
  });

  before(async () => assert.match(await askLine('CREATE Notes {"partition_key":"p:S","indexes":{"ByText":{"text":["t"],"filters":["n:N"]}}}'), /^OK/));

  it("is described without it", async () => {
    const { json } = await db.post("DescribeTable", { TableName: "Notes" });
    assert.doesNotMatch(JSON.stringify(json), /ByText|Indexes/);
    assert.deepEqual(json.Table.AttributeDefinitions, [attribute("p")]);
    assert.deepEqual(json.Table.PeriluneFields, ["text indexes"]);
  });

  it("keeps it through UpdateTable, and indexes what PutItem writes", async () => {
    assert.match((await addIndex("ByText")).json.message, /has a text index ByText.*choose another name/);
    assert.notEqual((await db.post("UpdateTable", { TableName: "Notes", GlobalSecondaryIndexUpdates: [{ Delete: { IndexName: "ByText" } }] })).status, 200);
    assert.equal((await addIndex("ByGroup")).status, 200);
    assert.equal((await db.post("PutItem", { TableName: "Notes", Item: { p: { S: "a" }, t: { SS: ["tea"] }, n: { S: "no number" } } })).status, 200);
    assert.equal(await askLine('SEARCH Notes/ByText "tea" WHERE attribute_not_exists(n)'), 'END {"count":1}');
  });
});
