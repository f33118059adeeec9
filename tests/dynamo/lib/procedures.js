// SPDX-License-Identifier: MIT
// POST /call/NAME, and the tests of it that hold at every kind of node.
import assert from "node:assert/strict";
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { after, before, it } from "node:test";
import { send } from "./console.js";
import { makeFolder, signIn, until } from "./keys.js";

export const COUNTERS = `return { table = "Counters", partition_key = "p:S", procedures = {
  echo = function(_, args) return args.value end,
  nothing = function() end,
  add = function(db, args)
    local counter = db:get("Counters", { p = args.p }) or { p = args.p, n = 0 }
    counter.n = counter.n + 1
    db:put("Counters", counter)
    return counter.n
  end,
  refuse = function() return nil, 'sold "out"' end,
  crash = function() error("broken") end,
} }`;

/** A POST of JSON, or of a string as it is. The options are those of `send`. */
export async function postJson(server, path, input = "", options = {}) {
  const response = await send(server, path, typeof input === "string" ? input : JSON.stringify(input),
    { ...options, headers: { origin: null, "content-type": "application/json", ...options.headers } });
  return { ...response, json: JSON.parse(response.body) };
}

/** Such as "404 ResourceNotFoundException". */
export const outcome = ({ status, json }) => `${status} ${json?.code ?? json?.__type?.split("#")[1] ?? "OK"}`;

/** A folder of `makeFolder`, with the module above. */
export function makeCountersFolder() {
  const folder = makeFolder({ caller: "call=echo", writer: "read=* write=*" });
  writeFileSync(join(folder.path, "tables", "counters.lua"), COUNTERS);
  return folder;
}

