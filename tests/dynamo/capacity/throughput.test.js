// SPDX-License-Identifier: MIT
// ProvisionedThroughput is described, and a limit only where the server was told so.
import assert from "node:assert/strict";
import { describe, it } from "node:test";
import { attribute, HASH, index, useServer } from "../lib/suite.js";
import { S } from "../lib/values.js";

const UNIT = { ProvisionedThroughput: { ReadCapacityUnits: 1, WriteCapacityUnits: 1 } };
const units = (ReadCapacityUnits, WriteCapacityUnits) => ({ ProvisionedThroughput: { ReadCapacityUnits, WriteCapacityUnits } });
const TableName = "Tries";
const Key = (p) => ({ p: S(`p${p}`) });
const Item = (p) => ({ ...Key(p), g: S("g") });
const BURST = 300; // seconds' worth of units

/** A table with an index, of one unit each. */
const create = (db) =>
  db.ask("CreateTable", {
    TableName, ...UNIT, AttributeDefinitions: [attribute("p"), attribute("g")], KeySchema: [HASH("p")], GlobalSecondaryIndexes: [{ ...index("ByG", "g"), ...UNIT }],
  });

/** Of twenty batches of 25 items each, how many items were not left out. */
async function write(db) {
  let written = 0;
  for (let batch = 0; batch < 20; batch++) {
    const RequestItems = { [TableName]: Array.from({ length: 25 }, (_, i) => ({ PutRequest: { Item: Item(batch * 25 + i) } })) };
    const { UnprocessedItems } = await db.ask("BatchWriteItem", { RequestItems });
    written += 25 - (UnprocessedItems[TableName]?.length ?? 0);
  }
  return written;
}

describe("ProvisionedThroughput", () => {
  const db = useServer();
  it("refuses no write, to the table or its index", async () => {
    await create(db);
    assert.equal(await write(db), 500);
    for (let p = 0; p < 10; p++) await db.ask("PutItem", { TableName, Item: Item(p) });
    await db.ask("TransactWriteItems", { TransactItems: [{ Put: { TableName, Item: Item(1) } }, { Delete: { TableName, Key: Key(2) } }] });
  });
  it("refuses no read", async () => {
    const query = { TableName, IndexName: "ByG", KeyConditionExpression: "g = :g", ExpressionAttributeValues: { ":g": S("g") } };
    for (let i = 0; i < 150; i++) {
      const { ConsumedCapacity } = await db.ask("Scan", { TableName, ConsistentRead: true, ReturnConsumedCapacity: "TOTAL" });
      assert.ok(ConsumedCapacity.CapacityUnits >= 1);
      assert.equal((await db.ask("Query", { ...query, Select: "COUNT" })).Count, 499);
    }
    await db.ask("TransactGetItems", { TransactItems: [{ Get: { TableName, Key: Key(1) } }] });
  });
  it("is given back, changed or not", async () => {
    const rates = async () => {
      const { Table } = await db.ask("DescribeTable", { TableName });
      return [Table, Table.GlobalSecondaryIndexes[0]].map((one) => one.ProvisionedThroughput.WriteCapacityUnits);
    };
    assert.deepEqual(await rates(), [1, 1]);
    await db.ask("UpdateTable", { TableName, ...units(1, 2), GlobalSecondaryIndexUpdates: [{ Update: { IndexName: "ByG", ...units(1, 3) } }] });
    assert.deepEqual(await rates(), [2, 3]);
    assert.equal(await write(db) + (await write(db)), 1000);
  });
  it("refuses nothing where it comes with another way of billing", async () => {
    await db.ask("UpdateTable", { TableName, BillingMode: "PAY_PER_REQUEST" });
    await db.ask("UpdateTable", { TableName, BillingMode: "PROVISIONED", ...UNIT, GlobalSecondaryIndexUpdates: [{ Update: { IndexName: "ByG", ...UNIT } }] });
    assert.equal(await write(db), 500);
  });
});

describe("ProvisionedThroughput with --provisioned-throughput enforced", () => {
  const db = useServer("--provisioned-throughput", "enforced");
  it("is a limit", async () => {
    const began = Date.now();
    await create(db);
    let written = 0;
    await assert.rejects(async () => {
      for (; written < 2 * BURST; written++) await db.ask("PutItem", { TableName, Item: Item(written) });
    }, { name: "ProvisionedThroughputExceededException" });
    const unreported = process.env.PL_RING ? BURST : 0; // the nodes of a ring learn of each other's charges with a delay
    assert.ok(written >= BURST && written <= BURST + unreported + (Date.now() - began) / 1000 + 2, `${written} were written`);
  });
});
