// SPDX-License-Identifier: MIT
// A ring with four groups must answer random calls as a single server does, while its partitions move.
import assert from "node:assert/strict";
import { once } from "node:events";
import { connect } from "node:net";
import { after, before, test } from "node:test";
import { chanceOf } from "../equivalence/chance.js";
import { startGroups, startNode } from "../lib/server.js";

const SEED = Number(process.env.PL_SEED ?? 1);
const CALLS = process.env.PL_QUICK ? 150 : 1000;
const chance = chanceOf(SEED);
let single, ring;

async function post(server, target, body) {
  const headers = {
    "x-amz-target": target,
    "x-amz-date": "20260101T000000Z",
    "content-type": "application/x-amz-json-1.0",
    authorization: "AWS4-HMAC-SHA256 Credential=any/20260101/us-east-1/dynamodb/aws4_request, SignedHeaders=host, Signature=0",
  };
  const reply = await fetch(server.endpoint, { method: "POST", headers, body: JSON.stringify(body) });
  return { status: reply.status, body: await reply.json() };
}
const call = (server, name, body) => post(server, `DynamoDB_20120810.${name}`, body);
const callStreams = async (server, name, body) => (await post(server, `DynamoDBStreams_20120810.${name}`, body)).body;

// A repeated transaction consumes read units. A ring counts each item of another group as 4 KB, or 2 units (docs/reference/dynamodb.md).
function allowEstimate(expected, got, itemCount) {
  const [exact, estimate] = [expected, got].map(({ body }) => body.ConsumedCapacity?.[0]);
  const units = estimate?.ReadCapacityUnits;
  if (units >= 2 * itemCount && units < exact?.ReadCapacityUnits && !exact.WriteCapacityUnits)
    for (const part of [exact, exact.Table ?? {}]) Object.assign(part, { CapacityUnits: units, ReadCapacityUnits: units });
}

async function both(name, body) {
  const [expected, got] = await Promise.all([single, ring].map((server) => call(server, name, body)));
  if (body.ClientRequestToken) allowEstimate(expected, got, body.TransactItems.length);
  assert.deepEqual(got, expected, `seed ${SEED}: ${name} ${JSON.stringify(body).slice(0, 2000)}`);
  return expected.body;
}

async function ask(line) {
  const [host, port] = ring.line.split(":");
  const socket = connect(Number(port), host).setEncoding("utf8");
  let reply = "";
  socket.on("data", (chunk) => (reply += chunk)).write(`${line}\nQUIT\n`);
  await once(socket, "close");
  assert.match(reply, /^OK/, line);
  return reply.split("\n")[0].slice(3);
}

before(async () => {
  [single, ring] = await Promise.all([startNode("--partitions", "8"), startGroups([])]);
  const keys = (range) => [{ AttributeName: "P", KeyType: "HASH" }, { AttributeName: range, KeyType: "RANGE" }];
  const definition = {
    TableName: "Things",
    BillingMode: "PAY_PER_REQUEST",
    AttributeDefinitions: Object.entries({ P: "S", S: "N", V: "N" }).map(([AttributeName, AttributeType]) => ({ AttributeName, AttributeType })),
    KeySchema: keys("S"),
    LocalSecondaryIndexes: [{ IndexName: "ByValue", KeySchema: keys("V"), Projection: { ProjectionType: "KEYS_ONLY" } }],
    GlobalSecondaryIndexes: [{ IndexName: "Global", KeySchema: [{ AttributeName: "V", KeyType: "HASH" }, { AttributeName: "S", KeyType: "RANGE" }],
      Projection: { ProjectionType: "KEYS_ONLY" } }],
    StreamSpecification: { StreamEnabled: true, StreamViewType: "NEW_AND_OLD_IMAGES" },
  };
  for (const server of [single, ring]) {
    const { status, body } = await call(server, "CreateTable", definition);
    assert.equal(status, 200, JSON.stringify(body));
  }
  await ask("RING PAUSE");
});

after(() => Promise.all([single?.stop(), ring?.stop()]));

const number = (count) => ({ N: String(chance.below(count)) });
const maybe = (odds, fields) => (chance.percent(odds) ? fields : {});
const key = (P = `p${chance.below(30)}`) => ({ P: { S: P }, S: number(4) });
const item = (its = key()) => ({ ...its, V: number(9), Text: { S: "x".repeat(chance.percent(8) ? 300000 : chance.below(3000)) } });
const keys = (count) => Array.from({ length: 1 + chance.below(count) }, () => key()); // a duplicate is an error to compare
const table = () => (chance.percent(2) ? "Missing" : "Things");
const capacity = () => ({ ReturnConsumedCapacity: chance.oneOf(["NONE", "TOTAL", "INDEXES"]) });
const above = () => ({ FilterExpression: "V > :v", ExpressionAttributeValues: { ":v": number(9) } });

async function scan() {
  const TotalSegments = 1 + chance.below(5);
  const request = {
    TableName: table(), ...capacity(), ConsistentRead: chance.percent(50),
    ...maybe(60, { Limit: 8 + chance.below(30) }), ...maybe(30, above()),
    ...maybe(30, { TotalSegments, Segment: chance.below(TotalSegments) }),
    ...maybe(40, { IndexName: chance.oneOf(["ByValue", "Global"]) }), ...maybe(70, { Select: chance.oneOf(["COUNT", "COUNT", "ALL_ATTRIBUTES"]) }),
  };
  do request.ExclusiveStartKey = (await both("Scan", request)).LastEvaluatedKey;
  while (request.ExclusiveStartKey);
}

