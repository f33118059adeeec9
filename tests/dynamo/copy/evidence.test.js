// SPDX-License-Identifier: MIT
// What `perilune copy` checks before it reports success, and that the commands which it advises work.
import assert from "node:assert/strict";
import { spawnSync } from "node:child_process";
import { existsSync, mkdirSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { after, describe, test } from "node:test";
import { setTimeout as sleep } from "node:timers/promises";
import { must } from "../cluster/cache_origin.js";
import { startNode } from "../lib/server.js";
import { eventually } from "../lib/wait.js";
import { call, create, definitions, disableStream, enableTtl, folder, inSeconds, item, items, keySchema, killCommands, put, readLines,
  runInShell, scan, start, STREAM } from "./command.js";
import { failure, startProxy } from "./proxy.js";
import { startRestorable } from "./restorable.js";

const modules = join(folder, "modules");
mkdirSync(modules);
writeFileSync(join(modules, "seats.lua"), `return { table = "Seats", partition_key = "id:S", sort_key = "n:N", attributes = { seat = "S?" },
  indexes = { BySeat = { sort_key = "seat:S", unique = true },
    ByRow = { partition_key = "row:S", project = function(seat) return { row = seat.id } end } } }`);
writeFileSync(join(modules, "stamped.lua"), `return { table = "Stamped", partition_key = "id:S", before_write = function(old, new)
  if not new or not new.stamp then return true end
  new = perilune.copy(new) new.stamp = new.stamp + 1 return new end }`);
const server = await startNode("--partitions", "1", "--ttl-sweep-ms", "100", "--scripts", modules);
after(() => (killCommands(), server.stop()));

const copy = (words) => start(server, server, words);
const assertEqual = async (name, as, source = server, target = server) => assert.deepEqual(await scan(target, as), await scan(source, name));
const FOLLOWING = /following the stream/, NEW = { v: { S: "new" } }, WITH_N = { AttributeDefinitions: definitions({ id: "S", n: "N" }) };
const index = (IndexName, ProjectionType = "ALL") => ({ IndexName, KeySchema: keySchema("n"), Projection: { ProjectionType } });
const addIndex = (TableName, name) => call(server, "UpdateTable", { TableName, ...WITH_N, GlobalSecondaryIndexUpdates: [{ Create: index(name) }] });
const indexNames = async (TableName) => (await call(server, "DescribeTable", { TableName })).Table.GlobalSecondaryIndexes?.map((each) => each.IndexName);
const hasCopied = (name, count) => () => readLines(name)[0].tables[name].changed >= count;

describe("a restored side", { concurrency: 4 }, () => {
  test("is noticed without a failed request, although many writes follow", async (t) => {
    const target = await startRestorable(t);
    await create(server, "Quiet", [], STREAM);
    const command = await start(server, target, "--follow --progress Quiet Quiet").says(FOLLOWING);
    await target.backUp();
    await put(server, "Quiet", [item("lost")]);
    await command.until(hasCopied("Quiet", 1));
    command.signal("SIGSTOP");
    await target.restore();
    await put(server, "Quiet", items(1500));
    command.signal("SIGCONT");
    await command.says(/target has lost copied changes[^]*--follow --repair/);
    await disableStream(server, "Quiet");
    assert.match((await command.exits(1, /at least 1 of the items differ/)).out, /"lost".*missing/);
    await command.followAdvice().exits(0);
    await assertEqual("Quiet", "Quiet", server, target);
  });

  test("is noticed by its stream, if the lost changes have left no trace", async (t) => {
    const source = await startRestorable(t), words = "--follow --until-quiet 1 --progress Rewound Rewound";
    await create(source, "Rewound", [], STREAM);
    await source.backUp();
    await put(source, "Rewound", items(20));
    for (const Key of items(20)) await call(source, "DeleteItem", { TableName: "Rewound", Key });
    await start(source, server, words).exits(0);
    await source.restore();
    await put(source, "Rewound", [item("later")]);
    await start(source, server, words).exits(0, /stream has lost records[^]*the items are equal/);
    await assertEqual("Rewound", "Rewound", source);
  });

  test("loses no item in the target between a record and its lookup", async (t) => {
    await create(server, "Undone", items(3), STREAM);
    await create(server, "Survivor", items(3));
    const source = await startProxy(t, server, { BatchGetItem: () => ({ Responses: { Undone: [] } }) });
    await start(source, server, "--follow --no-scan --until-quiet 1 Undone=Survivor").ended;
    assert.ok(source.count("BatchGetItem") > 0);
    assert.deepEqual(await scan(server, "Survivor"), items(3));
  });

  test("is noticed by a scan that resumes", async (t) => {
    await create(server, "Halved", items(40));
    const source = await startProxy(t, server, {
      // After a second, a copy saves its position before it asks for the next page.
      Scan: (input, forward) => (source.count("Scan") === 2 ? new Promise(() => {}) : sleep(1100).then(() => forward({ ...input, Limit: 20 }))),
    });
    const words = "--segments 1 --progress halved Halved=Half";
    await (await start(source, server, words).until(() => source.count("Scan") === 2)).kill();
    for (const Key of items(40)) await call(server, "DeleteItem", { TableName: "Half", Key });
    await (await copy(words).exits(1, /target has lost/)).followAdvice().exits(0);
    await assertEqual("Halved", "Half");
  });

  test("is not suspected because of later changes, expired items or a progress file without a sample", async () => {
    await create(server, "Harmless", [...items(30), item("brief", { expires: inSeconds(2) })], STREAM);
    await enableTtl(server, "Harmless");
    const words = "--follow --until-quiet 1 --progress Calm Harmless=Calm";
    for (const isOld of [false, false, true]) {
      if (isOld) {
        const [file] = readLines("Calm"), saved = file.tables.Calm;
        for (const name of ["sample", "ended", "unrepaired", "creates_target"]) delete saved[name];
        for (const shard of saved.shards) delete shard.anchor, delete shard.anchor_hash;
        writeFileSync(join(folder, "Calm"), JSON.stringify(file));
      }
      await put(server, "Harmless", items(9, { v: { N: `${performance.now()}` } }));
      await call(server, "DeleteItem", { TableName: "Harmless", Key: item(isOld ? 20 : 21) });
      assert.doesNotMatch((await copy(words).exits(0)).err, /warning|comparing/);
    }
    await assertEqual("Harmless", "Calm");
  });
});

describe("the end of a stream", { concurrency: 4 }, () => {
  test("during the scan leaves the exit code to a comparison", async (t) => {
    await create(server, "Cut", items(5));
    await call(server, "UpdateTable", { TableName: "Cut", ...STREAM });
    const source = await startProxy(t, server, {
      async Scan(_input, forward) {
        const page = await forward();
        if (source.count("Scan") === 1) await disableStream(server, "Cut").then(() => put(server, "Cut", items(2, NEW)));
        return page;
      },
    });
    const words = "--follow --segments 1 --progress cut Cut=Uncut";
    await start(source, server, words).exits(1, /disabled before the scan was complete[^]*at least 2/);
    await (await copy(words).exits(1, /at least 2/)).followAdvice().exits(0);
    await assertEqual("Cut", "Uncut");
  });

  test("is final, so a new one gets a warning", async () => {
    await create(server, "Again", items(2), STREAM);
    const words = "--follow --progress again Again=Once", first = await copy(words).says(FOLLOWING);
    await disableStream(server, "Again");
    await first.exits(0);
    await call(server, "UpdateTable", { TableName: "Again", ...STREAM });
    await put(server, "Again", [item("later")]);
    const verified = await (await copy(words).exits(0, /warning: the source has a new stream/)).followAdvice().exits(1, /different=1/);
    await verified.followAdvice().exits(0);
    await assertEqual("Again", "Once");
  });

  test("does not keep a refused item from being repaired, as advised or with --follow", async () => {
    for (const name of ["-Advised", "Followed"]) {
      await create(server, name, [item("bad", { n: { S: "text" } })], STREAM);
      await must(server, `CREATE To${name} {"partition_key":"id:S","attributes":{"n":"N?"}}`);
      const words = `--follow --progress it's${name} -- ${name}=To${name}`, command = await copy(words).says(FOLLOWING);
      await disableStream(server, name);
      await command.exits(1, /has refused/);
      await must(server, `ALTER To${name} {"attributes":null}`);
      await (name === "Followed" ? copy(`--repair ${words}`) : command.followAdvice()).exits(0);
      await assertEqual(name, `To${name}`);
    }
  });

  test("lets an item that was deleted just after it leave the target", async () => {
    await create(server, "Fading", items(1), STREAM);
    const words = "--follow --progress fading Fading=Faded";
    await copy(`--until-quiet 1 ${words}`).exits(0);
    await put(server, "Fading", items(1, NEW));
    await disableStream(server, "Fading");
    await call(server, "DeleteItem", { TableName: "Fading", Key: item(0) });
    await copy(words).exits(0);
    assert.deepEqual(await scan(server, "Faded"), []);
  });
});

describe("definitions", { concurrency: 4 }, () => {
  test("are compared by a copy, by --verify and by --repair", async () => {
    await create(server, "Wanted", [], { ...WITH_N, GlobalSecondaryIndexes: [index("Equal"), index("Missing"), index("Wider")] });
    await create(server, "Found", [], { ...WITH_N, GlobalSecondaryIndexes: [index("Equal"), index("Extra"), index("Wider", "KEYS_ONLY")] });
    await enableTtl(server, "Found");
    for (const flag of ["", "--verify ", "--repair "]) {
      const warnings = (await copy(`${flag}Wanted=Found`).exits(0)).err.match(/warning: .*/g);
      assert.equal(warnings.length, 4, warnings.join("\n"));
      assert.match(warnings.join(), /source has the index Missing.*Wider has another Projection.*target has the index Extra.*time to live expires/);
    }
  });

  test("have parts that the API cannot copy", async () => {
    const { err } = await copy("Seats=Chairs").exits(0);
    for (const part of [/BySeat is unique only in the source/, /ByRow is computed only in the source/, /lacks the source's attributes/])
      assert.match(err, part);
  });

  test("get the source's new index, but only in a target that the copy has created", async (t) => {
    await create(server, "Growing", items(3), STREAM);
    await create(server, "Given");
    const target = await startProxy(t, server), words = "--follow --until-quiet 1 --progress growing Growing=Made Growing=Given";
    await copy(words).exits(0);
    await addIndex("Growing", "Late");
    await copy(words).exits(0, /only the source has the index Late/);
    assert.deepEqual([await indexNames("Made"), await indexNames("Given")], [["Late"], undefined]);
    await addIndex("Growing", "Refused");
    target.script.UpdateTable = () => failure("AccessDeniedException");
    await start(server, target, words).exits(0, /warning: UpdateTable.*AccessDenied[^]*only the source has the index Refused/);
  });
});

const PREVIOUS = process.env.PL_PREVIOUS;
if (PREVIOUS) describe("a progress file of the previous release", { concurrency: 3 }, () => {
  const startOld = (words) => start(server, server, words, {}, PREVIOUS);
  async function change(name) {
    await put(server, name, [item(1, NEW), item("later")]);
    await call(server, "DeleteItem", { TableName: name, Key: item(2) });
  }

  for (const [name, flags] of [["Scanning", ""], ["Trailing", "--follow --until-quiet 1 "]]) {
    test(`resumes the scan of ${flags || "a plain copy "}and adds the index`, async () => {
      await create(server, name, items(200), { ...STREAM, ...WITH_N, GlobalSecondaryIndexes: [index("ByN")] });
      const words = `${flags}--progress ${name}2 ${name}=${name}2`, old = startOld(`--rate 20 ${words}`);
      await old.until(() => existsSync(join(folder, `${name}2`)) && readLines(`${name}2`)[0].tables[`${name}2`].scanned > 0);
      await old.kill();
      assert.equal(readLines(`${name}2`)[0].tables[`${name}2`].phase, "scanning_source");
      if (flags) await change(name);
      assert.doesNotMatch((await copy(words).exits(0, /resuming/)).err, /warning/);
      await assertEqual(name, `${name}2`);
      assert.deepEqual(await indexNames(`${name}2`), ["ByN"]);
    });
  }

  test("resumes in the stream, also after going back, and stays finished", async () => {
    await create(server, "Handed", items(30), STREAM);
    const words = "--follow --until-quiet 1 --progress Taken Handed=Taken";
    await startOld(words).exits(0);
    await change("Handed");
    assert.doesNotMatch((await copy(words).exits(0, /resuming/)).err, /warning/);
    await assertEqual("Handed", "Taken");
    await put(server, "Handed", [item("last")]);
    await disableStream(server, "Handed");
    await startOld(words).exits(0, /resuming/);
    await copy(words).exits(0, /already finished/);
    await assertEqual("Handed", "Taken");
  });
});

describe("advice", { concurrency: 4 }, () => {
  test("keeps a finished migration from running again", async (t) => {
    const [source, target] = await Promise.all(["from", "to"].map(async (name) => {
      const scripts = join(folder, name);
      mkdirSync(scripts);
      const side = await startRestorable(t, "--scripts", scripts);
      const load = (migrations) => {
        writeFileSync(join(scripts, "prices.lua"), `return { table = "Prices", partition_key = "id:S", ${migrations} }`);
        return must(side, "RELOAD");
      };
      return { ...side, load };
    }));
    const CENTS = 'migrations = { { name = "cents", run = function(old) return { id = old.id, n = old.n * 100 } end } }';
    const migrate = async (side) => {
      await side.load(CENTS);
      await eventually(async () => (await must(side, "DESCRIBE Prices")).migration_state.cents.state === "finished");
    };
    await source.load("");
    await put(source, "Prices", [item(1, { n: { N: "3" } })]);
    await migrate(source);
    await start(source, target, "Prices").exits(0);
    await migrate(target);
    assert.deepEqual(await scan(target, "Prices"), [item(1, { n: { N: "300" } })]);

    await create(target, "Given");
    const { err } = await start(source, target, "Prices=Given").exits(1, /would run again/);
    assert.deepEqual(await scan(target, "Given"), []);
    await must(target, err.match(/ALTER .*/)[0]);
    await start(source, target, "Prices=Given").exits(0);

    const older = await startProxy(t, source, { DescribeTable: async (_, forward) => ({ Table: { ...(await forward()).Table, PeriluneMigrations: undefined } }) });
    await start(older, target, "Prices=Never").exits(1, /Upgrade the source first/);
    await source.load('migrations = { { name = "cents" }, { name = "stuck", run = function() error "no" end } }');
    await start(source, target, "Prices=Never").exits(1, /migration stuck is unfinished/);
    await assert.rejects(scan(target, "Never"), { name: "ResourceNotFoundException" });
    await start(source, target, "--verify Prices").exits(0);
  });

  test("follows a repair that reads back other items than it wrote", async () => {
    await create(server, "Plain", [item(1, { stamp: { N: "1" } }), item(2)]);
    const repair = await copy("--repair --progress stamped Plain=Stamped").exits(1, /"1"}} still differs[^]*1 of the repaired items/);
    await put(server, "Plain", [item(1, NEW)]);
    await repair.followAdvice().exits(0);
    await assertEqual("Plain", "Stamped");
  });

  test("completes an interrupted copy without a progress file", async () => {
    await create(server, "Slow", items(30), { ...WITH_N, GlobalSecondaryIndexes: [index("ByN")] });
    const command = await copy("--rate 10 Slow=Begun").until(async () => (await scan(server, "Begun").catch(() => [])).length > 0);
    await (await command.interrupt()).followAdvice().exits(0, /only the source has the index ByN/);
    await assertEqual("Slow", "Begun");
  });

  test("closes a gap of --no-scan, and shows no proxy's password", async (t) => {
    await create(server, "Gapped", items(3), STREAM);
    await create(server, "Behind");
    const proxy = await startProxy(t, server, { GetRecords: () => failure("TrimmedDataAccessException") });
    const url = proxy.endpoint.replace("//", "//user:hidden@");
    const command = await copy(`--from-proxy ${url} --follow --no-scan --until-quiet 1 Gapped=Behind`).exits(1, /has a gap/);
    assert.doesNotMatch(command.err, /hidden/);
    delete proxy.script.GetRecords;
    await runInShell(command.advice(), { PROXY_URL: url }).exits(0);
    await assertEqual("Gapped", "Behind");
  });

  test("is never to repair from a source that is gone, even if that looks like a gap", async (t) => {
    for (const name of ["Gone", "Successor"]) {
      await create(server, name, items(3), STREAM);
      const source = await startProxy(t, server), command = await start(source, server, `--follow ${name}=${name}Copy`).says(FOLLOWING);
      if (name === "Gone") await call(server, "DeleteTable", { TableName: name });
      else
        source.script.GetRecords = async () => {
          await call(server, "DeleteTable", { TableName: name });
          await create(server, name, [], STREAM);
          return failure("ResourceNotFoundException");
        };
      assert.doesNotMatch((await command.exits(1, /only copy/)).err, /--repair/);
    }
  });

  test("enables a stream", { skip: spawnSync("sh", ["-c", "command -v aws"]).status !== 0 && "awscli is not installed" }, async () => {
    await create(server, "Silent");
    const words = "--follow --until-quiet 1 Silent=Heard", [line] = /aws dynamodb .*/.exec((await copy(words).exits(1)).err);
    const account = { AWS_ACCESS_KEY_ID: "any", AWS_SECRET_ACCESS_KEY: "any", AWS_DEFAULT_REGION: "us-east-1", AWS_EC2_METADATA_DISABLED: "true" };
    await runInShell(line, account).exits(0);
    await copy(words).exits(0);
  });
});

test("the lag counts while a burst is being copied", async (t) => {
  await create(server, "Burst", items(200), STREAM);
  await create(server, "Trickle");
  const source = await startProxy(t, server, {
    async GetRecords(_input, forward) {
      const page = await forward();
      for (const { dynamodb } of page.Records) dynamodb.ApproximateCreationDateTime -= 100;
      return page;
    },
  });
  const command = await start(source, server, "--follow --no-scan --rate 5 Burst=Trickle").says(/lag_s=\d+\n/);
  assert.ok(Number(/lag_s=(\d+)/.exec(command.err)[1]) >= 100, command.err);
  await command.kill();
});
