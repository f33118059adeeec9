// SPDX-License-Identifier: MIT
// Every verb of HELP and every call of the server's list, against every permission. A new one fails until it has a case here.
import assert from "node:assert/strict";
import { execFileSync } from "node:child_process";
import { readFileSync } from "node:fs";
import { join } from "node:path";
import { after, before, describe, it } from "node:test";
import { makeFolder, signIn, until } from "../lib/keys.js";
import { BINARY, launch, startCache, startFollower, startGroups, startNode, startSpare } from "../lib/server.js";

// --- the keys, and what the manual says that they may do ---

const KEYS = { both: "read=Mine* write=Mine*", partial: "admin=Mine call=Mine" };
for (const permission of ["read", "write", "call", "replicate", "admin"])
  for (const [scope, pattern] of [["mine", "Mine*"], ["other", "Other*,*Nothing"], ["all", "*"]])
    KEYS[`${permission}-${scope}`] = `${permission}=${pattern}`;

const INCLUDES = { read: ["read", "see"], write: ["write", "see"], call: ["call"], replicate: ["replicate", "see"], admin: ["admin", "replicate", "read", "write", "see"] };

/** `need` is such as "read Mine". */
function has(id, need) {
  const [wanted, name] = need.split(" ");
  return KEYS[id].split(" ").some((grant) => {
    const [permission, patterns] = grant.split("=");
    const matches = patterns.split(",").some((pattern) => new RegExp(`^${pattern.replaceAll("*", ".*")}$`).test(name));
    return grant === "admin=*" || (matches && INCLUDES[permission].includes(wanted));
  });
}

// --- the cases: a request, what it needs, and perhaps the error that it has with full access, or how to undo it ---

const [R, W, A, SEE] = ["read Mine", "write Mine", "admin Mine", "see Mine"];
const [SERVER, CALL] = ["admin *", "call MineProc"];
const KEY = '{"p":"a"}';
const FAILED = { fails: "ConditionalCheckFailedException" };
const CANCELLED = { fails: "TransactionCanceledException" };
const NO_CLUSTER = { fails: "ValidationException" };
const NO_REGIONS = { fails: "ValidationException" };
const NO_VECTORS = { fails: "ValidationException" };
const NO_BACKUP = { fails: "BackupNotFoundException" };
const NO_RECOVERY = { fails: "PointInTimeRecoveryUnavailableException" };
const NEW = '{"partition_key":"p:S"}';
const STAGED = "Mine.incomplete-restore-1";
const transact = (...actions) => `TRANSACT ${JSON.stringify(actions)}`;
const key = { p: "a" };

