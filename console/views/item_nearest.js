// SPDX-License-Identifier: MIT
// The dialog with the items whose vectors are nearest to that of one item.
import { line } from "../lib/api.js";
import { keysOf, parseKeys } from "../lib/catalog.js";
import { dataTable, h } from "../lib/dom.js";
import { button, dialog, field, select } from "../lib/forms.js";
import { columnsOf, showValue } from "../lib/grid.js";
import { empty, load } from "../lib/states.js";
import { attribute, toJson } from "../lib/values.js";

/** @typedef {import("../lib/catalog.js").Description} Description */
/** @typedef {import("../lib/values.js").Item} Item */

/** Undefined if the item is not in the index. @param {Description} table @param {string} index @param {Item} item */
function searchLine(table, index, item) {
  const { vector, partition_key } = table.indexes[index], [tenant] = parseKeys(partition_key);
  const elements = attribute(item, vector), value = tenant && attribute(item, tenant.name);
  if (elements === undefined || (tenant && value === undefined)) return undefined;
  const where = tenant ? ` WHERE #k = :k NAMES ${toJson({ "#k": tenant.name })} VALUES ${toJson({ ":k": value })}` : "";
  return `SEARCH ${table.table}/${index} ${toJson(elements)}${where}`;
}

/** @param {Description} table @param {Item} key @param {AbortSignal} signal */
export function showNearest(table, key, signal) {
  const names = Object.keys(table.indexes).filter((name) => table.indexes[name].vector), results = h("div", { class: "stack" });
  const index = select(Object.fromEntries(names.map((name) => [name, name])), names[0], { onchange: search });
  function search() {
    return load(results, signal, async () => {
      const { result: item } = await line(`GET ${table.table} ${toJson(key)}`, { signal });
      const request = item && searchLine(table, index.value, item);
      if (!request) return empty("This item is not in the index");
      const { rows } = await line(request, { signal });
      const columns = columnsOf(rows.map((hit) => hit.item), keysOf(table).all.map(({ name }) => name));
      return dataTable("Nearest items", [{ title: "Score", number: true }, ...columns],
        rows.map((hit) => [showValue(hit.score), ...columns.map((name) => showValue(attribute(hit.item, name)))]));
    });
  }
  const element = dialog("Nearest items", field("Vector index", index), results, h("div", { class: "actions" }, button("Close", () => element.close())));
  element.classList.add("wide");
  search();
}
