// SPDX-License-Identifier: MIT
// A table may be named by its ARN: by that, and by nothing that only looks like it.
import assert from "node:assert/strict";
import { before, describe, it } from "node:test";
import { DynamoDBClient } from "@aws-sdk/client-dynamodb";
import { DescribeStreamCommand, GetRecordsCommand, ListStreamsCommand } from "@aws-sdk/client-dynamodb-streams";
import { ask } from "../lib/check.js";
import { ACCOUNT, HASH, P, arn, attribute, useServer } from "../lib/suite.js";
import { S } from "../lib/values.js";

const Key = { p: S("a") };
const FORMAT = "'arn:<awsPartition>:<vendor>:<region>:<subscriber>:resourceType/resourceName', where Resource name must have length less than or equal " +
  "to 255, Resource name must have length greater than or equal to 3, Resource name must satisfy regular expression pattern: [a-zA-Z0-9_.-]+";
const far = (own) => own.replace("us-east-1", "eu-west-1"), theirs = (name) => arn(name).replace(ACCOUNT, "111111111111");
const endsWith = (end) => new RegExp(`^1 validation error detected: Value .* failed to satisfy constraint: ${RegExp.escape(end)}$`);
const newTable = (TableName) => ({ TableName, BillingMode: "PAY_PER_REQUEST", AttributeDefinitions: [attribute("p")], KeySchema: [HASH("p")] });

const FOR_ITEMS = {
  GetItem: (TableName) => ({ TableName, Key }),
  PutItem: (TableName) => ({ TableName, Item: Key }),
  Scan: (TableName) => ({ TableName }),
  TransactGetItems: (TableName) => ({ TransactItems: [{ Get: { TableName, Key } }] }),
  TransactWriteItems: (TableName) => ({ TransactItems: [{ Delete: { TableName, Key } }] }),
};
const BATCHES = {
  BatchGetItem: (...names) => ({ RequestItems: Object.fromEntries(names.map((name) => [name, { Keys: [Key] }])) }),
  BatchWriteItem: (...names) => ({ RequestItems: Object.fromEntries(names.map((name) => [name, [{ DeleteRequest: { Key } }]])) }),
};
const FOR_TABLES = {
  CreateTable: newTable,
  DescribeTable: (TableName) => ({ TableName }),
  DeleteTable: (TableName) => ({ TableName }),
  UpdateTimeToLive: (TableName) => ({ TableName, TimeToLiveSpecification: { Enabled: false, AttributeName: "t" } }),
};

