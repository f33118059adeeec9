// SPDX-License-Identifier: MIT
// The console's routes without a browser, and the tests that hold at every kind of node.
import assert from "node:assert/strict";
import { createHash, createHmac } from "node:crypto";
import { once } from "node:events";
import http from "node:http";
import https from "node:https";
import { text } from "node:stream/consumers";
import { after, before, it } from "node:test";
import { makeFolder, secretOf, until } from "./keys.js";
import { openLine } from "./line.js";

/** @typedef {{ id?: string, secret?: string, region?: string, method?: string, headers?: object, ca?: Buffer }} Options */

const sha256 = (data) => createHash("sha256").update(data).digest("hex");
const hmac = (key, data) => createHmac("sha256", key).update(data).digest();

/** @param {string} host @param {string} path @param {string} body @param {Options} options */
export function sign(host, path, body, { id, secret = secretOf(id), region = "us-east-1" }) {
  const time = new Date().toISOString().replace(/[-:]|\.\d+/g, "");
  const scope = [time.slice(0, 8), region, "dynamodb", "aws4_request"];
  const canonical = ["POST", path, "", `host:${host}`, `x-amz-date:${time}`, "", "host;x-amz-date", sha256(body)].join("\n");
  const signature = hmac(scope.reduce(hmac, `AWS4${secret}`), ["AWS4-HMAC-SHA256", time, scope.join("/"), sha256(canonical)].join("\n"));
  return {
    "x-amz-date": time,
    authorization: `AWS4-HMAC-SHA256 Credential=${id}/${scope.join("/")}, SignedHeaders=host;x-amz-date, Signature=${signature.toString("hex")}`,
  };
}

/**
 * A request as the console's own page sends it. A header that is null is left out.
 * @param {{ endpoint: string }} server @param {string} path @param {string} [body] @param {Options} [options]
 */
export async function send({ endpoint }, path, body = "", options = {}) {
  const { host, protocol } = new URL(endpoint);
  const named = options.headers?.host ?? host;
  const all = { host, origin: `${protocol}//${named}`, ...(options.id && sign(named, path, body, options)), ...options.headers };
  const headers = Object.fromEntries(Object.entries(all).filter(([, value]) => value !== null));
  const request = (protocol === "https:" ? https : http).request(
    endpoint, { path, headers, method: options.method ?? "POST", ca: options.ca, servername: "localhost", agent: false });
  const [response] = await once(request.end(body), "response");
  return { status: response.statusCode, headers: response.headers, body: await text(response) };
}

/** The lines of the reply. @param {{ endpoint: string }} server @param {string} line @param {Options} [options] */
export async function ask(server, line, options) {
  const { status, body } = await send(server, "/console/lines", line, options);
  assert.equal(status, 200, body);
  assert.ok(body.endsWith("\n"), body);
  return body.slice(0, -1).split("\n");
}

/** @param {string} line of a reply */
export const jsonOf = (line) => JSON.parse(line.replace(/^(OK|ROW|END) /, ""));

