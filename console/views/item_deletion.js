// SPDX-License-Identifier: MIT
// The dialogs that delete the selected items, or all results of a search. Each resolves to whether it may have deleted any.
import { ApiError, line } from "../lib/api.js";
import { allPages, patiently } from "../lib/bulk.js";
import { canBeConsistent, keysOf } from "../lib/catalog.js";
import { fill, h, toast } from "../lib/dom.js";
import { plural } from "../lib/format.js";
import { confirmByName, formDialog } from "../lib/forms.js";
import { asCount, asLine } from "../lib/requests.js";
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
 * @param {(status: HTMLElement, submit: import("../lib/forms.js").Submit) => Promise<boolean>} ask opens the dialog. Closing it stops the work
 */
async function deleteInDialog(table, { condition, mayRepeat }, pages, ask) {
  const names = keysOf(table).all.map(({ name }) => name), status = h("span", { class: "hint progress", role: "status" });
  let deleted = 0, kept = 0, hasBegun = false;
  const onThrottle = () => fill(status, `Deleted ${plural(deleted, "item")}. Waiting for the table's throughput…`);
  const report = (/** @type {number} */ more) => fill(status, `Deleted at least ${plural((deleted += more), "item")} so far.`);

  /** @param {Item[]} keys @param {AbortSignal} signal */
  async function deleteBatch(keys, signal) {
    const { result } = await patiently(`BATCH WRITE ${toJson({ [table.table]: { delete: keys } })}`, signal, onThrottle);
    const left = result?.unprocessed?.[table.table].delete ?? [];
    report(keys.length - left.length);
    if (left.length === keys.length) throw new Error("The server has deleted none of the next items. Try again.");
    if (left.length > 0) await deleteBatch(left, signal);
  }

  /** A batch cannot have conditions. @param {Item[]} keys @param {AbortSignal} signal */
  async function deleteMatching(keys, signal) {
    const terms = [{ name: names[0], test: "exists", values: [] }, ...condition];
    const outcomes = await Promise.allSettled(keys.map((subject) => patiently(asLine({ verb: "DEL", table: table.table, subject, condition: terms }), signal, onThrottle)));
    const errors = outcomes.flatMap((outcome) => (outcome.status === "rejected" ? [outcome.reason] : []));
    const failure = errors.find((error) => !(error instanceof ApiError && error.code === "ConditionalCheckFailedException"));
    report(keys.length - errors.length);
    if (failure) throw failure;
    kept += errors.length;
  }

  const isDone = await ask(status, async (closed) => {
    const seen = new Set(), remove = condition.length > 0 ? deleteMatching : deleteBatch;
    [deleted, kept, hasBegun] = [0, 0, true];
    for await (const items of pages(closed, onThrottle)) {
      const keys = newKeys(items, names, mayRepeat ? seen : new Set());
      for (let i = 0; i < keys.length; i += BATCH_ITEMS) await remove(keys.slice(i, i + BATCH_ITEMS), closed);
    }
    toast(`Deleted ${plural(deleted, "item")}${kept > 0 ? `. Skipped ${plural(kept, "item")} whose own attributes do not match the search.` : ""}`);
  });
  if (hasBegun && !isDone) toast(`Stopped after deleting ${plural(deleted, "item")}`);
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

/**
 * Says how many results a search has. Hits cannot be counted, and a count could use up a provisioned table's throughput.
 * There it says only what is known.
 * @param {Description} table
 * @param {Request} search
 * @param {number} shown the number of results on the screen
 * @param {AbortSignal} signal
 */
function showCount(table, search, shown, signal) {
  const amount = (/** @type {number} */ n) => (isComputed(table, search) ? plural(n, "index entry", "index entries") : plural(n, "item"));
  const element = h("strong", { role: "status" }, `That is at least ${amount(shown)}.`);
  // If the count fails, the sentence above is still true.
  if (!table.throughput && search.verb !== "SEARCH") line(asCount(search), { signal }).then(({ result }) => fill(element, `That is ${amount(result.count)} now.`), () => {});
  return element;
}

/** @param {Description} table @param {Request} request @param {number} shown the number of results on the screen */
export function deleteAll(table, request, shown) {
  const isWhole = request.verb === "SCAN" && !request.index && !request.filter?.length;
  const search = { ...request, limit: undefined, after: undefined }, consistent = canBeConsistent(table, request.index);
  const options = { condition: conditionOf(table, request), mayRepeat: request.verb === "SEARCH" || isComputed(table, request) }, counting = new AbortController();
  return deleteInDialog(table, options, (signal, onThrottle) => allPages(table, { ...search, consistent }, signal, onThrottle), (status, submit) => confirmByName({
    title: isWhole ? `Empty ${table.table}` : "Delete all results", name: table.table, action: "Delete", submit,
    warning: [
      isWhole ? "This deletes every item of the table." : ["This deletes the results on all pages of ", h("code", {}, asLine(search)), "."],
      " ", showCount(table, { ...search, consistent }, shown, counting.signal),
      Boolean(request.index && request.filter?.length) && " An item is deleted only if its own attributes meet the filter.",
      " Cancel stops the work, but brings nothing back.", status,
    ],
  })).finally(() => counting.abort());
}
