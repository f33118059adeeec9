// SPDX-License-Identifier: MIT
// `perilune cache`: its flags, its credentials, and origins that are not what they should be.
import assert from "node:assert/strict";
import { execFileSync, spawnSync } from "node:child_process";
import { once } from "node:events";
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { createServer } from "node:http";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { after, before, describe, it } from "node:test";
import { makeTable } from "../lib/check.js";
import { until } from "../lib/keys.js";
import { BINARY, run, startNode } from "../lib/server.js";
import { call, startRelay } from "./relay.js";

const NO_KEY = { AWS_ACCESS_KEY_ID: "", AWS_SECRET_ACCESS_KEY: "", AWS_SESSION_TOKEN: "" };
const KEY = { ...NO_KEY, AWS_ACCESS_KEY_ID: "one", AWS_SECRET_ACCESS_KEY: "first" };
const PORTS = ["--listen", "127.0.0.1:0", "--http", "127.0.0.1:0"];

const runToEnd = (flags, environment = NO_KEY) =>
  spawnSync(BINARY, ["cache", ...PORTS, ...flags], { encoding: "utf8", env: { ...process.env, ...environment }, timeout: 120_000 });
const shell = (cache, line) => {
  const { stdout, stderr } = spawnSync(BINARY, ["shell", "--connect", cache.line, "-c", line], { encoding: "utf8", timeout: 120_000 });
  return stdout + stderr;
};
const list = (cache) => call(cache, "ListTables", {});

async function start(t, flags, environment = NO_KEY) {
  const cache = await run(BINARY, ["cache", ...PORTS, ...flags], /API at (?<http>[^\s,]+), line protocol at (?<line>\S+)\n/, environment);
  t.after(() => cache.stop());
  return cache;
}

async function assertUnavailable(cache, sentence) {
  const reply = await list(cache);
  assert.deepEqual([reply.status, reply.error], [503, "ServiceUnavailable"]);
  assert.match(reply.json.message, sentence);
  await until(async () => sentence.test(await (await fetch(cache.endpoint)).text()));
  assert.equal((await fetch(cache.endpoint)).status, 503);
}

