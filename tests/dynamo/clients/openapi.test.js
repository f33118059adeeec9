// SPDX-License-Identifier: MIT
// `perilune openapi`, and the TypeScript types that openapi-typescript makes of its document.
import assert from "node:assert/strict";
import { spawnSync } from "node:child_process";
import { join } from "node:path";
import { describe, it } from "node:test";
import openapiTS, { astToString } from "openapi-typescript";
import ts from "typescript";
import { folderWith } from "../lib/local.js";
import { postJson } from "../lib/procedures.js";
import { BINARY, startNode } from "../lib/server.js";

const scripts = folderWith({ "rooms.lua": `return { procedures = {
  plain = function() end,
  hold = {
    args = { kind = { type = "S", one_of = { "hold", "firm" } }, weeks = { type = "N?", integer = true, min = 1, max = 52 }, tags = "SS?", photo = "B?",
      guests = { type = "L?", of = { type = "M", fields = { Name = "S" } } }, votes = { type = "M?", of = "BOOL" } },
    result = { type = "L", of = { type = "M", fields = { Id = "S" } } },
    run = function() return {} end },
} }` });
const openapi = (...flags) => spawnSync(BINARY, ["openapi", ...flags], { encoding: "utf8" });

const kind = "firm";
const RIGHT = [{ kind }, { kind, weeks: null }, { kind, weeks: 2, tags: { $set: ["a"] }, photo: { $binary: "AA==" }, guests: [{ Name: "a" }], votes: { a: true } }];
const WRONG = [{}, { kind: "soft" }, { kind: null }, { kind, weeks: "2" }, { kind, tags: ["a"] }, { kind, photo: "" }, { kind, guests: [{}] }, { kind, votes: { a: 1 } }];

describe("perilune openapi", () => {
  it("makes a wrong argument a compile error", async () => {
    const hold = (args) => `call("/call/hold", ${JSON.stringify(args)});`;
    const wrong = [...WRONG.map(hold), hold({ kind, week: 1 }), 'call("/call/none", {});', 'call("/call/hold", { kind: "firm" })[0].Name;'];
    const lines = [
      'import type { paths } from "./api";',
      'type Json<T> = T extends { content: { "application/json": infer B } } ? B : never;',
      'declare function call<P extends keyof paths>(path: P, args: Json<paths[P]["post"]["requestBody"]>): Json<paths[P]["post"]["responses"][200]>;',
      'call("/call/plain", { any: 1 });', 'call("/read/hold", { kind: "firm" }).result?.[0].Id.trim();', ...RIGHT.map(hold), ...wrong,
    ];
    const folder = folderWith({ "api.ts": astToString(await openapiTS(openapi("--scripts", scripts).stdout)), "main.ts": lines.join("\n") });
    const errors = ts.getPreEmitDiagnostics(ts.createProgram([join(folder, "main.ts")], { strict: true, lib: ["lib.es5.d.ts"], types: [], skipLibCheck: true }));
    assert.deepEqual(errors.map(({ file, start }) => file.text.split("\n")[file.getLineAndCharacterOfPosition(start).line]), wrong);
  });

  it("agrees with the server about those arguments", async (t) => {
    const server = await startNode("--scripts", scripts);
    t.after(() => server.stop());
    for (const args of RIGHT) assert.deepEqual((await postJson(server, "/call/hold", args)).json, []);
    for (const args of WRONG) assert.equal((await postJson(server, "/call/hold", args)).json.code, "ValidationException");
  });

  it("sorts the paths, and reports what it cannot load", () => {
    const pathsOf = (...flags) => Object.keys(JSON.parse(openapi("--scripts", ...flags).stdout).paths);
    assert.deepEqual(pathsOf(scripts), ["/call/hold", "/read/hold", "/call/plain", "/read/plain"]);
    assert.deepEqual(pathsOf(folderWith({})), []);
    const needy = folderWith({ "m.lua": 'assert(perilune.setting "url") print "loaded" return { procedures = {} }', settings: "url = x\n" });
    assert.deepEqual(pathsOf(needy, "--script-settings", join(needy, "settings")), []);
    assert.match(openapi("--scripts", needy).stderr, /m\.lua:1/);
    assert.deepEqual([openapi("--scripts", needy), openapi("--scripts", join(needy, "none")), openapi()].map(({ status }) => status), [78, 78, 2]);
  });
});
