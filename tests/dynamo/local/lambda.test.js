// SPDX-License-Identifier: MIT
// A trigger's `lambda`, against a handler whose responses the test chooses. #threads
import assert from "node:assert/strict";
import { once } from "node:events";
import { createServer } from "node:http";
import { text } from "node:stream/consumers";
import { after, test } from "node:test";
import { setTimeout } from "node:timers/promises";
import { askOnce, must } from "../cluster/cache_origin.js";
import { ask } from "../lib/check.js";
import { folderWith, startLocal, until } from "../lib/local.js";
import { startGroups } from "../lib/server.js";

let events = [], respond;
const handler = createServer(async (request, response) => {
  const body = await text(request), { Records } = JSON.parse(body);
  events.push({ Records, numbers: Records.map(numberOf).join("") });
  const result = await respond(Records, response);
  response.end(typeof result === "string" ? result : JSON.stringify(result));
});
await once(handler.listen(0, "127.0.0.1"), "listening");

const numberOf = ({ dynamodb }) => Number(dynamodb.Keys.n.N);
const moduleOf = (table, fields, host = "127.0.0.1") =>
  `return { table = "${table}", attach = true, triggers = { t = { lambda = "http://${host}:${handler.address().port}/hidden", ${fields} } } }`;
const scripts = folderWith({
  "whole.lua": moduleOf("Whole", "retries = 0"),
  "partial.lua": moduleOf("Partial", "retries = 0, partial = true"),
  "filtered.lua": moduleOf("Filtered", 'retries = 0, filter = function(r) assert(r.keys.n ~= 3, "three"); return r.keys.n ~= 1 end'),
  "patient.lua": moduleOf("Patient", "retries = 0, wait_for_handler = true"),
  "barred.lua": moduleOf("Barred", "retries = 0", "localhost"),
});
const server = await startLocal("-inMemory", "-sharedDb", "--listen", "127.0.0.1:0", "--scripts", scripts, "--script-hosts", "127.0.0.1", "--partitions", "1",
  "--region", "eu-west-1", "--account", "123456789012");
server.line = /line protocol +(\S+)/.exec(server.said.join(""))[1];
after(() => server.stop().finally(() => (handler.close(), handler.closeAllConnections())));

const post = async (path) => (await fetch(server.endpoint + path, { method: "POST" })).ok;
const deadLetters = async (table) => (await askOnce(server, `DEADLETTERS ${table}/t`)).slice(0, -1).map((row) => JSON.parse(row.slice(4)));
const batches = () => events.map(({ numbers }) => numbers);

/** Write `count` items at once to a new table, so that they form one batch. */
async function write(TableName, count, answer, more) {
  assert.ok(await post("/reset"));
  [events, respond] = [[], answer];
  await must(server, `CREATE ${TableName} {"partition_key":"n:N","stream":"new_image"}`);
  await ask(server.client, "TransactWriteItems", { TransactItems: Array.from({ length: count }, (_, n) => ({ Put: { TableName, Item: { n: { N: `${n}` }, ...more } } })) });
  assert.ok(await post("/settle"));
}

test("posts the records of GetRecords with the stream's ARN, and settle waits for the handler", async () => {
  let hasAnswered = false;
  await write("Whole", 3, () => setTimeout(100).then(() => void (hasAnswered = true)));
  assert.ok(hasAnswered);
  assert.deepEqual(batches(), ["012"]);
  const { eventID, dynamodb, ...rest } = events[0].Records[0], { Table } = await ask(server.client, "DescribeTable", { TableName: "Whole" });
  assert.deepEqual(rest, { eventName: "INSERT", eventVersion: "1.1", eventSource: "aws:dynamodb", awsRegion: "eu-west-1", eventSourceARN: Table.LatestStreamArn });
  assert.deepEqual([eventID.length, dynamodb.NewImage], [32, { n: { N: "0" } }]);
  assert.doesNotMatch(JSON.stringify(await must(server, "DESCRIBE Whole")), /hidden/);
});

test("halves a failed batch until one record becomes a dead letter, which can be replayed", async () => {
  for (const [pattern, fail] of [
    [/handler has failed/, (response) => void response.setHeader("x-amz-function-error", "Unhandled")],
    [/TypeError: oops/, () => ({ errorType: "TypeError", errorMessage: "oops" })],
    [/not JSON: Task timed out/, () => "Task timed out"],
    [/status 502/, (response) => void (response.statusCode = 502)],
    [/^lambda: /, (response) => void response.destroy()],
    [/itemIdentifier/, () => ({ batchItemFailures: [{ itemIdentifier: "" }] })],
    [/itemIdentifier/, () => ({ batchItemFailures: "all" })],
  ]) {
    await write("Partial", 4, (records, response) => (records.map(numberOf).includes(2) ? fail(response) : null));
    assert.deepEqual(batches(), ["0123", "01", "23", "2", "3"]);
    assert.match((await deadLetters("Partial"))[0].error, pattern);
  }
  respond = () => ({ batchItemFailures: null });
  assert.equal((await must(server, "DEADLETTERS Partial/t REPLAY ALL")).replayed, 1);
  assert.deepEqual([batches().at(-1), await deadLetters("Partial")], ["2", []]);
});

