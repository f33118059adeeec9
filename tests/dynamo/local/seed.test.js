// SPDX-License-Identifier: MIT
// --seed, and POST /reset
import assert from "node:assert/strict";
import { execFileSync } from "node:child_process";
import { readdirSync, readFileSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import { ListStreamsCommand } from "@aws-sdk/client-dynamodb-streams";
import { ask, makeTable } from "../lib/check.js";
import { clientOf, fails, folderWith, startLocal, tablesOf, until } from "../lib/local.js";
import { BINARY, run, startNode } from "../lib/server.js";

const KEYS = { AttributeDefinitions: [{ AttributeName: "p", AttributeType: "S" }], KeySchema: [{ AttributeName: "p", KeyType: "HASH" }] };
const table = (TableName, more) => ({ TableName, BillingMode: "PAY_PER_REQUEST", ...KEYS, ...more });
const template = (Properties) => ({
  Parameters: { Stage: { Type: "String", Default: "test" }, Units: { Type: "Number", Default: 7 } },
  Resources: { Bucket: { Type: "AWS::S3::Bucket" }, Logical: { Type: "AWS::DynamoDB::Table", Properties } },
});
const SMALL = { "tables.json": table("Users"), "Users.csv": "p,age\na,1\nb,2\n" };

const keysOf = async (client, TableName, IndexName) => (await ask(client, "Scan", { TableName, IndexName })).Items.map((item) => item.p.S).sort();
const reset = (server, query = "", headers = {}) => fetch(`${server.endpoint}/reset${query}`, { method: "POST", headers });

test("reads each kind of definition, and items in the formats of import", async () => {
  const key = (AttributeName) => ({ AttributeName, AttributeType: "S" });
  const server = await startLocal("-inMemory", "--scripts", "examples/chat", "--seed", folderWith({
    "README.md": "skipped",
    "one.json": table("One"),
    "several.json": [table("Two"), table("Two.old")],
    "stack.template": template({
      ...KEYS,
      TableName: { "Fn::Join": ["-", [{ "Fn::Sub": "Orders.${Stage}" }, { Ref: "Stage" }]] },
      ProvisionedThroughput: { ReadCapacityUnits: "5", WriteCapacityUnits: { Ref: "Units" } },
      StreamSpecification: { StreamViewType: "KEYS_ONLY" },
      TimeToLiveSpecification: { AttributeName: "until", Enabled: "true" },
      Tags: [{ Key: "bucket", Value: { "Fn::GetAtt": ["Bucket", "Arn"] } }],
    }),
    "unnamed.json": template({ ...KEYS, BillingMode: "PAY_PER_REQUEST" }),
    "model.json": { ModelName: "m", DataModel: [
      { TableName: "Empty", KeyAttributes: { PartitionKey: key("p") }, GlobalSecondaryIndexes: [] },
      {
        TableName: "Modelled",
        KeyAttributes: { PartitionKey: key("p"), SortKey: key("s") },
        GlobalSecondaryIndexes: [{ IndexName: "Inverted", KeyAttributes: { PartitionKey: key("s"), SortKey: key("p") }, Projection: { ProjectionType: "ALL" } }],
        TableData: [{ p: { S: "m" }, s: { S: "1" } }],
      },
    ] },
    "One.json": { Items: [{ p: { S: "scanned" } }], Count: 1 },
    "Two.csv": `p,n\n${Array.from({ length: 600 }, (_, i) => `k${i % 300},${i}\n`).join("")}`,
    "Two.old.jsonl": '{"p":"x"}\n{"p":"y"}\n',
    "Messages.jsonl": '{"ChatID":"c","MsgID":"m","UserID":"u","Text":"hi"}\n',
  }));
  const { client } = server;
  assert.deepEqual(await tablesOf(client), ["Empty", "Inbox", "Logical", "Messages", "Modelled", "One", "Orders.test-test", "Two", "Two.old", "Users"]);
  assert.deepEqual(await keysOf(client, "One"), ["scanned"]);
  assert.deepEqual(await keysOf(client, "Two.old"), ["x", "y"]);
  assert.deepEqual(await keysOf(client, "Modelled", "Inverted"), ["m"]);
  assert.equal((await keysOf(client, "Two")).length, 300);
  assert.equal((await ask(client, "GetItem", { TableName: "Two", Key: { p: { S: "k1" } } })).Item.n.N, "301");
  assert.equal((await ask(client, "Scan", { TableName: "Messages", IndexName: "ByUser" })).Count, 1);
  const { Table } = await ask(client, "DescribeTable", { TableName: "Orders.test-test" });
  assert.deepEqual([Table.ProvisionedThroughput.WriteCapacityUnits, Table.StreamSpecification.StreamViewType], [7, "KEYS_ONLY"]);
  assert.equal((await ask(client, "DescribeTimeToLive", { TableName: Table.TableName })).TimeToLiveDescription.AttributeName, "until");
  await server.stop();
});

test("names the file and the place of a mistake, and makes no directory", () => {
  for (const [files, message] of [
    [{ ...SMALL, "tables.json": '{\n"TableName": "Users",\n,}' }, /tables.json:3: this is not valid JSON/],
    [{ "t.json": table("Users", { KeySchema: [] }) }, /t.json: Users: .*keySchema/],
    [{ ...SMALL, "twice.json": table("Users") }, /twice.json: Users: .*exists/],
    [{ "t.json": template({ TableName: { Ref: "AWS::StackName" } }) }, /t.json:\d+: Logical: AWS::StackName is not a parameter/],
    [{ "t.json": template({ TableName: { "Fn::If": [] } }) }, /t.json:\d+: Logical: cannot evaluate Fn::If/],
    [{ ...SMALL, "Users.jsonl": '{"p":"a"}\n{"p":""}\n' }, /Users.jsonl:2: /],
    [{ ...SMALL, "Users.jsonl": '{"p":"a"}\n{"p":"b"}\n{"p":}\n' }, /Users.jsonl:3: /],
    [{ ...SMALL, "Others.csv": "p\na\n" }, /Others.csv defines no table/],
  ]) {
    const data = folderWith({});
    fails(78, message, "-dbPath", data, "--seed", folderWith(files));
    assert.deepEqual(readdirSync(data), []);
  }
  fails(78, /cannot read absent.json/, "-inMemory", "--seed", "absent.json");
});

test("seeds a directory once, and does not reset it", async () => {
  const flags = ["-sharedDb", "-dbPath", folderWith({}), "--seed", folderWith(SMALL)];
  let server = await startLocal(...flags);
  await ask(server.client, "DeleteItem", { TableName: "Users", Key: { p: { S: "a" } } });
  assert.match(await (await reset(server)).text(), /only a server in memory/);
  await server.stop();
  server = await startLocal(...flags);
  assert.deepEqual(await keysOf(server.client, "Users"), ["b"]);
  await server.stop();

  server = await startNode();
  assert.equal((await reset(server)).status, 404);
  await server.stop();
});

test("resets only the caller's tables, including protected ones and those of modules", async () => {
  const scripts = folderWith({ "kept.lua": 'return { table = "Kept", partition_key = "p:S", deletion_protection = true }' });
  const server = await startLocal("-inMemory", "--scripts", scripts, "--seed", folderWith(SMALL));
  const [mine, theirs] = [clientOf(server, "my+key"), clientOf(server, "theirs")];
  for (const client of [mine, theirs]) {
    await makeTable(client, "Added", undefined, { input: { DeletionProtectionEnabled: true } });
    for (const TableName of ["Users", "Kept"]) await ask(client, "PutItem", { TableName, Item: { p: { S: "c" } } });
  }
  assert.match(await (await reset(server)).text(), /sign this request, or send it to/);
  assert.equal((await reset(server, "?key=theirs&region=us-east-1", { origin: "https://other.example" })).status, 403);
  const response = await reset(server, "?key=my%2Bkey&region=us-east-1");
  assert.deepEqual([response.status, await response.text()], [200, "{}"]);
  assert.deepEqual(await tablesOf(mine), ["Kept", "Users"]);
  assert.deepEqual([await keysOf(mine, "Users"), await keysOf(mine, "Kept")], [["a", "b"], []]);
  assert.deepEqual([await keysOf(theirs, "Users"), await keysOf(theirs, "Kept")], [["a", "b", "c"], ["c"]]);
  await server.stop();
});

test("leaves no stream or backup of the time before a reset", async () => {
  const streamed = { ...table("Users"), StreamSpecification: { StreamEnabled: true, StreamViewType: "KEYS_ONLY" } };
  const server = await startLocal("-inMemory", "-sharedDb", "--seed", folderWith({ "t.json": streamed }));
  const streamOf = async () => (await ask(server.client, "DescribeTable", { TableName: "Users" })).Table.LatestStreamArn;
  const listed = async () => (await server.streams.send(new ListStreamsCommand({}))).Streams.map((stream) => stream.StreamArn);
  const backups = async () => (await ask(server.client, "ListBackups", { BackupType: "ALL" })).BackupSummaries.length;
  for (let round = 0; round < 3; round++) {
    await makeTable(server.client, "Dropped", undefined, { input: { StreamSpecification: streamed.StreamSpecification } });
    await ask(server.client, "PutItem", { TableName: "Users", Item: { p: { S: "a" } } });
    for (const TableName of ["Users", "Dropped"])
      await ask(server.client, "UpdateContinuousBackups", { TableName, PointInTimeRecoverySpecification: { PointInTimeRecoveryEnabled: true } });
    await ask(server.client, "DeleteTable", { TableName: "Dropped" });
    const { BackupArn } = (await ask(server.client, "CreateBackup", { TableName: "Users", BackupName: "Saved" })).BackupDetails;
    await ask(server.client, "RestoreTableFromBackup", { TargetTableName: "Copy", BackupArn });
    assert.deepEqual([(await listed()).length, await backups()], [2, 2]);
    assert.equal(await (await reset(server)).text(), "{}");
    assert.deepEqual([await tablesOf(server.client), await listed(), await backups()], [["Users"], [await streamOf()], 0]);
  }
  await server.stop();
});

test("applies a transaction again whose token was used before the reset", async () => {
  for (const [partitions, count] of [["1", 300], ["8", 20]]) {
    const server = await startLocal("-inMemory", "-sharedDb", "--partitions", partitions, "--seed", folderWith({ "t.json": table("Users") }));
    const add = (i) => ask(server.client, "TransactWriteItems", {
      ClientRequestToken: `token-${i}`,
      TransactItems: [{ Update: { TableName: "Users", Key: { p: { S: "a" } }, UpdateExpression: "ADD n :n", ExpressionAttributeValues: { ":n": { N: "1" } } } }],
    });
    for (let round = 0; round < 2; round++) {
      for (let i = 0; i < count; i += 20) await Promise.all(Array.from({ length: 20 }, (_, j) => add(i + j)));
      await add(0); // a repetition within one test still changes nothing
      assert.equal((await ask(server.client, "GetItem", { TableName: "Users", Key: { p: { S: "a" } } })).Item?.n.N, `${count}`);
      assert.equal(await (await reset(server)).text(), "{}");
    }
    await server.stop();
  }
});

test("leaves nothing of a trigger that ran during the reset, and triggers run afterwards", async () => {
  const server = await startLocal("-inMemory", "-sharedDb", "--scripts", "examples/chat");
  const post = (user) => ask(server.client, "PutItem", { TableName: "Messages", Item: { ChatID: { S: user }, MsgID: { S: "m" }, UserID: { S: user }, Text: { S: "hi" } } });
  const welcomed = async () => (await ask(server.client, "Scan", { TableName: "Inbox" })).Items.map((item) => item.UserID.S);
  for (let round = 0; round < 10; round++) {
    await Promise.all([post("early"), post("earlier")]);
    assert.equal(await (await reset(server)).text(), "{}");
    await post("late");
    await until(async () => (await welcomed()).includes("late"));
    assert.deepEqual(await welcomed(), ["late"]);
  }
  await server.stop();
});

test("with access keys, a reset needs admin=*", async () => {
  const file = join(folderWith({}), "keys");
  for (const [id, permission] of [["some", "admin=Users"], ["all", "admin=*"]]) execFileSync(BINARY, ["key", "new", id, permission, "--keys-file", file]);
  const server = await run(BINARY, ["serve", "--in-memory", "--listen", "127.0.0.1:0", "--http", "127.0.0.1:0", "--seed", folderWith(SMALL),
    "--keys-file", file, "--access-keys", "AKIDEXAMPLE:secret"]);
  const resetAs = (id) => {
    const secret = new RegExp(`^${id}\\s+(\\S+)`, "m").exec(readFileSync(file, "utf8"))[1];
    return execFileSync("curl", ["-s", "-d", "", "--aws-sigv4", "aws:amz:us-east-1:dynamodb", "--user", `${id}:${secret}`, `${server.endpoint}/reset`]).toString();
  };
  await makeTable(server.client, "Added");
  assert.match(await (await reset(server)).text(), /MissingAuthenticationToken/);
  assert.match(resetAs("some"), /AccessDenied/);
  assert.deepEqual(await tablesOf(server.client), ["Added", "Users"]);
  assert.equal(resetAs("all"), "{}");
  assert.deepEqual(await tablesOf(server.client), ["Users"]);
  await server.stop();
});