describe("perilune cache", () => {
  const folder = mkdtempSync(join(tmpdir(), "perilune-cache-"));
  let origin;
  before(async () => {
    origin = await startNode("--access-keys", "one:first,two:second");
  });
  after(() => origin?.stop().finally(() => rmSync(folder, { recursive: true })));

  it("refuses wrong settings with status 78, and names the flag", () => {
    const good = ["--origin", origin.endpoint], host = new URL(origin.endpoint).host;
    for (const [flags, sentence, environment] of [
      [[], /--origin is required.* as in --origin http:/],
      [["--origin", host], /--origin must begin with http:\/\/ or https:\/\//],
      [["--origin", `http://${host}/path`], /only a host and a port/],
      [["--origin", `http://me:hidden@${host}`], /^(?!.*hidden).*only a host and a port/],
      [["--origin", "http://127.0.0.1:99999"], /a valid port/],
      [["--origin", `http://${host},https://${host}`], /must not mix/],
      [["--origin", Array(17).fill(origin.endpoint).join()], /at most 16/],
      [[...good, "--memory-mb", "15"], /memory-mb.* 16 /],
      [[...good, "--max-stale-ms", "299"], /max-stale-ms.* 300 /],
      [[...good, "--dax", "127.0.0.1:0"], /--dax needs .* --dax-names/],
      [[...good, "--origin-ca", "ca.pem"], /--origin-ca needs/],
      [[...good, "--origin-user", "nobody"], /--origin-user: the key 'nobody'/],
      [[...good, "--origin-user", "one:hidden"], /^(?!.*hidden).*--origin-user: the key/],
      [[...good, "--origin-user", "one:hidden", "--origin-credentials", "/dev/null"], /^(?!.*hidden).*expected \[/],
      [[...good, "--http-origins", "https://shop.example/"], /http-origins: element 1 /],
      [[...good, "--origin-credentials", join(folder, "none")], /--origin-credentials: cannot open/],
      [[...good, "--origin-credentials", "/dev/null"], /expected \[default\] with aws_access_key_id/],
      [good, /AWS_SECRET_ACCESS_KEY is missing/, { ...NO_KEY, AWS_ACCESS_KEY_ID: "one" }],
      [[...good, "--http", "0.0.0.0:0"], /other machines reach --http without an access key/, KEY],
      [[...good, "--listen", "0.0.0.0:0", "--access-keys", "a:b", "--line-access", "open"], /other machines reach --listen/, KEY],
    ]) {
      const { status, stderr } = runToEnd(flags, environment);
      assert.match(stderr, sentence);
      assert.equal(status, 78, stderr);
    }
  });

  it("has settings of its own, and ignores a server's in the environment", () => {
    const { status, stderr } = runToEnd(["--partitions", "8"]);
    assert.deepEqual([status, stderr], [2, "perilune cache: there is no flag --partitions: see perilune help cache\n"]);
    const { stdout } = runToEnd(["--print-config"], { PERILUNE_DATA: "x", PERILUNE_ITEM_TTL: "7" });
    assert.match(stdout, /^item-ttl = 7 {2}# environment$/m);
    assert.match(stdout, /^memory-mb = 256 /m);
    assert.doesNotMatch(stdout, /^data /m);
  });

  it("ends with status 78 when its two origin flags name different databases", async (t) => {
    const other = await startNode();
    t.after(() => other.stop());
    const { status, stderr } = runToEnd(["--origin", origin.endpoint, "--origin-line", other.line], KEY);
    assert.match(stderr, /--origin and --origin-line must name one database/);
    assert.equal(status, 78);
  });

  it("ends with status 78 when one flag lists different databases", async (t) => {
    const other = await startNode();
    t.after(() => other.stop());
    for (const flags of [
      ["--origin", `${origin.endpoint},${other.endpoint}`],
      ["--origin", origin.endpoint, "--origin-line", `${origin.line},${other.line}`],
    ]) {
      const { status, stderr } = runToEnd(flags, KEY);
      assert.match(stderr, /must name one database/);
      assert.equal(status, 78);
    }
  });

  it("signs with the environment's key and session token, and advises --origin-line", async (t) => {
    const relay = await startRelay(origin);
    t.after(relay.stop);
    const cache = await start(t, ["--origin", `${relay.endpoint}/`, "--region", "eu-west-1"], { ...KEY, AWS_SESSION_TOKEN: "a/token==" });
    assert.equal((await list(cache)).status, 200);
    const { headers } = relay.calls("ListTables").at(-1);
    assert.equal(headers["x-amz-security-token"], "a/token==");
    assert.match(headers.authorization, /Credential=one\/\d{8}\/eu-west-1\/dynamodb\/.*x-amz-security-token/);
    await until(() => /the origin is Perilune.*add --origin-line/.test(cache.said.join("")));
  });

  it("uses one of its own keys for --origin-user", async (t) => {
    const cache = await start(t, ["--origin", origin.endpoint, "--access-keys", "two:second", "--origin-user", "two"]);
    await until(async () => (await fetch(cache.endpoint)).ok);
  });

  it("reads credentials as botocore does", async (t) => {
    const file = join(folder, "edited");
    writeFileSync(file, [
      "[DEFAULT]", "AWS_Access_Key_ID: two", "aws_secret_access_key = overridden",
      "[default] ; rotated in March", "  aws_secret_access_key : second", "# aws_secret_access_key = old",
      "s3 =", "  aws_secret_access_key = nested", "[other]", "aws_secret_access_key = other",
    ].join("\n"));
    const cache = await start(t, ["--origin", origin.endpoint, "--origin-credentials", file]);
    await until(async () => (await list(cache)).status === 200);
  });

  it("reports a refused key, and reads its credentials again when they change", async (t) => {
    const file = join(folder, "credentials");
    const write = (secret) => writeFileSync(file, `[default]\naws_access_key_id=one\n[ours]\r\naws_access_key_id = two\r\naws_secret_access_key = ${secret}\r\n`);
    write("wrong");
    const cache = await start(t, ["--origin", origin.endpoint, "--origin-credentials", file, "--origin-user", "ours"], KEY);
    await assertUnavailable(cache, /the origin refuses the cache's access key/);
    write("second");
    await until(async () => (await list(cache)).status === 200);
    cache.said.length = 0;
    writeFileSync(file, "");
    await until(async () => {
      assert.equal((await list(cache)).status, 200);
      return /kept the origin's old credentials/.test(cache.said.join(""));
    });
  });

  it("takes a key with another ID to --origin-line too", async (t) => {
    const file = join(folder, "rotated");
    writeFileSync(file, "[default]\naws_access_key_id=revoked\naws_secret_access_key=old\n");
    const cache = await start(t, ["--origin", origin.endpoint, "--origin-line", origin.line, "--origin-credentials", file]);
    writeFileSync(file, "[default]\naws_access_key_id=two\naws_secret_access_key=second\n");
    await until(async () => (await list(cache)).status === 200);
    await makeTable(cache.client, "Rotated");
    await until(async () => (await call(cache, "GetItem", { TableName: "Rotated", Key: { p: { S: "a" } } })).cache === "hit");
  });

  it("trusts only the certificate of --origin-ca", async (t) => {
    const [key, cert] = [join(folder, "key.pem"), join(folder, "cert.pem")];
    execFileSync("openssl", ["req", "-x509", "-newkey", "ec", "-pkeyopt", "ec_paramgen_curve:P-256", "-nodes", "-subj", "/CN=origin",
      "-addext", "subjectAltName=IP:127.0.0.1", "-keyout", key, "-out", cert], { stdio: "ignore" });
    const relay = await startRelay(origin, { tls: { key: readFileSync(key), cert: readFileSync(cert) } });
    t.after(relay.stop);
    await assertUnavailable(await start(t, ["--origin", relay.endpoint], KEY), /cannot reach the origin .*certificate.*--origin-ca/);
    const secure = await startNode("--tls-cert", cert, "--tls-key", key);
    t.after(() => secure.stop());
    await assertUnavailable(await start(t, ["--origin", secure.endpoint.replace("https", "http")]), /--origin must begin with https/);
    await assertUnavailable(await start(t, ["--origin", `https://localhost:${relay.port}`, "--origin-ca", cert], KEY), /certificate/);
    assert.equal(relay.calls("ListTables").length, 0);
    assert.equal((await list(await start(t, ["--origin", relay.endpoint, "--origin-ca", cert], KEY))).status, 200);
  });

  it("is not ready if something else answers at --origin or --origin-line", async (t) => {
    const other = createServer((_, response) => response.writeHead(400).end('{"__type":"UnknownOperationException"}'));
    await once(other.listen(0, "127.0.0.1"), "listening");
    t.after(() => (other.close(), other.closeAllConnections()));
    for (const [flags, sentence] of [
      [["--origin", `http://127.0.0.1:${other.address().port}`], /^unavailable .*status 400 and no list of tables/],
      [["--origin", origin.endpoint, "--origin-line", new URL(origin.endpoint).host], /^unavailable --origin-line: .*this is an HTTP port/],
    ]) {
      const cache = await start(t, flags, KEY);
      await until(async () => sentence.test(await (await fetch(cache.endpoint)).text()));
    }
  });

  it("tells line clients that its key is refused", async (t) => {
    const cache = await start(t, ["--origin", origin.endpoint, "--origin-line", origin.line], { ...KEY, AWS_ACCESS_KEY_ID: "nobody" });
    await assertUnavailable(cache, /the origin refuses the cache's access key/);
    assert.match(shell(cache, "TABLES"), /the origin refuses the cache's access key/);
  });

  it("passes reads on if the origin is Perilune and --origin-line is missing, but not if it is off", async (t) => {
    const open = await startNode();
    t.after(() => open.stop());
    const TableName = "Prices", Key = { Id: { N: "1" } };
    await call(open, "CreateTable", { TableName, BillingMode: "PAY_PER_REQUEST",
      KeySchema: [{ AttributeName: "Id", KeyType: "HASH" }], AttributeDefinitions: [{ AttributeName: "Id", AttributeType: "N" }] });
    const passing = await start(t, ["--origin", open.endpoint]), keeping = await start(t, ["--origin", open.endpoint, "--origin-line", "off"]);
    const price = async (cache) => (await call(cache, "GetItem", { TableName, Key })).json.Item.Cents.N;
    for (const N of ["1", "2", "3"]) {
      await call(N === "1" ? passing : open, "PutItem", { TableName, Item: { ...Key, Cents: { N } } });
      assert.deepEqual([await price(passing), await price(keeping)], [N, "1"]);
    }
    assert.match(passing.said.join(""), /the cache passes all reads on: .*--origin-line/);
  });

  it("says that a denied key is its own", async (t) => {
    const file = join(folder, "keys");
    writeFileSync(file, "one first read=Things\n", { mode: 0o600 });
    const strict = await startNode("--keys-file", file);
    t.after(() => strict.stop());
    const cache = await start(t, ["--origin", strict.endpoint, "--origin-line", strict.line], KEY);
    const sentence = /at the origin, the cache's access key one needs admin on Tmp/;
    assert.match(JSON.stringify((await call(cache, "DeleteTable", { TableName: "Tmp" })).json), sentence);
    assert.match(shell(cache, "DROP Tmp"), sentence);
  });

  it("refuses a cache as its origin, itself too", async (t) => {
    const inner = await start(t, ["--origin", origin.endpoint], KEY);
    await assertUnavailable(await start(t, ["--origin", inner.endpoint]), /it is a cache/);
    const back = { endpoint: origin.endpoint }, relay = await startRelay(back);
    t.after(relay.stop);
    const looped = await start(t, ["--origin", relay.endpoint], KEY);
    back.endpoint = looped.endpoint;
    await assertUnavailable(looped, /it is a cache/);
    back.endpoint = origin.endpoint;
  });

  it("does not use --origin-line with an origin that does not know fills", async (t) => {
    const relay = await startRelay(origin);
    t.after(relay.stop);
    relay.next("ListTables", ({ response }) => response.end('{"TableNames":[]}'));
    const cache = await start(t, ["--origin", relay.endpoint, "--origin-line", origin.line], KEY);
    await until(() => /it does not know fills/.test(cache.said.join("")));
  });
});
