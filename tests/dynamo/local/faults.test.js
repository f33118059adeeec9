// SPDX-License-Identifier: MIT
// POST /fail, and what the SDKs make of its failures. #threads
import assert from "node:assert/strict";
import { execFileSync } from "node:child_process";
import { after, before, beforeEach, describe, it } from "node:test";
import { DynamoDB } from "@aws-sdk/client-dynamodb";
import { ask, makeTable, refuses } from "../lib/check.js";
import { clientOf, folderWith, startLocal, tablesOf, until } from "../lib/local.js";
import { COUNTERS, makeCountersFolder, outcome, postJson } from "../lib/procedures.js";
import { arn } from "../lib/suite.js";

const THROTTLED = "ProvisionedThroughputExceededException";
const scripts = folderWith({ "counters.lua": COUNTERS,
  "others.lua": 'return { table = "Others", partition_key = "p:S", stream = "keys_only", indexes = { ByG = { partition_key = "g:S" } } }' });
const key = (p) => ({ p: { S: p } });
const GET = { TableName: "Counters", Key: key("a") };
const ADD = { ...GET, UpdateExpression: "ADD n :one", ExpressionAttributeValues: { ":one": { N: "1" } } };
const puts = (...names) => names.map((p) => ({ PutRequest: { Item: key(p) } }));

