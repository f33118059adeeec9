// SPDX-License-Identifier: MIT
// Both clients behind nginx and HAProxy, with the settings of the manual: access keys, TLS, a path prefix, long polls and a dead node.
import assert from "node:assert/strict";
import { spawn } from "node:child_process";
import { once } from "node:events";
import { existsSync, readdirSync, readFileSync } from "node:fs";
import { get, request } from "node:https";
import { connect } from "node:net";
import { dirname, resolve } from "node:path";
import { after, describe, it } from "node:test";
import { freePort } from "../../../bench/support/nodes.mjs";
import { GATEWAY_FLAGS, withGateway } from "../gateway/stage.js";
import { folderWith } from "../lib/local.js";
import { execute, PYTHON, PYTHON_ENV, security } from "../lib/packages.js";
import { startNode } from "../lib/server.js";
import { askNode, eventually } from "../lib/wait.js";
import { scripts } from "./stage.js";

const WAIT_S = process.env.PL_QUICK ? 2 : 65; // longer than nginx would wait by default
const [nginx, haproxy] = readFileSync("docs/operate/load-balancers.md", "utf8").split("```").filter((_, i) => i % 2 === 1);
const { ca, flags } = await security(), keys = dirname(ca), server = await startNode("--scripts", scripts, ...flags.slice(0, 2));
const both = folderWith({ "both.pem": ["server.pem", "server.key"].map((name) => readFileSync(`${keys}/${name}`, "utf8")).join("") });

const BALANCERS = {
  nginx(localize) {
    const paths = ["client_body", "proxy", "fastcgi", "uwsgi", "scgi"].map((kind) => `${kind}_temp_path temporary;`).join(" ");
    const folder = folderWith({ conf: `daemon off; master_process off; pid pid; error_log stderr crit; events {}
      http { access_log off; ${paths} ${localize(nginx)} }` });
    return ["build/debian-nginx/usr/sbin/nginx", ["-e", "stderr", "-p", folder, "-c", `${folder}/conf`]];
  },
  HAProxy: (localize) => ["build/debian-haproxy/usr/sbin/haproxy", ["-q", "-n", "100", "-f", `${folderWith({ conf: localize(haproxy) })}/conf`]],
};

/** Resolves to its endpoint. Its second node is dead. */
async function startBalancer(t, name, change = (text) => text) {
  const port = await freePort(), dead = await freePort();
  const [program, words] = BALANCERS[name]((text) => change(text).replace(/:?443\b/, `127.0.0.1:${port}`)
    .replace("10.0.0.2:8000", `127.0.0.1:${dead}`).replace(/10\.0\.0\.\d:8000/g, new URL(server.endpoint).host)
    .replace("/etc/ssl/db/both", `${both}/both`).replaceAll("/etc/ssl/db", keys));
  assert.ok(existsSync(program), `there is no ${name}: run ./dev install`);
  const libraries = resolve(program, "../../lib"), LD_LIBRARY_PATH = (existsSync(libraries) ? readdirSync(libraries) : []).map((each) => `${libraries}/${each}`).join(":");
  const child = spawn(program, words, { stdio: ["ignore", "ignore", "inherit"], env: { ...process.env, LD_LIBRARY_PATH } });
  t.after(() => child.kill("SIGKILL"));
  await eventually(() => {
    const socket = connect(port, "127.0.0.1");
    assert.equal(child.exitCode, null);
    return once(socket, "connect").then(() => socket.destroy(), () => false);
  });
  return `https://127.0.0.1:${port}/db`;
}