function action(Key) {
  const its = { TableName: table(), ...maybe(20, { ConditionExpression: "attribute_exists(P)", ReturnValuesOnConditionCheckFailure: "ALL_OLD" }) };
  return chance.oneOf([
    { Put: { ...its, Item: item(Key) } },
    { Update: { ...its, Key, UpdateExpression: "ADD V :v", ExpressionAttributeValues: { ":v": number(3) } } },
    { Delete: { ...its, Key } },
    { ConditionCheck: { ...its, Key, ConditionExpression: "attribute_not_exists(Absent)" } },
  ]);
}

// Tokens come again with the same request, and with others.
async function transact() {
  const request = { ...capacity(), ReturnItemCollectionMetrics: "SIZE", TransactItems: keys(6).map(action),
    ...maybe(70, { ClientRequestToken: `token${chance.below(CALLS / 5)}` }) };
  do await both("TransactWriteItems", request);
  while (chance.percent(30));
}

// The writes of one batch have no order, and a move between two of them can swap them.
const writtenTogether = new Set();
function batchKeys() {
  const all = keys(8);
  for (const { P } of all) if (all.filter((other) => other.P.S === P.S).length > 1) writtenTogether.add(P.S);
  return all;
}
const orderedWithin = ([, { P, S }]) => (writtenTogether.has(P.S) ? `${P.S} ${S.N}` : P.S);

const calls = [
  () => both("PutItem", { TableName: table(), Item: item(), ...capacity(), ReturnItemCollectionMetrics: "SIZE" }),
  () => both("PutItem", { TableName: table(), Item: { P: number(9) } }),
  () => both("GetItem", { TableName: table(), Key: key(), ...capacity() }),
  () => both("DeleteItem", { TableName: table(), Key: key(), ConditionExpression: "attribute_exists(P)", ReturnValues: "ALL_OLD" }),
  () => both("UpdateItem", { TableName: table(), Key: key(), UpdateExpression: "ADD V :v", ExpressionAttributeValues: { ":v": number(3) } }),
  () => both("Query", { TableName: table(), KeyConditionExpression: "P = :p", ExpressionAttributeValues: { ":p": key().P }, ...capacity(),
    ...maybe(50, { IndexName: "ByValue" }) }),
  () => both("BatchGetItem", { RequestItems: { [table()]: { Keys: keys(8), ...maybe(70, { ProjectionExpression: "P, V" }) } }, ...capacity() }),
  () => both("BatchWriteItem", { ...capacity(), ReturnItemCollectionMetrics: "SIZE", RequestItems: { [table()]: batchKeys().map((Key) =>
    (chance.percent(80) ? { PutRequest: { Item: item(Key) } } : { DeleteRequest: { Key } })) } }),
  () => both("ExecuteStatement", { Statement: `SELECT P, S FROM ${table()} WHERE V = ${chance.below(9)}`, ...capacity() }),
  () => both("ExecuteStatement", { Statement: `SELECT S, V FROM ${table()} WHERE P IN ['${key().P.S}', 'p1', 'p2']`, Limit: 100 }),
  () => both("BatchExecuteStatement", { Statements: keys(4).map(({ P, S }) =>
    ({ Statement: `UPDATE Things SET V = V + 1 WHERE P = '${P.S}' AND S = ${S.N}` })) }),
  () => both("Query", { TableName: table(), IndexName: "Global", KeyConditionExpression: "V = :v", ExpressionAttributeValues: { ":v": number(9) },
    ...capacity(), ScanIndexForward: chance.percent(50) }),
  () => both("TransactGetItems", { ...capacity(), TransactItems: keys(6).map((Key) => ({ Get: { TableName: table(), Key } })) }),
  () => both("ExecuteTransaction", { ...capacity(), TransactStatements: keys(3).map(({ P, S }) =>
    ({ Statement: `UPDATE Things SET V = V + 1 WHERE P = '${P.S}' AND S = ${S.N}` })) }),
  transact,
  scan,
];

async function recordsOf(server) {
  const StreamArn = (await call(server, "DescribeTable", { TableName: "Things" })).body.Table.LatestStreamArn;
  const all = [];
  for (const { ShardId } of (await callStreams(server, "DescribeStream", { StreamArn })).StreamDescription.Shards) {
    let { ShardIterator } = await callStreams(server, "GetShardIterator", { StreamArn, ShardId, ShardIteratorType: "TRIM_HORIZON" });
    const shard = [];
    for (let page; (page = await callStreams(server, "GetRecords", { ShardIterator })).Records.length > 0; ShardIterator = page.NextShardIterator)
      shard.push(...page.Records.map(({ eventName, dynamodb }) => [eventName, dynamodb.Keys, dynamodb.NewImage?.V, dynamodb.SizeBytes]));
    all.push(...shard.sort((a, b) => orderedWithin(a).localeCompare(orderedWithin(b))));
  }
  return all;
}

test("random calls get the answers of a single server while partitions move", async () => {
  const { version, groups } = JSON.parse(await ask("RING"));
  for (let i = 0; i < CALLS; i++) {
    if (i % 20 === 0) await ask(`RING MOVE ${1 + chance.below(7)} ${chance.oneOf(groups).group}`);
    await chance.oneOf(calls)();
  }
  assert.ok(JSON.parse(await ask("RING")).version > version + CALLS / 40, "partitions have moved");
});

test("counts and streams are those of a single server", async () => {
  const sizes = async (server) => {
    const { Table } = (await call(server, "DescribeTable", { TableName: "Things" })).body;
    return [Table.ItemCount, Table.TableSizeBytes, Table.LocalSecondaryIndexes[0].ItemCount, Table.GlobalSecondaryIndexes[0].ItemCount];
  };
  assert.deepEqual(await sizes(ring), await sizes(single));
  const records = await recordsOf(single);
  assert.ok(records.length > CALLS / 10);
  assert.deepEqual(await recordsOf(ring), records);
});
