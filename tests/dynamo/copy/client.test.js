// SPDX-License-Identifier: MIT
// The credentials, proxy and retries of `perilune copy`. Every endpoint is a server or a mock of this file.
import assert from "node:assert/strict";
import { mkdirSync, rmSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { after, test } from "node:test";
import { startNode } from "../lib/server.js";
import { call, create, definitions, enableTtl, folder, item, items, keySchema, killCommands, scan, start, STREAM } from "./command.js";
import { failure, startProxy } from "./proxy.js";

const server = await startNode("--partitions", "1");
after(() => (killCommands(), server.stop()));
await create(server, "Few", items(3));
await create(server, "Same", items(3));

const COMPARE = "--verify Few=Same";
const profile = (name, id) => `[${name}]\naws_access_key_id = ${id}\naws_secret_access_key = secret\n`;
const scopeOf = ({ headers }) => headers.authorization.split("=")[1].split("/");

/** A source that accepts only `accepted`, or any key without it. `ids` collects the keys that it has accepted. */
async function startGuarded(t, accepted) {
  const ids = new Set(), regions = new Set();
  const guard = (_input, forward, request) => {
    const [id, , region] = scopeOf(request);
    if (accepted && id !== accepted) return failure("UnrecognizedClientException");
    ids.add(id), regions.add(region);
    return forward();
  };
  return { ids, regions, ...(await startProxy(t, server, { DescribeTable: guard, Scan: guard, BatchGetItem: guard })) };
}

test("keeps the account and region of earlier releases, and warns of the variables that this ignores", async (t) => {
  writeFileSync(join(folder, "both"), profile("default", "usual") + profile("live", "chosen"));
  writeFileSync(join(folder, "live"), profile("live", "chosen"));
  const live = { AWS_PROFILE: "live" }, shared = { ...live, AWS_SHARED_CREDENTIALS_FILE: "both" };
  for (const [id, flags, variables, warning] of [
    ["usual", "--from-credentials both ", live, /AWS_PROFILE is ignored.*--from-credentials/],
    ["fixed", "", { ...shared, AWS_ACCESS_KEY_ID: "fixed" }, /AWS_PROFILE is ignored.*AWS_ACCESS_KEY_ID/],
    ["anonymous", "", shared, /AWS_PROFILE is ignored.*without credentials/],
    ["anonymous", "", { AWS_DEFAULT_REGION: "there" }, /AWS_DEFAULT_REGION is ignored.*--from-region/],
    ["chosen", "--from-credentials live ", live],
    ["chosen", "--from-profile live ", { AWS_SHARED_CREDENTIALS_FILE: "both", AWS_ACCESS_KEY_ID: "fixed" }],
  ]) {
    const source = await startGuarded(t), { err } = await start(source, server, flags + COMPARE, variables).exits(0, warning);
    assert.deepEqual([...source.ids, ...source.regions], [id, "us-east-1"]);
    assert.equal(err.includes(`${new URL(source.endpoint).host}: warning`), warning !== undefined, err);
  }
});

test("takes a profile or a web identity once the endpoint asks for credentials", async (t) => {
  const source = await startGuarded(t, "chosen");
  await start(source, server, COMPARE).exits(1, /UnrecognizedClient.*needs credentials.*--from-credentials/);
  mkdirSync(join(folder, ".aws"));
  t.after(() => rmSync(join(folder, ".aws"), { recursive: true }));
  writeFileSync(join(folder, ".aws/credentials"), profile("default", "usual") + profile("live", "chosen"));
  await start(source, server, COMPARE, { AWS_PROFILE: "live" }).exits(0);
  await start(source, server, COMPARE, { AWS_PROFILE: "typo" }).exits(1, /expected \[typo\]/);

  let exchanges = 0;
  writeFileSync(join(folder, "token"), "mine");
  source.script.Token = () =>
    (exchanges++, "<AccessKeyId>chosen</AccessKeyId><SecretAccessKey>secret</SecretAccessKey><SessionToken>token</SessionToken>");
  await start(source, server, COMPARE, { AWS_WEB_IDENTITY_TOKEN_FILE: "token", AWS_ENDPOINT_URL_STS: source.endpoint }).exits(0);
  assert.equal(exchanges, 1, "all threads share the temporary key");
});

test("uses a proxy only with its flag", async (t) => {
  const proxy = await startProxy(t, server), refusing = await startProxy(t, server, {
    DescribeTable: (_input, _forward, request) => (request.socket.destroy(), {}),
  });
  await start(refusing, server, COMPARE, { http_proxy: proxy.endpoint }).exits(1, /a proxy is only used with --from-proxy/);
  assert.deepEqual(proxy.calls, []);
  await start(refusing, server, `--from-proxy env ${COMPARE}`, { http_proxy: proxy.endpoint }).exits(0);
  await start(server, refusing, `--to-proxy ${proxy.endpoint} ${COMPARE}`).exits(0);
  await start(server, server, `--to-proxy yes ${COMPARE}`).exits(2, /after --to-proxy/);
});

test("signs with the endpoint's time if the clocks differ", async (t) => {
  const guard = (_input, forward, { headers }, response) => {
    response.setHeader("Date", "Mon, 01 Jan 2091 00:00:10 GMT");
    return headers["x-amz-date"].startsWith("20910101") ? forward() : failure("InvalidSignatureException", "Signature expired");
  };
  const source = await startProxy(t, server, { DescribeTable: guard, DescribeTimeToLive: guard, Scan: guard, BatchGetItem: guard });
  const { err } = await start(source, server, COMPARE).exits(0);
  assert.equal(err.match(/signed with its time/g).length, 1);
});

test("repeats a response whose checksum is wrong", async (t) => {
  const source = await startProxy(t, server, {
    Scan: (_input, forward, _request, response) =>
      (source.count("Scan") > 1 ? forward() : (response.setHeader("x-amz-crc32", "7"), { Items: [item("damaged")] })),
  });
  await start(source, server, "--segments 1 Few=Checked").exits(0);
  assert.deepEqual(await scan(server, "Checked"), items(3));
});

test("outlasts limits and lost replies while it defines the target", async (t) => {
  await create(server, "Defined", [], { AttributeDefinitions: definitions({ id: "S", n: "N" }),
    GlobalSecondaryIndexes: [{ IndexName: "ByN", KeySchema: keySchema("n"), Projection: { ProjectionType: "ALL" } }] });
  await enableTtl(server, "Defined");
  const troubled = () => {
    const troubles = ["LimitExceededException", "TooManyRequestsException", "InternalServerError"];
    return async (_input, forward) => {
      if (troubles.length === 1) await forward();
      return troubles.length > 0 ? failure(troubles.shift()) : forward();
    };
  };
  const target = await startProxy(t, server, { CreateTable: troubled(), UpdateTimeToLive: troubled(), UpdateTable: troubled() });
  await start(server, target, "Defined=Redefined").exits(0);
  assert.equal((await call(server, "DescribeTable", { TableName: "Redefined" })).Table.GlobalSecondaryIndexes[0].IndexName, "ByN");
});

test("asks for less if a response is too large", async (t) => {
  await create(server, "Wide", items(4), STREAM);
  const padded = { padding: " ".repeat(33 << 20) };
  const source = await startProxy(t, server, {
    Scan: ({ Limit }, forward) => (Limit > 3000 ? padded : forward()),
    BatchGetItem: ({ RequestItems }, forward) => (RequestItems.Wide.Keys.length > 2 ? padded : forward()),
  });
  await start(source, server, "--follow --until-quiet 1 --segments 1 Wide=Narrow").exits(0, /scanned=4 changed=4/);
  assert.deepEqual(await scan(server, "Narrow"), items(4));
});
