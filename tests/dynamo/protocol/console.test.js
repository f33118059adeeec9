// SPDX-License-Identifier: MIT
// The server's side of the console. tests/console/ has the tests in a browser.
import assert from "node:assert/strict";
import { execFileSync, spawnSync } from "node:child_process";
import { readdirSync, readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { after, before, describe, it } from "node:test";
import { ask, itRunsLines, jsonOf, send } from "../lib/console.js";
import { clientOf, folderWith, startLocal, tablesOf, until } from "../lib/local.js";
import { BINARY, startNode } from "../lib/server.js";

const near = (path) => new URL(path, import.meta.url).pathname;
const get = (server, path, headers) => send(server, path, "", { method: "GET", headers: { origin: null, ...headers } });
const startOf = async (server, options) => JSON.parse((await send(server, "/console/start", "", options)).body);

/** A server that ends with the test. */
async function serve(t, starting) {
  const server = await starting;
  t.after(() => server.stop());
  return server;
}

/** Both routes must agree. */
async function isAllowed(server, options) {
  const { status } = await send(server, "/console/lines", "PING", options), { allowed, reason, version } = await startOf(server, options);
  assert.equal(status, allowed ? 200 : 403);
  assert.deepEqual([reason === undefined, version !== undefined], [allowed, allowed]);
  return allowed;
}

describe("the console's lines with keys", () => {
  const server = itRunsLines((flags) => startNode(...flags));

  it("logs what a key does as the line port does", async () => {
    await until(() => /denied a request.*reader.*DROP/.test(server().said.join("")));
    assert.match(server().said.join(""), /allowed an administrative request.*root.*CREATE/);
  });
});

describe("the console without keys", () => {
  let server;
  before(async () => (server = await startNode("--http-origins", "*,http://listed.example:81", "--max-line-bytes", "1024")));
  after(() => server.stop());

  it("is in the start lines", () => until(() => server.said.join("").includes(`\n  console        ${server.endpoint}/console/\n`)));

  it("serves its files, the libraries and their licences under a strict policy", async () => {
    const files = { "": [near("../../../console/index.html"), "text/html"],
      "vendor/codemirror/lib/codemirror.css": ["/usr/share/javascript/codemirror/lib/codemirror.css", "text/css"],
      "vendor/chart.js/chart.min.js": ["/usr/share/javascript/chart.js/chart.min.js", "text/javascript"],
      "vendor/chart.js/copyright": ["/usr/share/doc/libjs-chart.js/copyright", "text/plain"] };
    for (const [path, [source, type]] of Object.entries(files)) {
      const { status, headers, body } = await get(server, `/console/${path}`);
      assert.deepEqual([status, headers["content-type"], body], [200, `${type}; charset=utf-8`, readFileSync(source, "utf8")]);
      assert.match(headers["content-security-policy"], /^default-src 'none'; script-src 'self'; .*frame-ancestors 'none'$/);
      assert.equal((await get(server, `/console/${path}`, { "if-none-match": headers.etag })).status, 304);
      assert.equal((await get(server, `/console/${path}`, { "if-none-match": 'W/"0"' })).status, 200);
    }
    assert.equal((await get(server, "/console")).headers.location, "console/");
    for (const path of ["none.js", "../LICENSE", "lines", "vendor/"]) assert.equal((await get(server, `/console/${path}`)).status, 404);
  });

  it("takes lines only from its own origin, even with --http-origins *", async () => {
    assert.ok(await isAllowed(server));
    for (const origin of ["http://other.example", "http://listed.example:81", "http://127.0.0.1:1", "null", null])
      assert.ok(!(await isAllowed(server, { headers: { origin } })), origin);
    const preflight = { method: "OPTIONS", headers: { origin: "http://other.example", "access-control-request-method": "POST" } };
    assert.equal((await send(server, "/console/lines", "", preflight)).headers["access-control-allow-origin"], undefined);
  });

  it("takes a name other than localhost only if it is listed", async () => {
    for (const [host, allowed] of Object.entries({ "localhost:9": true, "[::1]": true, "listed.example:81": true, "192.0.2.1:80": true,
      "listed.example": false, "other.example": false }))
      assert.equal(await isAllowed(server, { headers: { host } }), allowed, host);
    assert.match((await startOf(server, { headers: { host: "other.example" } })).reason, /--http-origins http:\/\/other\.example$/);
  });

  it("refuses what is not one line, is too long, or needs a connection", async () => {
    for (const line of ["", " \n", "PING\nPING"]) assert.match((await ask(server, line)).join(), /^ERR SerializationException send exactly one line/);
    assert.match((await ask(server, "PING".padEnd(1025)))[0], /^ERR .* at most 1024 bytes/);
    assert.deepEqual(await ask(server, `${"PING".padEnd(1024)}\n`), ["OK"]);
    for (const line of ["AUTH a", "QUIT", "ORDER KEY", "BACKUP"]) assert.match((await ask(server, line))[0], /^ERR ValidationException .* needs a connection/);
    assert.match((await ask(server, "HELLO 2"))[0], /^OK /);
  });

  it("times requests before METRICS has been asked for", async () => {
    const counted = async () => jsonOf((await ask(server, "METRICS"))[0]).requests.find((row) => row.operation === "ListTables");
    await tablesOf(server.client);
    const { protocol, outcomes, buckets } = await counted();
    assert.deepEqual([protocol, outcomes.ok], ["http", buckets.reduce((a, b) => a + b)]);
    const { connections, memory_bytes } = jsonOf((await ask(server, "METRICS"))[0]);
    assert.ok(connections >= 2 && memory_bytes > 0);
  });
});

describe("who may use the console", () => {
  const KEY = { id: "root", secret: "secret" }, AWAY = { ...KEY, headers: { host: "db.example" } };

  it("needs a signature even with --line-access open, and TLS away from loopback", async (t) => {
    const server = await serve(t, startNode("--access-keys", "root:secret", "--line-access", "open", "--eval", "off"));
    assert.equal((await startOf(server)).keys, true);
    assert.match((await ask(server, "TABLES")).join(), /^ERR MissingAuthenticationTokenException /);
    assert.match((await ask(server, "TABLES", { id: "nobody" })).join(), /^ERR UnrecognizedClientException /);
    assert.match((await ask(server, "TABLES", { id: "root", secret: "wrong" })).join("\n"), /^ERR InvalidSignatureException [^\n]*$/);
    assert.match((await ask(server, 'EVAL "return 1"', KEY))[0], /--eval off/);
    assert.ok(!(await isAllowed(server, AWAY)));
  });

  it("is open to any name with keys and TLS", async (t) => {
    const folder = folderWith({});
    execFileSync(near("../../certificates"), [folder], { stdio: "pipe" });
    const server = await serve(t, startNode("--access-keys", "root:secret", "--tls-cert", join(folder, "server.pem"), "--tls-key", join(folder, "server.key")));
    const ca = readFileSync(join(folder, "ca.pem"));
    assert.deepEqual(await ask(server, "PING", { ...AWAY, ca }), ["OK"]);
    assert.ok(!(await isAllowed(server, { ...KEY, ca, headers: { host: "db.example", origin: "http://db.example" } })));
  });

  it("is gone with --console off", async (t) => {
    const server = await serve(t, startNode("--console", "off"));
    for (const path of ["/console", "/console/", "/console/main.js"]) {
      const { status, body } = await get(server, path);
      assert.deepEqual([status, body.includes("--console on")], [404, true]);
    }
    assert.equal((await send(server, "/console/lines", "PING")).status, 404);
    assert.doesNotMatch(server.said.join(""), /\n {2}console /);
  });

  // The server has a network of its own, which reaches nobody.
  const ALONE = ["--map-root-user", "--net", "--pid", "--fork", "--kill-child", "--mount-proc"];
  const skip = spawnSync("unshare", [...ALONE, "true"]).status !== 0 && "this machine gives no network of its own";
  const SCRIPT = `ip link set lo up; "$0" serve --in-memory --access open --http 0.0.0.0:8000 "$@" & own=http://127.0.0.1:8000
    until curl -s -o /dev/null $own; do kill -0 $! || exit; sleep 0.05; done
    curl -s -o /dev/null -w 'page %{http_code}\n' $own/console/
    curl -s -w 'route %{http_code}\n' -H "Origin: $own" -d 'EVAL "return 1"' $own/console/lines; kill $!; wait`;
  const openToAll = (...flags) => execFileSync("unshare", [...ALONE, "sh", "-c", SCRIPT, BINARY, ...flags],
    { encoding: "utf8", stdio: "pipe", env: { ...process.env, no_proxy: "*" } });

  it("is not opened by an upgrade where other machines can connect without a key", { skip }, () => {
    const said = openToAll();
    for (const line of [/console +off, because other machines/, /page 404/, /route 404/]) assert.match(said, line);
    assert.match(openToAll("--console", "on"), /page 200[^]*ERR AccessDeniedException EVAL is off, because other machines/);
    assert.match(openToAll("--access-keys", "a:b"), /page 200[^]*ERR MissingAuthenticationToken/);
  });
});

describe("the console of perilune local", () => {
  it("offers each stored pair once after a restart, and learns again one whose label is damaged", async () => {
    const folder = folderWith({}), data = join(folder, "perilune-local");
    async function keysAfterUsing(...ids) {
      const server = await startLocal("-dbPath", folder);
      try {
        for (const id of ids) assert.match((await ask(server, "PING", { id }))[0], /^OK/);
        return (await startOf(server)).pairs.map((pair) => pair.key).join();
      } finally {
        await server.stop();
      }
    }
    assert.equal(await keysAfterUsing("b", "a"), "b,a");
    assert.equal(await keysAfterUsing("c", "a"), "a,b,c");
    for (const name of readdirSync(data)) writeFileSync(join(data, name, "pair"), "other/region");
    assert.equal(await keysAfterUsing("b"), "b");
    assert.equal(await keysAfterUsing(), "b");
  });

  it("works on the tables of the pair that has signed", async (t) => {
    const server = await serve(t, startLocal("-inMemory", "--max-pairs", "2"));
    const [mine, other] = [{ id: "mine", region: "eu-west-1" }, { id: "other" }];
    assert.deepEqual((await startOf(server)).pairs, []);
    for (const line of ['CREATE Things {"partition_key":"p:N","stream":"new_image"}', 'PUT Things {"p":1}'])
      assert.deepEqual(await ask(server, line, mine), ["OK"]);
    assert.deepEqual(await tablesOf(clientOf(server, "mine", "eu-west-1")), ["Things"]);
    for (const [line, reply] of [["TABLES", /"Things"/], ["STATS Things", /"items":1/], ["COUNT Things", /"count":1/], ["STATS", /"tables":1/],
      ["TAIL Things FROM oldest", /"insert"/], ['EVAL "return db:get(\'Things\', {p=1})"', /^OK .*"p":1/], ['RING WHERE Things {"p":1}', /^OK /]]) {
      assert.match((await ask(server, line, mine))[0], reply);
      assert.doesNotMatch((await ask(server, line, other))[0], reply);
    }
    assert.deepEqual((await startOf(server)).pairs, [{ key: "mine", region: "eu-west-1" }, { key: "other", region: "us-east-1" }]);
    assert.match((await ask(server, "TABLES", { id: "third" }))[0], /^ERR ValidationException .*--max-pairs/);
    assert.match((await ask(server, "TABLES"))[0], /^ERR MissingAuthenticationTokenException /);
    assert.equal((await get(server, "/console/")).status, 200);
  });
});
