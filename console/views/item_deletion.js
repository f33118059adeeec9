// SPDX-License-Identifier: MIT
// The dialogs that delete the selected items, or all results of a search. Each resolves to whether it may have deleted any.
import { ApiError } from "../lib/api.js";
import { allPages, patiently } from "../lib/bulk.js";
import { keysOf } from "../lib/catalog.js";
import { fill, h, toast } from "../lib/dom.js";
import { plural } from "../lib/format.js";
import { confirmByName, formDialog } from "../lib/forms.js";
import { asLine } from "../lib/requests.js";
import { pick, toJson } from "../lib/values.js";

/** @typedef {import("../lib/catalog.js").Description} Description */
/** @typedef {import("../lib/requests.js").Request} Request */
/** @typedef {import("../lib/requests.js").Term} Term */
/** @typedef {import("../lib/values.js").Item} Item */

const BATCH_ITEMS = 25;

/** @param {Description} table @param {Request} request */
const isComputed = (table, { index }) => Boolean(index && table.indexes[index].project?.$function);

/**
 * What a result's item must meet when it is deleted. An index's entry can lack the filter's attributes, or be out of date.
 * The keys of a computed entry need not be in its item.
 * @param {Description} table @param {Request} request @returns {Term[]}
 */
const conditionOf = (table, request) => [...((request.index && !isComputed(table, request) && request.where) || []), ...(request.filter ?? [])];

/** @param {Item[]} items @param {string[]} names @param {Set<string>} seen receives the keys, as JSON */
const newKeys = (items, names, seen) => items.map((item) => pick(item, names)).filter((key) => !seen.has(toJson(key)) && seen.add(toJson(key)));

/**
 * @param {Description} table
 * @param {{ condition: Term[], mayRepeat: boolean }} options with `mayRepeat`, an item can be on several pages
 * @param {(signal: AbortSignal, onThrottle: () => void) => AsyncIterable<Item[]> | Item[][]} pages
 * @param {(status: HTMLElement, submit: () => Promise<void>) => Promise<boolean>} ask opens the dialog. Closing it stops the work
 */
async function deleteInDialog(table, { condition, mayRepeat }, pages, ask) {
  const names = keysOf(table).all.map(({ name }) => name), status = h("span", { class: "hint progress", role: "status" }), cancel = new AbortController();
  let deleted = 0, kept = 0, hasBegun = false;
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

  /** A batch cannot have conditions. @param {Item[]} keys */
  async function deleteMatching(keys) {
    const terms = [{ name: names[0], test: "exists", values: [] }, ...condition];
    const outcomes = await Promise.allSettled(keys.map((subject) => send(asLine({ verb: "DEL", table: table.table, subject, condition: terms }))));
    const errors = outcomes.flatMap((outcome) => (outcome.status === "rejected" ? [outcome.reason] : []));
    const failure = errors.find((error) => !(error instanceof ApiError && error.code === "ConditionalCheckFailedException"));
    report(keys.length - errors.length);
    if (failure) throw failure;
    kept += errors.length;
  }

  await ask(status, async () => {
    const seen = new Set(), remove = condition.length > 0 ? deleteMatching : deleteBatch;
    [deleted, kept, hasBegun] = [0, 0, true];
    for await (const items of pages(cancel.signal, onThrottle)) {
      const keys = newKeys(items, names, mayRepeat ? seen : new Set());
      for (let i = 0; i < keys.length; i += BATCH_ITEMS) await remove(keys.slice(i, i + BATCH_ITEMS));
    }
    toast(`Deleted ${plural(deleted, "item")}${kept > 0 ? `. Skipped ${plural(kept, "item")} whose own attributes do not match the search.` : ""}`);
  });
  cancel.abort();
  return hasBegun;
}

/** @param {Description} table @param {Item[]} rows @param {Request} request that has found them */
export function deleteSelected(table, rows, request) {
  const keys = newKeys(rows, keysOf(table).all.map(({ name }) => name), new Set()), condition = request.filter ?? [];
  const when = condition.length > 0 ? "if their own attributes meet the filter" : "even if somebody has changed them meanwhile";
  return deleteInDialog(table, { condition, mayRepeat: false }, () => [keys], (status, submit) => formDialog({
    title: `Delete ${plural(keys.length, "item")}?`, action: "Delete", kind: "danger", submit,
    content: h("p", {}, `The selected items are deleted from ${table.table}, ${when}.`, status),
  }));
}

/** @param {Description} table @param {Request} request */
export function deleteAll(table, request) {
  const isWhole = request.verb === "SCAN" && !request.index && !request.filter?.length;
  const search = { ...request, limit: undefined, after: undefined }, consistent = !(request.index && table.indexes[request.index].partition_key);
  const options = { condition: conditionOf(table, request), mayRepeat: isComputed(table, request) };
  return deleteInDialog(table, options, (signal, onThrottle) => allPages(table, { ...search, consistent }, signal, onThrottle), (status, submit) => confirmByName({
    title: isWhole ? `Empty ${table.table}` : "Delete all results", name: table.table, action: "Delete", submit,
    warning: [
      isWhole ? "This deletes every item of the table." : ["This deletes the results on all pages of ", h("code", {}, asLine(search)), "."],
      Boolean(request.index && request.filter?.length) && " An item is deleted only if its own attributes meet the filter.",
      " Cancel stops the work, but brings nothing back.", status,
    ],
  }));
}
