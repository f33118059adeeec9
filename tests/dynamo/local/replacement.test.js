// SPDX-License-Identifier: MIT
// What users of DynamoDB Local and of its image rely on. The image's parts run here without a container engine.
import assert from "node:assert/strict";
import { execFileSync, spawnSync } from "node:child_process";
import { once } from "node:events";
import { readFileSync } from "node:fs";
import { createServer } from "node:net";
import { dirname, join, resolve } from "node:path";
import { it } from "node:test";
import { ask, makeTable, refuses } from "../lib/check.js";
import { send } from "../lib/console.js";
import { folderWith, startLocal, until } from "../lib/local.js";
import { BINARY, run, startCache, startNode } from "../lib/server.js";
import { attribute, index } from "../lib/suite.js";

const STARTED = /DynamoDB API +(?<http>\S+)[^]*\n {2}tables /;
const check = ({ pid }) => spawnSync("packaging/container/healthcheck", [`${pid}`], { encoding: "utf8", timeout: 120_000 });

/** The health check reads the port from the settings, so it cannot be 0. No other test listens at this address. */
async function freeAddress() {
  const listener = createServer().listen(0, "127.0.8.1");
  await once(listener, "listening");
  const { address, port } = listener.address();
  await once(listener.close(), "close");
  return `${address}:${port}`;
}

it("takes a command of amazon/dynamodb-local, with Java's flags, and is healthy", async (t) => {
  const java = ["-server", "-ea", "-Xmx1g", "--enable-native-access=ALL-UNNAMED", "--add-opens", "java.base/java.lang=ALL-UNNAMED", "-cp", "lib"];
  const server = await run(BINARY, [...java, "-jar", "DynamoDBLocal.jar", "-sharedDb", "-dbPath", folderWith({}), "--http", await freeAddress()], STARTED);
  t.after(() => server.stop());
  await makeTable(server.client, "Things");
  assert.equal(check(server).status, 0);
});

it("is healthy with TLS and keys", async (t) => {
  const folder = folderWith({});
  execFileSync("tests/certificates", [folder], { stdio: "pipe" });
  const server = await startNode("--http", await freeAddress(), "--access-keys", "a:secret", "--tls-cert", join(folder, "server.pem"), "--tls-key", join(folder, "server.key"));
  t.after(() => server.stop());
  const { status, stdout } = check(server);
  assert.deepEqual([status, stdout], [0, "status 200\n"]);
});

it("is healthy with only a line port", async (t) => {
  const server = await run(BINARY, ["serve", "--in-memory", "--http", "off", "--listen", await freeAddress()], /line protocol +(?<http>\S+)[^]*\n {2}tables /);
  t.after(() => server.stop());
  assert.equal(check(server).status, 0);
});

it("is unhealthy as a cache that has lost its origin", async (t) => {
  const origin = await startNode(), cache = await startCache(origin, "--http", await freeAddress());
  t.after(() => cache.stop());
  await until(() => check(cache).status === 0);
  await origin.stop();
  await until(async () => !(await fetch(cache.endpoint, { method: "HEAD" })).ok);
  const { status, stdout } = check(cache);
  assert.deepEqual([status, stdout], [1, "status 503\n"]);
});

it("changes the working directory only for a command of amazon/dynamodb-local", () => {
  const home = folderWith({ "only-here.conf": "io-threads = 7\n" }), PATH = `${dirname(resolve(BINARY))}:${process.env.PATH}`;
  const script = readFileSync("packaging/container/entrypoint", "utf8").replace("/home/dynamodblocal", home);
  const findsFile = (cwd, ...words) => spawnSync("bash", ["-c", script, "entrypoint", ...words, "--config", "only-here.conf", "--print-config"],
    { cwd, env: { ...process.env, PATH }, encoding: "utf8", timeout: 120_000 }).stdout.includes("io-threads = 7");
  const java = ["-Xmx1g", "-jar", "DynamoDBLocal.jar", "-inMemory"];
  assert.deepEqual([findsFile("/", ...java), findsFile(folderWith({}), ...java), findsFile("/", "serve"), findsFile(home, "serve")], [true, false, false, true]);
});

