// SPDX-License-Identifier: MIT
// Deleting the results of an index, whose entries are not the items.
import assert from "node:assert/strict";
import { it } from "node:test";
import { folderWith } from "../dynamo/lib/local.js";
import { startNode } from "../dynamo/lib/server.js";
import { press, resultOf, run, sharedPage, suite, visit } from "./browser.js";

// Every entry of the index meets the filter, although not every item does.
const MODULE = `return { table = "Tickets", partition_key = "No:N", indexes = {
  ByWord = { partition_key = "Word:S", project = function()
    return { { Word = "a", Status = "any" }, { Word = "b", Status = "any" } }
  end },
} }`;
const NOT_OPEN = `filter=${encodeURIComponent('[{"name":"Status","test":"<>","values":["open"]}]')}`;

suite("deleting through an index", () => {
  const at = sharedPage(() => startNode("--scripts", folderWith({ "tickets.lua": MODULE })));

  // Each case deletes another number of items, so that it waits for its own message.
  for (const [filter, selects, closed] of [[NOT_OPEN, false, 2], [NOT_OPEN, true, 4], ["", false, 5]])
    it(`deletes each of ${selects ? "the selected" : "all"} items of a computed index once${filter && ", if it meets the filter"}`, async () => {
      const { page, server } = at, put = Array.from({ length: 3 + closed }, (_, No) => ({ No, Status: No < 3 ? "open" : "closed" }));
      await run(server, `BATCH WRITE ${JSON.stringify({ Tickets: { put } })}`);
      await visit(page, "#/tables");
      await visit(page, `#/items/Tickets?index=ByWord&${filter}`);
      const rows = put.length * 2;
      await page.getByText(new RegExp(`^${rows} items`)).waitFor();
      if (selects) await page.getByLabel("Select this page").check();
      await press(page, selects ? `Delete ${rows} selected…` : "Delete all…");
      if (!selects) await page.getByLabel("Type Tickets to confirm").fill("Tickets");
      await press(page, "Delete");
      await page.getByText(filter ? `Deleted ${closed} items. Skipped 3 items` : `Deleted ${put.length} items`).waitFor();
      for (const clause of ["", 'FILTER Status = "open"'])
        assert.equal((await resultOf(server, `COUNT Tickets ${clause} CONSISTENT`)).count, filter ? 3 : 0);
    });
});
