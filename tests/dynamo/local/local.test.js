// SPDX-License-Identifier: MIT
// perilune local: its command line, and the tables of each pair of access key and region
import assert from "node:assert/strict";
import { spawn, spawnSync } from "node:child_process";
import { once } from "node:events";
import { readdirSync, writeFileSync } from "node:fs";
import { networkInterfaces } from "node:os";
import { join, resolve } from "node:path";
import { test } from "node:test";
import * as streams from "@aws-sdk/client-dynamodb-streams";
import { ask, makeTable, refuses } from "../lib/check.js";
import { openLine } from "../lib/line.js";
import { clientOf, fails, folderWith, startLocal, tablesOf, until } from "../lib/local.js";
import { BINARY, run } from "../lib/server.js";

const PROGRAM = resolve(BINARY);

test("takes Local's command line, and answers probes as Local does", async () => {
  const java = ["-Djava.library.path=./DynamoDBLocal_lib", "-Xmx1g", "-jar", "DynamoDBLocal.jar", "-disableTelemetry", "-optimizeDbBeforeStartup"];
  const server = await startLocal(...java, "--inMemory", "-sharedDb", "-delayTransientStatuses", "-cors", "https://app.example");
  const { port } = new URL(server.endpoint);
  assert.match(server.said.join(""), new RegExp(`^Initializing DynamoDB Local with the following configuration:\nPort:\t${port}\n[^]*\nCorsParams:`, "m"));
  assert.doesNotMatch(server.said.join(""), /line protocol/);
  assert.equal((await fetch(server.endpoint)).status, 400);
  if (Object.values(networkInterfaces()).flat().some(({ address }) => address === "::1"))
    assert.equal((await fetch(`http://[::1]:${port}`)).status, 400);
  const from = async (origin) => (await fetch(server.endpoint, { method: "OPTIONS", headers: { origin } })).status;
  assert.deepEqual([await from("https://app.example"), await from("https://other.example")], [200, 403]);

  const created = await ask(server.client, "CreateTable", {
    TableName: "Slow",
    BillingMode: "PAY_PER_REQUEST",
    AttributeDefinitions: [{ AttributeName: "p", AttributeType: "S" }],
    KeySchema: [{ AttributeName: "p", KeyType: "HASH" }],
  });
  assert.equal(created.TableDescription.TableStatus, "CREATING");
  assert.deepEqual(await tablesOf(clientOf(server, "other", "eu-west-1")), ["Slow"]);
  await server.stop();
});

test("explains itself, and refuses a wrong command line", () => {
  assert.match(spawnSync(BINARY, ["local", "-help"]).stdout.toString(), /-sharedDb/);
  assert.match(spawnSync(BINARY, ["local", "-version"]).stdout.toString(), /^perilune \d/);
  fails(2, /no flag -shared:/, "-shared");
  fails(2, /no flag --sead: did you mean --seed/, "--sead", "x");
  fails(2, /-inMemory cannot be used with -dbPath/, "-inMemory", "-dbPath", ".");
  fails(2, /-port: expected a number/, "-inMemory", "-port", "65536");
  fails(78, /--listen needs -sharedDb/, "-inMemory", "--listen", "127.0.0.1:0");
  fails(78, /is not a directory/, "-dbPath", join(folderWith({}), "absent"));
  for (const name of ["shared-local-instance.db", "key_us-east-1.db"]) {
    const folder = folderWith({ [name]: "SQLite format 3\0" });
    fails(78, /is a file of DynamoDB Local.*aws dynamodb scan.*--seed/, "-dbPath", folder);
    assert.deepEqual(readdirSync(folder), [name]);
  }
});

test("reads no configuration file, and takes only the host from the container's environment", () => {
  const cwd = folderWith({ "perilune.conf": "nonsense" });
  const env = { ...process.env, PERILUNE_CONFIG: "perilune.conf", PERILUNE_LISTEN: "0.0.0.0:7890", PERILUNE_HTTP: "0.0.0.0:8000" };
  const { stdout } = spawnSync(PROGRAM, ["local", "-port", "9000", "--print-config"], { cwd, env, encoding: "utf8" });
  for (const line of [/^http = 0.0.0.0:9000 /m, /^listen = off /m, /^data = perilune-local /m]) assert.match(stdout, line);
});

test("gives each pair of key and region its own tables, triggers and streams", async () => {
  const server = await startLocal("-inMemory", "--scripts", "examples/chat", "--io-threads", "2");
  const clients = [["a", "us-east-1"], ["b", "us-east-1"], ["a", "eu-west-1"]].map(([key, region]) => clientOf(server, key, region));
  await Promise.all(clients.flatMap((client, i) => [makeTable(client, `Only${i}`), makeTable(client, "Same")]));
  for (const [i, client] of clients.entries()) assert.deepEqual(await tablesOf(client), ["Inbox", "Messages", `Only${i}`, "Same", "Users"]);
  await until(async () => server.said.join("").match(/a new pair of key and region/g)?.length === 3);

  const inbox = async (client) => (await ask(client, "Scan", { TableName: "Inbox" })).Count;
  for (let i = 0; i < 20; i++)
    await ask(server.client, "PutItem", { TableName: "Messages", Item: { ChatID: { S: `c${i}` }, MsgID: { S: "m" }, UserID: { S: "u" }, Text: { S: "hi" } } });
  await until(async () => (await inbox(server.client)) === 1);
  assert.equal(await inbox(clients[0]), 0);

  const StreamArn = (await ask(server.client, "DescribeTable", { TableName: "Messages" })).Table.LatestStreamArn;
  const { Shards } = (await server.streams.send(new streams.DescribeStreamCommand({ StreamArn }))).StreamDescription;
  assert.equal(Shards.length, 1);
  const { ShardIterator } = await server.streams.send(new streams.GetShardIteratorCommand({ StreamArn, ShardId: Shards[0].ShardId, ShardIteratorType: "TRIM_HORIZON" }));
  assert.equal((await server.streams.send(new streams.GetRecordsCommand({ ShardIterator }))).Records.length, 20);
  await refuses(clientOf(server, "k".repeat(300)), "ListTables", {}, "ValidationException", /shorter than 256 bytes/);
  await server.stop();
});

