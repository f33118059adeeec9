// SPDX-License-Identifier: MIT
// Tables: their names, their definitions, and the frame of the views that show one table.
import { line, may, session } from "./api.js";
import { fill, h } from "./dom.js";
import { input, select } from "./forms.js";
import { address, go, remember } from "./route.js";
import { empty, load } from "./states.js";
import { attribute, visibleText } from "./values.js";

/** @typedef {Record<string, any>} Description the reply of DESCRIBE */
/** @typedef {{ name: string, type: string }} Key */
/**
 * @typedef {{ name: string, module?: string, args?: Record<string, string>, args_schema?: object, result_schema?: object,
 *   callers?: "anyone" | "signed_in", route?: string }} Procedure
 */

const LISTED_MAX = 200;
export const NAME_ORDER = new Intl.Collator("en", { numeric: true });

/** @param {AbortSignal} [signal] @returns {Promise<Description[]>} the rows of TABLES, by name */
export const listTables = async (signal) =>
  (await line("TABLES", { signal })).rows.sort((a, b) => NAME_ORDER.compare(a.table, b.table));

/**
 * By name. Empty if the key may not know. A node without data has no modules, so behind a load balancer others are asked too.
 * @param {AbortSignal} [signal]
 * @returns {Promise<Procedure[]>}
 */
export async function listProcedures(signal) {
  let defined;
  for (let tries = 0; !defined && may("admin") && tries <= session.nodes.size; tries++) defined = (await line("STATS", { signal })).result.defined_procedures;
  return Object.entries(defined ?? {}).map(([name, procedure]) => ({ ...procedure, name })).sort((a, b) => NAME_ORDER.compare(a.name, b.name));
}

/** A name from an address must not become several words of a request. @param {string} name */
export function checkedName(name) {
  if (!/^[\w.-]+$/.test(name)) throw new Error(`No table or index can have the name ${name}.`);
  return name;
}

/** @param {string} table @param {AbortSignal} [signal] @returns {Promise<Description>} */
export const describe = async (table, signal) => (await line(`DESCRIBE ${checkedName(table)}`, { signal })).result;

/** The file of the Lua module that defines a table, if one does and the key may know. @param {string} table @param {AbortSignal} [signal] */
export const moduleOf = async (table, signal) =>
  may("read", table) ? line(`STATS ${checkedName(table)}`, { signal }).then(({ result }) => result.module, () => undefined) : undefined;

/** Whether the table, an index or the expiry is still being built. @param {Description} table */
export const isBusy = (table) => table.state !== "active" || table.ttl_state?.state === "filling" ||
  Object.values(table.index_state ?? {}).some(({ state }) => state === "backfilling");

/** @param {string | string[] | undefined} written as in a definition: `"Name:S"`, or a list of those @returns {Key[]} */
export const parseKeys = (written) => [written ?? []].flat().map((key) => ({ name: key.slice(0, -2), type: key.slice(-1) }));

/** Text and vector indexes are read only by SEARCH. @param {Record<string, any>} index */
export const isSearched = (index) => Boolean(index.text || index.vector);

/** Global and text indexes have no consistent reads. @param {Description} table @param {string} [index] */
export const canBeConsistent = (table, index) => !index || !(table.indexes[index].partition_key || table.indexes[index].text);

/** The key attributes of a table, or of one of its indexes. @param {Description} table @param {string} [index] */
export function keysOf(table, index) {
  const source = index ? attribute(table.indexes ?? {}, index) : table;
  if (!source) throw new Error(`The table ${table.table} has no index ${index}.`);
  const partition = parseKeys(source.partition_key ?? table.partition_key), sort = parseKeys(source.sort_key);
  return { partition, sort, all: [...partition, ...sort] };
}

/** @param {string | string[] | undefined} written */
export const keyLabel = (written) =>
  parseKeys(written).map(({ name, type }) => h("span", { class: "key" }, visibleText(name), " ", h("span", { class: "type" }, type)));

/** @param {string} section @param {string[]} names @param {string} current */
function tableChooser(section, names, current) {
  const list = h("ul"), search = input("", { type: "search", placeholder: "Find a table", "aria-label": "Find a table", oninput: draw });
  function draw() {
    const found = names.filter((name) => name.toLowerCase().includes(search.value.toLowerCase()));
    const link = (/** @type {string} */ name) => h("a", { href: address([section, name]), "aria-current": name === current && "page" }, name);
    fill(list, found.slice(0, LISTED_MAX).map((name) => h("li", {}, link(name))),
      found.length > LISTED_MAX && h("li", { class: "hint" }, `and ${found.length - LISTED_MAX} more`));
  }
  draw();
  const narrow = select(names, current, { "aria-label": "Table", onchange: () => go(address([section, narrow.value])) });
  return h("nav", { class: "chooser", "aria-label": "Tables" }, search, list, narrow);
}

/**
 * The list of tables beside the content for one of them, at `#/SECTION/TABLE`. An address without a table shows the first.
 * @param {import("./route.js").View} view
 * @param {string} section
 * @param {(table: Description) => import("./dom.js").Child | Promise<import("./dom.js").Child>} produce
 */
export async function withTable({ path, signal }, section, produce) {
  // The two requests run together. A failure of the first is shown as the content.
  let early = path.length > 0 ? describe(path[0], signal) : undefined;
  early?.catch(() => {});
  const names = (await listTables(signal)).map((row) => row.table), name = path[0] ?? names[0];
  if (name === undefined) return empty("There are no tables yet", h("a", { href: address(["tables"]) }, "Create one under Tables"));
  if (path.length === 0) remember(address([section, name]), { replace: true });
  const content = h("div", { class: "stack", tabindex: -1 });
  load(content, signal, async () => {
    const description = early ?? describe(name, signal);
    early = undefined; // another attempt asks again
    return produce(await description);
  });
  return h("div", { class: "with-chooser" }, tableChooser(section, names, name), content);
}
