// SPDX-License-Identifier: MIT
// `perilune copy` between two servers, directly and through a scripted proxy.
import assert from "node:assert/strict";
import { execFileSync } from "node:child_process";
import { mkdirSync, readFileSync, rmdirSync, statSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { after, test } from "node:test";
import { setTimeout } from "node:timers/promises";
import { DescribeStreamCommand } from "@aws-sdk/client-dynamodb-streams";
import { must } from "../cluster/cache_origin.js";
import { BINARY, startNode } from "../lib/server.js";
import { eventually } from "../lib/wait.js";
import { call, create, definitions, disableStream, enableTtl, folder, inSeconds, item, items, itemsOfEachType, jsonLines, keySchema,
  killCommands, PAIRS, put, readLines, scan, start, STREAM } from "./command.js";
import { failure, splitStream, startProxy } from "./proxy.js";

const [source, target] = await Promise.all([1, 2].map((count) => startNode("--partitions", `${count}`)));
after(() => (killCommands(), Promise.all([source.stop(), target.stop()])));

const copy = (words) => start(source, target, words);
const assertEqual = async (name, as = name) => assert.deepEqual(await scan(target, as), await scan(source, name));
const differences = ({ out }) => jsonLines(out).map(({ key, difference }) => `${key.id.S} ${difference}`).sort();
const GAP = /--follow --repair.*no application writes/, FOLLOWING = /following the stream/, NEW = { v: { S: "new" } };

test("copies every type, the largest and deepest items and several tables, and only reads the source", async (t) => {
  const deep = Array(31).fill().reduce((a) => ({ M: { a } }), { S: "" });
  await create(source, "Types", [...itemsOfEachType(0), item("deep", { deep }), ...items(12, { text: { S: "x".repeat(409_000) } })]);
  await create(source, "Users", items(300));
  await create(source, "Empty");
  const proxy = await startProxy(t, source);
  await start(proxy, target, "--segments 2 Types Users=People Empty").exits(0, /Users: copied to People: scanned=300 changed=0 rejected=0/);
  for (const names of [["Types"], ["Users", "People"], ["Empty"]]) await assertEqual(...names);
  await start(proxy, target, "--verify Types Users=People Empty").exits(0);
  for (const { operation, input } of proxy.calls.filter((made) => !made.operation.startsWith("Describe"))) {
    assert.match(operation, /^(Scan|BatchGetItem)$/);
    assert.match(JSON.stringify(input), /"ConsistentRead":true/);
  }
});

test("wrong arguments give exit code 2, and send nothing", async (t) => {
  const proxy = await startProxy(t, source);
  for (const words of ["--follow", "--folow T", "--follow=1 T", "T --rate", "--rate 0 T", "--segments 65 T", "--segments 1x T", "--no-scan T", "--until-quiet 1 T",
    "--verify --follow T", "--progress --verify T", "--repair --follow --no-scan T", "A=", "../A", "A=C B=C", "--to-profile p T", "--to-credentials none T",
    "--from-ca none T", `--from-streams ${proxy.endpoint}/path T`, `--to ${proxy.endpoint} T`])
    await start(proxy, proxy, words).exits(2, /^perilune copy: .+\n$/);
  assert.deepEqual(proxy.calls, []);
});

test("refuses a source as target under any URL, other keys, a target with items, and a source without a stream", async (t) => {
  await create(source, "Guarded", items(2));
  await create(source, "Second");
  await create(target, "Numbered", [], { AttributeDefinitions: definitions({ id: "N" }) });
  await create(target, "Used", [item("own")]);
  await start(source, await startProxy(t, source), "--repair Guarded").exits(1, /itself a source/);
  await start(source, source, "Guarded=Second Second=Third").exits(1, /Second is itself a source/);
  await copy("Second Guarded=Numbered").exits(1, /Guarded: .*other keys/);
  await copy("Guarded=Used").exits(1, /already has items.*no application writes/);
  await copy("--follow Second").exits(1, /update-table .*--table-name Second --stream-specification/);
  await start(source, await startProxy(t, source), "--verify Guarded").exits(0, /compared with itself/);
  await copy("--follow --no-scan Second").exits(1, /no table Second/);
  await copy("Nothing").exits(1, /no table Nothing/);
  await copy("--verify Second").exits(1, /no table Second/);
  assert.deepEqual([await scan(source, "Second"), await scan(target, "Used")], [[], [item("own")]]);
});

test("creates the table with its indexes and TTL, and copies items that an index has skipped or that have no TTL", async () => {
  const index = (IndexName, ...keys) => ({ IndexName, KeySchema: keySchema(...keys), Projection: { ProjectionType: "INCLUDE", NonKeyAttributes: ["v"] } });
  const at = { N: "1" }, TableName = "Indexed";
  await create(source, TableName, [item("skipped", { at, owner: at }), item("owned", { at, owner: { S: "ada" }, expires: inSeconds(9999) })], {
    KeySchema: keySchema("id", "at"), AttributeDefinitions: definitions({ id: "S", at: "N", rank: "B" }),
    LocalSecondaryIndexes: [index("ByRank", "id", "rank")], GlobalSecondaryIndexes: [index("ByAt", "at")] });
  await call(source, "UpdateTable", { TableName, AttributeDefinitions: definitions({ owner: "S" }), GlobalSecondaryIndexUpdates: [{ Create: index("ByOwner", "owner") }] });
  await enableTtl(source, TableName);
  await copy(TableName).exits(0);
  await assertEqual(TableName);
  const { Table } = await call(target, "DescribeTable", { TableName });
  assert.deepEqual([...Table.LocalSecondaryIndexes, ...Table.GlobalSecondaryIndexes].map(({ IndexName, KeySchema, Projection }) => ({ IndexName, KeySchema, Projection })),
    [index("ByRank", "id", "rank"), index("ByAt", "at"), index("ByOwner", "owner")]);
  assert.equal((await call(target, "Scan", { TableName, IndexName: "ByOwner" })).Count, 1);
  assert.equal((await call(target, "DescribeTimeToLive", { TableName })).TimeToLiveDescription.AttributeName, "expires");
});

test("adds vector indexes", async () => {
  await must(source, 'CREATE Vectors {"partition_key":"id:S","indexes":{"Near":{"vector":"v","dimensions":2,"partition_key":"t:S","filters":["y:N"]}}}');
  await copy("Vectors").exits(0);
  assert.match(JSON.stringify(await must(target, "DESCRIBE Vectors")), /"Near":.*"y:N"/);
});

test("saves a refused item, copies the rest of its batch, and fails until it is repaired", async () => {
  const bad = item("bad", { n: { S: "text" } });
  await create(source, "Refused", [...items(60), bad]);
  await must(target, 'CREATE Refused {"partition_key":"id:S","attributes":{"n":"N?"}}');
  await copy("--progress refused Refused").exits(1, /Refused: rejected {"id":{"S":"bad"}}[^]*Refused.rejected.*--repair/);
  await copy("--progress refused Refused").exits(1, /rejected=1/);
  assert.deepEqual(readLines("Refused.rejected").map(({ row }) => JSON.parse(row)), [bad]);
  assert.equal(statSync(join(folder, "Refused.rejected")).mode & 0o777, 0o600);
  assert.equal((await scan(target, "Refused")).length, 60);
  await put(source, "Refused", [item("bad")]);
  await copy("--progress refused --repair Refused").exits(0);
  await assertEqual("Refused");
});

test("resumes a scan where it was, keeps a second command out, and writes nothing once it has finished", async (t) => {
  await create(source, "Resumed", items(50));
  const proxy = await startProxy(t, source, { Scan: (input, forward) => (proxy.count("Scan") === 3 ? new Promise(() => {}) : forward({ ...input, Limit: 20 })) });
  const first = await start(proxy, target, "--progress resumed --segments 1 Resumed").until(() => proxy.count("Scan") === 3);
  await copy("--progress resumed Resumed").exits(1, /another copy is using/);
  assert.match((await first.interrupt()).err, /same command resumes/);
  await copy("--progress resumed --follow Resumed").exits(1, /was started with neither/);
  await start(proxy, target, "--progress resumed Resumed").exits(0, /scanned=50 /);
  assert.equal(proxy.count("Scan"), 4);
  await assertEqual("Resumed");
  await put(target, "Resumed", items(50, NEW));
  await copy("--progress resumed Resumed").exits(0, /already finished/);
  assert.ok((await scan(target, "Resumed")).every(({ v }) => v));
  await call(target, "DeleteTable", { TableName: "Resumed" });
  await create(target, "Resumed");
  await copy("--progress resumed Resumed").exits(1, /belongs to other tables/);
  writeFileSync(join(folder, "notes"), "mine");
  await copy("--progress notes Resumed").exits(1, /not a progress file/);
  assert.equal(readFileSync(join(folder, "notes"), "utf8"), "mine");
});

test("follows during the scan, and a stale page leaves no old item and no stub", async (t) => {
  await create(source, "Raced", items(9), STREAM);
  const proxy = await startProxy(t, source, {
    async Scan(input, forward) {
      const page = await forward({ ...input, Limit: 2 }), [changed, deleted] = page.Items;
      await put(source, "Raced", [{ ...changed, ...NEW }]);
      if (deleted) await call(source, "DeleteItem", { TableName: "Raced", Key: deleted });
      else await disableStream(source, "Raced").then(() => delete proxy.script.Scan);
      return page;
    },
  });
  await start(proxy, target, "--follow --segments 1 Raced").exits(0, /the items are equal/);
  await assertEqual("Raced");
  assert.match(proxy.calls.map(({ operation }) => operation).join(), /Scan.*BatchGetItem.*Scan/);
});

test("skips old records by the source's clock, and scans only when the lag is small", async (t) => {
  await create(source, "Late", items(3), STREAM);
  const behindS = 7200, agesS = [3000, 100, 100];
  const proxy = await startProxy(t, source, {
    DescribeTable: (_input, forward, _request, response) => (response.setHeader("Date", new Date(Date.now() - behindS * 1000).toUTCString()), forward()),
    async GetRecords(input, forward) {
      const page = await forward({ ...input, Limit: 1 });
      for (const { dynamodb } of page.Records) dynamodb.ApproximateCreationDateTime -= behindS + agesS.shift();
      return page;
    },
  });
  await start(proxy, target, "--follow --until-quiet 1 Late").exits(0, /scanned=3 changed=2[^]*still enabled/);
  const operations = proxy.calls.map(({ operation }) => operation);
  assert.equal(operations.slice(0, operations.indexOf("Scan")).filter((name) => name === "BatchGetItem").length, 2);
});

test("reads split shards through late children, deleted parents, empty pages, last pages and expired iterators", async (t) => {
  await create(source, "Split", [], STREAM);
  const proxy = await startProxy(t, source, splitStream(10));
  const command = await copy(`--follow --from-streams ${proxy.endpoint} Split`).says(FOLLOWING);
  await put(source, "Split", items(75));
  await put(source, "Split", items(20, NEW));
  await command.until(() => proxy.script.seen.lateChildren > 0);
  await disableStream(source, "Split");
  await command.exits(0);
  await assertEqual("Split");
  for (const [habit, count] of Object.entries(proxy.script.seen)) assert.ok(count > 0, habit);
});

test("outlasts throttling, server errors, cut connections and unprocessed items and keys", async (t) => {
  await create(source, "Throttled", [], STREAM);
  const troubled = (answer) => {
    const troubles = ["ProvisionedThroughputExceededException", "ThrottlingException", "InternalServerError", "cut"];
    return (input, forward, request) => {
      if (troubles[0] === "cut") request.socket.destroy();
      return troubles.length > 0 ? failure(troubles.shift()) : answer(input.RequestItems?.Throttled, forward);
    };
  };
  const from = await startProxy(t, source, {
    Scan: troubled((_, forward) => forward()),
    BatchGetItem: troubled(async ({ Keys }, forward) =>
      ({ ...(await forward({ RequestItems: { Throttled: { Keys: Keys.slice(0, 9) } } })), UnprocessedKeys: { Throttled: { Keys: Keys.slice(9) } } })),
  });
  const to = await startProxy(t, target, {
    BatchWriteItem: troubled(async (writes, forward) =>
      ({ ...(await forward({ RequestItems: { Throttled: writes.slice(0, 9) } })), UnprocessedItems: { Throttled: writes.slice(9) } })),
  });
  const command = await start(from, to, "--follow Throttled").says(FOLLOWING);
  await put(source, "Throttled", items(50));
  await disableStream(source, "Throttled");
  await command.exits(0);
  await assertEqual("Throttled");
});

test("corrects a failed write that arrives after a newer one, also after a restart", (t) => Promise.all(["Overtaken", "Restarted"].map(async (name) => {
  await create(source, name, items(2));
  await call(source, "UpdateTable", { TableName: name, ...STREAM });
  let arrive;
  const proxy = await startProxy(t, target, { BatchWriteItem: (_, forward) => (arrive ? forward() : ((arrive = forward), failure("InternalServerError"))) });
  const words = `--follow --progress ${name} ${name}`, command = await start(source, proxy, words).says(FOLLOWING);
  await put(source, name, items(1, NEW));
  await call(source, "DeleteItem", { TableName: name, Key: item(1) });
  await command.until(() => readLines(name)[0].tables[name].changed === 2);
  await arrive();
  assert.deepEqual(await scan(target, name), items(2));
  if (name === "Restarted") await command.kill().then(() => copy(`--until-quiet 1 ${words}`).exits(0));
  else await disableStream(source, name).then(() => command.exits(0));
  await assertEqual(name);
})));

for (const [name, flags] of [["Awaited", ""], ["AwaitedQuietly", "--follow --until-quiet 1 "]])
  test(`ends only two minutes after a failed write, also after a restart: ${name}`, async (t) => {
    await create(source, name, items(2), STREAM);
    let hasFailed;
    const proxy = await startProxy(t, target, { BatchWriteItem: (_, forward) => (hasFailed ? forward() : ((hasFailed = true), failure("ServiceUnavailable"))) });
    const waiting = () => Object.assign(start(source, proxy, `${flags}--progress ${name} ${name}`), { skipsWaits: false }).says(/waiting up to two minutes/);
    const first = await waiting();
    await first.until(() => readLines(name)[0].tables[name].in_doubt.length > 0);
    await first.interrupt();
    const command = await waiting();
    command.skip(80);
    assert.equal(await Promise.race([command.ended, setTimeout(2000, "waits")]), "waits");
    command.skip(40);
    await command.exits(0);
    await assertEqual(name);
  });

test("--no-scan copies the changes from long before its start", async (t) => {
  await create(source, "Missed", items(1), STREAM);
  await create(target, "Missed");
  const proxy = await startProxy(t, source, {
    DescribeTable: (_input, forward, _request, response) => (response.setHeader("Date", new Date(Date.now() + 600_000).toUTCString()), forward()),
  });
  await start(proxy, target, "--follow --no-scan --until-quiet 1 Missed").exits(0);
  await assertEqual("Missed");
});

for (const [name, pattern, cause] of [
  ["Trimmed", /was trimmed/, (script) => (script.GetRecords = () => failure("TrimmedDataAccessException"))],
  ["Vanished", /was deleted/, (script) => (script.GetShardIterator = () => failure("ResourceNotFoundException"))],
  ["Replaced", /another stream/, () => disableStream(source, "Replaced").then(() => call(source, "UpdateTable", { TableName: "Replaced", ...STREAM }))],
  ["Stale", /23 hours/, (script) => (script.DescribeTable = (_input, forward, _request, response) =>
    (response.setHeader("Date", new Date(Date.now() + 23.1 * 3600_000).toUTCString()), forward()))],
])
  test(`a gap stops the copy until --follow --repair closes it: ${name}`, async (t) => {
    await create(source, name, items(5), STREAM);
    const proxy = await startProxy(t, source), words = `--follow --progress ${name} ${name}`;
    await (await copy(words).says(FOLLOWING)).kill();
    await call(source, "DeleteItem", { TableName: name, Key: item(1) });
    await cause(proxy.script);
    assert.match((await start(proxy, target, words).exits(1, GAP)).err, pattern);
    await copy(words).exits(1, GAP);
    const repair = await copy(`--repair ${words}`).says(FOLLOWING);
    await put(source, name, [item("later")]);
    await disableStream(source, name);
    await repair.exits(0);
    await assertEqual(name);
    assert.deepEqual(readLines(`${name}.replaced`).map(({ key }) => key), [item(1)]);
  });

test("trimming is a gap even in a shard that has had no record, unless it came before the copy", async (t) => {
  const brief = await startNode("--partitions", "1", "--stream-retention-ms", "1000");
  t.after(() => brief.stop());
  await create(brief, "Brief", [], STREAM);
  const StreamArn = (await call(brief, "DescribeTable", { TableName: "Brief" })).Table.LatestStreamArn;
  const first = async () => (await brief.streams.send(new DescribeStreamCommand({ StreamArn }))).StreamDescription.Shards[0].SequenceNumberRange.StartingSequenceNumber;
  const before = await first(), words = "--follow --until-quiet 1 --progress brief Brief";
  await start(brief, target, words).exits(0);
  await put(brief, "Brief", items(1));
  await eventually(first, (now) => now !== before);
  await start(brief, target, words).exits(1, GAP);
  const proxy = await startProxy(t, brief, { GetRecords: (_, forward) => (proxy.count("GetRecords") === 1 ? failure("TrimmedDataAccessException") : forward()) });
  await start(proxy, target, `--repair ${words}`).exits(0);
  await start(brief, target, `--repair ${words}`).exits(0, /resuming/);
  assert.deepEqual(await scan(target, "Brief"), items(1));
});

test("--no-scan copies only changes, and deleting the source is not a successful end", async () => {
  await create(source, "Back", items(3));
  await create(target, "Back", [item("own")]);
  await call(source, "UpdateTable", { TableName: "Back", ...STREAM });
  const command = await copy("--follow --no-scan Back").says(FOLLOWING);
  await put(source, "Back", [item("new")]);
  await command.until(async () => (await scan(target, "Back")).length > 1);
  await call(source, "DeleteTable", { TableName: "Back" });
  await command.exits(1, /no table Back/);
  assert.deepEqual(await scan(target, "Back"), [item("new"), item("own")]);
});

test("a source that is created again after its records were read changes nothing in the target", async (t) => {
  await create(source, "Reborn", [], STREAM);
  await create(target, "Reborn", items(3));
  await put(source, "Reborn", items(3));
  await call(source, "DeleteItem", { TableName: "Reborn", Key: item(1) });
  const proxy = await startProxy(t, source, {
    async BatchGetItem(_, forward) {
      await call(source, "DeleteTable", { TableName: "Reborn" });
      await create(source, "Reborn", items(1, NEW), STREAM);
      return forward();
    },
  });
  await start(proxy, target, "--follow --no-scan Reborn").exits(1, /created again/);
  assert.deepEqual(await scan(target, "Reborn"), items(3));
});

test("--verify finds each kind of difference in each type, and --repair first saves what it replaces", async (t) => {
  const planted = [...itemsOfEachType(1), item("surplus"), item("wider", NEW)];
  await create(source, "Planted", [...items(500), ...itemsOfEachType(0), item("lost"), item("wider")]);
  await create(target, "Planted", [...items(500), ...planted]);
  const expected = [...Object.keys(PAIRS).map((type) => `${type} changed`), "lost missing", "surplus extra", "wider changed"].sort();
  const before = await scan(target, "Planted"), verified = await copy("--verify Planted").exits(1, /different=13[^]*no application writes/);
  assert.deepEqual(differences(verified), expected);
  assert.ok(verified.out.includes('{"table":"Planted","key":{"id":{"S":"lost"}},"difference":"missing"}\n'));
  await start(await startProxy(t, source, { BatchGetItem: () => ({}) }), target, "--repair Planted").exits(1, /no valid Responses/);
  mkdirSync(join(folder, "Planted.replaced"));
  await copy("--repair Planted").exits(1, /cannot write Planted.replaced/);
  rmdirSync(join(folder, "Planted.replaced"));
  assert.deepEqual(await scan(target, "Planted"), before);
  assert.deepEqual(differences(await copy("--verify --repair Planted").exits(0)), expected);
  await assertEqual("Planted");
  await create(target, "Saved");
  execFileSync(BINARY, ["import", "--connect", target.line, "Saved"], { input: readLines("Planted.replaced").map(({ row }) => row).join("\n"), stdio: "pipe" });
  assert.deepEqual(new Set(await scan(target, "Saved")), new Set(planted));
});

test("--verify reads again before it reports, and says when an item never rests", async (t) => {
  await create(source, "Live", items(3, NEW));
  await create(target, "Live", items(2));
  const proxy = await startProxy(t, target, { BatchGetItem: (_, forward) => forward().finally(() => put(target, "Live", items(3, NEW))) });
  assert.equal((await start(source, proxy, "--verify Live").exits(0)).out, "");
  proxy.script.BatchGetItem = async (_, forward) => {
    for (const server of [source, target]) await put(server, "Live", items(1, { v: { S: `${server.pid} ${proxy.calls.length}` } }));
    return forward();
  };
  assert.equal((await start(source, proxy, "--verify Live").exits(1, /1 of the items kept changing/)).out, "");
});

test("signs with a profile over TLS, takes renewed credentials, and prints no secret", async (t) => {
  const writeKeys = (token) => writeFileSync(join(folder, "keys"),
    `[default]\naws_access_key_id=mover\naws_secret_access_key=hidden-and-wrong\n[right]\naws_access_key_id=mover\naws_secret_access_key=hidden-secret-of-mover\naws_session_token=${token}\n`);
  execFileSync("tests/certificates", [folder], { stdio: "ignore" });
  const locked = await startNode("--access-keys", "mover:hidden-secret-of-mover", "--tls-cert", join(folder, "server.pem"), "--tls-key", join(folder, "server.key"));
  t.after(() => locked.stop());
  await create(source, "Signed", items(3));
  writeKeys("hidden-old");
  const proxy = await startProxy(t, source, {
    Scan: (_, forward, { headers }) => (headers["x-amz-security-token"] === "hidden-new" ? forward() : (writeKeys("hidden-new"), failure("ExpiredTokenException"))),
  });
  const words = "--from-credentials keys --from-profile right --to-credentials keys Signed";
  const quoting = await startProxy(t, source, { DescribeTable: (_input, _forward, { headers }) => failure("AccessDeniedException", `not ${headers["x-amz-security-token"]}`) });
  const commands = await Promise.all([
    start(source, locked, words).exits(1, /certificate.*--to-ca/),
    start(source, locked, `--to-ca ca.pem ${words}`).exits(1, /InvalidSignature/),
    start(quoting, locked, words).exits(1, /AccessDenied/),
  ]);
  commands.push(await start(proxy, locked, `--to-ca ca.pem --to-profile right ${words}`).exits(0, /scanned=3/));
  for (const { err } of commands) assert.doesNotMatch(err, /hidden/);
});
