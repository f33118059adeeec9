// SPDX-License-Identifier: MIT
// The JavaScript SDK, boto3 and the AWS command line over https, with a private authority.
import assert from "node:assert/strict";
import { execFile, execFileSync } from "node:child_process";
import { mkdtempSync, readFileSync, rmSync } from "node:fs";
import { Agent } from "node:https";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { after, before, describe, it } from "node:test";
import { fileURLToPath } from "node:url";
import { promisify } from "node:util";
import { DynamoDB } from "@aws-sdk/client-dynamodb";
import { startNode } from "../lib/server.js";
import { attribute, HASH } from "../lib/suite.js";

const run = promisify(execFile);
const near = (path) => fileURLToPath(new URL(path, import.meta.url));
const ENV = {
  PATH: `/usr/bin:/bin:${process.env.PATH}`, HOME: "/nonexistent", LANG: "C.UTF-8", AWS_PAGER: "", AWS_MAX_ATTEMPTS: "1",
  AWS_ACCESS_KEY_ID: "AKIDEXAMPLE", AWS_SECRET_ACCESS_KEY: "secret", AWS_DEFAULT_REGION: "us-east-1", AWS_EC2_METADATA_DISABLED: "true",
};

describe("https", () => {
  const folder = mkdtempSync(join(tmpdir(), "perilune-tls-"));
  const ca = join(folder, "ca.pem");
  let server;
  before(async () => {
    execFileSync(near("../../certificates"), [folder], { stdio: "pipe" });
    server = await startNode("--tls-cert", join(folder, "server.pem"), "--tls-key", join(folder, "server.key"), "--access-keys", "AKIDEXAMPLE:secret");
  });
  after(async () => {
    await server?.stop();
    rmSync(folder, { recursive: true });
  });
  const connect = (t, endpoint, agent) => {
    const db = new DynamoDB({
      endpoint, region: "us-east-1", credentials: { accessKeyId: "AKIDEXAMPLE", secretAccessKey: "secret" }, maxAttempts: 1,
      requestHandler: { httpsAgent: new Agent({ keepAlive: true, ...agent }) },
    });
    t.after(() => db.destroy());
    return db;
  };

  for (const version of ["TLSv1.2", "TLSv1.3"]) {
    it(`serves the JavaScript SDK with ${version}`, async (t) => {
      const db = connect(t, server.endpoint, { ca: readFileSync(ca), minVersion: version, maxVersion: version });
      const [TableName, Key] = [version, { Id: { S: "a" } }];
      const Item = { ...Key, Text: { S: "0123456789".repeat(39000) } };
      await db.createTable({ TableName, KeySchema: [HASH("Id")], AttributeDefinitions: [attribute("Id")], BillingMode: "PAY_PER_REQUEST" });
      await db.putItem({ TableName, Item });
      for (const got of await Promise.all([1, 2, 3, 4].map(() => db.getItem({ TableName, Key })))) assert.deepEqual(got.Item, Item);
      await db.deleteTable({ TableName });
    });
  }
  it("describes its endpoint as DynamoDB does, without a scheme", async (t) => {
    const { Endpoints } = await connect(t, server.endpoint, { ca: readFileSync(ca) }).describeEndpoints({});
    assert.equal(`https://${Endpoints[0].Address}`, server.endpoint);
  });
  it("is refused by an SDK that lacks the authority", async (t) => {
    await assert.rejects(connect(t, server.endpoint, {}).listTables({}), { code: "UNABLE_TO_GET_ISSUER_CERT_LOCALLY" });
  });
  it("tells an SDK that uses http", async (t) => {
    await assert.rejects(connect(t, server.endpoint.replace("https", "http"), {}).listTables({}),
      (error) => error.$metadata.httpStatusCode === 400 && /requires TLS/.test(error.message));
  });

  // Each takes a second to start.
  const slow = { skip: Boolean(process.env.PL_QUICK) };
  it("serves the AWS command line", slow, async () => {
    const aws = (...more) => run("aws", ["--endpoint-url", server.endpoint, "--output", "json", ...more, "dynamodb", "list-tables"], { env: ENV, timeout: 60_000 });
    assert.deepEqual(JSON.parse((await aws("--ca-bundle", ca)).stdout), { TableNames: [] });
    await assert.rejects(aws(), /CERTIFICATE_VERIFY_FAILED/);
  });
  it("serves boto3", slow, async () => {
    const { stdout } = await run("/usr/bin/python3", [near("boto3_smoke.py"), server.endpoint], { env: { ...ENV, AWS_CA_BUNDLE: ca }, timeout: 120_000 });
    const steps = stdout.trim().split("\n").map((line) => JSON.parse(line));
    assert.equal(steps.length, 12);
    assert.deepEqual(steps.filter(({ error }) => error), []);
  });
});