// Each run replaces "@" by another number, so that a write which should have been refused shows.
const LINES = [
  ['PUT Mine {"p":"a","g":"x","n":@}', [W]],
  ['PUT Mine {"p":"a","g":"RAW RETURN ELSE","n":@} IF attribute_exists(p) COUNT', [W]],
  ['PUT Mine {"p":"a","n":@} RETURN ALL_OLD', [W, R]],
  ['PUT Mine {"p":"a","n":@}RETURN NONE', [W]],
  ['PUT Mine {"p":"a"} IF n = 0 ELSE ALL_OLD', [W, R], FAILED],
  ['PUT Mine {"p":"a","n":@} RAW', [A]],
  [`GET Mine ${KEY}`, [R]],
  [`GET Mine ${KEY} CONSISTENT`, [R]],
  [`GET Mine ${KEY} FILL`, [R]],
  [`GET MineMissing ${KEY}`, ["read MineMissing"], { fails: "ResourceNotFoundException" }],
  [`UPDATE Mine ${KEY} SET n = @`, [W]],
  ...["ALL_OLD", "ALL_NEW", "UPDATED_OLD", "UPDATED_NEW"].map((what) => [`UPDATE Mine ${KEY} SET n = @ RETURN ${what}`, [W, R]]),
  [`UPDATE Mine ${KEY} SET n = @ IF n = 0 ELSE ALL_OLD`, [W, R], FAILED],
  ['DEL Mine {"p":"b"}', [W], { undo: 'PUT Mine {"p":"b"}' }],
  ['DEL Mine {"p":"b"} RETURN ALL_OLD', [W, R], { undo: 'PUT Mine {"p":"b"}' }],
  ['DEL Mine {"p":"b"} RAW', [A], { undo: 'PUT Mine {"p":"b"}' }],
  [`DEL Mine ${KEY} IF n = 0 ELSE ALL_OLD`, [W, R], FAILED],
  ['QUERY Mine WHERE p = "a"', [R]],
  ['QUERY Mine/OtherIndex WHERE g = "x"', [R]],
  ["SCAN Mine", [R]],
  ["SCAN Mine/OtherIndex", [R]],
  ["SEARCH Mine/OtherIndex [1]", [R], NO_VECTORS],
  ["COUNT Mine", [R]],
  ['COUNT Mine WHERE p = "a"', [R]],
  [`BATCH GET {"Mine":[${KEY}]}`, [R]],
  [`BATCH GET {"Mine":[${KEY}],"Other":[${KEY}]}`, [R, "read Other"]],
  ['BATCH WRITE {"Mine":{"put":[{"p":"a","n":@}]}}', [W]],
  [`BATCH WRITE {"Mine":{"put":[{"p":"a","n":@}]},"Other":{"delete":[${KEY}]}}`, [W, "write Other"]],
  [transact({ get: "Mine", key }), [R]],
  [transact({ get: "Mine", key }, { get: "Other", key }), [R, "read Other"]],
  [transact({ update: "Mine", key, set: "SET n = @" }, { put: "Mine", item: { p: "c" } }), [W]],
  [transact({ update: "Mine", key, set: "SET n = @" }, { delete: "Other", key }), [W, "write Other"]],
  [transact({ update: "Mine", key, set: "SET n = @" }, { check: "Mine", key: { p: "b" }, if: "attribute_exists(p)" }), [W, R]],
  [transact({ delete: "Mine", key, if: "n = 0", else: "ALL_OLD" }), [W, R], CANCELLED],
  ["CALL MineProc", [CALL]],
  ['EVAL "return 1"', [SERVER]],
  ['CALL EVAL "return 1"', [SERVER]],
  ["TABLES", []],
  ["DESCRIBE Mine", [SEE]],
  [`CREATE MineNew ${NEW}`, ["admin MineNew"], { undo: "DROP MineNew" }],
  ['CREATE {"t\\u0061ble":"MineNew","partition_key":"p:S"}', ["admin MineNew"], { undo: "DROP MineNew" }],
  ['ALTER Mine {"deletion_protection":true}', [A], { undo: 'ALTER Mine {"deletion_protection":false}' }],
  [`ALTER ${STAGED} {"table":"OtherNew"}`, [`admin ${STAGED}`, "admin OtherNew"], { undo: ["DROP OtherNew", `CREATE ${STAGED} ${NEW}`] }],
  ["DROP MineOld", ["admin MineOld"], { undo: `CREATE MineOld ${NEW}` }],
  ["RECOVERY LIST Mine", [SEE]],
  ["RECOVERY LIST", ["see *"]],
  ["DESCRIBE backup:9999", ["see *"], NO_BACKUP],
  ["RECOVERY BACKUP Other copy", ["admin Other"]],
  ["RECOVERY DELETE Mine 9999", [A], NO_BACKUP],
  ["RECOVERY RESTORE Mine AS OtherNew BACKUP 9999", [R, "admin OtherNew"], NO_BACKUP],
  ["RECOVERY RESTORE Other AS MineNew", ["read Other", "admin MineNew"], NO_RECOVERY],
  ["TAIL Mine FROM latest", [R], { lasts: true }],
  ["DEADLETTERS MineLua/audit", ["read MineLua"]],
  ["DEADLETTERS MineLua/audit REPLAY ALL", ["admin MineLua"]],
  ["DEADLETTERS MineLua/audit PURGE ALL", ["admin MineLua"]],
  ["JOB MineJob", [SERVER]],
  ["RING", [SERVER]],
  [`RING WHERE Mine ${KEY}`, [R]],
  ...["PAUSE", "RESUME", "MOVE 9999 g9"].map((order) => [`RING ${order}`, [SERVER], NO_CLUSTER]),
  ["RING LEADERS", []],
  ["NODES", []],
  ["NODE LIST", []],
  ["HEALTH", []],
  ["METRICS", [SERVER]],
  ["PROBLEMS", [SERVER]],
  ["PROBLEMS LOG", [SERVER]],
  ["PROBLEMS JOBS", [SERVER]],
  ["CLIENTS", [SERVER]],
  ["CLIENTS CLOSE 999999999", [SERVER], { fails: "ResourceNotFoundException" }],
  ["CONFIG", [SERVER]],
  ["CONFIG SET slow-ms 0", [SERVER]],
  ...["LEAD nobody", "REMOVE nobody", "CHECK"].map((order) => [`NODE ${order}`, [SERVER], NO_CLUSTER]),
  ["REGION LIST", [SERVER], NO_REGIONS],
  ["REGION LIST Mine", [SEE], NO_REGIONS],
  ...["WAIT", "VERIFY"].map((order) => [`REGION ${order} Mine`, [R], NO_REGIONS]),
  ...["ADD Mine eu", "REMOVE Mine eu FORCE DROP", "REJOIN Mine DISCARD", "KEEP Mine"].map((order) => [`REGION ${order}`, [A], NO_REGIONS]),
  ...["PAUSE", "RESUME"].map((order) => [`REGION ${order} eu`, [SERVER], NO_REGIONS]),
  ...["SYNC", "JOIN", "KNOW", "LEAVE", "PULL", "NEWS", "POSITIONS", "FLUSH", "DIGESTS"].map((word) => [`REGION ${word} Mine {}`, ["replicate Mine"], NO_REGIONS]),
  ["REGION HELLO {}", [], NO_REGIONS],
  ["STATS", [SERVER]],
  ["STATS Mine", [R]],
  ['WATCH {"group":0,"tables":["Mine"],"wait":false}', [R], { notAtCache: true }], // which refuses it for every key
  ["INVALIDATE Mine", [W]],
  ["INVALIDATE", ["write *"]],
  ["RELOAD", [SERVER]],
  ["RELOAD CHECK", [SERVER]],
  ["UPGRADE", [SERVER]],
  ["CHECK", [SERVER]],
  ["ARCHIVE INFO", [SERVER]],
  ["BACKUP", ["read *"]],
  ["BACKUP Mine", [R]],
  ...["PING", "HELLO", "HELP", "AUTH root", "ORDER ALL", "WHOAMI", "SYNC"].map((line) => [line, []]),
  ["QUIT", [], { lasts: true }],
];