test("limits the number of pairs", async () => {
  fails(2, /--max-pairs: expected a number from 1 to 256/, "-inMemory", "--max-pairs", "257");
  const server = await startLocal("-inMemory", "--max-pairs", "2");
  for (const key of ["one", "two"]) await tablesOf(clientOf(server, key));
  await refuses(clientOf(server, "more"), "ListTables", {}, "ValidationException", /limit of 2 pairs/);
  await makeTable(clientOf(server, "two"), "Last");
  await server.stop();
});

test("reloads the modules of all pairs on SIGHUP", async () => {
  const module = (name) => `return { table = "${name}", partition_key = "p:S" }`;
  const scripts = folderWith({ "first.lua": module("First") });
  const server = await startLocal("-inMemory", "--scripts", scripts);
  assert.deepEqual(await tablesOf(server.client), ["First"]);
  writeFileSync(join(scripts, "second.lua"), module("Second"));
  process.kill(server.pid, "SIGHUP");
  await until(async () => (await tablesOf(server.client)).length === 2);
  await server.stop();
});

test("stores each pair under the working directory, and uses no region as a path", async () => {
  const cwd = folderWith({});
  const start = () => run("env", ["-C", cwd, PROGRAM, "local", "-port", "0"], /DynamoDB API +(?<http>\S+)[^]*\n {2}tables /);
  let server = await start();
  await makeTable(clientOf(server, "..", "local"), "Kept");
  await server.stop();
  assert.deepEqual(readdirSync(cwd), ["perilune-local"]);
  assert.match(readdirSync(join(cwd, "perilune-local")).join(), /^[0-9a-f]{32}$/);
  server = await startLocal("-dbPath", cwd);
  assert.deepEqual(await tablesOf(clientOf(server, "..", "local")), ["Kept"]);
  assert.deepEqual(await tablesOf(server.client), []);
  await server.stop();
});

test("opens the line port on request", async () => {
  const server = await startLocal("-inMemory", "-sharedDb", "--listen", "127.0.0.1:0");
  await makeTable(server.client, "Both");
  const line = await openLine(/line protocol +(\S+)/.exec(server.said.join(""))[1]);
  assert.match(await line.ask('PUT Both {"p":"a"}'), /^OK/);
  line.close();
  await server.stop();
});

test("accepts two mistakes that Local accepts, unless it is strict", async () => {
  const unused = {
    attributes: [{ AttributeName: "g", AttributeType: "S" }, { AttributeName: "unused", AttributeType: "N" }],
    input: { GlobalSecondaryIndexes: [{ IndexName: "ByG", KeySchema: [{ AttributeName: "g", KeyType: "HASH" }], Projection: { ProjectionType: "ALL" } }] },
  };
  const select = { Statement: "SELECT * FROM One WHERE p = 'a'", Parameters: [] };
  const lenient = await startLocal("-inMemory");
  for (const name of ["One", "Two"]) await makeTable(lenient.client, name, undefined, unused);
  assert.deepEqual((await ask(lenient.client, "ExecuteStatement", select)).Items, []);
  assert.equal((await ask(lenient.client, "BatchExecuteStatement", { Statements: [select] })).Responses[0].Error, undefined);
  await ask(lenient.client, "ExecuteTransaction", { TransactStatements: [select] });
  await assert.rejects(makeTable(lenient.client, "Plain", undefined, { attributes: unused.attributes }), /does not exactly match/);
  await lenient.stop();
  await until(async () => lenient.said.join("").includes("stopped"));
  assert.equal(lenient.said.join("").match(/accepted what AWS would refuse/g).length, 2);

  const strict = await startLocal("-inMemory", "--strict");
  await assert.rejects(makeTable(strict.client, "One", undefined, unused), /are not used/);
  await refuses(strict.client, "ExecuteStatement", select, "ValidationException", /greater than or equal to 1/);
  await strict.stop();
});

test("stops at the end of its input, if asked to", async () => {
  const child = spawn(BINARY, ["local", "-inMemory", "-port", "0", "--exit-with-stdin"], { stdio: ["pipe", "pipe", "ignore"] });
  await once(child.stdout, "data");
  child.stdin.end();
  assert.deepEqual(await once(child, "exit"), [0, null]);

  for (const input of ["ignore", "pipe"]) { // /dev/null, and a pipe that is closed before the server is ready
    const { status, stderr } = spawnSync(BINARY, ["local", "-inMemory", "-port", "0", "--exit-with-stdin"], { stdio: [input], encoding: "utf8", timeout: 120_000 });
    assert.equal(status, 0);
    assert.match(stderr, /standard input has ended/);
  }
});
