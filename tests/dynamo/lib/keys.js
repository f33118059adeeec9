// SPDX-License-Identifier: MIT
// Servers with a keys file, and clients that use one of its keys.
import assert from "node:assert/strict";
import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import * as dynamodb from "@aws-sdk/client-dynamodb";
import * as streams from "@aws-sdk/client-dynamodb-streams";
import { openLine } from "./line.js";

const MODULE = `return {
  table = "MineLua", partition_key = "p:S", stream = "new_image",
  triggers = { audit = { run = function() end } },
  procedures = { MineProc = function(db)
    return db:update("MineLua", { p = "calls" }, { add = { n = 1 } }) and "done"
  end },
  jobs = { MineJob = { cron = "0 0 29 2 *", run = function() end } },
}`;

/** @param {string} id */
export const secretOf = (id) => `secret-of-${id}`;

/** @param {Record<string, string>} keys the permissions of each ID */
export const keysText = (keys) => Object.entries(keys).map(([id, may]) => `${id} ${secretOf(id)} ${may}\n`).join("");

/**
 * A folder with a keys file and a module. The key `root` is one of --access-keys.
 * @param {Record<string, string>} keys
 */
export function makeFolder(keys) {
  const path = mkdtempSync(join(tmpdir(), "perilune-keys-"));
  const file = join(path, "keys");
  mkdirSync(join(path, "tables"));
  writeFileSync(join(path, "tables", "mine.lua"), MODULE);
  writeFileSync(file, keysText(keys), { mode: 0o600 });
  const olderFlags = ["--access-keys", `root:${secretOf("root")}`];
  const flags = [...olderFlags, "--scripts", join(path, "tables"), "--keys-file", file];
  return { path, file, olderFlags, flags, remove: () => rmSync(path, { recursive: true }) };
}

/**
 * A client of both protocols.
 * @param {{ line: string, endpoint: string }} server
 * @param {string} id
 */
export async function signIn(server, id, secret = secretOf(id)) {
  const options = { endpoint: server.endpoint, region: "us-east-1", maxAttempts: 1, credentials: { accessKeyId: id, secretAccessKey: secret } };
  const [ofTables, ofStreams] = [new dynamodb.DynamoDBClient(options), new streams.DynamoDBStreamsClient(options)];
  const line = await openLine(server.line);
  assert.equal(await line.authenticate(id, secret), "OK");
  return {
    ...line,
    /** @param {string} name @param {object} input @returns {Promise<any>} */
    call(name, input = {}) {
      const [sdk, client] = `${name}Command` in dynamodb ? [dynamodb, ofTables] : [streams, ofStreams];
      return /** @type {any} */ (client).send(new /** @type {any} */ (sdk)[`${name}Command`](input));
    },
    close() {
      line.close();
      ofTables.destroy();
      ofStreams.destroy();
    },
  };
}

export { eventually as until } from "./wait.js";
