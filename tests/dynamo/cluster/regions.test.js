// SPDX-License-Identifier: MIT
// Global tables through DynamoDB's API: two real regions, each with its own endpoint.
import assert from "node:assert/strict";
import { execFile } from "node:child_process";
import { once } from "node:events";
import { connect, createServer } from "node:net";
import { after, before, describe, it } from "node:test";
import { promisify } from "node:util";
import { DescribeStreamCommand, GetRecordsCommand, GetShardIteratorCommand } from "@aws-sdk/client-dynamodb-streams";
import { ask, makeTable, refuses } from "../lib/check.js";
import { until } from "../lib/keys.js";
import { startFollower, startGroups, startNode } from "../lib/server.js";
import { attribute, index } from "../lib/suite.js";

const [US, EU] = ["us-east-1", "eu-west-1"];
const update = (TableName, action, RegionName = EU, more = {}) => ({ TableName, ReplicaUpdates: [{ [action]: { RegionName, ...more } }] });
const table = (at, TableName) => ask(at.client, "DescribeTable", { TableName }).then(({ Table }) => Table, (error) => assert.equal(error.name, "ResourceNotFoundException"));
const invalid = (at, input, sentence) => refuses(at.client, "UpdateTable", input, "ValidationException", sentence);

/** An address for a server that has not started yet. */
async function openForwarder(target) {
  const forwarder = createServer((from) => {
    if (!target()) return from.destroy();
    const to = connect(Number(target().line.split(":")[1]), "127.0.0.1");
    for (const [a, b] of [[from, to], [to, from]]) a.setNoDelay().on("error", () => b.destroy()).pipe(b);
  });
  await once(forwarder.listen(0, "127.0.0.1"), "listening");
  return forwarder;
}

const SERVERS = { "a single server": (flags) => startNode("--partitions", "2", ...flags) };
if (!process.env.PL_QUICK) Object.assign(SERVERS, { "a follower": startFollower, "a ring of several groups": startGroups });

