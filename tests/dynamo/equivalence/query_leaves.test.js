// SPDX-License-Identifier: MIT
// A query reads recent writes row by row, and the store by the leaf. A restart moves them there, and must change no reply.
import assert from "node:assert/strict";
import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { after, describe, it } from "node:test";
import { openLine } from "../lib/line.js";
import { BINARY, run } from "../lib/server.js";
import { chanceOf } from "./chance.js";

const SEED = Number(process.env.PL_SEED ?? 1);
const QUERIES = process.env.PL_QUICK ? 120 : 1500;
const ROWS = 300;
const DEFINITION = { partition_key: "p:S", sort_key: "s:S", indexes: { ByN: { sort_key: "n:N", project: "keys_only" } } };
// The last partition key is replaced by its digest, and the rows of "large" fill more than a page.
const PARTITIONS = ["a", "ab", "large", "p".repeat(200)];

// Every 50th row has a store key that is shortened.
const sortKey = (i) => String(i).padStart(3, "0").padEnd(i % 50 === 7 ? 600 : 0, "s");
const keyOf = (p, i) => ({ p, s: sortKey(i) });

function putOf(c, p, i) {
  const len = p === "large" && c.percent(40) ? 10_000 : c.below(300);
  return `PUT Rows ${JSON.stringify({ ...keyOf(p, i), n: c.below(ROWS), v: "v".repeat(len) })}`;
}

function queryOf(c) {
  const p = c.percent(5) ? "large" : c.oneOf(PARTITIONS.filter((name) => name !== "large")), isIndex = c.percent(20);
  const [name, valueOf] = isIndex ? ["n", String] : ["s", (i) => `"${sortKey(i)}"`];
  const [low, high] = [c.below(ROWS), c.below(ROWS)].sort((a, b) => a - b);
  const range = c.oneOf(["", "", ` AND ${name} BETWEEN ${valueOf(low)} AND ${valueOf(high)}`,
    ` AND ${name} ${c.oneOf(["<", "<=", ">", ">=", "="])} ${valueOf(high)}`]);
  return [`QUERY Rows${isIndex ? "/ByN" : ""} WHERE p = "${p}"${range}`, c.percent(20) && `FILTER ${isIndex ? "s > \"1\"" : "n > 100"}`,
    c.oneOf([false, false, "COUNT", "SELECT s, v"]), c.percent(60) && `LIMIT ${c.oneOf([5, 14, 33, 34, 100])}`, "CAPACITY INDEXES"].filter(Boolean).join(" ");
}

describe("a query", () => {
  const folder = mkdtempSync(join(tmpdir(), "perilune-leaves-"));
  let server, line;

  async function stop() {
    line?.close();
    await server?.stop();
  }

  async function restart() {
    await stop();
    server = await run(BINARY, ["serve", "--data", folder, "--sync", "never", "--listen", "127.0.0.1:0", "--http", "127.0.0.1:0"]);
    line = await openLine(server.line);
  }

  async function write(requests) {
    line.send(requests.join("\n"));
    for (const request of requests) assert.match(await line.next(), /^OK/, request);
  }

  /** The first three pages. */
  async function pagesOf(query) {
    const lines = [];
    for (let page = 0, start = ""; page < 3; page++) {
      lines.push(...await line.askAll(query + start));
      assert.match(lines.at(-1), /^END /, query);
      const { next } = JSON.parse(lines.at(-1).slice(4));
      if (!next) break;
      start = ` AFTER ${JSON.stringify(next)}`;
    }
    return lines.join("\n");
  }

  async function compareAcrossRestart(c) {
    const queries = [`QUERY Rows WHERE p = "large"`, ...Array.from({ length: QUERIES }, () => queryOf(c))], replies = [];
    for (const query of queries) replies.push(await pagesOf(query));
    await restart();
    for (const [i, query] of queries.entries()) assert.ok(await pagesOf(query) === replies[i], `seed ${SEED}: ${query}`);
  }

  after(() => stop().finally(() => rmSync(folder, { recursive: true })));

  it("gives the same pages from memory, from the store, and from both", async () => {
    const c = chanceOf(SEED), change = (p, i) => (c.percent(50) ? putOf(c, p, i) : `DEL Rows ${JSON.stringify(keyOf(p, i))}`);
    await restart();
    await write([`CREATE Rows ${JSON.stringify(DEFINITION)}`]);
    await write(PARTITIONS.flatMap((p) => Array.from({ length: ROWS }, (_, i) => putOf(c, p, i))));
    await compareAcrossRestart(c);
    await write(Array.from({ length: 60 }, () => change(c.oneOf(PARTITIONS), c.below(ROWS))));
    await compareAcrossRestart(c);
  });
});
