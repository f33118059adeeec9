// SPDX-License-Identifier: MIT
// ./dev bench --publish changes only the results on its page, publishes nothing incomplete, and resumes.
import assert from "node:assert/strict";
import { spawnSync } from "node:child_process";
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { describe, it } from "node:test";
import { asResults, blocksOf, fill } from "../../../bench/publish/page.mjs";
import { listSteps, runSteps } from "../../../bench/publish/steps.mjs";

const PAGE = "docs/internals/benchmarks.md";
const TABLE = "| a |\n|---|\n| 1 |";

describe("the page of results", () => {
  it("has a block for each step", () => {
    assert.deepEqual(blocksOf(readFileSync(PAGE, "utf8")), ["machine", ...listSteps("data", false).map(({ name }) => name)]);
  });

  it("keeps its text when the results are replaced", () => {
    const page = (first, second) => `Before.\n<!-- results: a -->\n\n${first}\n\n<!-- end -->\nBetween.\n<!-- results: b -->\n\n${second}\n\n<!-- end -->\nAfter.\n`;
    assert.equal(fill(page("old", "older"), new Map([["a", "$& new"], ["b", TABLE]])), page("$& new", TABLE));
    assert.throws(() => fill(page("old", "older"), new Map([["a", "new"]])), /no results for the block b/);
  });

  it("shows no goals, headings or empty columns", () => {
    const output = "\n## name\n\n9 pairs\n| row | none | ratio | target |\n| --- | --- | --- | --- |\n| a |  | 1.2 | reached: 1 |\n| b |  |  |  |\nA note.\n";
    assert.equal(asResults(output), "9 pairs\n\n| row | ratio |\n|---|---|\n| a | 1.2 |\n| b |  |\n\nA note.");
  });

  it("takes no output that lacks results", () => {
    assert.throws(() => asResults("| a |\n|---|\n"), /no table/);
    assert.throws(() => asResults(`${TABLE}\n\nskipped quotas: no control group\n`), /left out a part/);
    assert.throws(() => asResults(`${TABLE}\n| Valkey is not installed |\n`), /left out a part/);
  });

  it("never gets the figures of --quick", () => {
    for (const words of [[], ["--output", `./${PAGE}`]]) {
      const { status, stderr } = spawnSync(process.execPath, ["bench/publish/publish.mjs", "--quick", ...words], { encoding: "utf8" });
      assert.equal(status, 1);
      assert.match(stderr, /needs --output/);
    }
  });
});

describe("the steps", () => {
  it("go on after a failure, and a second run repeats only what has failed", async (t) => {
    const folder = mkdtempSync(`${tmpdir()}/perilune-publish-`);
    t.after(() => rmSync(folder, { recursive: true }));
    const step = (name, last) => ({ name, minutes: 1, command: ["sh", "-c", `echo ${name} >>"$0/ran"; echo "$1"; ${last}`, folder, TABLE] });
    const steps = [step("first", 'test -e "$0/fixed"'), step("second", "true")];

    assert.deepEqual(await runSteps(steps, folder), { results: new Map([["second", TABLE]]), failures: ["first: it has ended with status 1"] });
    writeFileSync(`${folder}/fixed`, "");
    assert.deepEqual(await runSteps(steps, folder), { results: new Map([["first", TABLE], ["second", TABLE]]), failures: [] });
    assert.equal(readFileSync(`${folder}/ran`, "utf8"), "first\nsecond\nfirst\n");
  });
});
