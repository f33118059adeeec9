// SPDX-License-Identifier: MIT
// An open shard can be read from its StartingSequenceNumber after trimming, whichever node describes it.
import { test } from "node:test";
import { DescribeStreamCommand, GetShardIteratorCommand } from "@aws-sdk/client-dynamodb-streams";
import { ask } from "../lib/check.js";
import { startGroups, startSpare } from "../lib/server.js";
import { eventually } from "../lib/wait.js";
import { must } from "./cache_origin.js";

for (const [where, start] of [["a node with several groups", startGroups], ["a spare", startSpare]])
  test(`a trimmed shard starts later at ${where}`, async (t) => {
    const server = await start(["--stream-retention-ms", "1000"]);
    t.after(() => server.stop());
    await must(server, 'CREATE Moves {"partition_key":"id:S","stream":"keys_only"}');
    await must(server, 'PUT Moves {"id":"old"}');
    const StreamArn = (await ask(server.client, "DescribeTable", { TableName: "Moves" })).Table.LatestStreamArn;
    const shards = async () => (await server.streams.send(new DescribeStreamCommand({ StreamArn }))).StreamDescription.Shards
      .map(({ ShardId, SequenceNumberRange }) => ({ ShardId, SequenceNumber: SequenceNumberRange.StartingSequenceNumber }));
    for (const shard of await eventually(shards, (all) => new Set(all.map((each) => each.SequenceNumber)).size > 1))
      await server.streams.send(new GetShardIteratorCommand({ StreamArn, ShardIteratorType: "AT_SEQUENCE_NUMBER", ...shard }));
  });
