// SPDX-License-Identifier: MIT
// A leader is cut off from its peers, and a cache still reaches it. Only the long tier waits for the election.
import assert from "node:assert/strict";
import { it } from "node:test";
import { setTimeout } from "node:timers/promises";
import { call } from "../cache/relay.js";
import { until } from "../lib/keys.js";
import { startCache } from "../lib/server.js";
import { askOnce, MAX_STALE_MS, must, Origin } from "./cache_origin.js";

const TableName = "Counts", Key = { P: { S: "k" } };
const CACHED = {
  GetItem: { TableName, Key },
  BatchGetItem: { RequestItems: { Counts: { Keys: [Key] } } },
  Query: { TableName, KeyConditionExpression: "P = :p", ExpressionAttributeValues: { ":p": Key.P } },
  Scan: { TableName },
};
const CALLS = { ...CACHED, ExecuteStatement: { Statement: "SELECT * FROM Counts WHERE P = 'k'" } };
const LINES = ['GET Counts {"P":"k"}', 'QUERY Counts WHERE P = "k"', "SCAN Counts"];

async function untilHits(cache, value) {
  for (const [name, input] of Object.entries(CACHED)) await until(async () => {
    const reply = await call(cache, name, input);
    return reply.cache === "hit" && reply.text.includes(value);
  });
}

it("a cache serves nothing old from a leader that is cut off from its peers", { skip: Boolean(process.env.PL_QUICK) }, async (t) => {
  const origin = new Origin();
  let cache, roaming; // the first knows only the leader, and the second another node too
  t.after(() => Promise.all([cache?.stop(), roaming?.stop(), origin.stop()]));
  await origin.start(3, { hasCables: true });
  const leader = await origin.leader(), other = origin.nodes.find((node) => node !== leader);
  await must(leader, 'PUT Counts {"P":"k","V":"older"}');
  cache = await startCache(leader, "--max-stale-ms", `${MAX_STALE_MS}`);
  roaming = await startCache([leader, other], "--io-threads", "1");
  await untilHits(cache, "older");
  for (const line of LINES) await must(cache, line);

  await origin.setCables(leader, "mute");
  await must(other, 'PUT Counts {"P":"k","V":"newer"}');
  await setTimeout(MAX_STALE_MS + 10);
  const replies = await Promise.all([
    ...Object.entries(CALLS).map(async ([name, input]) => `${name}: ${(await call(cache, name, input)).text}`),
    ...LINES.map(async (line) => `${line}: ${await askOnce(cache, line)}`),
  ]);
  // On a busy machine another node may have led before the cut, and then the cache can have the new value.
  assert.deepEqual(replies.filter((reply) => !/ServiceUnavailable|NotLeaderException|newer/.test(reply)), []);
  await must(cache, "NODES"); // the node was within its reach
  for (const line of LINES) await until(async () => /newer/.test(await askOnce(roaming, line)));
  await must(roaming, 'PUT Counts {"P":"through"}');

  await origin.setCables(leader, "up");
  await untilHits(cache, "newer");
});
