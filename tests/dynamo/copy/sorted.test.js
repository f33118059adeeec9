// SPDX-License-Identifier: MIT
// `perilune copy` sorts the items of a large table that does not come from Perilune.
import assert from "node:assert/strict";
import { join } from "node:path";
import { after, test } from "node:test";
import { startNode } from "../lib/server.js";
import { create, folder, items, killCommands, scan, start } from "./command.js";
import { failure, startProxy } from "./proxy.js";

const [source, target] = await Promise.all([startNode(), startNode()]);
after(() => (killCommands(), Promise.all([source.stop(), target.stop()])));

const COUNT = 1200;

test("a failure among sorted items loses none, and the same command resumes", async (t) => {
  await create(source, "Large", items(COUNT, { text: { S: "x".repeat(100_000) } }));
  let scanned = 0, isRefusing = true;
  const from = await startProxy(t, source, {
    async Scan(input, forward) {
      const page = await forward();
      scanned += page.Count;
      await new Promise((resolve) => setTimeout(resolve, 50)); // so that a step ends between 64 MB and the last page
      return page;
    },
  });
  let written = 0, backlog = 0;
  const to = await startProxy(t, target, {
    DescribeTable: (input, forward, request, response) => (response.setHeader("Server", "Perilune"), forward()),
    BatchWriteItem(input, forward) {
      backlog = Math.max(backlog, scanned - written);
      if (isRefusing && written > COUNT - 100) return failure("AccessDeniedException");
      written += input.RequestItems.Large.length;
      return forward();
    },
  });
  const words = `--segments 1 --progress ${join(folder, "sorted.json")} Large`;
  await start(from, to, words).exits(1, /The same command resumes it/);
  assert.ok(backlog > 150, `only ${backlog} items were read before they were written`);
  isRefusing = false;
  await start(from, to, words).exits(0, new RegExp(`scanned=${COUNT} `));
  assert.deepEqual(await scan(target, "Large"), await scan(source, "Large"));
});
