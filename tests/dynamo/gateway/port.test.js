// SPDX-License-Identifier: MIT
// The gateway over HTTP: what it refuses, its limits, and its routes.
import assert from "node:assert/strict";
import { spawnSync } from "node:child_process";
import { readFileSync } from "node:fs";
import { get } from "node:https";
import { once } from "node:events";
import { buffer } from "node:stream/consumers";
import { describe, it } from "node:test";
import { fails, folderWith, startLocal } from "../lib/local.js";
import { security } from "../lib/packages.js";
import { BINARY, launch } from "../lib/server.js";
import { askNode, eventually } from "../lib/wait.js";
import { call, dial, exchange, GATEWAY_FLAGS, metric, scripts, startGateway, web, withGateway } from "./stage.js";

const ECHO = { text: "hi" };
const statusOf = async (response) => (await response).status;
const refusals = (server, reason) => metric(server, `refusals_total{reason="${reason}"}`);

/** Sends requests until one is throttled, and returns that response. */
const throttled = (send) => eventually(async () => (await Promise.all(Array.from({ length: 10 }, send))).find(({ status }) => status === 429));

describe("the gateway's port", () => {
  it("answers a wrong request with JSON, and shows nothing of the private ports", async (t) => {
    const server = await startGateway(t, "--gateway-body-bytes", "100"), unknown = await call(server, "unknown");
    assert.equal(unknown.status, 404);
    for (const name of ["hidden", "mirror", "", "EVAL", "/ROUTE", "echo%20{}", "echo/"]) assert.equal((await call(server, name)).body, unknown.body, name);
    for (const path of ["/", "/console/", "/metrics", "/perilune/", "/perilune/node.js"]) assert.equal((await web(server, path)).body, unknown.body, path);
    assert.equal(await statusOf(call(server, "whoami", {}, { "perilune-caller": "ann" })), 401);
    assert.equal(await statusOf(web(server, "/perilune/call/echo")), 405);
    assert.equal(await statusOf(call(server, "echo", ECHO, { "content-type": "text/plain" })), 415);
    assert.equal(await statusOf(call(server, "echo", ECHO, { "content-encoding": "gzip" })), 415);
    assert.equal(await statusOf(call(server, "echo", ECHO, { prefer: "wait=soon" })), 400);
    assert.equal(await statusOf(call(server, "whoami", {}, {}, { body: '{} AS "ann"' })), 400);
    assert.match(await exchange(server, "PING\r\n"), /^HTTP\/1.1 400 [^]*"code":"SerializationException"/);

    const fits = await call(server, "echo", { text: "x".repeat(89) });
    assert.deepEqual([fits.status, fits.headers["cache-control"], Object.keys(fits.headers).filter((name) => name.startsWith("x-amz"))], [200, "no-store", []]);
    for (const framing of [{}, { "transfer-encoding": "chunked" }]) {
      const long = await call(server, "echo", { text: "x".repeat(90) }, { origin: "http://localhost:5173", ...framing });
      assert.deepEqual([long.status, JSON.parse(long.body).code, long.headers["access-control-allow-origin"]], [413, "LimitExceededException", "http://localhost:5173"]);
    }
    assert.equal(await refusals(server, "size"), 2);
  });

  it("lets a trusted client name the caller, and leaves EVAL on", async (t) => {
    const server = await startGateway(t), headers = { "content-type": "application/json", "perilune-caller": "ann" };
    assert.equal(await (await fetch(`${server.endpoint}/call/whoami`, { method: "POST", headers })).json(), "ann");
    assert.equal(await askNode(server, 'EVAL "return 1"'), 1);
  });

  it("gives a route its request, and frames its response", async (t) => {
    const server = await startGateway(t, "--gateway-origins", "https://app.example.org");
    const patch = (origin) => web(server, "/mirror/a%2Fb?q=1%262", { method: "PATCH", body: "raw", headers: { origin } });
    const { body, headers } = await patch("https://app.example.org");
    assert.deepEqual(JSON.parse(body), ["a/b", "1&2", "127.0.0.1", "raw"]);
    assert.equal(headers["access-control-allow-origin"], "https://app.example.org");
    assert.equal(await statusOf(patch("https://other.example.org")), 403);
    assert.equal(await refusals(server, "origin"), 1);
    const both = await exchange(server, "GET /nothing HTTP/1.1\r\nHost: h\r\n\r\nHEAD /absent HTTP/1.1\r\nHost: h\r\nConnection: close\r\n\r\n");
    assert.match(both, /^HTTP\/1.1 204 (?:(?!Content-Length)[^])*\r\n\r\nHTTP\/1.1 404 [^{]*\r\n\r\n$/);
  });

  it("counts invented sessions against their address, and spares other addresses", async (t) => {
    const server = await startGateway(t, "--gateway-rate", "1");
    const invented = () => ({ authorization: `Bearer YW5u.${Buffer.from(crypto.getRandomValues(new Uint8Array(32))).toString("base64url")}` });
    assert.match((await throttled(() => call(server, "echo", ECHO, invented()))).headers["retry-after"], /^[1-9]$/);
    await throttled(() => web(server, "/perilune/client.js"));
    assert.equal(await statusOf(call(server, "echo", ECHO, {}, { localAddress: "127.0.0.2" })), 200);
    assert.ok(await refusals(server, "rate") >= 2);
  });

  it("counts a stored result against the rate", async (t) => {
    const server = await startGateway(t, "--gateway-rate", "1"), large = { bytes: 300_000 };
    assert.equal(await statusOf(call(server, "fill", large)), 200);
    assert.equal(await statusOf(call(server, "fill", large, { "idempotency-key": crypto.randomUUID() })), 200);
    assert.ok(Number((await call(server, "echo", ECHO)).headers["retry-after"]) > 30);
  });

  it("gives an address a tenth of the connections, and takes none from the private ports", async (t) => {
    const server = await startGateway(t, "--gateway-connections", "20", "--max-connections", "5");
    const held = [await dial(server), await dial(server)];
    t.after(() => held.forEach((socket) => socket.destroy()));
    const untilOpen = (count) => eventually(async () => await metric(server, "connections") === count);
    await untilOpen(2);
    assert.equal(await statusOf(call(server, "echo", ECHO)), 429);
    await untilOpen(2);
    for (let i = 0; i < 18; i++) held.push(await dial(server, `127.0.1.${i + 1}`));
    await untilOpen(20);
    assert.match((await buffer(await dial(server, "127.0.2.1"))).toString(), /^HTTP\/1.1 503 [^]*"ServiceUnavailable"/);
    assert.equal(await askNode(server, "CALL hidden {}"), "private");
    held.pop().destroy();
    held.shift().destroy();
    await untilOpen(18);
    assert.equal(await statusOf(call(server, "echo", ECHO)), 200);
  });

  it("leaves room for other addresses and the private ports when open files are short", async (t) => {
    const server = withGateway(await launch("sh", ["-c", 'ulimit -n 300 && exec "$@"', "sh", BINARY, "serve", "--io-threads", "1"], GATEWAY_FLAGS)), held = [];
    t.after(() => (held.forEach((socket) => socket.destroy()), server.stop()));
    for (let i = 0; i < 300; i++) held.push(await dial(server));
    await eventually(async () => await statusOf(call(server, "echo", ECHO, {}, { localAddress: "127.0.0.2" }).catch(() => ({}))) === 200);
    assert.equal(await askNode(server, "CALL hidden {}"), "private");
  });

  it("needs TLS or a proxy beyond loopback, and no access key", async (t) => {
    const words = ["serve", "--in-memory", "--listen", "127.0.0.1:0", "--http", "off", "--gateway", "0.0.0.0:0", "--gateway-files", `${folderWith({})}/absent`];
    const refusal = (...flags) => spawnSync(BINARY, [...words, ...flags], { encoding: "utf8", timeout: 120_000 }).stderr;
    assert.match(refusal(), /set --tls-cert and --tls-key, or name the proxy/);
    assert.match(refusal("--gateway-proxies", "10.0.0.0/8"), /gateway-files: cannot read/); // so this test listens only on loopback
    assert.match(refusal("--gateway-proxies", "10.0.0.0/33"), /gateway-proxies: expected/);
    assert.match(refusal("--gateway-origins", "example.org"), /gateway-origins: element 1/);

    const { ca, flags } = await security(), server = await startGateway(t, ...flags);
    const [response] = await once(get(`${server.gateway}/nothing`, { ca: readFileSync(ca), agent: false }), "response");
    assert.equal(response.resume().statusCode, 204);
    assert.match(await exchange(server, "GET / HTTP/1.1\r\nHost: h\r\n\r\n"), /^HTTP\/1.1 400 [^]*use https:/);
  });

  it("works in perilune local with a shared database", async (t) => {
    fails(78, /--gateway needs -sharedDb/, "-inMemory", "--scripts", scripts, "--gateway", "127.0.0.1:0");
    const server = withGateway(await startLocal("-inMemory", "-sharedDb", ...GATEWAY_FLAGS));
    t.after(() => server.stop());
    assert.equal((await call(server, "add", { id: "a" })).body, "1");
  });

  it("serves the example links", async (t) => {
    const links = await startGateway(t, "--scripts", "examples/links");
    const put = (url) => statusOf(web(links, `/s/tz?url=${url}`, { method: "PUT" }));
    assert.deepEqual([await put("ftp://a"), await put("https://a%0Ab"), await put("https://example.org/"), await put("https://a")], [422, 400, 201, 409]);
    assert.equal((await web(links, "/s/tz")).headers.location, "https://example.org/");
    assert.equal((await askNode(links, 'GET Links {"Code":"tz"}')).Hits, 1);
  });
});
