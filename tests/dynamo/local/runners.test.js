// SPDX-License-Identifier: MIT
// The npm package under real Jest and Vitest, in a repository of several packages. settle.test.js uses it under node:test.
import assert from "node:assert/strict";
import { spawnSync } from "node:child_process";
import { cpSync, mkdirSync, readFileSync, rmSync, symlinkSync, writeFileSync } from "node:fs";
import { dirname, join, resolve } from "node:path";
import { it } from "node:test";
import { folderWith, until } from "../lib/local.js";
import { BINARY } from "../lib/server.js";

const MODULES = resolve("tests/dynamo/node_modules");

const table = (name) => `return { table = "${name}", partition_key = "p:S", stream = "keys_only",
  triggers = { mail = { run = function() error("no address in ${name}") end } } }`;

// As an application does, it makes its client and uses it while it loads.
const APP = `const { DynamoDB } = require("@aws-sdk/client-dynamodb");
const endpoint = process.env.AWS_ENDPOINT_URL_DYNAMODB;
require("node:fs").appendFileSync(process.env.ENDPOINTS, endpoint + "\\n");
exports.db = new DynamoDB({ endpoint: new URL(endpoint).href });
exports.tables = exports.db.listTables({});`;

const testOf = (name) => `const { settle } = require("perilune");
const { db, tables } = require("../app.js");
beforeEach(settle);
test("has the empty tables of its package", async () => {
  expect((await tables).TableNames).toEqual(["${name}"]);
  await db.putItem({ TableName: "${name}", Item: { p: { S: "a" } }, ConditionExpression: "attribute_not_exists(p)" });
  await expect(settle()).rejects.toThrow("no address in ${name}");
});`;

const root = folderWith({});
for (const [path, text] of Object.entries({
  "package.json": JSON.stringify({ perilune: { scripts: "tables", ignoreProfile: true }, jest: { setupFilesAfterEnv: ["perilune/jest"], transform: {}, testTimeout: 120_000 } }),
  "vitest.config.mjs": 'export default { test: { globals: true, setupFiles: ["perilune/vitest"], testTimeout: 120_000, hookTimeout: 120_000 } };',
  "aws.conf": "[profile expired]\ncredential_process = /bin/false\n",
  "tables/common.lua": table("Common"),
  "packages/api/package.json": '{ "perilune": { "scripts": "tables", "ignoreProfile": true } }',
  "packages/api/tables/orders.lua": table("Orders"),
  "packages/api/app.js": APP,
  "packages/api/test/first.test.js": testOf("Orders"),
  "packages/api/test/second.test.js": testOf("Orders"),
  "packages/web/package.json": "{}",
  "packages/web/app.js": APP,
  "packages/web/test/third.test.js": testOf("Common"),
  "wrong/package.json": '{ "perilune": { "seed": "absent.json", "quiet": true } }',
  "wrong/start.test.js": 'test("needs a server", () => {});',
  "node_modules/perilune/package.json": readFileSync("packaging/npm/package.json.in"),
})) {
  mkdirSync(dirname(join(root, path)), { recursive: true });
  writeFileSync(join(root, path), text);
}
cpSync("packaging/npm", join(root, "node_modules/perilune"), { recursive: true });
mkdirSync(join(root, "node_modules/perilune/bin"));
symlinkSync(resolve(BINARY), join(root, "node_modules/perilune/bin/perilune"));
for (const name of ["@aws-sdk", "vitest"]) symlinkSync(join(MODULES, name), join(root, "node_modules", name));

const ENDPOINTS = join(root, "endpoints");
const env = { ...process.env, ENDPOINTS, TMPDIR: folderWith({}), NO_COLOR: "1", AWS_PROFILE: "expired", AWS_CONFIG_FILE: join(root, "aws.conf"),
  AWS_ACCESS_KEY_ID: "test", AWS_SECRET_ACCESS_KEY: "test", AWS_EC2_METADATA_DISABLED: "true" };

for (const [command, serverCount, isLong] of [
  ["jest --runInBand --no-watchman", 3],
  ["vitest run --no-isolate --no-file-parallelism", 2],
  ["vitest run --maxWorkers 2", 3, true],
]) {
  it(command, { skip: Boolean(isLong && process.env.PL_QUICK) }, async () => {
    const [program, ...words] = command.split(" ");
    rmSync(ENDPOINTS, { force: true });
    const { stdout, stderr } = spawnSync(process.execPath, [join(MODULES, ".bin", program), ...words], { cwd: root, env, encoding: "utf8", timeout: 300_000 });
    const output = stdout + stderr;
    for (const expected of [/Test (Suites:|Files) +1 failed\W+3 passed/, /did not start \(78\):[^]*absent.json/, /perilune: .*a trigger failed.*no address in Common/])
      assert.ok(expected.test(output), `${expected} is not in:\n${output}`);
    const endpoints = readFileSync(ENDPOINTS, "utf8").trim().split("\n");
    assert.equal(endpoints.length, serverCount);
    for (const endpoint of endpoints) await until(() => fetch(endpoint).then(() => false, () => true));
  });
}

it("finds the options of the package from any folder in it", () => {
  const code = `require(${JSON.stringify(resolve("packaging/npm/setup.js"))}).findProject(process.cwd() + "/a.test.js").folder`;
  for (const name of ["packages/api", "packages/web"])
    assert.equal(spawnSync(process.execPath, ["-p", code], { cwd: join(root, name, "test"), encoding: "utf8" }).stdout.trim(), join(root, name));
});