describe("a failure on request", () => {
  let server, retrying;
  const failNext = async (failure) => assert.equal((await postJson(server, "/fail", failure)).body, "{}");
  const send = async (target, input) => (await postJson(server, "/", input, { id: "root", headers: { "x-amz-target": target } })).json;
  const count = async () => Number((await ask(server.client, "GetItem", GET)).Item?.n.N ?? 0);
  before(async () => {
    server = await startLocal("-inMemory", "-sharedDb", "--scripts", scripts, "--io-threads", "2");
    retrying = new DynamoDB({ endpoint: server.endpoint, region: "us-east-1", maxAttempts: 3, credentials: { accessKeyId: "a", secretAccessKey: "b" } });
  });
  beforeEach(() => postJson(server, "/reset"));
  after(() => (retrying?.destroy(), server?.stop()));

  for (const [kind, writes] of [["throttling", 1], ["error", 1], ["error_after_write", 3]]) {
    it(`of the kind ${kind} is retried by the JavaScript SDK`, async () => {
      await failNext({ kind, times: 2 });
      assert.deepEqual([(await retrying.updateItem(ADD)).$metadata.attempts, await count()], [3, writes]);
    });
  }

  it("is retried by boto3", () => {
    const env = { PATH: process.env.PATH, HOME: "/nonexistent", AWS_EC2_METADATA_DISABLED: "true" };
    const output = execFileSync("/usr/bin/python3", ["tests/dynamo/local/faults_boto3.py", server.endpoint], { env, timeout: 120_000 });
    assert.deepEqual(output.toString().trim().split("\n"),
      ["throttling 2 1", "error 2 2", "error_after_write 2 5", "token 1 6", "conflict 0 6", "unprocessed [8, 4, 2] 9"]);
  });

  it("hits exactly so many calls of its operation and table", async () => {
    await failNext({ kind: "throttling", operation: "UpdateItem", table: "Counters", times: 7 });
    await ask(server.client, "UpdateItem", { ...ADD, TableName: "Others" });
    assert.equal(await count(), 0);
    await refuses(server.client, "UpdateItem", { ...ADD, TableName: arn("Counters") }, THROTTLED);
    await Promise.allSettled(Array.from({ length: 20 }, () => ask(server.client, "UpdateItem", ADD)));
    assert.equal(await count(), 14);
  });

  it("waits for a call that can fail so, in the order of the requests", async () => {
    for (const kind of ["unprocessed", "conflict", "error_after_write", "error", "throttling"]) await failNext({ kind });
    await tablesOf(server.client);
    await ask(server.client, "DescribeTable", { TableName: "Counters" });
    await refuses(server.client, "Scan", { TableName: "Counters" }, "InternalServerError");
    await refuses(server.client, "ExecuteStatement", { Statement: "SELECT * FROM Counters" }, THROTTLED);
    await refuses(retrying, "UpdateItem", ADD, "TransactionConflictException");
    await postJson(server, "/reset");
    await ask(server.client, "UpdateItem", ADD);
  });

  it("reaches the calls about tables by their names", async () => {
    for (const [operation, table] of [["ListTables"], ["DescribeTimeToLive", "Others"], ["DeleteTable", "Others"]]) {
      await failNext({ kind: "throttling", operation, table });
      await refuses(server.client, operation, { TableName: table }, "ThrottlingException");
    }
    await failNext({ kind: "error_after_write", operation: "CreateTable", table: "Third" });
    await assert.rejects(makeTable(server.client, "Third"), { name: "InternalServerError" });
    assert.deepEqual(await tablesOf(server.client), ["Counters", "Others", "Third"]);
  });

  it("finds its table in an ARN", async () => {
    const StreamArn = (await ask(server.client, "DescribeTable", { TableName: "Others" })).Table.LatestStreamArn;
    for (const operation of ["ListTagsOfResource", "DescribeStream"]) await failNext({ kind: "throttling", operation, table: "Others" });
    await ask(server.client, "ListTagsOfResource", { ResourceArn: arn("Counters") });
    await refuses(server.client, "ListTagsOfResource", { ResourceArn: arn("Others") }, "ThrottlingException");
    assert.match((await send("DynamoDBStreams_20120810.DescribeStream", { StreamArn })).__type, /#ThrottlingException/);
  });

  it("names the table or index that it throttles", async () => {
    for (const [kind, name, input, reason, resource] of [
      ["throttling", "GetItem", { ...GET, TableName: arn("Others") }, "TableRead", "Others"],
      ["throttling", "Scan", { TableName: "Others", IndexName: "ByG" }, "IndexRead", "Others/index/ByG"],
      ["throttling", "ExecuteStatement", { Statement: "INSERT INTO Others VALUE {'p':'b'}" }, "TableWrite", "Others"],
      ["throttling", "BatchWriteItem", { RequestItems: { Counters: puts("a"), Others: puts("a") } }, "TableWrite", "Others"],
      ["unprocessed", "BatchGetItem", { RequestItems: { Others: { Keys: [key("a")] } } }, "TableRead", "Others"],
    ]) {
      await failNext({ kind, table: "Others" });
      assert.deepEqual((await send(`DynamoDB_20120810.${name}`, input)).ThrottlingReasons,
        [{ reason: `${reason}ProvisionedThroughputExceeded`, resource: arn(resource) }]);
    }
  });

  it("leaves items of its table unprocessed", async () => {
    const Keys = ["a", "b", "c"].map(key);
    await failNext({ kind: "unprocessed", table: "Counters" });
    const written = await retrying.batchWriteItem({ RequestItems: { Counters: puts("a", "b", "c"), Others: puts("a", "b", "c") } });
    assert.deepEqual(written.UnprocessedItems, { Counters: puts("b", "c") });
    await failNext({ kind: "unprocessed", items: 1, times: 2 });
    assert.deepEqual(await ask(server.client, "BatchGetItem", { RequestItems: { Counters: { Keys }, Others: { Keys } } }),
      { Responses: { Counters: [key("a")], Others: [key("a"), key("b")] }, UnprocessedKeys: { Others: { Keys: [key("c")] } } });
    await refuses(server.client, "BatchWriteItem", { RequestItems: { Counters: puts("d") } }, THROTTLED);
  });

  it("cancels a transaction, and fails one statement of a batch", async () => {
    const Statements = ["Others", "Counters"].map((table) => ({ Statement: `INSERT INTO ${table} VALUE {'p':'b'}` }));
    const calls = { TransactWriteItems: { TransactItems: [{ Update: { ...ADD, TableName: "Others" } }, { Update: ADD }] },
      TransactGetItems: { TransactItems: [{ Get: { ...GET, TableName: "Others" } }, { Get: GET }] }, ExecuteTransaction: { TransactStatements: Statements } };
    for (const [kind, reason] of [["conflict", "TransactionConflict"], ["throttling", "ProvisionedThroughputExceeded"]]) {
      for (const [name, input] of Object.entries(calls)) {
        await failNext({ kind, table: "Counters" });
        const { CancellationReasons } = await refuses(server.client, name, input, "TransactionCanceledException");
        assert.deepEqual(CancellationReasons.map(({ Code }) => Code), ["None", reason]);
      }
    }
    await failNext({ kind: "conflict", table: "Counters" });
    const { Responses } = await retrying.batchExecuteStatement({ Statements });
    assert.deepEqual([Responses.map((response) => response.Error?.Code), await count()], [[undefined, "TransactionConflict"], 0]);
  });

  it("reaches procedures", async () => {
    const add = () => postJson(server, "/call/add", { p: "a" }, { headers: { "idempotency-key": "once" } });
    for (const [kind, expected, writes] of [["throttling", `429 ${THROTTLED}`, 0], ["conflict", "409 TransactionConflictException", 0],
      ["error", "500 InternalServerError", 0], ["error_after_write", "500 InternalServerError", 1]]) {
      await failNext({ kind, operation: "CALL" });
      assert.deepEqual([await count(), outcome(await add()), await count()], [0, expected, writes]);
    }
    assert.equal((await add()).json, 1);
    await failNext({ kind: "error", operation: "CALL" });
    await refuses(server.client, "ExecuteStatement", { Statement: "CALL nothing()" }, "InternalServerError");
  });

  it("delays an answer", async () => {
    await failNext({ kind: "delay", delay_ms: 150, times: 2 });
    const began = performance.now();
    assert.deepEqual([(await postJson(server, "/call/add", { p: "a" })).json, await count()], [1, 1]);
    assert.ok(performance.now() - began >= 300);
  });

  it("is refused if it is malformed, or could never happen", async () => {
    const kind = "error";
    for (const [failure, message] of [["", /^kind:/], ["[]", /JSON object/], ["{}x", /JSON object/], [{ kind: "slow" }, /^kind: .*throttling/],
      [{ kind, count: 2 }, /^count: .*times/], ...[0, 1.5, "2", 1e99].map((times) => [{ kind, times }, /^times:/]),
      [{ kind, operation: "putItem" }, /^operation:/], [{ kind: "conflict", operation: "GetItem" }, /^operation:/],
      [{ kind, table: "Absent" }, /no table Absent/], [{ kind, table: 5 }, /^table:/], [{ kind, operation: "CALL", table: "Others" }, /^table:/],
      [{ kind, operation: "ListTables", table: "Others" }, /ListTables names no table/],
      [{ kind: "delay" }, /^delay_ms:/], [{ kind, delay_ms: 1 }, /^delay_ms:/], [{ kind, items: 1 }, /^items:/]])
      assert.match((await postJson(server, "/fail", failure)).json.message, message);
    assert.equal(await count(), 0);
    for (let i = 0; i < 100; i++) await failNext({ kind });
    assert.match((await postJson(server, "/fail", { kind })).json.message, /100 failures/);
  });
});

it("keeps the failures of pairs apart, and ends a delay when it stops", async () => {
  const server = await startLocal("-inMemory", "--scripts", scripts);
  const post = (path, id, input) => postJson(server, `${path}?key=${id}&region=us-east-1`, input);
  for (const path of ["/fail", "/settle", "/call/echo"]) assert.ok((await postJson(server, path)).json.message.includes(`${path}?key=ID`));
  await post("/fail", "a", { kind: "error" });
  assert.equal((await post("/call/add", "b", { p: "a" })).json, 1);
  await post("/reset", "b");
  assert.equal(outcome(await post("/settle", "c")), "200 OK");
  await refuses(clientOf(server, "a"), "GetItem", GET, "InternalServerError");

  await post("/fail", "a", { kind: "delay", operation: "CALL", delay_ms: 600_000 });
  const delayed = post("/call/add", "a", { p: "a" });
  await until(async () => (await ask(clientOf(server, "a"), "GetItem", GET)).Item);
  await server.stop();
  assert.equal((await delayed).json, 1);
});

it("has the access rules of the reset", async (t) => {
  const folder = makeCountersFolder();
  const [guarded, onDisk] = [await startLocal("-inMemory", "-sharedDb", ...folder.flags), await startLocal("-sharedDb", "-dbPath", folderWith({}))];
  t.after(() => Promise.all([guarded.stop(), onDisk.stop()]).finally(folder.remove));
  for (const [path, input] of [["/fail", { kind: "error" }], ["/settle", {}], ["/advance", { seconds: 1 }]]) {
    for (const [id, expected] of [[undefined, "400 MissingAuthenticationTokenException"], ["writer", "400 AccessDeniedException"], ["root", "200 OK"]])
      assert.equal(outcome(await postJson(guarded, path, input, { id })), expected);
    assert.equal((await postJson(onDisk, path, input, { headers: { origin: "https://foreign.example" } })).status, 403);
  }
  // The failure that root has asked for waits for a call that is allowed.
  for (const [id, expected] of [["writer", "403 AccessDeniedException"], ["caller", "500 InternalServerError"], ["caller", "200 OK"]])
    assert.equal(outcome(await postJson(guarded, "/call/echo", {}, { id })), expected);
  assert.match((await postJson(onDisk, "/fail", { kind: "error" })).json.message, /only a server in memory/);
});