for (const [what, start] of Object.entries(SERVERS)) describe(`replicas of ${what}`, () => {
  let us, eu, forwarder;
  before(async () => {
    forwarder = await openForwarder(() => eu);
    us = await start(["--region", US, "--regions", `${EU}=127.0.0.1:${forwarder.address().port}`]);
    eu = await startNode("--partitions", "2", "--region", EU, "--regions", `${US}=${us.line}`);
  });
  after(async () => {
    await Promise.all([us?.stop(), eu?.stop()]);
    forwarder.close();
  });

  const isActive = async (name) => (await table(us, name)).TableStatus === "ACTIVE" && (await table(eu, name))?.TableStatus === "ACTIVE";
  const get = async (at, TableName, p) => (await ask(at.client, "GetItem", { TableName, Key: { p: { S: p } } })).Item;

  describe("a table with items", () => {
    const TableName = "Things";
    before(async () => {
      await makeTable(us.client, TableName, undefined, { attributes: [attribute("g")],
        input: { GlobalSecondaryIndexes: [index("ByG", "g")], Tags: [{ Key: "team", Value: "us" }], DeletionProtectionEnabled: true } });
      await ask(us.client, "PutItem", { TableName, Item: { p: { S: "old" }, g: { S: "x" } } });
    });

    it("stays as it is if the replica is refused", async () => {
      await invalid(us, update(TableName, "Create", "eu-wset-1"), "there is no region eu-wset-1 in --regions: did you mean eu-west-1?");
      await invalid(us, update(TableName, "Create", US), /^Cannot add, delete, or update the local region through ReplicaUpdates/);
      await invalid(us, update(TableName, "Create", "eu\nDROP Things"), /RegionName must have/);
      await invalid(us, update(TableName, "Delete"), /request was not found/);
      await invalid(us, update(TableName, "Update", EU, { TableClassOverride: "STANDARD" }), /request was not found/);
      await invalid(us, { ...update(TableName, "Create"), MultiRegionConsistency: "STRONG" }, /only EVENTUAL/);
      await invalid(us, { TableName, ReplicaUpdates: [] }, /length greater than or equal to 1/);
      await invalid(us, { TableName, ReplicaUpdates: [{}] }, /exactly one of Create, Update and Delete/);
      await invalid(us, { TableName, ReplicaUpdates: [EU, "ap"].map((RegionName) => ({ Create: { RegionName } })) }, /more than one create or delete/);
      for (const [more, sentence] of [
        [{ TableClassOverride: "COLD" }, /Invalid table-class/],
        [{ ProvisionedThroughputOverride: { ReadCapacityUnits: 1 } }, /when BillingMode is PAY_PER_REQUEST/],
        [{ OnDemandThroughputOverride: { MaxReadRequestUnits: 0 } }, /MaxReadRequestUnits must be/],
        [{ GlobalSecondaryIndexes: [{ IndexName: "Nope" }] }, /no global secondary index Nope/],
        [{ GlobalSecondaryIndexes: [{ IndexName: "ByG" }, { IndexName: "ByG" }] }, /Duplicate index name/],
      ]) await invalid(us, update(TableName, "Create", EU, more), sentence);
      const { Replicas, GlobalTableVersion, StreamSpecification } = await table(us, TableName);
      assert.deepEqual([Replicas, GlobalTableVersion, StreamSpecification], [undefined, undefined, undefined]);
    });

    it("gets a replica with its items and indexes, and a stream", async () => {
      const { TableDescription } = await ask(us.client, "UpdateTable", { ...update(TableName, "Create"), MultiRegionConsistency: "EVENTUAL" });
      assert.equal(TableDescription.TableStatus, "UPDATING");
      assert.deepEqual(TableDescription.Replicas.map((replica) => replica.RegionName), [EU]);
      await until(async () => await isActive(TableName) && (await table(eu, TableName)).StreamSpecification);
      for (const [at, RegionName] of [[us, EU], [eu, US]]) {
        const { Replicas, GlobalTableVersion, StreamSpecification } = await table(at, TableName);
        assert.deepEqual(Replicas, [{ RegionName, ReplicaStatus: "ACTIVE", GlobalSecondaryIndexes: [{ IndexName: "ByG" }] }]);
        assert.deepEqual([GlobalTableVersion, StreamSpecification.StreamViewType], ["2019.11.21", "NEW_AND_OLD_IMAGES"]);
      }
      assert.deepEqual((await ask(eu.client, "Scan", { TableName, IndexName: "ByG" })).Items, [{ p: { S: "old" }, g: { S: "x" } }]);
      await invalid(us, update(TableName, "Create"), /already exist/);
    });

    it("keeps tags and deletion protection in their region", async () => {
      const { TableArn, DeletionProtectionEnabled } = await table(eu, TableName);
      assert.equal(TableArn, `arn:aws:dynamodb:${EU}:000000000000:table/Things`);
      assert.equal(DeletionProtectionEnabled, false);
      assert.deepEqual((await ask(eu.client, "ListTagsOfResource", { ResourceArn: TableArn })).Tags, []);
    });

    it("has the other region's writes in its stream, as ordinary records", async () => {
      await ask(eu.client, "PutItem", { TableName, Item: { p: { S: "new" } } });
      await until(() => get(us, TableName, "new"));
      const StreamArn = (await table(us, TableName)).LatestStreamArn, records = [];
      await until(async () => {
        for (const { ShardId } of (await us.streams.send(new DescribeStreamCommand({ StreamArn }))).StreamDescription.Shards) {
          const { ShardIterator } = await us.streams.send(new GetShardIteratorCommand({ StreamArn, ShardId, ShardIteratorType: "TRIM_HORIZON" }));
          records.push(...(await us.streams.send(new GetRecordsCommand({ ShardIterator }))).Records);
        }
        return records.length > 0;
      });
      assert.deepEqual(records.map((record) => [record.eventName, record.awsRegion, record.dynamodb.NewImage]), [["INSERT", US, { p: { S: "new" } }]]);
    });

    it("shares a setting that is changed in the replica, and has overrides", async () => {
      await ask(eu.client, "UpdateTimeToLive", { TableName, TimeToLiveSpecification: { Enabled: true, AttributeName: "t" } });
      await until(async () => (await ask(us.client, "DescribeTimeToLive", { TableName })).TimeToLiveDescription.AttributeName === "t");
      await invalid(us, update(TableName, "Update"), /no actions specified/);
      const limit = (MaxReadRequestUnits) => ({ OnDemandThroughputOverride: { MaxReadRequestUnits } });
      const overrides = { KMSMasterKeyId: "key-eu", ...limit(7), GlobalSecondaryIndexes: [{ IndexName: "ByG", ...limit(3) }] };
      const TableClass = "STANDARD_INFREQUENT_ACCESS";
      const { TableDescription } = await ask(us.client, "UpdateTable", update(TableName, "Update", EU, { ...overrides, TableClassOverride: TableClass }));
      assert.deepEqual(TableDescription.Replicas, [{ RegionName: EU, ReplicaStatus: "ACTIVE", ...overrides, ReplicaTableClassSummary: { TableClass } }]);
      assert.equal(TableDescription.TableClassSummary, undefined);
      await until(async () => (await table(eu, TableName)).TableClassSummary?.TableClass === TableClass);
      const { OnDemandThroughput, GlobalSecondaryIndexes: [byG], SSEDescription } = await table(eu, TableName);
      assert.deepEqual([OnDemandThroughput.MaxReadRequestUnits, byG.OnDemandThroughput.MaxReadRequestUnits, SSEDescription.KMSMasterKeyArn], [7, 3, "key-eu"]);
    });

    it("replicates without its stream", async () => {
      await ask(us.client, "UpdateTable", { TableName, StreamSpecification: { StreamEnabled: false } });
      await ask(us.client, "PutItem", { TableName, Item: { p: { S: "quiet" } } });
      await until(() => get(eu, TableName, "quiet"));
    });

    it("cannot be deleted from another region while it is protected", async () => {
      await invalid(eu, update(TableName, "Delete", US), /protect/);
      assert.equal((await table(us, TableName)).TableStatus, "ACTIVE");
    });

    it("keeps the last write of a replica that is deleted", async () => {
      await ask(eu.client, "PutItem", { TableName, Item: { p: { S: "last" } } });
      await ask(us.client, "UpdateTable", update(TableName, "Delete"));
      await until(async () => !(await table(eu, TableName)) && !(await table(us, TableName)).Replicas);
      assert.equal((await table(us, TableName)).GlobalTableVersion, undefined);
      await until(() => get(us, TableName, "last"));
      await invalid(us, update(TableName, "Delete"), /request was not found/);
    });
  });

  it("a provisioned table has a read capacity for each replica, and DeleteTable removes one", async () => {
    const TableName = "Provisioned", ProvisionedThroughputOverride = { ReadCapacityUnits: 9 };
    await makeTable(us.client, TableName, undefined, { input: { BillingMode: "PROVISIONED", ProvisionedThroughput: { ReadCapacityUnits: 5, WriteCapacityUnits: 6 } } });
    await ask(us.client, "UpdateTable", update(TableName, "Create", EU, { ProvisionedThroughputOverride }));
    await until(async () => await isActive(TableName) && (await table(eu, TableName)).ProvisionedThroughput.ReadCapacityUnits === 9);
    assert.equal((await table(eu, TableName)).ProvisionedThroughput.WriteCapacityUnits, 6);
    const { ProvisionedThroughput, Replicas } = await table(us, TableName);
    assert.deepEqual([ProvisionedThroughput.ReadCapacityUnits, Replicas], [5, [{ RegionName: EU, ReplicaStatus: "ACTIVE", ProvisionedThroughputOverride }]]);
    await ask(us.client, "DeleteTable", { TableName });
    await until(async () => !(await table(us, TableName)) && !(await table(eu, TableName)).Replicas);
    await ask(eu.client, "PutItem", { TableName, Item: { p: { S: "a" } } });
  });

  it("the calls of 2017 name the alternative", async () => {
    for (const call of ["CreateGlobalTable", "UpdateGlobalTable", "DescribeGlobalTable", "UpdateGlobalTableSettings", "DescribeGlobalTableSettings"])
      await refuses(us.client, call, { GlobalTableName: "Things" }, "ValidationException", /2017\.11\.29 is not supported.*ReplicaUpdates/);
  });

  // Each command takes a second to start.
  it("the AWS CLI adds, describes and removes a replica", { skip: Boolean(process.env.PL_QUICK) || what !== "a single server" }, async () => {
    const env = { PATH: `/usr/bin:/bin:${process.env.PATH}`, HOME: "/nonexistent", AWS_PAGER: "", AWS_DEFAULT_REGION: US,
      AWS_ACCESS_KEY_ID: "any", AWS_SECRET_ACCESS_KEY: "any", AWS_EC2_METADATA_DISABLED: "true" };
    const aws = async (at, words) => JSON.parse((await promisify(execFile)("aws",
      ["--endpoint-url", at.endpoint, "--output", "json", "dynamodb", ...words.split(" "), "--table-name", "Carts"], { env, timeout: 60_000 })).stdout);
    await makeTable(us.client, "Carts");
    await ask(us.client, "PutItem", { TableName: "Carts", Item: { p: { S: "ada" } } });
    await aws(us, `update-table --replica-updates [{"Create":{"RegionName":"${EU}"}}]`);
    await until(() => isActive("Carts"));
    assert.deepEqual(await aws(us, "describe-table --query Table.Replicas"), [{ RegionName: EU, ReplicaStatus: "ACTIVE" }]);
    assert.deepEqual(await aws(eu, "scan --query Items"), [{ p: { S: "ada" } }]);
    await aws(us, `update-table --replica-updates Delete={RegionName=${EU}}`);
    await until(async () => !(await table(eu, "Carts")) && !(await table(us, "Carts")).Replicas);
    assert.equal(await aws(us, "describe-table --query Table.Replicas"), null);
  });
});