/** @param {(flags: string[]) => Promise<any>} start */
export function itCallsProcedures(start) {
  let folder, server;
  const call = (name, input, options) => postJson(server, `/call/${name}`, input, { id: "root", ...options });
  before(async () => {
    folder = makeCountersFolder();
    server = await start(folder.flags);
    await until(async () => (await call("add", { p: "first" })).status === 200);
  });
  after(async () => {
    await server?.stop();
    folder.remove();
  });

  it("answers with the result as it is", async () => {
    for (const value of [1.5, "é\n\"", [false], null, { result: 1 }, { $set: ["a"] }, "x".repeat(100_000)]) {
      const { status, headers, json } = await call("echo", JSON.stringify({ value }, null, "\r\t"));
      assert.deepEqual([status, headers["content-type"], json], [200, "application/json", value]);
    }
    assert.equal((await call("echo", '{"value":12345678901234567890.123}')).body, "12345678901234567890.123");
    assert.equal((await call("nothing")).body, "null");
  });

  it("reads an object as a map if its name has a dollar sign, but it is no marker", async () => {
    const id = { $oid: "5f1d" }, map = ($map) => ({ $map });
    for (const [value, result] of [
      [[id, { a: id }, "$"], [map(id), { a: map(id) }, "$"]],
      [{ $date: { $numberLong: "1" } }, map({ $date: map({ $numberLong: "1" }) })],
      [{ $set: { a: { $set: [1] } } }, map({ $set: { a: { $set: [1] } } })],
      [{ $binary: { base64: "" } }, map({ $binary: { base64: "" } })],
      [map({ $ref: id }), map({ $ref: map(id) })],
      [{ $map: id, b: {} }, { $map: map(id), b: {} }],
    ]) assert.deepEqual((await call("echo", JSON.stringify({ value }, null, 1))).json, result);
    assert.deepEqual((await call("echo", '{"value":{"\\u0024oid":"5f1d"}}')).json, map(id));
    assert.equal((await call("echo", { value: { $set: [] } })).status, 400);
  });

  it("gives each error its status, code and message", async () => {
    const [refused, crashed] = [await call("refuse"), await call("crash")];
    assert.deepEqual([refused.status, refused.json], [422, { code: "WriteRejectedException", message: 'sold "out"' }]);
    assert.equal(outcome(crashed), "500 ScriptErrorException");
    assert.match(crashed.json.message, /counters.lua:11: broken/);
    assert.equal(outcome(await call("absent")), "404 ResourceNotFoundException");
  });

  it("writes once for each Idempotency-Key, and the next read sees that", async (t) => {
    const client = await signIn(server, "writer");
    t.after(() => client.close());
    const add = (key, p = "a") => call("add", { p }, { headers: { "idempotency-key": key } });
    for (const [key, n] of [["one", 1], ["one", 1], ['"one"', 1], ['t"w\\o', 2], [null, 3]]) {
      assert.equal((await add(key)).json, n);
      assert.equal(await client.ask('GET Counters {"p":"a"}'), `OK {"n":${n},"p":"a"}`);
    }
    assert.equal(outcome(await add("one", "b")), "422 IdempotentParameterMismatchException");
  });

  it("commits a call only before its deadline, and knows its token afterwards", async () => {
    for (const prefer of ["wait=0", "wait=100"]) {
      const add = (deadline) => call("add", { p: prefer }, { headers: { "idempotency-key": prefer, "perilune-deadline": `${deadline}`, prefer } });
      const missed = await add(1), now = missed.json.time_ms;
      assert.equal(outcome(missed), "412 DeadlineExceededException");
      for (const deadline of [now - 1, now + 3_600_000]) assert.equal((await add(deadline)).status, 412);
      for (const deadline of [now + 600_000, now + 500_000, 1]) assert.equal((await add(deadline)).json, 1);
      for (const deadline of [0, -1, "soon", "1 WAIT 5", 1e20]) assert.equal(outcome(await add(deadline)), "400 ValidationException");
    }
    assert.equal(outcome(await call("add", { p: "a" }, { headers: { "perilune-deadline": "1" } })), "400 ValidationException");
  });

  it("counts no failure for a request that only asks for the time", async (t) => {
    const client = await signIn(server, "root");
    t.after(() => client.close());
    const countRejected = async () => JSON.parse((await client.ask("METRICS")).slice(3)).requests.reduce((sum, { outcomes }) => sum + outcomes.rejected, 0);
    const before = await countRejected(), put = '[{"put":"Counters","item":{"p":"never"}}]';
    for (const [deadline, count] of [[1, 0], [2, 5]]) {
      for (const line of ['CALL nothing TOKEN "t"', 'CALL nothing TOKEN "t" WAIT 9000', 'EVAL "return" TOKEN "t"', `TRANSACT TOKEN "t" ${put}`])
        assert.match(await client.ask(`${line} DEADLINE ${deadline}`), /^ERR DeadlineExceededException/);
      assert.equal((await call("nothing", {}, { headers: { "idempotency-key": "t", "perilune-deadline": `${deadline}` } })).status, 412);
      assert.equal(await countRejected() - before, count);
    }
  });

  it("takes a deadline as the last clause of a line with a token", async (t) => {
    const client = await signIn(server, "root");
    t.after(() => client.close());
    const put = '[{"put":"Counters","item":{"p":"late"}},{"put":"Counters","item":{"p":"later"}}]';
    for (const line of ['CALL nothing TOKEN "call"', 'CALL nothing TOKEN "wait" WAIT 9000', 'EVAL "return" TOKEN "eval"', `TRANSACT TOKEN "put" ${put}`]) {
      const [, now] = /^#t ERR DeadlineExceededException .* (\d+)$/.exec(await client.ask(`#t ${line} DEADLINE 1 `));
      assert.equal(await client.ask('GET Counters {"p":"late"} CONSISTENT'), "OK");
      for (const deadline of [Number(now) + 600_000, 1]) assert.match(await client.ask(`${line} DEADLINE ${deadline}`), /^OK/);
    }
    for (const end of ["", "0", "x", "5 WAIT 5", "5 DEADLINE 5"])
      assert.match(await client.ask(`CALL nothing TOKEN "t" DEADLINE ${end}`), /^ERR SerializationException DEADLINE must be the last clause/);
    assert.equal(await client.ask(`TRANSACT ${put} DEADLINE 5`), "ERR ValidationException a deadline needs a token");
  });

  it("needs a key that may call the procedure", async () => {
    assert.equal(outcome(await call("echo", {}, { id: "caller" })), "200 OK");
    for (const id of ["caller", "writer"]) assert.equal(outcome(await call("nothing", {}, { id })), "403 AccessDeniedException");
    assert.equal(outcome(await call("echo", {}, { secret: "wrong" })), "401 InvalidSignatureException");
    assert.equal(outcome(await call("echo", {}, { id: undefined })), "401 MissingAuthenticationTokenException");
  });
  return () => server;
}
