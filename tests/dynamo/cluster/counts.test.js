// SPDX-License-Identifier: MIT
// Sends every verb of HELP and every call of the server's list, and compares what STATS and METRICS count with what was sent.
import assert from "node:assert/strict";
import { once } from "node:events";
import { readFileSync, writeFileSync } from "node:fs";
import { connect } from "node:net";
import { join } from "node:path";
import { after, before, describe, it } from "node:test";
import { setTimeout } from "node:timers/promises";
import { DynamoDBClient } from "@aws-sdk/client-dynamodb";
import { ANY_DAX_PORT, CLIENTS, daxUrl, openDax, tableInput } from "../dax/clients.js";
import { makeFolder, secretOf, signIn, until } from "../lib/keys.js";
import { startCache, startFollower, startGroups, startNode, startSpare } from "../lib/server.js";

const MODULE = `local function spin() for _ = 1, 2e6 do end return true end
return { procedures = {
  spin = spin, take = spin,
  sleep = function(db) if not db:get("One", { p = "wake" }) then db:wait() end return true end,
} }`;

const credentials = { accessKeyId: "app", secretAccessKey: secretOf("app") };

// --- the requests, and the tables and procedures that they count for ---

const KEY = '{"p":"a"}';
const key = { p: "a" };
const UNCOUNTED = ["TAIL", "BACKUP", "PING", "AUTH", "HELP", "ORDER", "QUIT", "WHOAMI"]; // unless they fail
const COUNTED_BY_CACHES = ["HELLO", "NODES"];

// A verb without a row is sent alone.
const LINES = [
  ...["PUT", "GET", "GET", "DEL"].map((verb) => [`${verb} One ${KEY}`, "One"]),
  [`GET Two ${KEY} CONSISTENT`, "Two"],
  [`GET Missing ${KEY}`],
  [`PUT One ${KEY} IF n = 0`, "One"],
  [`UPDATE One ${KEY} SET n = 1`, "One"],
  ['QUERY One WHERE p = "a"', "One"],
  ...["SCAN", "COUNT", "DESCRIBE"].map((verb) => [`${verb} One`, "One"]),
  ["SEARCH One/None [1]", "One"],
  [`BATCH GET {"One":[${KEY},{"p":"b"}],"Two":[${KEY}]}`, "One", "Two"],
  [`BATCH WRITE {"One":{"put":[${KEY}]},"Two":{"put":[${KEY}]}}`, "One", "Two"],
  [`TRANSACT ${JSON.stringify([{ get: "One", key }, { get: "Two", key }])}`, "One", "Two"],
  [`TRANSACT ${JSON.stringify([{ put: "One", item: key }, { put: "Two", item: key }, { put: "One", item: { p: "b" } }])}`, "One", "Two"],
  [`TRANSACT ${JSON.stringify([{ put: "One", item: key }, { check: "Two", key, if: "n = 0" }])}`, "One", "Two"],
  ["CALL MineProc", "MineProc"],
  ["#1 CALL MineProc WAIT 60000", "MineProc"],
  ['EVAL "return 1"', "(EVAL)"],
  ['ALTER Two {"deletion_protection":true}', "Two"],
  ["DROP Two", "Two"],
  ["DEADLETTERS One/none", "One"],
  ["JOB MineJob"],
  ["ORDER ALL"],
  ["AUTH root"],
];

const TableName = "One";
const ResourceArn = "arn:aws:dynamodb:us-east-1:000000000000:table/One";
const Key = { p: { S: "a" } };
const select = (table) => `SELECT * FROM ${table} WHERE p = 'a'`;
const update = (table) => `UPDATE ${table} SET n = 1 WHERE p = 'a'`;
const statements = (...texts) => texts.map((Statement) => ({ Statement }));
const forBoth = (make) => ["One", "Two"].map(make);

const ITEM_CALLS = [
  ...["GetItem", "DeleteItem", "UpdateItem"].map((name) => [name, { TableName, Key }, "One"]),
  ["PutItem", { TableName, Item: Key }, "One"],
  ["Query", { TableName, KeyConditionExpression: "p = :p", ExpressionAttributeValues: { ":p": Key.p } }, "One"],
  ["Scan", { TableName }, "One"],
  ["BatchGetItem", { RequestItems: Object.fromEntries(forBoth((name) => [name, { Keys: [Key] }])) }, "One", "Two"],
  ["BatchWriteItem", { RequestItems: Object.fromEntries(forBoth((name) => [name, [{ PutRequest: { Item: Key } }]])) }, "One", "Two"],
  ["TransactGetItems", { TransactItems: forBoth((name) => ({ Get: { TableName: name, Key } })) }, "One", "Two"],
  ["TransactWriteItems", { TransactItems: forBoth((name) => ({ Put: { TableName: name, Item: Key } })) }, "One", "Two"],
];