test("accepts any JSON of up to 6 MB as a result, and finds the failures in it", async () => {
  const limit = 6 * 2 ** 20 + 100, deep = "[".repeat(100_000) + "]".repeat(100_000);
  const values = [String.raw`"\ud83d"`, String.raw`{"\udc00\\ud83d\ud83d\ud83d\ude00":"\u0000"}`, deep, "1e999", "9".repeat(99)];
  for (const result of [...values, `"${"x".repeat(limit - 2)}"`]) {
    await write("Partial", 2, () => result);
    assert.deepEqual([batches(), await deadLetters("Partial")], [["01"], []]);
  }
  const naming = ({ dynamodb }) => `{"a":[${values}],"batchItemFailures":[{"b":${deep},"itemIdentifier":"${dynamodb.SequenceNumber}"}]}`;
  await write("Partial", 3, (records) => (events.length === 1 ? naming(records[1]) : null));
  assert.deepEqual(batches(), ["012", "1", "2"]);
  for (const [result, error] of [
    [String.raw`{"errorType":"Error","errorMessage":"\ud83d\ude00 \ud83d"}`, /Error: 😀 \ufffd$/],
    [String.raw`"\ud8xx"`, /not JSON/],
    [deep.slice(0, -1), /not JSON/],
    [`"${"x".repeat(limit - 1)}"`, /too large: the limits are 6 MB/],
  ]) {
    await write("Partial", 1, () => result);
    assert.match((await deadLetters("Partial"))[0].error, error);
  }
});

test("continues at the lowest partial failure, but only with `partial`", async () => {
  const failOnce = (records) => ({ batchItemFailures: events.length > 1 ? [] : [4, 2].map((n) => ({ itemIdentifier: records[n].dynamodb.SequenceNumber })) });
  await write("Partial", 6, failOnce);
  assert.deepEqual([batches(), await deadLetters("Partial")], [["012345", "2", "345"], []]);
  await write("Whole", 6, failOnce);
  assert.deepEqual(batches(), ["012345"]);
  await until(() => server.said.join("").includes("lacks partial = true"));
});

test("uses up no retry on a busy handler", async () => {
  await write("Whole", 1, (_, response) => void (response.statusCode = events.length === 1 ? 429 : 200));
  assert.deepEqual([batches(), await deadLetters("Whole")], [["0", "0"], []]);
});

test("with `wait_for_handler`, uses up no retry on a call that has not reached the handler", async () => {
  const statuses = [503, 404];
  await write("Patient", 2, (_, response) => void (response.statusCode = statuses.shift() ?? 200));
  assert.deepEqual([batches(), await deadLetters("Patient")], [["01", "01", "01"], []]);
  assert.equal((await must(server, "DESCRIBE Patient")).triggers.t.wait_for_handler, true);

  const { port } = handler.address(), stats = async () => (await must(server, "STATS Patient")).triggers.t;
  handler.close();
  handler.closeAllConnections();
  await once(handler, "close");
  for (let n = 2; n < 5; n++) await must(server, `PUT Patient {"n":${n}}`);
  await until(async () => (await stats()).failing_ms > 500);
  await once(handler.listen(port, "127.0.0.1"), "listening");
  await until(async () => (await stats()).lag_records === 0);
  assert.deepEqual([batches().slice(3).join(""), await deadLetters("Patient"), (await stats()).failing_ms], ["234", [], 0]);

  for (const fail of [(response) => void (response.statusCode = 502), (response) => void response.destroy()]) {
    await write("Patient", 1, (_, response) => fail(response));
    assert.equal((await deadLetters("Patient")).length, 1);
  }
  await write("Whole", 1, (_, response) => void (response.statusCode = 503));
  assert.equal((await deadLetters("Whole")).length, 1);
});

test("leaves out what the filter rejects or fails on", async () => {
  await write("Filtered", 5, () => {});
  assert.deepEqual(batches(), ["02", "4"]);
  assert.match((await deadLetters("Filtered"))[0].error, /filtered.lua:1: three/);
});

test("posts at most 6 MB at once", async () => {
  await write("Whole", 3, () => {}, { escaped: { S: "\x01".repeat(350_000) } });
  assert.deepEqual(batches(), ["01", "2"]);
});

test("calls only allowed hosts, and logs no URL", async () => {
  await write("Barred", 1, () => {});
  assert.match((await deadLetters("Barred"))[0].error, /--script-hosts/);
  assert.deepEqual(events, []);
  assert.doesNotMatch(server.said.join(""), /hidden/);
});

test("keeps to `concurrency` on a node that leads several groups", async (t) => {
  const ring = await startGroups(["--script-hosts", "127.0.0.1", "--scripts", folderWith({ "1.lua": moduleOf("Width1", ""), "3.lua": moduleOf("Width3", "concurrency = 3") })]);
  t.after(() => ring.stop());
  for (const width of [1, 3]) {
    let running = 0, most = 0, handled = 0, isWritten = false;
    respond = async (records) => {
      most = Math.max(most, ++running);
      await until(() => isWritten && most >= width);
      await setTimeout(10);
      [running, handled] = [running - 1, handled + records.length];
    };
    await must(ring, `CREATE Width${width} {"partition_key":"n:N","stream":"keys_only"}`);
    for (let n = 0; n < 30; n++) await must(ring, `PUT Width${width} {"n":${n}}`);
    isWritten = true;
    await until(() => handled >= 30);
    assert.equal(most, width);
  }
});