/** Each prints its count after 20 calls, what its subscription then has, and the result of a wait in vain. Or it prints an error. */
const runClients = (endpoint, id) => Promise.all([
  ["node", "--no-warnings", "--input-type=module", "-e", `import { connect } from "./clients/javascript/src/client.js";
    const db = connect({ endpoints: "${endpoint}", key: { id: "app", secret: "secret-of-app" } }), args = { id: "${id} js" };
    try {
      const counts = db.subscribe("count", args), waited = db.call("first", { id: "never" }, { waitMs: ${WAIT_S}000, timeoutMs: 60000 }).catch(String);
      let count, seen = (await counts.next()).value;
      for (let i = 0; i < 20; i++) count = await db.call("add", args);
      while (seen < count) seen = (await counts.next()).value;
      counts.close();
      console.log(count + " " + seen + " " + await waited);
    } catch (error) { console.log(error.message); }`],
  [PYTHON, "-c", `import perilune
db, args = perilune.Client("${endpoint}", key=("app", "secret-of-app"), ca="${ca}"), {"id": "${id} py"}
try:
    counts = db.subscribe("count", args)
    next(counts)
    count = max(db.call("add", args) for _ in range(20))
    print(count, next(seen for seen in counts if seen >= count), db.call("first", {"id": "never"}, wait=${WAIT_S}))
except perilune.PeriluneError as error:
    print(error)`],
].map((command) => execute(command, { env: { ...PYTHON_ENV, NODE_EXTRA_CA_CERTS: ca } })));

describe("clients behind a load balancer", { concurrency: true }, () => {
  after(() => server.stop());

  for (const name of Object.keys(BALANCERS))
    it(`count exactly, and can wait, with the manual's settings for ${name}`, async (t) => {
      const endpoint = await startBalancer(t, name);
      assert.deepEqual(await runClients(endpoint, name), ["20 20 0\n", "20 20 0\n"]);
      const [outside] = await once(get(new URL("/", endpoint), { ca: readFileSync(ca), agent: false }), "response");
      assert.equal(outside.resume().statusCode, 404);
    });

  for (const name of Object.keys(BALANCERS))
    it(`end their wait when they close the connection to ${name}`, async (t) => {
      const node = await startNode("--scripts", scripts);
      t.after(() => node.stop());
      const endpoint = await startBalancer(t, name, (text) => text.replace(/10\.0\.0\.\d:8000/g, new URL(node.endpoint).host));
      const waiting = async () => (await askNode(node, "STATS")).procedures?.waiting;
      const headers = { "content-type": "application/json", prefer: "wait=600" };
      const call = request(`${endpoint}/call/first`, { method: "POST", headers, ca: readFileSync(ca), agent: false });
      call.on("error", () => {}).end('{"id":"never"}');
      await eventually(async () => await waiting() === 1);
      call.destroy();
      await eventually(async () => await waiting() === 0);
    });

  for (const [index, name] of Object.keys(BALANCERS).entries())
    it(`reach the gateway by a socket, and cannot choose their address, with the manual's settings for ${name}`, async (t) => {
      const node = withGateway(await startNode(...GATEWAY_FLAGS, "--gateway-proxies", "127.0.0.1"));
      t.after(() => node.stop());
      const settings = readFileSync("docs/operate/load-balancers.md", "utf8").split("## The gateway")[1].split("```")[2 * index + 1];
      const { origin } = new URL(await startBalancer(t, name, () => settings.replace("10.0.0.1:8080", new URL(node.gateway).host).replace("10.0.0.2:8080", "10.0.0.2:8000")));
      assert.equal(await execute(["node", "--input-type=module", "-e", `import { connect } from "./clients/javascript/src/client.js";
        console.log(await connect({ gateway: "${origin}" }).call("echo", { text: "by socket" }));`], { env: { NODE_EXTRA_CA_CERTS: ca } }), "by socket\n");
      const options = { method: "PATCH", headers: { "x-forwarded-for": "203.0.113.7", origin }, localAddress: "127.0.0.2", ca: readFileSync(ca), agent: false };
      const [response] = await once(request(`${origin}/mirror/a`, options).end(), "response");
      assert.equal((await response.toArray()).join(""), '["a","","127.0.0.2",""]');
    });

  it("point to the proxy when it has changed the header Host", async (t) => {
    const endpoint = await startBalancer(t, "nginx", (text) => text.replace("proxy_set_header Host $http_host;", ""));
    for (const printed of await runClients(endpoint, "changed"))
      assert.match(printed, /^The request signature we calculated does not match[^]*a proxy may have changed the header Host or the path\.\n$/);
  });
});