// Every call is also sent with an empty input.
const callsWith = ({ StreamArn, ShardId, ShardIterator }) => [
  ...ITEM_CALLS,
  ["GetItem", { TableName: ResourceArn, Key, ConsistentRead: true }, "One"],
  ["GetItem", { TableName: "Missing", Key }],
  ["PutItem", { TableName, Item: Key, ConditionExpression: "attribute_not_exists(p)" }, "One"],
  ["BatchGetItem", { RequestItems: { [ResourceArn]: { Keys: [Key] } } }, "One"],
  ["TransactWriteItems", { TransactItems: [{}, { Put: {} }, { Delete: { TableName } }] }, "One"],
  ...[select, update].flatMap((text) => [
    ["ExecuteStatement", { Statement: text("One") }, "One"],
    ["BatchExecuteStatement", { Statements: statements(...forBoth(text)) }, "One", "Two"],
    ["BatchExecuteStatement", { Statements: statements(text("One"), text("Missing"), "NONSENSE", text("Two")) }, "One", "Two"],
    ["ExecuteTransaction", { TransactStatements: statements(...forBoth(text)) }, "One", "Two"],
  ]),
  ["ExecuteStatement", { Statement: "INSERT INTO One VALUE {'p':'a'}" }, "One"],
  ["ExecuteStatement", { Statement: "CALL MineProc()" }, "MineProc"],
  ["ExecuteTransaction", { TransactStatements: statements("CALL MineProc()") }, "MineProc"],
  // Each is the first request for its table, which a cache has never looked up.
  ["TransactGetItems", { TransactItems: [{ Get: { TableName: "New1", Key } }] }, "New1"],
  ["ExecuteTransaction", { TransactStatements: statements(select("New2")) }, "New2"],
  ["BatchExecuteStatement", { Statements: statements(select("New3")) }, "New3"],
  ["CreateTable", tableInput("New4", ["p:S"]), "New4"],
  ["DeleteTable", { TableName: "Two" }, "Two"],
  ...["SearchVectors", "DescribeTable", "DescribeTimeToLive", "UpdateTable", "ListStreams"].map((name) => [name, { TableName }, "One"]),
  ["ListTagsOfResource", { ResourceArn }, "One"],
  ["TagResource", { ResourceArn, Tags: [{ Key: "k", Value: "v" }] }, "One"],
  ["DescribeStream", { StreamArn }, "One"],
  ["GetShardIterator", { StreamArn, ShardId, ShardIteratorType: "LATEST" }, "One"],
  ["GetRecords", { ShardIterator }, "One"],
];

