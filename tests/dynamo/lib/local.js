// SPDX-License-Identifier: MIT
// What the tests of `perilune local` share.
import assert from "node:assert/strict";
import { spawnSync } from "node:child_process";
import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { DynamoDBClient } from "@aws-sdk/client-dynamodb";
import { ask } from "./check.js";
import { BINARY, run } from "./server.js";

const root = mkdtempSync(join(tmpdir(), "perilune-local-"));
process.once("exit", () => rmSync(root, { recursive: true, force: true }));

/**
 * A new folder. Contents that are no string are written as JSON.
 * @param {Record<string, unknown>} files
 */
export function folderWith(files) {
  const folder = mkdtempSync(join(root, "folder-"));
  for (const [name, content] of Object.entries(files))
    writeFileSync(join(folder, name), typeof content === "string" ? content : JSON.stringify(content, null, 2));
  return folder;
}

/** @param {...string} flags */
export const startLocal = (...flags) => run(BINARY, ["local", "-port", "0", ...flags], /DynamoDB API +(?<http>\S+)[^]*\n {2}tables /);

/** @param {number} code @param {RegExp} message @param {...string} flags with which it must not start */
export function fails(code, message, ...flags) {
  const { status, stderr } = spawnSync(BINARY, ["local", "-port", "0", ...flags], { encoding: "utf8", timeout: 120_000 });
  assert.match(stderr, message);
  assert.equal(status, code);
}

/** @param {{ endpoint: string }} server @param {string} accessKeyId @param {string} [region] */
export const clientOf = ({ endpoint }, accessKeyId, region = "us-east-1") =>
  new DynamoDBClient({ endpoint, region, credentials: { accessKeyId, secretAccessKey: "secret" }, maxAttempts: 1 });

/** @param {DynamoDBClient} client */
export const tablesOf = async (client) => (await ask(client, "ListTables")).TableNames;

export { eventually as until } from "./wait.js";
