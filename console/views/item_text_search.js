// SPDX-License-Identifier: MIT
// The search field of a table with text indexes, and its hits.
import { line } from "../lib/api.js";
import { keysOf, parseKeys } from "../lib/catalog.js";
import { dataTable, fill, h } from "../lib/dom.js";
import { plural } from "../lib/format.js";
import { FieldError, button, checkbox, choice, field, form, input, select } from "../lib/forms.js";
import { showValue } from "../lib/grid.js";
import { empty, load } from "../lib/states.js";
import { membersOf, parseValue, pick, toJson } from "../lib/values.js";

/** @typedef {import("../lib/catalog.js").Description} Description */
/** @typedef {import("../lib/values.js").Item} Item */
/** @typedef {{ score: any, item: Item, snippets: Item }} Hit */

const PAGE_HITS = 20;

/** @param {{ text: string, match?: boolean }[]} parts */
const showSnippet = (parts) => h("span", { class: "snippet" }, parts.map(({ text, match }) => (match ? h("mark", {}, text) : text)));

/** @param {Description} table @param {(key: Item) => unknown} open an item @param {AbortSignal} signal */
export function textSearchCard(table, open, signal) {
  const names = Object.keys(table.indexes).filter((name) => table.indexes[name].text), keys = keysOf(table).all.map(({ name }) => name);
  const index = select(Object.fromEntries(names.map((name) => [name, name])), names[0], { "aria-label": "Text index", hidden: names.length === 1, onchange: drawTenant });
  const text = input("", { type: "search" }), tenantValue = input(), allWords = checkbox();
  const tenantField = h("div"), results = h("div", { class: "stack" });
  const tenant = () => parseKeys(table.indexes[index.value].partition_key)[0];

  function drawTenant() {
    tenantField.hidden = !tenant();
    fill(tenantField, tenant() && field(tenant().name, tenantValue));
  }

  function readCondition() {
    if (!tenant()) return "";
    const { name, type } = tenant();
    try {
      if (tenantValue.value === "") throw new Error(`This index searches the items of one ${name}. Enter its value.`);
      const value = parseValue(/** @type {import("../lib/values.js").Type} */ (type), tenantValue.value);
      return ` WHERE #k = :k NAMES ${toJson({ "#k": name })} VALUES ${toJson({ ":k": value })}`;
    } catch (error) {
      throw new FieldError(tenantValue, /** @type {Error} */ (error).message);
    }
  }

  /** @param {Hit[]} hits @param {string[]} attributes */
  const hitTable = (hits, attributes) => dataTable("Hits", ["Item", ...attributes, { title: "Score", number: true }], hits.map(({ score, item, snippets }) => {
    const key = pick(item, keys), label = toJson(Object.values(key)).slice(1, -1);
    return [button(label, () => open(key), { kind: "quiet", name: `Open ${label}` }),
      ...attributes.map((name) => showSnippet(membersOf(snippets)[name])), showValue(score)];
  }));

  /** @param {string} request @param {string[]} attributes @param {Hit[]} earlier @param {string} [cursor] @returns {Promise<void>} */
  const showPage = (request, attributes, earlier, cursor) => load(results, signal, async () => {
    const { rows, result } = await line(cursor ? `${request} AFTER ${toJson(cursor)}` : request, { signal }), hits = [...earlier, ...rows];
    if (hits.length === 0) return empty("No item has these words");
    return [hitTable(hits, attributes), h("div", { class: "actions" }, h("p", { class: "muted", role: "status" }, plural(hits.length, "hit")),
      result.next && button("More hits", () => showPage(request, attributes, hits, result.next)))];
  }, { keep: true });

  function search() {
    const attributes = Object.keys(table.indexes[index.value].text), snippets = attributes.map((name) => toJson(name)).join(", ");
    const clauses = `MATCH ${allWords.checked ? "ALL" : "ANY"} LIMIT ${PAGE_HITS} SNIPPETS ${snippets}${readCondition()}`;
    return showPage(`SEARCH ${table.table}/${index.value} ${toJson(text.value)} ${clauses}`, attributes, []);
  }

  drawTenant();
  const fields = h("div", { class: "fields" }, index, tenantField, field("Search the text", text), choice("All words", allWords), button("Find", "submit"));
  return h("section", { class: "card search stack", "aria-label": "Text search" }, form(fields, null, search), results);
}