describe("a table's ARN", () => {
  const db = useServer();
  const denied = (call, input) => db.refuses(call, input, "AccessDeniedException", "Access is denied");
  before(() => db.makeTable("Things", undefined, { input: { StreamSpecification: { StreamEnabled: true, StreamViewType: "KEYS_ONLY" } } }));

  for (const [constraint, ...arns] of [
    [`Valid ARN format is ${FORMAT}`, "arn:", "arn:foo:table/Things", arn("Things").replace("us-east-1", ""), arn("Things/index/Any")],
    ["Invalid AWS partition", arn("Things").replace("aws", "aws-moon")],
    ["Invalid vendor code", arn("Things").replace("dynamodb", "s3")],
    ["Invalid AWS region", far(arn("Things")), far(theirs("Things"))],
    ["Invalid subscriber ID", arn("Things").replace(ACCOUNT, "12"), arn("Things").replace(ACCOUNT, "")],
    ["Invalid resource type", arn("Things").replace("table", "backup")],
    ["Table name of ARN must have length greater than or equal to 3", arn("ab"), theirs("ab")],
    ["Table name of ARN must satisfy regular expression pattern: [a-zA-Z0-9_.-]+", arn("Things:x")],
  ])
    for (const wrong of arns)
      it(`is not ${wrong}`, async () => {
        const inBatch = `Map keys must satisfy constraint: [Valid resource name or resource arn must be given. Valid resource arn format is ${FORMAT}]`;
        const forTable = constraint.startsWith("Invalid") ? `${constraint} in '${wrong}'` : constraint;
        for (const [calls, end] of [[FOR_ITEMS, constraint], [BATCHES, inBatch], [FOR_TABLES, forTable]])
          for (const [call, input] of Object.entries(calls)) await db.invalid(call, input(wrong), endsWith(end));
      });

  it("may have the region that the request is signed for, or the server's", async (t) => {
    const client = new DynamoDBClient({ endpoint: db.endpoint, region: "eu-west-1", credentials: { accessKeyId: "any", secretAccessKey: "any" } });
    t.after(() => client.destroy());
    await ask(client, "PutItem", { TableName: far(arn("Things")), Item: { p: S("far") } });
    assert.deepEqual((await ask(client, "GetItem", { TableName: arn("Things"), Key: { p: S("far") }, ConsistentRead: true })).Item, { p: S("far") });
    await assert.rejects(ask(client, "DeleteTable", { TableName: arn("Things").replace("us-east-1", "eu-west-2") }), /Invalid AWS region/);
  });

  it("of a stream in another account names no stream here", async () => {
    const StreamArn = (await db.ask("DescribeTable", { TableName: "Things" })).Table.LatestStreamArn.replace(ACCOUNT, "111111111111");
    await assert.rejects(db.streams.send(new DescribeStreamCommand({ StreamArn })), { name: "ResourceNotFoundException" });
  });

  it("has the same region in the names of tags, streams and backups", async () => {
    const { LatestStreamArn } = (await db.ask("DescribeTable", { TableName: "Things" })).Table;
    const { BackupArn } = (await db.ask("CreateBackup", { TableName: "Things", BackupName: "kept" })).BackupDetails;
    await db.invalid("TagResource", { ResourceArn: far(arn("Things")), Tags: [{ Key: "k", Value: "v" }] }, /Invalid AWS region/);
    await db.invalid("DeleteBackup", { BackupArn: far(BackupArn) }, /Invalid AWS region/);
    await db.invalid("RestoreTableFromBackup", { BackupArn: BackupArn.replace("aws", "aws-moon"), TargetTableName: "Copy" }, /Invalid AWS partition/);
    await assert.rejects(db.streams.send(new DescribeStreamCommand({ StreamArn: far(LatestStreamArn) })), /Invalid AWS region/);
    await assert.rejects(db.streams.send(new GetRecordsCommand({ ShardIterator: `${far(LatestStreamArn)}|1|0.0.${Date.now()}` })), /Invalid AWS region/);
  });

  it("is not that of somebody else", async () => {
    for (const [call, input] of Object.entries({ ...FOR_ITEMS, ...BATCHES, ...FOR_TABLES })) await denied(call, input(theirs("Things")));
    await denied("TransactWriteItems", { TransactItems: [{ Put: { TableName: "Things", Item: Key } }, { Put: { TableName: theirs("Things"), Item: Key } }] });
    assert.equal((await db.ask("GetItem", { TableName: "Things", Key, ConsistentRead: true })).Item, undefined);
  });

  it("of somebody else is denied after the mistakes that need no table", { skip: Boolean(process.env.PL_CACHE) }, async () => {
    const TableName = theirs("Things"), Keys = [Key, Key];
    await db.invalid("GetItem", { TableName, Key, ProjectionExpression: "a b" }, /Invalid ProjectionExpression/);
    await db.invalid("Query", { TableName }, /Either the KeyConditions or KeyConditionExpression/);
    await db.invalid("Scan", { TableName, Limit: 0 }, /at 'Limit'/);
    await db.invalid("TransactWriteItems", { TransactItems: [{ Delete: { TableName, Key, ConditionExpression: "a = :none" } }] }, /not defined/);
    await db.invalid("BatchGetItem", { RequestItems: { [TableName]: { Keys } } }, /duplicates/);
    await denied("BatchWriteItem", { RequestItems: { [TableName]: Keys.map((each) => ({ DeleteRequest: { Key: each } })) } });
    await denied("GetItem", { TableName, Key: { other: S("a") } });
  });

  it("of somebody else is denied first in a call about the table", async () => {
    await denied("UpdateTable", { TableName: theirs("Things") });
    await denied("UpdateTable", { TableName: theirs("Things"), BillingMode: "FREE" });
    await denied("CreateTable", { ...newTable(theirs("Other")), KeySchema: [] });
  });

  it("is of one account in a batch", async () => {
    for (const [call, input] of Object.entries(BATCHES))
      await db.invalid(call, input("Things", theirs("Things")), "Invalid request! All tables in the request must be from a single account.");
  });

  it("names a new table", async () => {
    const { TableDescription } = await db.ask("CreateTable", newTable(arn("Second")));
    assert.deepEqual([TableDescription.TableName, TableDescription.TableArn], ["Second", arn("Second")]);
  });

  it("is not taken by ListStreams", () => assert.rejects(db.streams.send(new ListStreamsCommand({ TableName: arn("Things") })),
    { name: "ValidationException", message: "TableName must be at least 3 characters long and at most 255 characters long" }));

  it("has its own messages as a resource", async () => {
    await db.invalid("GetResourcePolicy", { ResourceArn: "arn:aws:s3:::bucket" }, `${P}Invalid resource Arn: arn:aws:s3:::bucket`);
    await db.refuses("ListTagsOfResource", { ResourceArn: arn("None") }, "ResourceNotFoundException", `Requested resource not found: ResourceArn: ${arn("None")} not found`);
  });

  it("is told back where it was given", async () => {
    const { ConsumedCapacity } = await db.ask("GetItem", { TableName: arn("Things"), Key, ReturnConsumedCapacity: "TOTAL" });
    assert.equal(ConsumedCapacity.TableName, arn("Things"));
  });
});

describe("--account", () => {
  const db = useServer("--account", "123456789012");
  const THINGS = "arn:aws:dynamodb:us-east-1:123456789012:table/Things";
  before(() => db.makeTable("Things"));
  it("stands in ARNs", async () => {
    assert.equal((await db.ask("DescribeTable", { TableName: "Things" })).Table.TableArn, THINGS);
  });
  it("is whose ARNs are taken", async () => {
    await db.ask("PutItem", { TableName: THINGS, Item: Key });
    await db.ask("TagResource", { ResourceArn: THINGS, Tags: [{ Key: "k", Value: "v" }] });
    await db.refuses("GetItem", { TableName: arn("Things"), Key }, "AccessDeniedException", "Access is denied");
  });
});
