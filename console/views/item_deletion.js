// SPDX-License-Identifier: MIT
// The dialogs that delete the selected items, or all results of a search. Each resolves to whether it may have deleted any.
import { allPages, patiently } from "../lib/bulk.js";
import { keysOf } from "../lib/catalog.js";
import { fill, h, toast } from "../lib/dom.js";
import { plural } from "../lib/format.js";
import { confirmByName, formDialog } from "../lib/forms.js";
import { asLine } from "../lib/requests.js";
import { pick, toJson } from "../lib/values.js";

/** @typedef {import("../lib/catalog.js").Description} Description */
/** @typedef {import("../lib/values.js").Item} Item */

const BATCH_ITEMS = 25;

/**
 * @param {Description} table
 * @param {(signal: AbortSignal, onThrottle: () => void) => AsyncIterable<Item[]> | Item[][]} pages
 * @param {(status: HTMLElement, submit: () => Promise<void>) => Promise<boolean>} ask opens the dialog. Closing it stops the work
 */
async function deleteInDialog(table, pages, ask) {
  const names = keysOf(table).all.map(({ name }) => name), status = h("span", { class: "hint progress", role: "status" }), cancel = new AbortController();
  let deleted = 0, hasBegun = false;
  const onThrottle = () => fill(status, `Deleted ${plural(deleted, "item")}. Waiting for the table's throughput…`);
  const send = (/** @type {string} */ text) => patiently(text, cancel.signal, onThrottle);
  const report = (/** @type {number} */ more) => fill(status, `Deleted at least ${plural((deleted += more), "item")} so far.`);

  /** @param {Item[]} keys */
  async function deleteBatch(keys) {
    const { result } = await send(`BATCH WRITE ${toJson({ [table.table]: { delete: keys } })}`);
    const left = result?.unprocessed?.[table.table].delete ?? [];
    report(keys.length - left.length);
    if (left.length === keys.length) throw new Error("The server has deleted none of the next items. Try again.");
    if (left.length > 0) await deleteBatch(left);
  }

  await ask(status, async () => {
    [deleted, hasBegun] = [0, true];
    for await (const items of pages(cancel.signal, onThrottle))
      for (let i = 0; i < items.length; i += BATCH_ITEMS) await deleteBatch(items.slice(i, i + BATCH_ITEMS).map((item) => pick(item, names)));
    toast(`Deleted ${plural(deleted, "item")}`);
  });
  cancel.abort();
  return hasBegun;
}

/** @param {Description} table @param {Item[]} items */
export const deleteSelected = (table, items) => deleteInDialog(table, () => [items], (status, submit) => formDialog({
  title: `Delete ${plural(items.length, "item")}?`, action: "Delete", kind: "danger", submit,
  content: h("p", {}, `The selected items are deleted from ${table.table}, even if somebody has changed them meanwhile.`, status),
}));

/** @param {Description} table @param {import("../lib/requests.js").Request} request */
export function deleteAll(table, request) {
  const isWhole = request.verb === "SCAN" && !request.index && !request.filter?.length;
  const search = { ...request, limit: undefined, after: undefined }, consistent = !(request.index && table.indexes[request.index].partition_key);
  return deleteInDialog(table, (signal, onThrottle) => allPages(table, { ...search, consistent }, signal, onThrottle), (status, submit) => confirmByName({
    title: isWhole ? `Empty ${table.table}` : "Delete all results", name: table.table, action: "Delete", submit,
    warning: [
      isWhole ? "This deletes every item of the table." : ["This deletes the results on all pages of ", h("code", {}, asLine(search)), "."],
      " Cancel stops the work, but brings nothing back.", status,
    ],
  }));
}
