// SPDX-License-Identifier: MIT
// An SDK repeats a call whose reply is lost. A CALL takes effect once all the same.
import assert from "node:assert/strict";
import { randomUUID } from "node:crypto";
import { after, before, describe, it } from "node:test";
import { fileURLToPath } from "node:url";
import { DynamoDBClient } from "@aws-sdk/client-dynamodb";
import { ask, post } from "../lib/check.js";
import { startCache, startFollower, startGroups, startNode } from "../lib/server.js";
import { N, S } from "../lib/values.js";

const SCRIPTS = ["--scripts", fileURLToPath(new URL("modules", import.meta.url))];
const statement = (name, id) => ({ Statement: `CALL ${name}(?)`, Parameters: [{ M: { id: S(id) } }] });

async function startCached() {
  const origin = await startNode(...SCRIPTS), cache = await startCache(origin);
  return { ...cache, stop: () => cache.stop().finally(() => origin.stop()) };
}

for (const [place, start] of Object.entries({
  "a server": () => startNode(...SCRIPTS),
  "a follower": () => startFollower(SCRIPTS),
  "a ring": () => startGroups(SCRIPTS),
  "a cache": startCached,
}))
  describe(`a CALL at ${place}`, () => {
    let server;
    before(async () => (server = await start()));
    after(() => server?.stop());
    const attempt = async (invocation, name, id) =>
      (await post(server.endpoint, "DynamoDB_20120810.ExecuteStatement", JSON.stringify(statement(name, id)), { "amz-sdk-invocation-id": invocation })).json.Items;

    it("takes effect once if the SDK loses its first reply", async (t) => {
      const client = new DynamoDBClient({ endpoint: server.endpoint, region: "us-east-1", credentials: { accessKeyId: "any", secretAccessKey: "any" } });
      t.after(() => client.destroy());
      let attempts = 0;
      client.middlewareStack.add((next) => async (args) => {
        const result = await next(args);
        if (++attempts === 1) throw Object.assign(new Error("the reply is lost"), { code: "ECONNRESET" });
        return result;
      }, { step: "deserialize" });
      for (const n of [1, 2]) assert.deepEqual((await ask(client, "ExecuteStatement", statement("add", "a"))).Items, [{ id: S("a"), n: N(n) }]);
      assert.equal(attempts, 3);
    });

    it("gives a retry the first result, although that run would only read", async () => {
      const invocation = randomUUID();
      for (let i = 0; i < 2; i++) assert.deepEqual(await attempt(invocation, "settle", "b"), [{ result: S("settled now") }]);
      assert.deepEqual(await attempt(randomUUID(), "settle", "b"), [{ result: S("settled before") }]);
    });

    it("stores nothing for a run that only reads", async () => {
      const invocation = randomUUID();
      assert.deepEqual(await attempt(invocation, "find", "c"), []);
      await attempt(randomUUID(), "settle", "c");
      assert.deepEqual(await attempt(invocation, "find", "c"), [{ id: S("c") }]);
    });
  });