const TableName = "Mine";
const arn = (name) => `arn:aws:dynamodb:us-east-1:000000000000:table/${name}`;
const ResourceArn = arn("Mine");
const Key = { p: { S: "a" } };
const Item = { ...Key, n: { N: "@" } };
const update = { TableName, Key, UpdateExpression: "SET n = :n", ExpressionAttributeValues: { ":n": Item.n } };
const guarded = { ConditionExpression: "attribute_not_exists(p)", ReturnValuesOnConditionCheckFailure: "ALL_OLD" };
const query = (name) => ({ TableName, KeyConditionExpression: `${name} = :v`, ExpressionAttributeValues: { ":v": Key.p } });
const BackupArn = `${ResourceArn}/backup/1`;
const StreamArn = "<stream>";

const SELECT = `SELECT * FROM "Mine" WHERE p = 'a'`;
const SET = `UPDATE "Mine" SET n = @ WHERE p = 'a'`;
const statements = (...texts) => texts.map((Statement) => ({ Statement }));
const failing = { Statement: `${SET} AND n = 0`, ReturnValuesOnConditionCheckFailure: "ALL_OLD" };

const CALLS = [
  ["GetItem", { TableName, Key }, [R]],
  ["GetItem", { TableName: ResourceArn, Key, ConsistentRead: true }, [R]],
  ["GetItem", { TableName: "MineMissing", Key }, ["read MineMissing"], { fails: "ResourceNotFoundException" }],
  ["PutItem", { TableName, Item, ReturnValues: "NONE" }, [W]],
  ["PutItem", { TableName, Item, ReturnValues: "ALL_OLD" }, [W, R]],
  ["PutItem", { TableName, Item, ...guarded }, [W, R], FAILED],
  ["UpdateItem", update, [W]],
  ...["ALL_OLD", "ALL_NEW", "UPDATED_OLD", "UPDATED_NEW"].map((ReturnValues) => ["UpdateItem", { ...update, ReturnValues }, [W, R]]),
  ["UpdateItem", { ...update, ...guarded }, [W, R], FAILED],
  ["DeleteItem", { TableName, Key }, [W], { undo: `PUT Mine ${KEY}` }],
  ["DeleteItem", { TableName, Key, ReturnValues: "ALL_OLD" }, [W, R], { undo: `PUT Mine ${KEY}` }],
  ["DeleteItem", { TableName, Key, ...guarded }, [W, R], FAILED],
  ["Query", query("p"), [R]],
  ["Query", { ...query("g"), IndexName: "OtherIndex" }, [R]],
  ["Scan", { TableName, IndexName: "OtherIndex" }, [R]],
  ["SearchVectors", { TableName, IndexName: "OtherIndex", SearchVector: [{ N: "1" }], TopK: 1 }, [R], NO_VECTORS],
  ["BatchGetItem", { RequestItems: { [ResourceArn]: { Keys: [Key] } } }, [R]],
  ["BatchGetItem", { RequestItems: { Mine: { Keys: [Key] }, Other: { Keys: [Key] } } }, [R, "read Other"]],
  ["BatchWriteItem", { RequestItems: { Mine: [{ PutRequest: { Item } }] } }, [W]],
  ["BatchWriteItem", { RequestItems: { Mine: [{ PutRequest: { Item } }], Other: [{ DeleteRequest: { Key } }] } }, [W, "write Other"]],
  ["TransactGetItems", { TransactItems: [{ Get: { TableName, Key } }] }, [R]],
  ["TransactGetItems", { TransactItems: [{ Get: { TableName, Key } }, { Get: { TableName: "Other", Key } }] }, [R, "read Other"]],
  ["TransactWriteItems", { TransactItems: [{ Put: { TableName, Item } }] }, [W]],
  ["TransactWriteItems", { TransactItems: [{ Update: update }, { Delete: { TableName: "Other", Key } }] }, [W, "write Other"]],
  ["TransactWriteItems", { TransactItems: [{ ConditionCheck: { TableName, Key, ...guarded } }] }, [R], CANCELLED],
  ["TransactWriteItems", { TransactItems: [{ Put: { TableName, Item, ...guarded } }] }, [W, R], CANCELLED],
  ["ExecuteStatement", { Statement: SELECT }, [R]],
  ["ExecuteStatement", { Statement: 'SELECT * FROM "Mine"."OtherIndex"' }, [R]],
  ["ExecuteStatement", { Statement: `INSERT INTO "Mine" VALUE {'p': ?}`, Parameters: [{ S: "new @" }] }, [W]],
  ["ExecuteStatement", { Statement: SET }, [W]],
  ["ExecuteStatement", { Statement: `${SET} RETURNING MODIFIED NEW *` }, [W, R]],
  ["ExecuteStatement", failing, [W, R], FAILED],
  ["ExecuteStatement", { Statement: `DELETE FROM "Mine" WHERE p = 'b'` }, [W], { undo: 'PUT Mine {"p":"b"}' }],
  ["ExecuteStatement", { Statement: `DELETE FROM "Mine" WHERE p = 'none' RETURNING ALL OLD *` }, [W, R]],
  ["ExecuteStatement", { Statement: "CALL MineProc()" }, [CALL]],
  ["BatchExecuteStatement", { Statements: statements(SELECT) }, [R]],
  ["BatchExecuteStatement", { Statements: statements(SET, `DELETE FROM "Other" WHERE p = 'a'`) }, [W, "write Other"]],
  ["BatchExecuteStatement", { Statements: [failing] }, [W, R]],
  ["ExecuteTransaction", { TransactStatements: statements(SELECT, SELECT.replace("Mine", "Other")) }, [R, "read Other"]],
  ["ExecuteTransaction", { TransactStatements: statements(SET) }, [W]],
  ["ExecuteTransaction", { TransactStatements: statements(SET, `EXISTS(SELECT * FROM "Mine" WHERE p = 'b' AND n IS MISSING)`) }, [W, R]],
  ["ExecuteTransaction", { TransactStatements: [failing] }, [W, R], CANCELLED],
  // The first statement fails on the node's own tables, so the call is forwarded as it came.
  ["ExecuteTransaction", { TransactStatements: statements(SELECT.replace('"Mine"', '"Mine"."None"'), SELECT.replace("Mine", "Other")) },
    [R, "read Other"], { fails: "ValidationException" }],
  ["ExecuteTransaction", { TransactStatements: statements("CALL MineProc()") }, [CALL]],
  ["ListStreams", {}, []],
  ["ListStreams", { TableName }, [SEE]],
  ["DescribeStream", { StreamArn }, [R]],
  ["GetShardIterator", { StreamArn, ShardId: "<shard>", ShardIteratorType: "TRIM_HORIZON" }, [R]],
  ["GetRecords", { ShardIterator: "<iterator>" }, [R]],
  ...["Table", "TimeToLive", "ContinuousBackups", "ContributorInsights", "KinesisStreamingDestination"]
    .map((what) => [`Describe${what}`, { TableName }, [SEE]]),
  ["ListContributorInsights", { TableName }, [SEE]],
  ["ListTagsOfResource", { ResourceArn }, [SEE]],
  ["ListTagsOfResource", { ResourceArn: StreamArn }, [SEE]],
  ["GetResourcePolicy", { ResourceArn }, [SEE], { fails: "PolicyNotFoundException" }],
  ["CreateTable", { TableName: "MineNew", BillingMode: "PAY_PER_REQUEST", KeySchema: [{ AttributeName: "p", KeyType: "HASH" }],
    AttributeDefinitions: [{ AttributeName: "p", AttributeType: "S" }] }, ["admin MineNew"], { undo: "DROP MineNew" }],
  ["UpdateTable", { TableName: "MineOld", StreamSpecification: { StreamEnabled: true, StreamViewType: "KEYS_ONLY" } },
    ["admin MineOld"], { undo: ["DROP MineOld", `CREATE MineOld ${NEW}`] }],
  ["UpdateTable", { TableName, ReplicaUpdates: [{ Create: { RegionName: "eu" } }] }, [A], NO_REGIONS],
  ...["CreateGlobalTable", "UpdateGlobalTable", "DescribeGlobalTable", "UpdateGlobalTableSettings", "DescribeGlobalTableSettings"]
    .map((name) => [name, { GlobalTableName: TableName }, [], NO_REGIONS]),
  ["UpdateTimeToLive", { TableName: "MineOld", TimeToLiveSpecification: { Enabled: true, AttributeName: "t" } },
    ["admin MineOld"], { undo: ["DROP MineOld", `CREATE MineOld ${NEW}`] }],
  ["DeleteTable", { TableName: arn("MineOld") }, ["admin MineOld"], { undo: `CREATE MineOld ${NEW}` }],
  ["UpdateContinuousBackups", { TableName, PointInTimeRecoverySpecification: { PointInTimeRecoveryEnabled: false } }, [A]],
  ["TagResource", { ResourceArn, Tags: [{ Key: "k", Value: "@" }] }, [A]],
  ["TagResource", { ResourceArn: StreamArn, Tags: [{ Key: "k", Value: "@" }] }, [A]],
  ["UntagResource", { ResourceArn, TagKeys: ["k"] }, [A]],
  ["DescribeBackup", { BackupArn }, [SEE], NO_BACKUP],
  ["DeleteBackup", { BackupArn }, [A], NO_BACKUP],
  ["CreateBackup", { TableName: arn("MineMissing"), BackupName: "copy" }, ["admin MineMissing"], { fails: "TableNotFoundException" }],
  ["ListBackups", { TableName }, [SEE]],
  ["RestoreTableFromBackup", { BackupArn: `${arn("Other")}/backup/1`, TargetTableName: "MineNew" }, ["read Other", "admin MineNew"], NO_BACKUP],
  ...[{ SourceTableName: "Other" }, { SourceTableArn: arn("Other") }].map((source) =>
    ["RestoreTableToPointInTime", { ...source, TargetTableName: "MineNew", UseLatestRestorableTime: true }, ["read Other", "admin MineNew"], NO_RECOVERY]),
  ...["ListTables", "ListContributorInsights", "ListBackups", "ListExports", "ListImports", "ListGlobalTables", "DescribeEndpoints", "DescribeLimits"]
    .map((name) => [name, {}, []]),
];

