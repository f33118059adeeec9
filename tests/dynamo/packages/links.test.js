// SPDX-License-Identifier: MIT
// What the clients send over a link, and what they conclude from one that fails: compression, proxies, handshakes and probes.
import assert from "node:assert/strict";
import { once } from "node:events";
import http from "node:http";
import net from "node:net";
import { after, before, describe, it } from "node:test";
import { gzipSync } from "node:zlib";
import { freePort } from "../../../bench/support/nodes.mjs";
import { connect, UnknownOutcome } from "../../../clients/javascript/src/client.js";
import { folderWith } from "../lib/local.js";
import { execute, PYTHON, PYTHON_ENV, security } from "../lib/packages.js";
import { startNode } from "../lib/server.js";

const CLIENT = new URL("../../../clients/javascript/src/client.js", import.meta.url);
const LENGTH = 300_000;
const MODULE = `return { procedures = { long = function() return ("é"):rep(${LENGTH / 2}) end, greet = function() return "hello" end } }`;

/** Listens until the test ends, and returns the address. */
async function listen(t, server) {
  server.on("connection", (socket) => (socket.on("error", () => {}), t.after(() => socket.destroy())));
  await once(server.listen(0, "127.0.0.1"), "listening");
  t.after(() => server.close());
  return `127.0.0.1:${server.address().port}`;
}

function join(near, { endpoint }) {
  const far = net.connect(Number(new URL(endpoint).port), "127.0.0.1");
  near.pipe(far).on("error", () => near.destroy()).pipe(near);
  near.on("close", () => far.destroy());
  return far;
}

/** What an expression of the blocking client `db` gives, or the name and the message of its error. */
const inPython = (endpoint, expression) => execute([PYTHON, "-c", `import perilune
with perilune.Client("${endpoint}", timeout=120) as db:
    try: print(${expression})
    except perilune.PeriluneError as error: print(type(error).__name__, error)`], { env: PYTHON_ENV });

describe("the links of the clients", () => {
  let server, secure, ca;
  before(async () => {
    const scripts = folderWith({ "m.lua": MODULE }), tls = await security();
    ca = tls.ca;
    const withoutKeys = tls.flags.slice(tls.flags.indexOf("--tls-cert"));
    [server, secure] = await Promise.all([startNode("--scripts", scripts), startNode("--scripts", scripts, ...withoutKeys)]);
  });
  after(() => Promise.all([server.stop(), secure.stop()]));

  it("carry a large result compressed", async (t) => {
    let received = 0;
    const relay = `http://${await listen(t, net.createServer((near) => join(near, server).on("data", (chunk) => (received += chunk.length))))}`;
    assert.equal(await connect({ endpoints: relay }).read("long"), "é".repeat(LENGTH / 2));
    assert.equal(await inPython(relay, `db.read("long") == "é" * ${LENGTH / 2}`), "True\n");
    assert.ok(received < LENGTH / 10, `${received} bytes`);
  });

  it("leave the outcome unknown if a compressed answer is damaged", async (t) => {
    const damaged = http.createServer((_, response) => response.writeHead(200, { "content-encoding": "gzip" }).end(gzipSync("1").subarray(0, -6)));
    const endpoints = `http://${await listen(t, damaged)}`;
    await assert.rejects(connect({ endpoints }).call("pay", {}, { timeoutMs: 2000 }), UnknownOutcome);
    assert.match(await inPython(endpoints, 'db.call("pay", timeout=2)'), /^UnknownOutcome/);
  });

  it("say that a request is too large", async () => {
    await assert.rejects(connect({ endpoints: server.endpoint }).call("greet", { text: "x".repeat(17 << 20) }), { name: "PeriluneError", status: 413, message: /too large/ });
    assert.match(await inPython(server.endpoint, 'db.call("greet", {"text": "x" * (17 << 20)})'), /^PeriluneError .*too large/);
  });

  it("go through the proxy that Node.js is given, and through no other", async (t) => {
    const forward = ({ url, method, headers }, answered) => http.request(server.endpoint + new URL(url).pathname, { method, headers, agent: false }, answered);
    const proxy = `http://${await listen(t, http.createServer()
      .on("request", (request, response) => request.pipe(forward(request, (answer) => answer.pipe(response.writeHead(answer.statusCode, answer.headers)))))
      .on("connect", (_, near) => (near.write("HTTP/1.1 200 OK\r\n\r\n"), join(near, secure))))}`;
    const closed = `127.0.0.1:${await freePort()}`, env = { HTTP_PROXY: proxy, HTTPS_PROXY: proxy, NO_PROXY: "", no_proxy: "", http_proxy: "", https_proxy: "", NODE_EXTRA_CA_CERTS: ca };
    const run = (steps, more) => execute([process.execPath, "--no-warnings", "--input-type=module", "-e", `import http from "node:http";
      import { connect } from "${CLIENT}";
      const greet = async (endpoints, timeoutMs) => console.log(await connect({ endpoints, timeoutMs }).call("greet").catch((error) => error.code));
      ${steps}`], { env: { ...process.env, ...env, ...more } });
    const greetBoth = `await greet("http://${closed}"); await greet("https://${closed}");`, refused = `await greet("http://${closed}", 1000);`;
    assert.equal(await run(greetBoth, { NODE_USE_ENV_PROXY: "1" }), "hello\nhello\n");
    assert.equal(await run(`${refused} const restore = http.setGlobalProxyFromEnv(); ${greetBoth} restore(); ${refused}`), "ConnectionException\nhello\nhello\nConnectionException\n");
  });

  it("have sent nothing if the handshake fails, or never ends", async (t) => {
    const [rude, mute] = await Promise.all([(socket) => socket.destroy(), () => {}].map((greet) => listen(t, net.createServer(greet))));
    for (const address of [new URL(server.endpoint).host, rude, mute])
      await assert.rejects(connect({ endpoints: `https://${address}`, timeoutMs: 1000, attemptTimeoutMs: 300 }).call("greet"), { name: "PeriluneError" });
    await assert.rejects(connect({ endpoints: `http://${mute}`, timeoutMs: 3000 }).call("greet"), UnknownOutcome);
  });

  it("are probed only after a minute of silence", async (t) => {
    const { mock } = t.mock.method(net.Socket.prototype, "setKeepAlive");
    await connect({ endpoints: server.endpoint }).call("greet");
    assert.deepEqual(new Set(mock.calls.map((call) => call.arguments[1])), new Set([60_000]));
  });
});