/** @param {(flags: string[]) => Promise<any>} start */
export function itRunsLines(start) {
  let folder, server, port;
  const as = (id, line) => ask(server, line, { id });
  before(async () => {
    folder = makeFolder({ reader: "read=Mine*", mixed: "admin=Other write=Mine call=MineProc" });
    server = await start(folder.flags);
    port = await openLine(server.line);
    assert.equal(await port.authenticate("root", secretOf("root")), "OK");
    for (const name of ["Mine", "Other"])
      assert.deepEqual(await as("root", `CREATE ${name} {"partition_key":"p:N","stream":"new_and_old_images"}`), ["OK"]);
    await until(async () => (await as("root", "TABLES")).length === 4);
  });
  after(async () => {
    port?.close();
    await server?.stop();
    folder.remove();
  });

  it("replies as the line port does", async () => {
    for (let p = 0; p < 20; p++) assert.deepEqual(await as("root", `PUT Mine {"p":${p},"n":${"9".repeat(38)}}\r\n`), ["OK"]);
    for (const line of ['GET Mine {"p":1} CONSISTENT', "#7 SCAN Mine CONSISTENT", "COUNT Mine CONSISTENT", "TABLES", "PING", "HELP GET",
      "WHOAMI", 'EVAL "print(1) return 2"', 'EVAL "error(1)"', 'PUT Mine {"p":1} IF n = 0 ELSE ALL_OLD', "RECOVERY LIST", "GET None {}",
      'BATCH GET {"Mine":[{"p":3}]} CONSISTENT', "DEADLETTERS MineLua/audit", "NONSENSE", "PUT Mine {", "TAIL None"])
      assert.deepEqual(await as("root", line), await port.askAll(line), line);
  });

  it("writes on the condition that the stored item is exactly a given one", async () => {
    const key = '{"p":500}', first = '{"a":{"$set":[1,2]},"p":500}', failed = /^ERR ConditionalCheckFailedException /;
    assert.match((await as("mixed", `PUT Mine ${first} IF @= ${key}`))[0], failed);
    assert.deepEqual(await as("mixed", `PUT Mine ${first}`), ["OK"]);
    for (const other of [key, "{}", '{"a":{"$set":[1]},"p":500}', '{"a":{"$set":[1,2]},"b":null,"p":500}']) {
      const [row, error] = await as("root", `DEL Mine ${key} IF @= ${other} ELSE ALL_OLD`);
      assert.deepEqual([row, failed.test(error)], [`ROW ${first}`, true]);
    }
    for (const wrong of ["", " 1", " []"]) assert.match((await as("mixed", `DEL Mine ${key} IF @=${wrong}`))[0], /^ERR ValidationException .*takes the item/);
    assert.deepEqual(await as("mixed", `UPDATE Mine ${key} REMOVE a IF @= {"p":5e2,"a":{"$set":[2.0,1]}}`), ["OK"]);
    const transaction = (item) => `TRANSACT [{"delete":"Mine","key":${key},"if":"@=","args":${item}},{"delete":"Mine","key":{"p":501}}]`;
    assert.match((await as("root", transaction(first))).at(-1), /^ERR TransactionCanceledException /);
    assert.deepEqual(await as("root", transaction(key)), ["OK"]);
    assert.deepEqual(await as("root", `GET Mine ${key} CONSISTENT`), ["OK"]);
  });

  it("checks the key's permissions, and tells them", async () => {
    for (const line of ['PUT Mine {"p":99}', "SCAN Other", "TAIL Other", "DROP Mine", 'EVAL "return 1"', "STATS", "METRICS"])
      assert.match((await as("reader", line))[0], /^ERR AccessDeniedException /, line);
    assert.deepEqual((await as("reader", "TABLES")).map((line) => jsonOf(line).table), ["Mine", "MineLua", undefined]);
    assert.deepEqual(jsonOf((await as("mixed", "WHOAMI"))[0]), { key: "mixed", full: false,
      permissions: { read: ["Other"], write: ["Other", "Mine"], call: ["MineProc"], replicate: ["Other"], admin: ["Other"] } });
    assert.equal(jsonOf((await as("root", "WHOAMI"))[0]).full, true);
    assert.equal(jsonOf((await as("reader", "STATS MineLua"))[0]).module, "mine.lua");
    assert.equal(jsonOf((await as("reader", "STATS Mine"))[0]).module, undefined);
    assert.equal(jsonOf((await as("reader", "HEALTH"))[0]).safe, false);
  });

  it("gives a stream in pages, with each record once", async () => {
    const [start, ...others] = await as("root", "TAIL Other");
    assert.deepEqual([jsonOf(start).count, others], [0, []]);
    const count = 100, filler = "x".repeat(100_000), seen = [];
    await Promise.all(Array.from({ length: count }, async (_, p) => assert.deepEqual(await as("root", `PUT Other {"p":${p},"s":"${filler}"}`), ["OK"])));
    let { position } = jsonOf(start), full = 0;
    await until(async () => {
      const lines = await as("root", `TAIL Other FROM ${position}`), end = jsonOf(lines.pop());
      assert.equal(end.count, lines.length);
      seen.push(...lines.map((line) => jsonOf(line).keys.p));
      position = end.position;
      full += end.more === true;
      return seen.length >= count;
    });
    assert.deepEqual(seen.sort((a, b) => a - b), [...Array(count).keys()]);
    assert.ok(full > 0);
    assert.equal(jsonOf((await as("root", `TAIL Other FROM ${position}`))[0]).count, 0);
    assert.match((await as("root", "TAIL Other FROM nowhere"))[0], /^ERR /);
  });

  it("survives clients that leave during a TAIL", async () => {
    const { host } = new URL(server.endpoint), line = "TAIL Other FROM oldest";
    const headers = { origin: server.endpoint, ...sign(host, "/console/lines", line, { id: "root" }) };
    await Promise.all(Array.from({ length: 10 }, async () => {
      const request = http.request(`${server.endpoint}/console/lines`, { method: "POST", headers, agent: false }).on("error", () => {});
      await once(request.end(line), "finish");
      request.socket.resetAndDestroy();
    }));
    assert.deepEqual(await as("root", "PING"), ["OK"]); // and stop() fails if the server does not end cleanly
  });
  return () => server;
}
