// SPDX-License-Identifier: MIT
// The built packages of clients/, outside the checkout, and the project of `perilune new --web`.
import assert from "node:assert/strict";
import { cpSync, readFileSync, writeFileSync } from "node:fs";
import { describe, it } from "node:test";
import openapiTS, { astToString } from "openapi-typescript";
import ts from "typescript";
import { folderWith } from "../lib/local.js";
import { buildPackage, execute, newWebProject, PYTHON } from "../lib/packages.js";
import { startNode } from "../lib/server.js";

const cwd = await newWebProject(), version = (await execute(["perilune", "version"])).split(/\s/)[1];

async function runExamples(t, language, command, project = cwd) {
  const server = await startNode("--scripts", `${cwd}/tables`);
  t.after(() => server.stop());
  for (const block of readFileSync(`clients/${language}/README.md`, "utf8").match(/(?<=```\w+\n)[^]*?(?=```)/g)) {
    const printed = await execute([...command, block.replace("http://127.0.0.1:8000", server.endpoint)], { cwd: project });
    assert.equal(printed.replace(/^\(.*(ExperimentalWarning|trace-warnings).*\n/gm, ""), block.match(/(?<=(#|\/\/)> ).*\n/g).join(""));
  }
}

async function installAndRun(t, source) {
  const environment = folderWith({}), python = `${environment}/bin/python`;
  await execute([PYTHON, "-m", "venv", "--system-site-packages", "--without-pip", environment]);
  assert.ok((await execute([python, "-m", "pip", "install", "--no-index", "--no-build-isolation", source])).includes(`client-${version}\n`));
  await execute([python, "-c", "import perilune; open(perilune.__path__[0] + '/py.typed')"], { cwd });
  await runExamples(t, "python", [python, "-c"]);
}

async function gitUrl() {
  const repository = folderWith({});
  for (const path of ["clients", "package.json"]) cpSync(path, `${repository}/${path}`, { recursive: true });
  await execute(["sh", "-c", "git init && git add . && git -c user.name=test -c user.email=test@example.org commit -m clients"], { cwd: repository });
  return `git+file://${repository}`;
}

async function runInJavaScript(t, project) {
  assert.equal(JSON.parse(readFileSync(`${project}/node_modules/perilune-client/package.json`)).version, version);
  await runExamples(t, "javascript", ["node", "--input-type=module", "-e"], project);
}

describe("the installed packages", () => {
  it("run the README's example in JavaScript", (t) => runInJavaScript(t, cwd));

  it("run it from a git URL", async (t) => {
    const project = folderWith({ "package.json": "{}" });
    await execute(["npm", "install", "--offline", "--no-audit", await gitUrl()], { cwd: project });
    await runInJavaScript(t, project);
  });

  it("run the README's examples in Python, from the wheel", async (t) => installAndRun(t, await buildPackage("python")));

  it("run them from a git URL", async (t) => installAndRun(t, `${await gitUrl()}#subdirectory=clients/python`));

  it("make a wrong name, argument or use of a result a compile error", async () => {
    const scripts = folderWith({ "rooms.lua": `return { procedures = { plain = function() end, hold = {
      args = { kind = { type = "S", one_of = { "hold", "firm" } }, weeks = "N?", tags = "SS?", photo = "B?" },
      result = { type = "L", of = { type = "M", fields = { Id = "S", Seats = "NS" } } }, run = function() return {} end } } }` });
    const wrong = ['db.call("none");', 'db.call("hold");', 'db.call("hold", { kind: "soft" });', 'db.read("hold", { kind, week: 1 });',
      'db.subscribe("hold", { kind, tags: ["a"] });', 'db.read("hold", { kind }, { token: "a" });', '(await db.call("hold", { kind }))[0].Name;',
      'for await (const rows of db.subscribe("hold", { kind })) rows.code;'];
    const lines = ['import { connect } from "perilune-client";', 'import type { paths } from "./api.js";',
      'const db = connect<paths>({ endpoints: "", fetch }), kind = "firm";', 'db.call("plain"); db.call("plain", { any: new Set([1]) });',
      '(await db.call("hold", { kind, weeks: 2n, tags: new Set(["a"]), photo: new Uint8Array() }))[0].Seats.has(1);',
      'for await (const rows of db.subscribe("hold", { kind }, { onRefusal: (refusal) => refusal.code })) rows.map((row) => row.Id.trim());',
      '(await connect({ endpoints: "" }).call("any", { a: 1 })).any;', ...wrong];
    writeFileSync(`${cwd}/api.d.ts`, astToString(await openapiTS(await execute(["perilune", "openapi", "--scripts", scripts]))));
    writeFileSync(`${cwd}/typed.ts`, lines.join("\n"));
    const program = ts.createProgram([`${cwd}/typed.ts`], { strict: true, module: ts.ModuleKind.NodeNext, types: [], skipDefaultLibCheck: true });
    assert.deepEqual(ts.getPreEmitDiagnostics(program).map(({ file, start }) => file.text.split("\n")[file.getLineAndCharacterOfPosition(start).line]), wrong);
  });

  it("pass the tests of a new web project, which fail when its module is wrong", async () => {
    assert.match(await execute(["npm", "test"], { cwd }), /pass [1-9]\n.* fail 0/);
    await execute(["sed", "-i", "s/Text = args.text/Text = args.name/", "tables/rooms.lua"], { cwd });
    await assert.rejects(execute(["npm", "test"], { cwd }), /fail 1/);
  });
});
