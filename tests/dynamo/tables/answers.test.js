// SPDX-License-Identifier: MIT
// What UpdateTable combines, and the details of answers about indexes, tags, streams and recovery.
import assert from "node:assert/strict";
import { describe, it } from "node:test";
import { DescribeStreamCommand, GetShardIteratorCommand, ListStreamsCommand } from "@aws-sdk/client-dynamodb-streams";
import { HASH, P, arn, attribute, index, useServer } from "../lib/suite.js";
import { eventually } from "../lib/wait.js";

const units = (count) => ({ ReadCapacityUnits: count, WriteCapacityUnits: count });
const WarmThroughput = { ReadUnitsPerSecond: 20000, WriteUnitsPerSecond: 5000 };

describe("UpdateTable", () => {
  const db = useServer();
  const provisioned = (TableName) => db.makeTable(TableName, undefined, {
    attributes: [attribute("g")],
    input: { BillingMode: "PROVISIONED", ProvisionedThroughput: units(5), GlobalSecondaryIndexes: ["One", "Two"].map((name) => ({ ...index(name, "g"), ProvisionedThroughput: units(5) })) },
  });

  it("deletes an index while it switches to on demand", async () => {
    const TableName = await provisioned("Switched");
    const { TableDescription } = await db.ask("UpdateTable", { TableName, BillingMode: "PAY_PER_REQUEST", GlobalSecondaryIndexUpdates: [{ Delete: { IndexName: "One" } }] });
    assert.equal(TableDescription.BillingModeSummary.BillingMode, "PAY_PER_REQUEST");
    assert.deepEqual(TableDescription.GlobalSecondaryIndexes.map((each) => [each.IndexName, each.ProvisionedThroughput.ReadCapacityUnits]), [["Two", 0]]);
  });

  it("refuses a WarmThroughput that is empty, or that an index gets beside other throughput", async () => {
    const TableName = await provisioned("Warmed"), ALONE = `${P}WarmThroughput must be the only operation in the request`;
    const warm = (more) => ({ TableName, GlobalSecondaryIndexUpdates: [{ Update: { IndexName: "One", WarmThroughput, ...more } }] });
    await db.invalid("UpdateTable", { TableName, WarmThroughput: {}, ProvisionedThroughput: units(6) }, /WarmThroughput must have at least one of/);
    await db.invalid("UpdateTable", { ...warm(), BillingMode: "PAY_PER_REQUEST" }, ALONE);
    await db.invalid("UpdateTable", warm({ ProvisionedThroughput: units(6) }), ALONE);
    await db.ask("UpdateTable", warm());
  });

  it("says that its new index is not backfilling yet", async () => {
    const TableName = await db.makeTable("Indexed");
    const { TableDescription } = await db.ask("UpdateTable", { TableName, AttributeDefinitions: [attribute("g")], GlobalSecondaryIndexUpdates: [{ Create: index("New", "g") }] });
    assert.deepEqual(TableDescription.GlobalSecondaryIndexes.map(({ IndexStatus, Backfilling }) => [IndexStatus, Backfilling]), [["CREATING", false]]);
  });
});

describe("the answers about", () => {
  const db = useServer();

  it("tags name a repeated key before their number, and that before a missing throughput", async () => {
    const Tags = Array.from({ length: 51 }, (_, i) => ({ Key: `k${i}`, Value: "" }));
    await db.invalid("TagResource", { ResourceArn: arn("None"), Tags: [...Tags, Tags[7]] }, "Duplicate Tag Keys provided as input: Duplicate Tag Key found k7");
    await db.invalid("CreateTable", { TableName: "Tagged", AttributeDefinitions: [attribute("p")], KeySchema: [HASH("p")], Tags }, /^Number of Tags exceed/);
  });

  it("streams list the newest first, page by page", async () => {
    const TableName = await db.makeTable("Streamed"), arns = [];
    const change = async (StreamSpecification) => (await db.ask("UpdateTable", { TableName, StreamSpecification })).TableDescription.LatestStreamArn;
    for (let i = 0; i < 3; i++) {
      if (i > 0) await change({ StreamEnabled: false });
      arns.unshift(await change({ StreamEnabled: true, StreamViewType: "KEYS_ONLY" }));
    }
    const list = (more) => db.streams.send(new ListStreamsCommand({ TableName, ...more }));
    const first = await eventually(() => list({ Limit: 2 }), ({ Streams }) => Streams[0].StreamArn === arns[0]);
    const second = await list({ ExclusiveStartStreamArn: first.LastEvaluatedStreamArn });
    assert.deepEqual([...first.Streams, ...second.Streams].map(({ StreamArn }) => StreamArn), arns);
  });

  it("shard iterators name neither stream nor shard, and take 0 for no time", async () => {
    const TableName = await db.makeTable("Timed", undefined, { input: { StreamSpecification: { StreamEnabled: true, StreamViewType: "KEYS_ONLY" } } });
    const StreamArn = (await db.ask("DescribeTable", { TableName })).Table.LatestStreamArn;
    const [{ ShardId }] = (await db.streams.send(new DescribeStreamCommand({ StreamArn }))).StreamDescription.Shards;
    for (const [more, message] of [
      [{ StreamArn: `${arn(TableName)}/stream/2020-01-01T00:00:00.000` }, "Requested resource not found: Stream does not exist"],
      [{ ShardId: `${ShardId}0` }, "Requested resource not found: Shard does not exist"],
      [{ ShardIteratorType: "AT_TIMESTAMP", Timestamp: new Date(0) }, `${P}Valid timestamp must be provided when the iterator type is AT_TIMESTAMP`],
    ])
      await assert.rejects(db.streams.send(new GetShardIteratorCommand({ StreamArn, ShardId, ShardIteratorType: "LATEST", ...more })), { message });
  });

  it("recovery have whole seconds, and refuse any time outside them", async () => {
    const TableName = await db.makeTable("Recovered");
    const { EarliestRestorableDateTime: earliest, LatestRestorableDateTime: latest } =
      (await db.ask("UpdateContinuousBackups", { TableName, PointInTimeRecoverySpecification: { PointInTimeRecoveryEnabled: true } }))
        .ContinuousBackupsDescription.PointInTimeRecoveryDescription;
    assert.deepEqual([earliest.getMilliseconds(), latest.getMilliseconds(), latest >= earliest], [0, 0, true]);

    const restore = (more) => ({ SourceTableName: TableName, TargetTableName: "Restored", ...more }), shown = (date) => date.toISOString().replace(".000", "");
    await db.invalid("RestoreTableToPointInTime", restore(), "Invalid Request: Either one of RestoreDateTime or UseLatestRestorableTime must be specified, but not both");
    await db.invalid("RestoreTableToPointInTime", restore({ RestoreDateTime: earliest, UseLatestRestorableTime: true }), /^Invalid Request: Both RestoreDateTime and UseLatestRestorableTime cannot be set/);
    for (const RestoreDateTime of [new Date(earliest - 1), new Date("2100-01-01T00:00:00Z")])
      await db.refuses("RestoreTableToPointInTime", restore({ RestoreDateTime }), "InvalidRestoreTimeException", new RegExp(
        `^RestoreDateTime '${shown(RestoreDateTime)}' must be within EarliestRestorableDateTime '${shown(earliest)}' and LatestRestorableDateTime '[-:T\\d]+Z' for table 'Recovered'$`));
    await db.ask("RestoreTableToPointInTime", restore({ RestoreDateTime: earliest }));
  });
});
