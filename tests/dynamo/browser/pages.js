// SPDX-License-Identifier: MIT
// What web pages can do to a server without keys, in a real browser: ./dev campaign browser
// The pages are served on loopback. The browser resolves the name foreign.test to loopback, and no other name except localhost.
import assert from "node:assert/strict";
import { execFile } from "node:child_process";
import { once } from "node:events";
import { chownSync, mkdtempSync, rmSync } from "node:fs";
import { connect, createServer } from "node:net";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { after, before, describe, it } from "node:test";
import { promisify } from "node:util";
import { until } from "../lib/keys.js";
import { openLine } from "../lib/line.js";
import { folderWith, startLocal } from "../lib/local.js";
import { COUNTERS, postJson } from "../lib/procedures.js";
import { startNode } from "../lib/server.js";

const NOBODY = 65534;
const RULES = "MAP foreign.test 127.0.0.1, MAP * ~NOTFOUND, EXCLUDE localhost, EXCLUDE 127.0.0.1";

/* global XMLHttpRequest, document */
/** Runs in the page. Its requests are synchronous, so they are over when the browser prints the document. */
function attempt({ api, line, id }) {
  const post = (url, headers, body) => {
    const request = new XMLHttpRequest();
    request.open("POST", url, false);
    for (const [name, value] of Object.entries(headers)) request.setRequestHeader(name, value);
    try {
      request.send(body);
      return `${request.status} ${request.responseText}`;
    } catch {
      return "blocked";
    }
  };
  const call = (name, input) => post(api, {
    "Content-Type": "application/x-amz-json-1.0",
    "X-Amz-Target": `DynamoDB_20120810.${name}`,
    "X-Amz-Date": "20260101T000000Z",
    "Authorization": "AWS4-HMAC-SHA256 Credential=a/20260101/us-east-1/dynamodb/aws4_request, SignedHeaders=host, Signature=0",
  }, JSON.stringify({ TableName: "Notes", ...input }));
  document.body.textContent = encodeURIComponent(JSON.stringify({
    read: call("GetItem", { Key: { Id: { S: "private" } } }),
    write: call("PutItem", { Item: { Id: { S: id } } }),
    line: post(line, {}, `\nPUT Notes {"Id":"${id}"}\nGET Notes {"Id":"private"}\n`),
  }));
}

/** The text of the page's body. @param {string} url */
async function browse(url) {
  const home = mkdtempSync(join(tmpdir(), "perilune-browser-"));
  const user = process.getuid?.() === 0 ? { uid: NOBODY, gid: NOBODY } : {}; // Chromium's sandbox does not work for root
  if (user.uid) chownSync(home, NOBODY, NOBODY);
  const { stdout } = await promisify(execFile)("chromium", ["--headless", "--dump-dom", "--disable-gpu", "--no-proxy-server",
    "--disable-background-networking", "--disable-component-update", `--host-resolver-rules=${RULES}`, `--user-data-dir=${home}`, url],
  { ...user, cwd: home, env: { PATH: process.env.PATH, HOME: home }, timeout: 120_000 })
    .finally(() => rmSync(home, { recursive: true, force: true, maxRetries: 5 }));
  return /<body>(.*?)\s*<\/body>/s.exec(stdout)?.[1] ?? assert.fail(stdout);
}

/**
 * Serves `/page`, and passes every other request to `port`.
 * @param {string} page further header fields, an empty line and the body
 * @param {number} port
 */
async function serveSite(page, port) {
  const site = createServer((socket) => socket.on("error", () => {}).once("data", (head) => {
    if (/^GET \/(page|favicon)/.test(head.toString())) {
      socket.end(`HTTP/1.0 200 OK\r\nContent-Type: text/html\r\n${page}`);
      return;
    }
    const server = connect(port, "127.0.0.1").on("error", () => {});
    server.write(head);
    socket.on("close", () => server.destroy()).pipe(server).pipe(socket);
  }));
  await once(site.listen(0, "127.0.0.1"), "listening");
  return site;
}

/** A server with one private item, for the tests of the `describe` around it. @param {...string} flags */
function useDatabase(...flags) {
  let node, client, visits = 0;
  before(async () => {
    node = await startNode(...flags);
    client = await openLine(node.line);
    assert.match(await client.ask('CREATE Notes {"partition_key":"Id:S"}'), /^OK/);
    assert.equal(await client.ask('PUT Notes {"Id":"private","Text":"the secret"}'), "OK");
  });
  after(() => (client?.close(), node?.stop()));
  const logged = (/** @type {string} */ text) => node.said.join("").split(text).length - 1;

  /**
   * Open a page of `host`, which tries both ports. With `isRebound`, all that the page asks of its own origin reaches the
   * server, as it does when the owner of a name has pointed it at this machine.
   * @param {string} host
   */
  return async function visit(host, { isRebound = false, header = "" } = {}) {
    const id = `visit${++visits}`, closed = logged("it sent HTTP"), refused = logged("refused a web page");
    const targets = { api: isRebound ? "/" : node.endpoint, line: `http://${node.line}/`, id };
    const site = await serveSite(`${header}\r\n<body><script>(${attempt})(${JSON.stringify(targets)})</script>`,
      Number(new URL(node.endpoint).port));
    const saw = JSON.parse(decodeURIComponent(await browse(`http://${host}:${site.address().port}/page`).finally(() => site.close())));
    await until(() => logged("it sent HTTP") > closed); // so it was the server that stopped this request, and not the browser
    assert.doesNotMatch(saw.line, /the secret/);
    return {
      hasRead: saw.read.includes("the secret"),
      hasWritten: (await client.ask(`GET Notes {"Id":"${id}"}`)).includes(id),
      wasRefused: logged("refused a web page") > refused,
    };
  };
}