it("has the console and EVAL turned on by the Compose file alone", () => {
  const variables = /^ENV (.*)/m.exec(readFileSync("Containerfile", "utf8"))[1].split(" ").map((pair) => pair.split("="));
  const [, command] = /^ +command: (.*)\n +ports: \["127\.0\.0\.1:8000:8000"\]$/m.exec(readFileSync("docs/build/testing.md", "utf8"));
  const settings = (words) => execFileSync(BINARY, [...words.split(" "), "--print-config"], { env: { ...process.env, ...Object.fromEntries(variables) } })
    .toString().match(/^(console|eval|http) = \S+/gm).sort();
  assert.deepEqual(settings("-jar DynamoDBLocal.jar -inMemory"), ["console = auto", "eval = auto", "http = 0.0.0.0:8000"]);
  assert.deepEqual(settings(command), ["console = on", "eval = on", "http = 0.0.0.0:8000"]);
});

it("accepts an unused throughput and the change of a new table, unless it is strict", async (t) => {
  const flags = ["-inMemory", "-sharedDb", "--table-delay-ms", "600000"], TableName = "Things";
  const [lenient, strict] = [await startLocal(...flags), await startLocal(...flags, "--strict")];
  t.after(() => Promise.all([lenient.stop(), strict.stop()]));
  const ProvisionedThroughput = { ReadCapacityUnits: 5, WriteCapacityUnits: 5 };
  const mistaken = { attributes: [attribute("g")], input: { ProvisionedThroughput, GlobalSecondaryIndexes: [{ ...index("ByG", "g"), ProvisionedThroughput }] } };
  await assert.rejects(makeTable(strict.client, TableName, undefined, mistaken), { name: "ValidationException" });
  await makeTable(strict.client, TableName);
  await makeTable(lenient.client, TableName, undefined, mistaken);

  const { Table } = await ask(lenient.client, "DescribeTable", { TableName });
  assert.deepEqual([Table.TableStatus, Table.GlobalSecondaryIndexes[0].ProvisionedThroughput.ReadCapacityUnits], ["CREATING", 0]);
  assert.deepEqual(Table.BillingModeSummary, { BillingMode: "PAY_PER_REQUEST", LastUpdateToPayPerRequestDateTime: Table.CreationDateTime });
  for (const [name, input] of Object.entries({ UpdateTimeToLive: { TimeToLiveSpecification: { Enabled: true, AttributeName: "until" } },
    UpdateTable: { StreamSpecification: { StreamEnabled: true, StreamViewType: "KEYS_ONLY" } }, DeleteTable: {} })) {
    await ask(lenient.client, name, { TableName, ...input });
    await refuses(strict.client, name, { TableName, ...input }, "ResourceInUseException");
  }
});

it("reads the untyped values in a model of NoSQL Workbench", async (t) => {
  const id = { S: "a" }, DataModel = [{ TableName: "Lamps", KeyAttributes: { PartitionKey: { AttributeName: "id", AttributeType: "S" } },
    TableData: [{ id, setup: { M: { on: true, typed: { N: "1" }, list: { L: ["x", { red: 2 }] } } } }] }];
  const server = await startLocal("-inMemory", "-sharedDb", "--seed", folderWith({ "model.json": { ModelName: "Home", DataModel } }));
  t.after(() => server.stop());
  assert.deepEqual((await ask(server.client, "Scan", { TableName: "Lamps" })).Items,
    [{ id, setup: { M: { on: { BOOL: true }, typed: { N: "1" }, list: { L: [{ S: "x" }, { M: { red: { N: "2" } } }] } } } }]);
});

it("leads a browser from its root to the console, but no health check", async (t) => {
  const server = await startNode();
  t.after(() => server.stop());
  const get = (headers) => send(server, "/", "", { method: "GET", headers: { origin: null, accept: "text/html", ...headers } });
  const { status, headers } = await get({ "sec-fetch-dest": "document" });
  assert.deepEqual([status, headers.location, (await get()).status], [302, "console/", 200]);
});
