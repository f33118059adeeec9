// SPDX-License-Identifier: MIT
// The items that share a value of a unique index, at `#/tables/NAME?duplicates=INDEX`. Each opens in the editor.
import { importLater, line } from "../lib/api.js";
import { canBeConsistent, keysOf } from "../lib/catalog.js";
import { card, dataTable, fill, h, reveal, toast } from "../lib/dom.js";
import { button } from "../lib/forms.js";
import { address, remember } from "../lib/route.js";
import { empty, load } from "../lib/states.js";
import { attribute, pick, toJson } from "../lib/values.js";

/** @typedef {import("../lib/catalog.js").Description} Description */
/** @typedef {import("../lib/values.js").Item} Item */

const PAGE_ENTRIES = 200;

/**
 * The first entries whose value is shared. A page of the server ends after a number of entries, shared or not, so it may be empty.
 * @param {Description} table @param {string} index @param {number} wanted @param {AbortSignal} signal
 */
async function readEntries(table, index, wanted, signal) {
  const request = `SCAN ${table.table}/${index} DUPLICATES${canBeConsistent(table, index) ? " CONSISTENT" : ""}`;
  /** @type {Item[]} */
  let entries = [];
  let after = "";
  do {
    const { rows, result } = await line(request + after, { signal });
    entries = entries.concat(rows);
    after = result.next ? ` AFTER ${toJson(result.next)}` : "";
  } while (after && entries.length <= wanted);
  return { entries: entries.slice(0, wanted), hasMore: entries.length > wanted };
}

/**
 * @param {Description} first
 * @param {string} firstIndex whose duplicates are listed, or ""
 * @param {() => unknown} onEdit
 * @param {AbortSignal} signal
 */
export function duplicatesCard(first, firstIndex, onEdit, signal) {
  const element = h("div", { class: "stack" });
  let table = first, index = firstIndex, wanted = PAGE_ENTRIES;
  /** @param {Item} entry @param {string} [source] an index */
  const keyOf = (entry, source) => pick(entry, keysOf(table, source).all.map(({ name }) => name));

  /** @param {Item} key */
  function itemLink(key) {
    /** @param {MouseEvent} event */
    function onclick(event) {
      if (event.ctrlKey || event.metaKey || event.shiftKey) return;
      event.preventDefault();
      if (event.detail > 1) return;
      importLater("views/item_editor.js").then(({ editItem }) => editItem(table, key, signal, () => (refresh(), onEdit())))
        .catch((error) => signal.aborted || toast(error.message));
    }
    return h("a", { href: address(["items", table.table], { item: toJson(key) }), onclick }, h("code", {}, toJson(key)));
  }

  async function draw() {
    if (!attribute(table.index_state ?? {}, index)?.duplicate_values) return null;
    const source = index, { entries, hasMore } = await readEntries(table, source, wanted, signal);
    return card(`Duplicates in ${source}`, null, entries.length === 0 ? empty("No value is shared any more") : [
      h("p", {}, "These items share a value. Change or delete them until each value has one item, and the index becomes active."),
      dataTable("Duplicates", ["Value", "Item"], entries.map((entry) => [h("code", {}, toJson(keyOf(entry, source))), itemLink(keyOf(entry))])),
      hasMore && h("div", {}, button("More duplicates", () => ((wanted *= 2), refresh()))),
    ]);
  }
  const refresh = () => load(element, signal, draw, { keep: true });

  return {
    element,
    /** @param {string} name of an index */
    async list(name) {
      [index, wanted] = [name, PAGE_ENTRIES];
      remember(address(["tables", table.table], { duplicates: name }), { replace: true });
      fill(element);
      await refresh();
      reveal(element);
    },
    /** A scan of the index is costly, so it is repeated only when the index's state has changed. @param {Description} fresh */
    update(fresh) {
      const stateOf = (/** @type {Description} */ { index_state = {} }) => attribute(index_state, index)?.duplicate_values;
      const hasChanged = fresh === first || stateOf(fresh) !== stateOf(table);
      table = fresh;
      if (index && hasChanged) refresh();
    },
  };
}
