// SPDX-License-Identifier: MIT
// The search field of a table with text indexes, and its hits.
import { line } from "../lib/api.js";
import { HITS_MAX } from "../lib/bulk.js";
import { keysOf, parseKeys } from "../lib/catalog.js";
import { dataTable, fill, h } from "../lib/dom.js";
import { FieldError, button, checkbox, choice, field, input, select } from "../lib/forms.js";
import { showValue } from "../lib/grid.js";
import { asLine } from "../lib/requests.js";
import { membersOf, parseValue, pick, textOf, toJson } from "../lib/values.js";

/** @typedef {import("../lib/catalog.js").Description} Description */
/** @typedef {import("../lib/requests.js").Request} Request */
/** @typedef {import("../lib/values.js").Item} Item */
/** @typedef {{ score: any, item: Item, snippets: Item }} Hit */

export const PAGE_HITS = 20;

/** @param {Description} table */
export const textIndexesOf = (table) => Object.keys(table.indexes ?? {}).filter((name) => table.indexes[name].text);

/** @param {Description} table @param {Request} request */
const attributesOf = (table, { index = "" }) => Object.keys(table.indexes[index].text);

/** @param {Description} table @param {Request} [first] what the fields show at first */
export function textFields(table, first) {
  const names = textIndexesOf(table), firstTenant = first?.where?.[0]?.values[0];
  const index = select(names, first?.index, { "aria-label": "Text index", hidden: names.length === 1, onchange: drawTenant });
  const text = input(first?.text, { type: "search" }), allWords = checkbox(first?.allWords);
  const tenantValue = input(firstTenant === undefined ? "" : textOf(firstTenant)), tenantField = h("div");
  const tenant = () => parseKeys(table.indexes[index.value].partition_key)[0];

  function drawTenant() {
    tenantField.hidden = !tenant();
    fill(tenantField, tenant() && field(tenant().name, tenantValue));
  }

  function readCondition() {
    if (!tenant()) return [];
    const { name, type } = tenant();
    try {
      if (tenantValue.value === "") throw new Error(`This index searches the items of one ${name}. Enter its value.`);
      return [{ name, test: "=", values: [parseValue(/** @type {import("../lib/values.js").Type} */ (type), tenantValue.value)] }];
    } catch (error) {
      throw new FieldError(tenantValue, /** @type {Error} */ (error).message);
    }
  }

  drawTenant();
  return {
    element: h("div", { class: "fields" }, index, tenantField, field("Search the text", text), choice("All words", allWords), button("Find", "submit")),

    /** @returns {Request} */
    read() {
      if (text.value.trim() === "") throw new FieldError(text, "Enter the words to find. Run lists the items without them.");
      return { verb: "SEARCH", table: table.table, index: index.value, text: text.value, allWords: allWords.checked, where: readCondition() };
    },

    /** @returns {[RegExp, HTMLElement][]} */
    suspects: () => [[/text/, text]],
  };
}

/**
 * The best `request.limit` hits. They are read from the first on, because a write changes the scores that a cursor goes by.
 * @param {Description} table @param {Request} request @param {AbortSignal} signal
 */
export async function readHits(table, request, signal) {
  const keys = keysOf(table).all.map(({ name }) => name), snippets = attributesOf(table, request).map((name) => toJson(name)).join(", ");
  const wanted = request.limit ?? PAGE_HITS;
  /** By key. An item that changes between two pages can be on both. @type {Map<string, Hit>} */
  const hits = new Map();
  let after;
  do {
    const { rows, result } = await line(`${asLine({ ...request, limit: Math.min(wanted - hits.size, HITS_MAX), after })} SNIPPETS ${snippets}`, { signal });
    for (const hit of rows) hits.set(toJson(pick(hit.item, keys)), hit);
    after = result.next;
  } while (after && hits.size < wanted);
  return { hits: [...hits.values()], hasMore: Boolean(after) };
}

/** @param {{ text: string, match?: boolean }[]} parts */
const showSnippet = (parts) => h("span", { class: "snippet" }, parts.map(({ text, match }) => (match ? h("mark", {}, text) : text)));

/** @param {Description} table @param {Request} request @param {Hit[]} hits @param {(item: Item) => import("../lib/dom.js").Child} firstCell */
export function hitTable(table, request, hits, firstCell) {
  const attributes = attributesOf(table, request);
  return dataTable("Hits", ["Item", ...attributes, { title: "Score", number: true }],
    hits.map(({ score, item, snippets }) => [firstCell(item), ...attributes.map((name) => showSnippet(membersOf(snippets)[name])), showValue(score)]));
}
