// SPDX-License-Identifier: MIT
// A stream as a resource with tags of its own, and iterators that begin at a time.
import assert from "node:assert/strict";
import { describe, it } from "node:test";
import { setTimeout as sleep } from "node:timers/promises";
import { post } from "../lib/check.js";
import { useServer } from "../lib/suite.js";

const db = useServer();
const ON = { StreamSpecification: { StreamEnabled: true, StreamViewType: "KEYS_ONLY" } };
const OFF = { StreamSpecification: { StreamEnabled: false } };

async function arnsOf(TableName) {
  const { Table } = await db.ask("DescribeTable", { TableName });
  return { table: Table.TableArn, stream: Table.LatestStreamArn };
}

async function makeStream(TableName) {
  await db.makeTable(TableName, undefined, { input: ON });
  return arnsOf(TableName);
}

/** Returns a time that is later than all that happened before the call, and not in the future. */
async function nextMillisecond() {
  const start = Date.now();
  while (Date.now() === start) await sleep(1);
  return Date.now();
}

describe("a stream's ARN", () => {
  const tag = (ResourceArn, tags) => db.ask("TagResource", { ResourceArn, Tags: Object.entries(tags).map(([Key, Value]) => ({ Key, Value })) });
  const tags = async (ResourceArn) => Object.fromEntries((await db.ask("ListTagsOfResource", { ResourceArn })).Tags.map(({ Key, Value }) => [Key, Value]));

  it("has tags apart from its table's, and up to 50 of its own", async () => {
    const { table, stream } = await makeStream("Apart");
    const many = Object.fromEntries(Array.from({ length: 50 }, (_, i) => [`k${i}`, "table"]));
    await tag(table, many);
    assert.deepEqual(await tags(stream), {});
    await tag(stream, { k0: "stream", k1: "stream", own: "x" });
    await db.ask("UntagResource", { ResourceArn: stream, TagKeys: ["k1", "k2"] });
    assert.deepEqual([await tags(stream), await tags(table)], [{ k0: "stream", own: "x" }, many]);
    await assert.rejects(tag(stream, many), /Number of Tags exceed/);
  });

  it("keeps its tags when it is disabled, and the next stream has none of them", async () => {
    const TableName = "Replaced", first = (await makeStream(TableName)).stream;
    await tag(first, { old: "1" });
    await db.ask("UpdateTable", { TableName, ...OFF });
    await assert.rejects(tag(first, { late: "1" }), { name: "ValidationException" });
    await nextMillisecond();
    await db.ask("UpdateTable", { TableName, ...ON });
    const second = (await arnsOf(TableName)).stream;
    assert.deepEqual(await tags(second), {});
    await tag(second, { new: "2" });
    assert.deepEqual([await tags(first), await tags(second)], [{ old: "1" }, { new: "2" }]);
  });

  it("has no policy, and is not found with another label", async () => {
    const { table, stream } = await makeStream("Looked");
    const ResourceArn = `${table}/stream/2001-01-01T00:00:00.000`;
    await db.refuses("GetResourcePolicy", { ResourceArn: stream }, "PolicyNotFoundException");
    await db.refuses("GetResourcePolicy", { ResourceArn }, "ResourceNotFoundException", `Requested resource not found: Stream: ${ResourceArn} not found`);
    await assert.rejects(tags(ResourceArn), { name: "ResourceNotFoundException" });
    await assert.rejects(tag(ResourceArn, { a: "b" }), { name: "ResourceNotFoundException" });
  });
});

// The SDK of these tests is older than AT_TIMESTAMP.
describe("an iterator at a time", () => {
  const say = async (call, input) => (await post(db.endpoint, `DynamoDBStreams_20120810.${call}`, JSON.stringify(input))).json;
  const shardsOf = async (StreamArn) => (await say("DescribeStream", { StreamArn })).StreamDescription.Shards.map(({ ShardId }) => ({ StreamArn, ShardId }));
  const iteratorAt = (shard, ms) => say("GetShardIterator", { ...shard, ShardIteratorType: "AT_TIMESTAMP", Timestamp: ms / 1000 });
  const read = async (iterator) => (await say("GetRecords", iterator)).Records.map((record) => record.dynamodb.SequenceNumber);

  it("begins at the first record that is not earlier, and goes on from there", async () => {
    const TableName = "Timed", { stream } = await makeStream(TableName), times = [];
    const put = (n) => db.ask("PutItem", { TableName, Item: { p: { S: "one" }, n: { N: String(n) } } });
    for (let n = 0; n < 9; n++) {
      times.push(await nextMillisecond());
      await put(n);
    }
    times.push(await nextMillisecond());
    const shards = await shardsOf(stream);
    const records = await Promise.all(shards.map(async (shard) => read(await iteratorAt(shard, 1))));
    const all = records.flat(), shard = shards[records.findIndex((list) => list.length > 0)];
    assert.equal(all.length, 9);
    for (const [i, ms] of times.entries()) assert.deepEqual(await read(await iteratorAt(shard, ms)), all.slice(i));
    const last = await iteratorAt(shard, times[9]);
    await put(9);
    assert.equal((await read(last)).length, 1);
  });

  it("needs a Timestamp that has passed, which no other iterator takes", async () => {
    const [shard] = await shardsOf((await makeStream("Refusing")).stream);
    for (const [more, message] of [
      [{}, "One or more parameter values were invalid: Valid timestamp must be provided when the iterator type is AT_TIMESTAMP"],
      [{ Timestamp: Date.now() / 1000 + 3600 }, "One or more parameter values were invalid: Timestamp parameter cannot be greater than the current timestamp"],
      [{ Timestamp: 1, SequenceNumber: "1".repeat(21) }, "Sequence number must not be specified for this iterator type"],
      [{ Timestamp: 1, ShardIteratorType: "LATEST" }, "One or more parameter values were invalid: Timestamp should not be passed for this iterator type"],
    ])
      assert.equal((await say("GetShardIterator", { ...shard, ShardIteratorType: "AT_TIMESTAMP", ...more })).message, message);
  });
});