const SERVED = { hasRead: true, hasWritten: true, wasRefused: false };
const REFUSED = { hasRead: false, hasWritten: false, wasRefused: true };

describe("at a server without keys", () => {
  const visit = useDatabase();
  it("a page on localhost reads and writes", async () => assert.deepEqual(await visit("localhost"), SERVED));
  it("a page of another origin does neither", async () => assert.deepEqual(await visit("foreign.test"), REFUSED));
  it("nor does one whose name has come to point at the server", async () =>
    assert.deepEqual(await visit("foreign.test", { isRebound: true }), REFUSED));
  it("nor does one whose origin is null", async () =>
    assert.deepEqual(await visit("foreign.test", { header: "Content-Security-Policy: sandbox allow-scripts\r\n" }), REFUSED));
});

describe("with --http-origins '*'", () => {
  const visit = useDatabase("--http-origins", "*");
  it("a page of another origin reads and writes", async () => assert.deepEqual(await visit("foreign.test"), SERVED));
});

describe("at the routes for procedures and tests", () => {
  let server;
  before(async () => void (server = await startLocal("-inMemory", "-sharedDb", "--scripts", folderWith({ "counters.lua": COUNTERS }))));
  after(() => server?.stop());

  /** Runs in the page. A browser sends text/plain without asking the server first. */
  function useRoutes(/** @type {string} */ api) {
    const bodies = { "/call/add": '{"p":"a"}', "/settle": "{}", "/fail": '{"kind":"error"}' };
    document.body.textContent = Object.entries(bodies).flatMap(([path, body]) => ["application/json", "text/plain"].map((type) => {
      const request = new XMLHttpRequest();
      request.open("POST", api + path, false);
      request.setRequestHeader("Content-Type", type);
      try {
        request.send(body);
      } catch {
        // The browser hides the answer, and the status stays 0.
      }
      return request.status;
    })).join();
  }

  async function visit(/** @type {string} */ host, { api = server.endpoint, header = "" } = {}) {
    await postJson(server, "/reset");
    const site = await serveSite(`${header}\r\n<body><script>(${useRoutes})("${api}")</script>`, Number(new URL(server.endpoint).port));
    const statuses = await browse(`http://${host}:${site.address().port}/page`).finally(() => site.close());
    const add = () => postJson(server, "/call/add", { p: "a" });
    const hasFaults = (await add()).status === 500 && (await add()).status === 500;
    return { statuses, hasFaults, calls: (await add()).json - (hasFaults ? 1 : 2) };
  }
  const refused = (/** @type {number} */ status) => ({ statuses: Array(6).fill(status).join(), hasFaults: false, calls: 0 });

  it("a page on localhost uses them", async () =>
    assert.deepEqual(await visit("localhost"), { statuses: "200,415,200,200,200,200", hasFaults: true, calls: 1 }));
  it("a page of another origin does not", async () => assert.deepEqual(await visit("foreign.test"), refused(0)));
  it("nor does one whose name has come to point at the server", async () => assert.deepEqual(await visit("foreign.test", { api: "" }), refused(403)));
  it("nor does one whose origin is null", async () =>
    assert.deepEqual(await visit("foreign.test", { header: "Content-Security-Policy: sandbox allow-scripts\r\n" }), refused(0)));
});

describe("at the admin port", () => {
  let node, port;
  before(async () => {
    node = await startNode("--admin", "127.0.0.1:0");
    await until(() => (port = /:(\d+)\/metrics/.exec(node.said.join(""))?.[1]) !== undefined);
  });
  after(() => node?.stop());

  /** What a page of `host` gets from /metrics of its own origin, also when it tries to hide that it is in a browser. */
  async function statuses(/** @type {string} */ host) {
    const script = `document.body.textContent = [{}, { "Accept-Language": "", "Sec-Fetch-Mode": "cors" }].map((headers) => {
      const request = new XMLHttpRequest();
      request.open("GET", "/metrics", false);
      for (const name in headers) request.setRequestHeader(name, headers[name]);
      request.send();
      return request.status;
    })`;
    const site = await serveSite(`\r\n<body><script>${script}</script>`, Number(port));
    return browse(`http://${host}:${site.address().port}/page`).finally(() => site.close());
  }
  it("a page on localhost reads the metrics", async () => assert.equal(await statuses("localhost"), "200,200"));
  it("one whose name has come to point at the server does not", async () => assert.equal(await statuses("foreign.test"), "403,403"));
});