const header = readFileSync(new URL("../../../server/protocol/dynamo/call.h", import.meta.url), "utf8");
const ALL_CALLS = [...header.matchAll(/^ {4}X\((\w+),/gm)].map(([, name]) => name.replace(/(?:^|_)(.)/g, (_, c) => c.toUpperCase()));

const post = (path, fields, body = "") => [`POST ${path} HTTP/1.1`, "Host: x", "Connection: close", "Content-Type: application/json", ...fields, "", body].join("\r\n");
const TARGET = "X-Amz-Target: DynamoDB_20120810.PutItem";
const REFUSALS = [
  [400, "\x01 / HTTP/1.1\r\n\r\n", "http unknown"],
  [400, post("/", [TARGET, "Transfer-Encoding: chunked"], "nonsense\r\n"), "http PutItem"],
  [404, post("/nowhere", ["Content-Length: 0"]), "http unknown"],
  [413, post("/", [TARGET, "Content-Length: 999999999"]), "http PutItem"],
  [413, post("/call/MineProc", ["Content-Length: 999999999"]), "line CALL", "MineProc"],
  [415, post("/", [TARGET, "Content-Encoding: other", "Content-Length: 0"]), "http PutItem"],
  [500, post("/", [TARGET, "Content-Encoding: gzip", "Content-Length: 2"], "{}"), "http PutItem"],
];

// --- the servers ---

async function startBehindCache(flags, folder) {
  const origin = await startNode(...flags);
  const cache = await startCache(origin, ...folder.olderFlags, "--keys-file", folder.file, ...ANY_DAX_PORT, "--dax-names", join(folder.path, "names"));
  return { ...cache, origin, stop: () => cache.stop().finally(() => origin.stop()) };
}

const SERVERS = { "a server": (flags) => startNode(...flags), "a follower": startFollower, "a ring": startGroups, "a cache": startBehindCache };
if (!process.env.PL_QUICK) SERVERS["a ring's node without data"] = startSpare;

for (const [what, start] of Object.entries(SERVERS)) {
  describe(`the counts of ${what}`, () => {
    let folder, server, root, owner, app;

    before(async () => {
      folder = makeFolder({ app: "admin=*" });
      writeFileSync(join(folder.path, "tables", "timed.lua"), MODULE);
      server = await start([...folder.flags, ...ANY_DAX_PORT, "--trigger-time-ms", "60000"], folder);
      [root, owner, app] = await Promise.all([signIn(server, "root"), signIn(server.origin ?? server, "root"), signIn(server, "app")]);
      for (const name of ["One", "Two", "New1", "New2", "New3"])
        assert.match(await owner.ask(`CREATE ${name} {"partition_key":"p:S","stream":"keys_only"}`), /^OK/);
    });
    after(async () => {
      for (const client of [root, owner, app]) client?.close();
      await server?.stop();
      folder.remove();
    });

    const ask = async (line) => JSON.parse((await root.ask(line)).slice(3));

    /** The calls and errors of each name, each operation and the key `app`. */
    async function readCounts() {
      const stats = await ask("STATS"), { requests } = await ask("METRICS");
      const counts = { ...stats.table_requests, ...stats.procedure_requests, app: stats.key_requests?.app ?? { calls: 0, errors: 0 } };
      for (const { protocol, operation, outcomes } of requests) {
        const calls = Object.values(outcomes).reduce((a, b) => a + b);
        counts[`${protocol} ${operation}`] = { calls, errors: calls - outcomes.ok };
      }
      return counts;
    }

    /** `send` resolves to whether its request has failed, and to all that it must count for. */
    async function check(label, send) {
      const earlier = await readCounts(), [failed, ...names] = await send(), grown = {};
      for (const [name, now] of Object.entries(await readCounts())) {
        const calls = now.calls - (earlier[name]?.calls ?? 0) - Number(name === "line STATS" || name === "line METRICS");
        if (calls !== 0) grown[name] = [calls, now.errors - (earlier[name]?.errors ?? 0)];
      }
      assert.deepEqual({ [label]: grown }, { [label]: Object.fromEntries(names.map((name) => [name, [1, Number(failed)]])) });
    }

    const fails = (call) => call.then(() => false, () => true);

    it("has every verb", async () => {
      const verbOf = (line) => /[A-Z]+/.exec(line)[0];
      const verbs = (await owner.askAll("HELP")).slice(0, -1).map((row) => JSON.parse(row.slice(4)).verb);
      assert.ok(verbs.includes("PING"));
      const rest = verbs.filter((verb) => !LINES.some(([line]) => verbOf(line) === verb));
      for (const [line, ...names] of [...LINES, ...rest.map((verb) => [verb]), ["NONSENSE"]]) {
        const verb = verbs.includes(verbOf(line)) ? verbOf(line) : "unknown", client = await signIn(server, "app");
        const operation = verb === "WATCH" || verb === "REGION" ? [] : [`line ${verb}`]; // METRICS leaves out long polls
        await check(line, async () => {
          const failed = /^ERR/.test(await client.ask(line));
          const isUncounted = UNCOUNTED.includes(verb) || (!server.origin && COUNTED_BY_CACHES.includes(verb));
          return isUncounted && !failed ? [] : [failed, "app", ...operation, ...names];
        }).finally(client.close);
      }
    });

    it("has every call of the API", async () => {
      const StreamArn = (await owner.call("DescribeTable", { TableName })).Table.LatestStreamArn;
      const { ShardId } = (await owner.call("DescribeStream", { StreamArn })).StreamDescription.Shards[0];
      const { ShardIterator } = await owner.call("GetShardIterator", { StreamArn, ShardId, ShardIteratorType: "LATEST" });
      const calls = callsWith({ StreamArn, ShardId, ShardIterator });
      assert.ok(ALL_CALLS.includes("ListTables"));
      for (const [call, input, ...names] of [...calls, ...ALL_CALLS.map((name) => [name, {}])])
        await check(`${call} ${JSON.stringify(input)}`, async () => [await fails(app.call(call, input)), "app", `http ${call}`, ...names]);
    });

    it("has the calls of DAX", async (t) => {
      const dax = openDax(CLIENTS[0], daxUrl(server), { credentials });
      t.after(dax.close);
      for (const name of ["One", "Two"]) await dax.call("GetItem", { TableName: name, Key }); // the client first asks for their keys
      for (const [call, input, ...names] of ITEM_CALLS)
        await check(call, async () => [await fails(dax.call(call, input)), "app", `dax ${call}`, ...names]);
    });

    async function sendBytes(bytes) {
      const { hostname, port } = new URL(server.endpoint), socket = connect(Number(port), hostname);
      let reply = "";
      socket.on("data", (data) => (reply += data)).write(bytes);
      await once(socket, "close");
      return reply;
    }

    async function signedCall(name) {
      const signer = await new DynamoDBClient({ endpoint: server.endpoint, region: "us-east-1", credentials }).config.signer();
      const { path, body, headers: { host, ...fields } } = await signer.sign({ method: "POST", path: `/call/${name}`, headers: { host: "x" }, body: "{}" });
      return post(path, [...Object.entries(fields).map((field) => field.join(": ")), "Content-Length: 2"], body);
    }

    it("has POST /call, and logs the HTTP requests that never become a call", async () => {
      await check("/call", async () => [!/^HTTP\/1.1 200/.test(await sendBytes(await signedCall("MineProc"))), "app", "line CALL", "MineProc"]);
      await ask("CONFIG SET log-rejected on");
      for (const [status, bytes, ...names] of REFUSALS)
        await check(bytes, async () => {
          const reply = await sendBytes(bytes), id = /RequestId: (\w+)/i.exec(reply)[1];
          assert.match(reply, new RegExp(`^HTTP/1.1 ${status}`));
          await until(() => server.said.join("").includes(`request_id=${id} error=Http${status}`));
          return [true, ...names];
        });
    });

    /** The time that STATS has added to each name, and the time that `run` has taken. */
    async function measure(run) {
      const earlier = await readCounts(), began = performance.now();
      await run();
      const wallMs = performance.now() - began;
      return { wallMs, ...Object.fromEntries(Object.entries(await readCounts()).map(([name, now]) => [name, now.total_ms - (earlier[name]?.total_ms ?? 0)])) };
    }

    it("has the time in which a call with WAIT has worked, or says that it is not known", async () => {
      assert.equal(await app.ask("CALL take WAIT 60000"), "OK true");
      const { take } = await readCounts();
      assert.deepEqual([take.total_ms > 1, take.untimed], server.origin ? [false, 1] : [true, undefined]);
    });

    it("leaves out the time in which a call is parked, also for the requests behind it", async () => {
      const PARKED_MS = 300, nodes = await Promise.all((server.nodes ?? [server.origin ?? server]).map((node) => signIn(node, "root")));
      const { wallMs, sleep, Two } = await measure(async () => {
        app.send(`CALL sleep WAIT 600000\nGET Two ${KEY}`);
        await until(async () => /"waiting":1,"wakeups"/.test((await Promise.all(nodes.map((node) => node.ask("STATS")))).join()));
        await setTimeout(PARKED_MS + 10);
        await owner.ask('PUT One {"p":"wake"}');
        assert.match(`${await app.next()} ${await app.next()}`, /^OK true OK/);
      }).finally(() => nodes.forEach((node) => node.close()));
      assert.ok(sleep + Two < wallMs - PARKED_MS, `${sleep} and ${Two} of ${wallMs} ms`);
    });

    it("has the wait of a request behind a slow one", async () => {
      const line = await measure(async () => {
        app.send(`CALL spin\nGET Two ${KEY}`);
        assert.match(`${await app.next()} ${await app.next()}`, /^OK true OK/);
      });
      assert.ok(line.spin > 1 && line.Two > line.spin - 0.01, JSON.stringify([line.spin, line.Two]));
      // A request's own time would be the same in every place of the pipeline, and their sum at most the time of all.
      const call = await signedCall("spin"), http = await measure(() => sendBytes(call.replace("close", "keep-alive").repeat(15) + call));
      assert.ok(http.spin > http.wallMs, JSON.stringify([http.spin, http.wallMs]));
    });
  });
}
