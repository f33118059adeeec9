// SPDX-License-Identifier: MIT
// Runs one statement of the workbench, and shows its reply.
import { ApiError, call, line } from "../lib/api.js";
import { describe } from "../lib/catalog.js";
import { fill, h } from "../lib/dom.js";
import { count, duration, plural } from "../lib/format.js";
import { button, confirmByName, segments } from "../lib/forms.js";
import { grid } from "../lib/grid.js";
import { problem } from "../lib/states.js";
import { fromTyped, isObject, mapValues, toJson } from "../lib/values.js";

/**
 * @typedef {object} Reply
 * @property {any[]} rows
 * @property {any} [result] what follows OK or END
 * @property {number} ms
 * @property {number} [units]
 * @property {string} [ifEmpty] what to say if there are no rows, and no more pages
 * @property {() => Promise<Reply>} [next] reads the next page
 */

/** After this time without a match, the user decides whether a search goes on. */
const SEARCH_MS = 10_000;
const ROWS_AT_ONCE = 200;
const COLOURED_CHARACTERS = 50_000;

/** The forms of the console ask for the name before they destroy something, and so does the workbench. @param {string} text */
async function confirmed(text) {
  const [, table, purged, replica] = /^(?:#\S+\s+)?(?:DROP\s+(\S+)|DEADLETTERS\s+\S+\/(\S+)\s+PURGE\b|REGION\s+REMOVE\s+(\S+)\s+\S+\s.*\bDROP\b)/.exec(text) ?? [];
  const dropped = table ?? replica;
  if (!dropped && !purged) return true;
  const items = table ? await describe(table).then((found) => plural(found.items, "item"), () => "items") : "items";
  const warning = dropped ? `This deletes the table and its ${items}${replica ? " in that region" : ""}.` : "This deletes dead letters without running them again.";
  return confirmByName({ title: text, warning, name: dropped ?? purged, action: dropped ? "Drop" : "Purge", submit() {} });
}

/** @param {string} text @param {AbortSignal} signal @param {string} [after] a clause @returns {Promise<Reply>} */
export async function runLine(text, signal, after = "") {
  if (!(await confirmed(text))) throw new Error("This request was not sent.");
  const reply = await line(text + after, { signal });
  const hasMore = /^(QUERY|SCAN|SEARCH|DEADLETTERS) /.test(text) && reply.result?.next && !/ AFTER\s*[{"]/.test(text);
  return { ...reply, next: hasMore ? () => runLine(text, signal, ` AFTER ${toJson(reply.result.next)}`) : undefined };
}

/** @param {string} Statement @param {AbortSignal} signal @param {string} [NextToken] @returns {Promise<Reply>} */
export async function runPartiql(Statement, signal, NextToken) {
  const begun = performance.now();
  let rows, units, token = NextToken;
  // The server reads a megabyte at a time, and filters afterwards.
  do {
    const output = await call("ExecuteStatement", { Statement, NextToken: token, ReturnConsumedCapacity: "TOTAL" }, { signal });
    rows = (output.Items ?? []).map((/** @type {any} */ item) => mapValues(item, fromTyped));
    if (output.ConsumedCapacity) units = (units ?? 0) + output.ConsumedCapacity.CapacityUnits;
    token = output.NextToken;
  } while (token && rows.length === 0 && performance.now() - begun < SEARCH_MS);
  return {
    rows, units, ms: performance.now() - begun, next: token ? () => runPartiql(Statement, signal, token) : undefined,
    ifEmpty: /^select/i.test(Statement) ? `No ${NextToken ? "further " : ""}item matches.` : undefined,
  };
}

/** @param {string} text */
function colouredJson(text) {
  const styleOf = (/** @type {string} */ token) =>
    token.endsWith(":") ? "property" : token[0] === '"' ? "string" : /\d/.test(token) ? "number" : "atom";
  const parts = text.length > COLOURED_CHARACTERS ? [text] : text.split(/("[^"\\]*(?:\\.[^"\\]*)*":?|-?\d[\d.eE+-]*|true|false|null)/);
  return h("pre", {}, parts.map((part, i) => (i % 2 === 1 ? h("span", { class: `cm-${styleOf(part)}` }, part) : part)));
}

/**
 * @param {any[]} rows
 * @param {string[]} keys the columns that come first, if the rows have them
 * @param {DOMStringMap} chosen keeps the user's choice of a `form` for the rows that will replace these
 */
function showRows(rows, keys, chosen) {
  const fitsGrid = rows.every(isObject), body = h("div", { class: "stack" });
  const form = segments("Form of the rows", { grid: "Table", json: "JSON" }, fitsGrid ? chosen.form ?? "grid" : "json", () => {
    chosen.form = form.value();
    draw();
  });
  let limit = ROWS_AT_ONCE;
  function draw() {
    const shown = rows.slice(0, limit);
    fill(body, form.value() === "grid" ? grid("Rows", shown, { first: keys.filter((key) => Object.hasOwn(rows[0], key)) }) : colouredJson(shown.map((row) => toJson(row)).join("\n")),
      rows.length > limit && h("div", { class: "actions" }, h("span", { class: "hint" }, `${count(limit)} of ${count(rows.length)} rows are shown.`),
        button("Show more", () => ((limit *= 2), draw()), { kind: "quiet" })));
  }
  draw();
  return { body, form: fitsGrid && form.element };
}

/** What `print` wrote. @param {any[]} rows */
const showPrinted = (rows) => rows.length > 0 && h("pre", { class: "printed" }, rows.map((row) => row.printed).join("\n"));

/** @param {string} text of the statement */
const runsLua = (text) => /^(#\S+\s+)?(EVAL|CALL)\b/.test(text);

/**
 * Runs a statement, and puts its reply into `target`.
 * @param {HTMLElement} target
 * @param {{ text: string, title: string, keys: string[] }} statement `keys` are those of the table that it names
 * @param {() => Promise<Reply>} run
 * @returns {Promise<Error | undefined>} the error, which is shown too
 */
export async function showReply(target, statement, run) {
  const { text, title, keys } = statement;
  const head = (/** @type {import("../lib/dom.js").Child[]} */ ...children) => h("div", { class: "actions" }, h("code", { class: "statement" }, title), ...children);
  if (!target.hasChildNodes()) fill(target, head(h("span", { class: "muted loading" }, "Running…")));
  try {
    const { rows, result, ms, units, next, ifEmpty } = await run();
    // A script's list of items reads best as a table.
    const listed = !runsLua(text) ? rows : Array.isArray(result) && result.every(isObject) ? result : [];
    const table = listed.length > 0 ? showRows(listed, keys, target.dataset) : undefined;
    const figures = [table ? plural(listed.length, "row") : "OK", units !== undefined && plural(units, "unit"), duration(ms)];
    const isOnlyCount = !runsLua(text) && table && Object.keys(result ?? {}).every((name) =>
      name === "count" || (name === "scanned" && result.scanned === result.count) || (name === "next" && next));
    fill(target,
      head(h("span", { class: "muted push", role: "status" }, figures.filter(Boolean).join(" · ")), table?.form,
        next && button("Next page", () => showReply(target, statement, next))),
      runsLua(text) && showPrinted(rows), table?.body,
      result !== undefined && !(table && listed === result) && !isOnlyCount && colouredJson(toJson(result, "")),
      !table && (next || ifEmpty) && !result?.count && h("p", { class: "muted" }, next ? "No match so far. Next page goes on with the search." : ifEmpty),
      result === undefined && /^GET\b/.test(text) && !table && h("p", { class: "muted" }, "No item has this key."));
  } catch (caught) {
    const error = /** @type {Error} */ (caught), rows = error instanceof ApiError ? error.rows : [];
    const shown = error.name === "AbortError" ? "The console stopped waiting. The server may still finish this request." : error;
    fill(target, head(), runsLua(text) && rows.every((row) => "printed" in row) ? showPrinted(rows) : rows.length > 0 && showRows(rows, keys, target.dataset).body, problem(shown));
    return error;
  }
}
