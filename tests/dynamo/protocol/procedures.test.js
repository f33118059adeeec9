// SPDX-License-Identifier: MIT
// POST /call/NAME
import assert from "node:assert/strict";
import { execFileSync } from "node:child_process";
import { readFileSync } from "node:fs";
import { join } from "node:path";
import { after, before, describe, it } from "node:test";
import { secretOf, until } from "../lib/keys.js";
import { folderWith, startLocal } from "../lib/local.js";
import { COUNTERS, itCallsProcedures, makeCountersFolder, outcome, postJson } from "../lib/procedures.js";
import { startCache, startNode } from "../lib/server.js";

const basic = (id, secret = secretOf(id)) => `Basic ${btoa(`${id}:${secret}`)}`;

describe("at a server with keys", () => {
  const server = itCallsProcedures((flags) => startNode(...flags));

  it("takes the signature of curl", () => {
    const words = ["-s", "--noproxy", "*", "--aws-sigv4", "aws:amz:us-east-1:dynamodb", "--user", `caller:${secretOf("caller")}`,
      "-H", "Idempotency-Key: k", "--json", '{"value":7}', `${server().endpoint}/call/echo`];
    assert.equal(execFileSync("curl", words, { timeout: 120_000 }).toString(), "7");
  });

  it("refuses Basic authentication without TLS", async () => {
    const { status, json, headers } = await postJson(server(), "/call/echo", {}, { headers: { authorization: basic("caller") } });
    assert.deepEqual([status, headers["www-authenticate"]], [401, "AWS4-HMAC-SHA256"]);
    assert.match(json.message, /needs TLS/);
  });
});

describe("through a cache", () => void itCallsProcedures(async (flags) => {
  const origin = await startNode(...flags);
  const cache = await startCache(origin, ...flags.filter((flag, i) => flag !== "--scripts" && flags[i - 1] !== "--scripts"));
  return { ...cache, stop: () => cache.stop().finally(() => origin.stop()) };
}));

it("takes Basic authentication over TLS", async (t) => {
  const folder = makeCountersFolder(), file = (name) => join(folder.path, name);
  execFileSync("tests/certificates", [folder.path], { stdio: "pipe" });
  const server = await startLocal("-inMemory", ...folder.flags, "--tls-cert", file("server.pem"), "--tls-key", file("server.key"));
  t.after(() => server.stop().finally(folder.remove));
  const call = async (name, authorization) =>
    outcome(await postJson(server, `/call/${name}?key=other&region=eu`, {}, { ca: readFileSync(file("ca.pem")), headers: { authorization } }));

  assert.equal(await call("echo", basic("caller")), "200 OK");
  await until(() => server.said.join("").includes("caller/eu has its own tables"));
  for (const wrong of [basic("caller", "guessed"), basic("caller", ""), basic("nobody", secretOf("root")), basic("", ""), "Basic !", `Basic ${btoa("caller")}`])
    assert.equal(await call("echo", wrong), "401 UnrecognizedClientException", wrong);
  assert.equal(await call("nothing", basic("caller")), "403 AccessDeniedException");
  await until(() => server.said.join("").includes("denied a request"));
  assert.doesNotMatch(server.said.join(""), /guessed|secret-of/);
});

describe("at a server without keys", () => {
  let server;
  const call = async (name, input, headers, method) => outcome(await postJson(server, `/call/${name}`, input, { headers, method }));
  before(async () => void (server = await startNode("--scripts", folderWith({ "counters.lua": COUNTERS }), "--max-line-bytes", "65536")));
  after(() => server?.stop());

  it("ignores the authentication that is meant for a proxy", async () =>
    assert.equal(await call("echo", {}, { authorization: basic("proxy") }), "200 OK"));

  it("takes only a POST of JSON", async () => {
    assert.equal(await call("echo", {}, { "content-type": "Application/JSON; charset=utf-8" }), "200 OK");
    for (const type of [null, "text/plain", "text/plain; application/json", "application/x-www-form-urlencoded"])
      assert.equal(await call("echo", "", { "content-type": type }), "415 SerializationException");
    assert.equal(await call("echo", "", {}, "GET"), "405 UnknownOperationException");
  });

  it("reads nothing but a name, one object and a token", async () => {
    for (const body of ["[]", " ", "{", '{} TOKEN "t"', "{}\nPING", '{"value":"a\nb"}', `${'{"a":'.repeat(999)}1${"}".repeat(999)}`])
      assert.equal(await call("echo", body), "400 SerializationException", body);
    assert.equal(await call("EVAL", '"return 1"'), "400 SerializationException");
    for (const name of ["", "echo/", "echo{}", "echo%20", "EVAL"]) assert.equal(await call(name), "404 ResourceNotFoundException", name);
    for (const key of ["", "k".repeat(37)]) assert.equal(await call("echo", {}, { "idempotency-key": key }), "400 ValidationException");
    assert.equal(await call("echo", { value: "x".repeat(65536) }), "413 LimitExceededException");
  });

  it("serves only the pages that may use the port", async () => {
    assert.equal(await call("add", { p: "page" }, { origin: "https://foreign.example" }), "403 AccessDeniedException");
    const { json, headers } = await postJson(server, "/call/add", { p: "page" }, { headers: { origin: "http://localhost:3000" } });
    assert.deepEqual([json, headers["access-control-allow-origin"]], [1, "*"]);
  });
});