it("has a case for every call of the API", () => {
  const header = readFileSync(new URL("../../../server/protocol/dynamo/call.h", import.meta.url), "utf8");
  const calls = [...header.matchAll(/^ {4}X\((\w+),/gm)].map(([, name]) => name.replace(/(?:^|_)(.)/g, (_, c) => c.toUpperCase()));
  assert.deepEqual(new Set(CALLS.map(([name]) => name)), new Set(calls));
});

// --- the servers ---

/** The leader knows neither the keys file nor procedures. */
async function startBehindOlderLeader(_, folder) {
  const secret = join(folder.path, "secret");
  execFileSync(BINARY, ["secret", secret]);
  const member = ["--peer", "127.0.0.1:0", "--cluster-secret", secret, "--voters", "1"];
  const leader = await launch(process.env.PL_PREVIOUS, ["serve"], ["--name", "n1", "--bootstrap-expect", "1", ...member, ...folder.olderFlags]);
  const node = await startNode("--name", "n2", "--join", leader.peer, ...member, ...folder.flags);
  await until(async () => (await fetch(node.endpoint, { method: "HEAD" })).ok);
  return { ...node, stop: () => node.stop().finally(() => leader.stop()) };
}

/** The origin has only the key `root`, so every refusal is the cache's. */
async function startBehindCache(_, folder) {
  const origin = await startNode(...folder.olderFlags, "--scripts", join(folder.path, "tables"));
  const cache = await startCache(origin, ...folder.olderFlags, "--keys-file", folder.file);
  return { ...cache, stop: () => cache.stop().finally(() => origin.stop()) };
}

const SERVERS = { "one node": (flags) => startNode(...flags), "a ring's node without data": startSpare, "a cache": startBehindCache };
if (!process.env.PL_QUICK) Object.assign(SERVERS, { "a follower": startFollower, "a ring of several groups": startGroups });
if (process.env.PL_PREVIOUS) SERVERS["a follower of an older leader"] = startBehindOlderLeader;
if (process.env.PL_UPGRADES) for (const what in SERVERS) if (!what.includes("older")) delete SERVERS[what];

for (const [what, start] of Object.entries(SERVERS)) {
  describe(`permissions at ${what}`, () => {
    const clients = {}, names = {};
    let folder, server, runs = 0;

    const prepare = async (...lines) => {
      for (const line of lines.flat()) assert.match(await clients.root.ask(line), /^OK/, line);
    };

    before(async () => {
      folder = makeFolder(KEYS);
      server = await start(folder.flags, folder);
      for (const id of ["root", ...Object.keys(KEYS)]) clients[id] = await signIn(server, id);
      await prepare('CREATE Mine {"partition_key":"p:S","stream":"new_image","indexes":{"OtherIndex":{"partition_key":"g:S","project":"all"}}}',
        ["Other", "MineOld", STAGED].map((name) => `CREATE ${name} ${NEW}`), `PUT Mine ${KEY}`, 'PUT Mine {"p":"b"}');
      const { root } = clients;
      names.stream = (await root.call("DescribeTable", { TableName })).Table.LatestStreamArn;
      names.shard = (await root.call("DescribeStream", { StreamArn: names.stream })).StreamDescription.Shards[0].ShardId;
      names.iterator = (await root.call("GetShardIterator", { StreamArn: names.stream, ShardId: names.shard, ShardIteratorType: "LATEST" })).ShardIterator;
    });
    after(async () => {
      for (const client of Object.values(clients)) client.close();
      await server?.stop();
      folder.remove();
    });

    const filled = (text) => text.replace("@", ++runs).replace(/<(\w+)>/g, (_, name) => names[name]);

    /** The items, and the definitions without their counts. */
    async function state() {
      const lines = [];
      for (const request of ["SCAN Mine CONSISTENT", "SCAN MineLua CONSISTENT", ...["Mine", "MineOld", "MineNew", STAGED].map((name) => `DESCRIBE ${name}`)])
        lines.push(...(await clients.root.askAll(request)));
      return lines.map((line) => line.replace(/,"state":"active".*/, ""));
    }

    /** `run` resolves to "OK" or an error's code. A key that may run it must get what full access gets. */
    async function check(run, needs, { fails = "OK", undo = [] }) {
      const allowed = Object.keys(KEYS).filter((id) => needs.every((need) => has(id, need)));
      const expected = await run("root");
      if (what === "one node") assert.equal(expected, fails);
      assert.notEqual(expected, "AccessDeniedException");
      const restore = () => expected === "OK" && prepare(undo);
      await restore();
      const earlier = await state();
      for (const id of Object.keys(KEYS).filter((each) => !allowed.includes(each)))
        assert.equal(await run(id), "AccessDeniedException", id);
      assert.deepEqual(await state(), earlier);
      for (const id of allowed) {
        assert.equal(await run(id), expected, id);
        await restore();
      }
    }

    it("has a case for every verb", async () => {
      const verbs = (await clients.root.askAll("HELP")).slice(0, -1).map((row) => JSON.parse(row.slice(4)).verb);
      assert.deepEqual(new Set(LINES.map(([line]) => line.split(" ")[0])), new Set(verbs));
    });

    for (const [line, needs, options = {}] of LINES) {
      if (options.notAtCache && what === "a cache") continue;
      it(`${line} needs ${needs.join(" and ") || "nothing"}`, () => check(async (id) => {
        const client = options.lasts ? await signIn(server, id) : clients[id];
        const reply = await client.ask(filled(line) + (options.lasts ? "\n" : "")); // an empty line ends a TAIL
        if (options.lasts) client.close();
        return /^ERR (\w+)/.exec(reply)?.[1] ?? "OK";
      }, needs, options));
    }

    for (const [name, input, needs, options = {}] of CALLS) {
      const text = JSON.stringify(input);
      it(`${name} ${text} needs ${needs.join(" and ") || "nothing"}`, () =>
        check((id) => clients[id].call(name, JSON.parse(filled(text))).then(() => "OK", (error) => error.name), needs, options));
    }

    it("runs nothing of a batch with a statement that cannot be parsed", async () => {
      const earlier = await state();
      await assert.rejects(clients.both.call("BatchExecuteStatement", { Statements: statements(filled(SET), "NONSENSE") }), { name: "ValidationException" });
      assert.deepEqual(await state(), earlier);
    });

    it("keeps the order of a pipeline with refusals", async () => {
      const client = clients["write-mine"];
      client.send(['PUT Mine {"p":"c"}', `GET Mine ${KEY}`, `PUT Other ${KEY}`, 'DEL Mine {"p":"c"}', `DEL Other ${KEY}`, "PING"].join("\n"));
      for (const expected of ["OK", "ERR Access", "ERR Access", "OK", "ERR Access", "OK"]) assert.ok((await client.next()).startsWith(expected));
    });

    it("lists only the backups that a key may see, and applies the filters to all pages", { skip: what.includes("older") }, async () => {
      const create = async (name) => (await clients.root.call("CreateBackup", { TableName: name, BackupName: "listed" })).BackupDetails;
      await prepare(`CREATE MineGone {"partition_key":"p:S"}`);
      const first = await create("MineGone");
      await prepare(`CREATE MineSystem {"partition_key":"p:S","recovery_days":1}`, "DROP MineSystem", "RECOVERY BACKUP Other hidden");
      const second = await create("MineGone");
      await prepare("DROP MineGone");
      const list = async (id, input) => {
        const page = await clients[id].call("ListBackups", input);
        return [page.BackupSummaries.map((summary) => summary.TableName), page.LastEvaluatedBackupArn];
      };
      assert.deepEqual(await list("write-mine", { Limit: 1 }), [["MineGone"], first.BackupArn]);
      assert.deepEqual(await list("write-mine", { Limit: 1, ExclusiveStartBackupArn: first.BackupArn }), [["MineGone"], undefined]);
      assert.deepEqual(await list("write-mine", { Limit: 2, BackupType: "ALL", TimeRangeLowerBound: first.BackupCreationDateTime,
        ExclusiveStartBackupArn: first.BackupArn }), [["MineSystem", "MineGone"], undefined]);
      assert.deepEqual(await list("call-all", {}), [[], undefined]);
      await assert.rejects(clients["read-other"].call("DescribeBackup", { BackupArn: second.BackupArn }), { name: "AccessDeniedException" });
    });

    it("does not take a backup for a table in STATS", { skip: what.includes("older") }, async () => {
      const { backup } = JSON.parse((await clients.root.ask("RECOVERY BACKUP Other measured")).slice(3));
      assert.match(await clients.root.ask(`STATS backup:${backup}`), /^ERR ResourceNotFoundException/);
    });

    // Right after a change of the tables, a node without data forwards these lists.
    it("lists only the tables and streams that a key may see, in full pages", async () => {
      const hidden = Array.from({ length: 105 }, (_, i) => `Nobody${i}`), visible = ["Other", "Other1", "Other2"];
      const create = (name) => `CREATE ${name} {"partition_key":"p:S","stream":"keys_only"}`;
      await prepare([...hidden, "Other1", "Other2", "Zulu"].map(create));
      const client = clients["read-other"];
      for (const [round, tag] of ["", "#7 ", ""].entries()) {
        await prepare(create(`Zulu${round}`));
        const rows = await client.askAll(`${tag}TABLES`);
        assert.equal(rows.pop(), `${tag}END {"count":3}`);
        assert.deepEqual(rows.map((row) => JSON.parse(row.slice(tag.length + 4)).table), visible);
      }
      assert.deepEqual(await clients["call-all"].askAll("TABLES"), ['END {"count":0}']);

      const list = async (input) => Object.values((({ TableNames, LastEvaluatedTableName }) => ({ TableNames, LastEvaluatedTableName }))(await client.call("ListTables", input)));
      assert.deepEqual(await list({}), [visible, undefined]);
      assert.deepEqual(await list({ Limit: 3 }), [visible, undefined]);
      assert.deepEqual(await list({ Limit: 2 }), [["Other", "Other1"], "Other1"]);
      assert.deepEqual(await list({ Limit: 2, ExclusiveStartTableName: "Other1" }), [["Other2"], undefined]);
      assert.deepEqual((await clients["call-all"].call("ListTables")).TableNames, []);
      assert.equal((await clients["write-all"].call("ListTables")).TableNames.length, 100);

      const first = await client.call("ListStreams", { Limit: 1 });
      assert.deepEqual(first.Streams.map((stream) => [stream.TableName, stream.StreamArn]), [["Other1", first.LastEvaluatedStreamArn]]);
      const second = await client.call("ListStreams", { ExclusiveStartStreamArn: first.LastEvaluatedStreamArn });
      assert.deepEqual([second.Streams.map((stream) => stream.TableName), second.LastEvaluatedStreamArn], [["Other2"], undefined]);
    });
  });
}
