// SPDX-License-Identifier: MIT
// Point-in-time recovery and on-demand backups.
import assert from "node:assert/strict";
import { before, describe, it } from "node:test";
import { setTimeout as sleep } from "node:timers/promises";
import { KEYS_ONLY, arn, attribute, index, useServer } from "../lib/suite.js";

describe("recovery", () => {
  const db = useServer();
  const BY_G = index("ByG", "g"), BY_H = index("ByH", "h", undefined, KEYS_ONLY), BY_L = index("ByL", "p", "l");
  const RATE = { ReadCapacityUnits: 7, WriteCapacityUnits: 8 };

  async function until(read) {
    for (const deadline = Date.now() + 60_000; Date.now() < deadline; await sleep(20)) {
      const value = await read();
      if (value) return value;
    }
    assert.fail(`still not true: ${read}`);
  }
  const item = (p, n) => ({ p: { S: p }, s: { S: "s" }, g: { S: "g" }, h: { S: "h" }, l: { S: "l" }, n: { N: `${n}` } });
  const put = (TableName, p, n) => db.ask("PutItem", { TableName, Item: item(p, n) });
  const contents = async (TableName, IndexName) =>
    (await db.ask("Scan", { TableName, IndexName, ConsistentRead: !IndexName })).Items.map(({ p, n }) => p.S + n.N).sort();
  const active = (TableName) => until(async () => {
    const { Table } = await db.ask("DescribeTable", { TableName });
    return Table.TableStatus === "ACTIVE" && Table;
  });
  const turn = async (TableName, PointInTimeRecoveryEnabled, RecoveryPeriodInDays) =>
    (await db.ask("UpdateContinuousBackups", { TableName, PointInTimeRecoverySpecification: { PointInTimeRecoveryEnabled, RecoveryPeriodInDays } }))
      .ContinuousBackupsDescription.PointInTimeRecoveryDescription;
  const windowOf = async (TableName) => (await db.ask("DescribeContinuousBackups", { TableName })).ContinuousBackupsDescription.PointInTimeRecoveryDescription;
  const restorable = (TableName, time) => until(async () => (await windowOf(TableName)).LatestRestorableDateTime >= time);
  /** A time between the writes before the call and those after it. */
  async function moment() {
    await sleep(20);
    const time = new Date();
    await sleep(20);
    return time;
  }
  async function backUp(TableName, BackupName) {
    const { BackupArn } = (await db.ask("CreateBackup", { TableName, BackupName })).BackupDetails;
    await until(async () => (await db.ask("DescribeBackup", { BackupArn })).BackupDescription.BackupDetails.BackupStatus === "AVAILABLE");
    return BackupArn;
  }
  const namesOf = (indexes) => indexes?.map(({ IndexName }) => IndexName);
  const makeFull = (name) => db.makeTable(name, "S", {
    attributes: ["g", "h", "l"].map((each) => attribute(each)),
    input: { GlobalSecondaryIndexes: [BY_G, BY_H], LocalSecondaryIndexes: [BY_L], Tags: [{ Key: "k", Value: "v" }], DeletionProtectionEnabled: true,
      StreamSpecification: { StreamEnabled: true, StreamViewType: "KEYS_ONLY" }, OnDemandThroughput: { MaxReadRequestUnits: 100 } },
  });

  let time, BackupArn;
  before(async () => {
    await makeFull("Orders");
    await db.ask("UpdateTimeToLive", { TableName: "Orders", TimeToLiveSpecification: { Enabled: true, AttributeName: "t" } });
    await db.makeTable("Plain", "S");
    await put("Orders", "a", 1);
    await turn("Orders", true);
    await put("Orders", "b", 1);
    time = await moment();
    BackupArn = await backUp("Orders", "first");
    await moment();
    await put("Orders", "a", 2);
    await put("Orders", "c", 2);
    await db.ask("DeleteItem", { TableName: "Orders", Key: { p: { S: "b" }, s: { S: "s" } } });
    await restorable("Orders", await moment());
  });

  it("is switched on for 35 days, changed and switched off", async () => {
    await db.makeTable("Switched");
    const on = await turn("Switched", true);
    assert.deepEqual([on.PointInTimeRecoveryStatus, on.RecoveryPeriodInDays], ["ENABLED", 35]);
    assert.ok(on.EarliestRestorableDateTime <= on.LatestRestorableDateTime);
    const shorter = await turn("Switched", true, 7);
    assert.deepEqual([shorter.RecoveryPeriodInDays, shorter.EarliestRestorableDateTime], [7, on.EarliestRestorableDateTime]);
    assert.deepEqual(await turn("Switched", false), { PointInTimeRecoveryStatus: "DISABLED" });
    assert.deepEqual(await turn("Switched", false), await windowOf("Switched"));
  });

  it("restores a time, with the indexes but without the other settings", async () => {
    const { TableDescription } = await db.ask("RestoreTableToPointInTime", { SourceTableName: "Orders", TargetTableName: "Then", RestoreDateTime: time });
    assert.equal(TableDescription.TableStatus, "CREATING");
    assert.deepEqual(TableDescription.RestoreSummary, { SourceTableArn: arn("Orders"), RestoreDateTime: time, RestoreInProgress: true });
    const table = await active("Then");
    assert.deepEqual(table.RestoreSummary, { ...TableDescription.RestoreSummary, RestoreInProgress: false });
    for (const name of [undefined, "ByG", "ByL"]) assert.deepEqual(await contents("Then", name), ["a1", "b1"]);
    assert.deepEqual([table.ItemCount, table.StreamSpecification, table.DeletionProtectionEnabled, table.OnDemandThroughput], [2, undefined, false, { MaxReadRequestUnits: 100 }]);
    assert.deepEqual((await db.ask("ListTagsOfResource", { ResourceArn: arn("Then") })).Tags, []);
    assert.equal((await db.ask("DescribeTimeToLive", { TableName: "Then" })).TimeToLiveDescription.TimeToLiveStatus, "DISABLED");
    assert.equal((await windowOf("Then")).PointInTimeRecoveryStatus, "DISABLED");
  });

  it("restores both ends of the window in whole seconds, as the AWS CLI and boto3 send them", async () => {
    await db.makeTable("Rounded");
    const described = await turn("Rounded", true);
    for (const end of ["Earliest", "Latest"]) {
      const RestoreDateTime = new Date(Math.floor(described[`${end}RestorableDateTime`] / 1000) * 1000);
      await db.ask("RestoreTableToPointInTime", { SourceTableName: "Rounded", TargetTableName: `Rounded${end}`, RestoreDateTime });
      await active(`Rounded${end}`);
    }
  });

  it("has all writes up to the latest restorable time, if that is sent back in whole seconds", async () => {
    await db.makeTable("Recent", "S");
    await turn("Recent", true);
    await put("Recent", "a", 1);
    await restorable("Recent", await moment());
    const RestoreDateTime = (await windowOf("Recent")).LatestRestorableDateTime;
    RestoreDateTime.setMilliseconds(0);
    await db.ask("RestoreTableToPointInTime", { SourceTableName: "Recent", TargetTableName: "RecentAgain", RestoreDateTime });
    await active("RecentAgain");
    assert.deepEqual(await contents("RecentAgain"), ["a1"]);
  });

  it("restores the latest time", async () => {
    await db.ask("RestoreTableToPointInTime", { SourceTableArn: arn("Orders"), TargetTableName: "Latest", UseLatestRestorableTime: true });
    await active("Latest");
    assert.deepEqual(await contents("Latest"), ["a2", "c2"]);
  });

  it("restores a backup with overrides", async () => {
    await db.ask("RestoreTableFromBackup", { BackupArn, TargetTableName: "Changed", BillingModeOverride: "PROVISIONED", ProvisionedThroughputOverride: RATE,
      GlobalSecondaryIndexOverride: [{ ...BY_G, ProvisionedThroughput: RATE }], LocalSecondaryIndexOverride: [], SSESpecificationOverride: { Enabled: true, SSEType: "KMS", KMSMasterKeyId: "mine" } });
    const table = await active("Changed");
    assert.deepEqual([table.RestoreSummary.SourceBackupArn, table.RestoreSummary.SourceTableArn], [BackupArn, arn("Orders")]);
    assert.deepEqual([namesOf(table.GlobalSecondaryIndexes), table.LocalSecondaryIndexes, table.OnDemandThroughput], [["ByG"], undefined, undefined]);
    for (const each of [table, ...table.GlobalSecondaryIndexes]) assert.deepEqual(each.ProvisionedThroughput, { ...RATE, NumberOfDecreasesToday: 0 });
    assert.equal(table.SSEDescription.KMSMasterKeyArn, "mine");
    assert.deepEqual(await contents("Changed", "ByG"), ["a1", "b1"]);

    await db.ask("RestoreTableFromBackup", { BackupArn: await backUp("Changed", "second"), TargetTableName: "Back", BillingModeOverride: "PAY_PER_REQUEST",
      OnDemandThroughputOverride: { MaxWriteRequestUnits: 9 }, SSESpecificationOverride: { Enabled: false } });
    const back = await active("Back");
    assert.deepEqual([back.BillingModeSummary.BillingMode, back.GlobalSecondaryIndexes[0].ProvisionedThroughput.ReadCapacityUnits, back.OnDemandThroughput, back.SSEDescription],
      ["PAY_PER_REQUEST", 0, { MaxWriteRequestUnits: 9 }, undefined]);
  });

  it("describes a backup and its source", async () => {
    const { BackupDetails, SourceTableDetails, SourceTableFeatureDetails } = (await db.ask("DescribeBackup", { BackupArn })).BackupDescription;
    const { Table } = await db.ask("DescribeTable", { TableName: "Orders" });
    assert.deepEqual([BackupDetails.BackupArn, BackupDetails.BackupName, BackupDetails.BackupType], [BackupArn, "first", "USER"]);
    assert.ok(BackupDetails.BackupCreationDateTime >= time);
    for (const member of ["TableName", "TableId", "TableArn", "KeySchema"]) assert.deepEqual(SourceTableDetails[member], Table[member]);
    assert.deepEqual([SourceTableDetails.TableCreationDateTime, SourceTableDetails.BillingMode], [Table.CreationDateTime, "PAY_PER_REQUEST"]);
    assert.deepEqual([namesOf(SourceTableFeatureDetails.GlobalSecondaryIndexes), SourceTableFeatureDetails.LocalSecondaryIndexes], [["ByG", "ByH"], [BY_L]]);
    assert.deepEqual([SourceTableFeatureDetails.StreamDescription, SourceTableFeatureDetails.TimeToLiveDescription],
      [Table.StreamSpecification, { TimeToLiveStatus: "ENABLED", AttributeName: "t" }]);
  });

  it("lists backups by table, time and type, a page at a time", async () => {
    await db.makeTable("Listed");
    const arns = [await backUp("Listed", "one")], between = await moment();
    arns.push(await backUp("Listed", "two"), await backUp("Listed", "two"));
    const list = async (more) => {
      const { BackupSummaries, LastEvaluatedBackupArn } = await db.ask("ListBackups", { TableName: "Listed", ...more });
      return [BackupSummaries.map((summary) => summary.BackupArn), LastEvaluatedBackupArn];
    };
    assert.deepEqual(await list({ Limit: 3 }), [arns, undefined]);
    assert.deepEqual(await list({ Limit: 2 }), [arns.slice(0, 2), arns[1]]);
    assert.deepEqual(await list({ TimeRangeUpperBound: between }), [arns.slice(0, 1), undefined]);
    assert.deepEqual(await list({ TimeRangeLowerBound: between, BackupType: "ALL" }), [arns.slice(1), undefined]);
    assert.deepEqual(await list({ BackupType: "SYSTEM" }), [[], undefined]);
    assert.deepEqual((await list({ TableName: undefined }))[0].filter((each) => each === BackupArn || each === arns[0]), [BackupArn, arns[0]]);
    assert.equal((await db.ask("DeleteBackup", { BackupArn: arns[1] })).BackupDescription.BackupDetails.BackupStatus, "DELETED");
    assert.deepEqual(await list({ ExclusiveStartBackupArn: arns[1] }), [arns.slice(2), undefined]);
    await db.refuses("DescribeBackup", { BackupArn: arns[1] }, "BackupNotFoundException", `Backup not found: ${arns[1]}`);
  });

  it("keeps the backups of a dropped table, and adds a system backup", async () => {
    await db.makeTable("Dropped", "S");
    await turn("Dropped", true, 2);
    await put("Dropped", "a", 1);
    const user = await backUp("Dropped", "kept");
    await moment();
    await put("Dropped", "a", 2);
    await db.ask("DeleteTable", { TableName: "Dropped" });
    await db.makeTable("Dropped", "S");
    const [system, ...others] = (await db.ask("ListBackups", { TableName: "Dropped", BackupType: "SYSTEM" })).BackupSummaries;
    assert.deepEqual([system.BackupName, system.BackupExpiryDateTime - system.BackupCreationDateTime, others], ["Dropped$DeletedTableBackup", 2 * 86_400_000, []]);
    for (const [from, TargetTableName, expected] of [[user, "OfUser", "a1"], [system.BackupArn, "OfSystem", "a2"]]) {
      await until(async () => (await db.ask("DescribeBackup", { BackupArn: from })).BackupDescription.BackupDetails.BackupStatus === "AVAILABLE");
      await db.ask("RestoreTableFromBackup", { BackupArn: from, TargetTableName });
      await active(TargetTableName);
      assert.deepEqual(await contents(TargetTableName), [expected]);
      await db.ask("DeleteBackup", { BackupArn: from });
    }
    assert.deepEqual((await db.ask("ListBackups", { TableName: "Dropped", BackupType: "ALL" })).BackupSummaries, []);
  });

  it("finds a backup only under the name of its own table, because permissions go by that name", async () => {
    const forged = BackupArn.replace("table/Orders", "table/Plain");
    for (const call of ["DescribeBackup", "DeleteBackup", "RestoreTableFromBackup"])
      await db.refuses(call, { BackupArn: forged, TargetTableName: "Never" }, "BackupNotFoundException", `Backup not found: ${forged}`);
  });

  const INVALID = "ValidationException", LATEST = { UseLatestRestorableTime: true };
  for (const [what, more, name, message] of [
    ["a time before the window", { RestoreDateTime: new Date(1e12) }, "InvalidRestoreTimeException"],
    ["a time after the window", { RestoreDateTime: new Date(Date.now() + 3_600_000) }, "InvalidRestoreTimeException"],
    ["the time 0", { RestoreDateTime: new Date(0) }, "InvalidRestoreTimeException"],
    ["no time", {}, INVALID, /RestoreDateTime/],
    ["two times", { ...LATEST, RestoreDateTime: new Date() }, INVALID, /RestoreDateTime/],
    ["no source", { ...LATEST, SourceTableName: undefined }, INVALID, /SourceTableArn/],
    ["two sources", { ...LATEST, SourceTableArn: arn("Plain") }, INVALID, /SourceTableArn/],
    ["an unknown source", { ...LATEST, SourceTableName: "Nowhere" }, "TableNotFoundException", "Table not found: Nowhere"],
    ["a source without recovery", { ...LATEST, SourceTableName: "Plain" }, "PointInTimeRecoveryUnavailableException", /Plain/],
    ["an existing target", { ...LATEST, TargetTableName: "Plain" }, "TableAlreadyExistsException", "Table already exists: Plain"],
    ["a new index", { ...LATEST, GlobalSecondaryIndexOverride: [index("ByX", "g")] }, INVALID, /ByX/],
    ["an index with other keys", { ...LATEST, GlobalSecondaryIndexOverride: [index("ByG", "h")] }, INVALID, /ByG/],
    ["an index with another projection", { ...LATEST, GlobalSecondaryIndexOverride: [index("ByH", "h")] }, INVALID, /ByH/],
    ["an index of the other kind", { ...LATEST, GlobalSecondaryIndexOverride: [BY_L] }, INVALID, /ByL/],
    ["an index twice", { ...LATEST, LocalSecondaryIndexOverride: [BY_L, BY_L] }, INVALID, /Duplicate index name: ByL/],
    ["a mode without a rate", { ...LATEST, BillingModeOverride: "PROVISIONED" }, INVALID, /ProvisionedThroughputOverride/],
    ["a rate on demand", { ...LATEST, ProvisionedThroughputOverride: RATE }, INVALID, /PAY_PER_REQUEST/],
    ["indexes without a rate", { ...LATEST, BillingModeOverride: "PROVISIONED", ProvisionedThroughputOverride: RATE }, INVALID, /index: ByG/],
  ])
    it(`refuses ${what}, and creates nothing`, async () => {
      await db.refuses("RestoreTableToPointInTime", { SourceTableName: "Orders", TargetTableName: "Never", ...more }, name, message);
      await db.refuses("DescribeTable", { TableName: "Never" }, "ResourceNotFoundException");
    });

  it("refuses a backup of an unknown table or with a bad name, and a restore over a table", async () => {
    await db.refuses("CreateBackup", { TableName: "Nowhere", BackupName: "abc" }, "TableNotFoundException", "Table not found: Nowhere");
    await db.invalid("CreateBackup", { TableName: "Plain", BackupName: "a b c" }, /at 'backupName' failed to satisfy constraint/);
    await db.invalid("ListBackups", { ExclusiveStartBackupArn: arn("Plain") }, "Invalid Backup ARN");
    await db.refuses("RestoreTableFromBackup", { BackupArn, TargetTableName: "Plain" }, "TableAlreadyExistsException", "Table already exists: Plain");
  });
});
