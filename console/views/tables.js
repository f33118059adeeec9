// SPDX-License-Identifier: MIT
// The list of tables, at `#/tables`. It is the first view, so index.html names all that it imports.
import { denial, importLater, session } from "../lib/api.js";
import { describe, isBusy, keyLabel, listTables, moduleOf } from "../lib/catalog.js";
import { afterPaint, badge, dataTable, fill, h, heading, toast } from "../lib/dom.js";
import { bytes, count, plural } from "../lib/format.js";
import { button, input } from "../lib/forms.js";
import { address, go } from "../lib/route.js";
import { empty } from "../lib/states.js";

/** @typedef {import("../lib/catalog.js").Description} Description */

const LISTED_MAX = 100;

/** @param {Description} table */
const features = (table) => h("span", { class: "badges" },
  isBusy(table) && badge(table.state === "active" ? "backfilling" : table.state, "warn"),
  Object.values(table.index_state ?? {}).some(({ state }) => state === "duplicates") && badge("duplicates", "warn"),
  Object.values(table.index_state ?? {}).some(({ state }) => state === "stopped") && badge("index stopped", "bad"),
  table.module && badge("module", "accent"),
  table.stream && badge("stream"),
  table.ttl && badge("expiry"),
  table.recovery_days && badge("recovery"),
  table.regions && badge(plural(table.regions.length, "region")),
  table.deletion_protection && badge("protected"));

/** The list appears at once. Each table's figures follow when its description arrives. @param {Description} row @param {AbortSignal} signal */
function listRow({ table: name, partition_key, sort_key, indexes }, signal) {
  const [items, size, marks] = [h("span"), h("span"), h("span")];
  afterPaint().then(() => Promise.all([describe(name, signal), moduleOf(name, signal)])).then(([table, module]) => {
    fill(items, table.counts_incomplete && "at least ", count(table.items));
    fill(size, bytes(table.size_bytes));
    fill(marks, features({ ...table, module }));
  }, (error) => fill(marks, h("span", { class: "badge bad", title: error.message }, error.code ?? "failed")));
  const browse = !denial("read", name) && h("a", { href: address(["items", name]), "aria-label": `Items of ${name}` }, "Items");
  return [h("a", { href: address(["tables", name]) }, name), keyLabel(partition_key), keyLabel(sort_key), indexes.length || "", items, size, marks, browse];
}

const createTable = () => importLater("views/table_forms.js").then((forms) => forms.createTable(), (error) => toast(error.message));

/** @param {AbortSignal} signal */
async function showList(signal) {
  const tables = await listTables(signal);
  const denied = session.permissions?.admin.length ? "" : denial("admin");
  const create = button("Create table", createTable, { kind: "primary", denied });
  if (tables.length === 0) {
    const hint = denied ? "The key may use none, or none exists." : "Create one here, with an AWS SDK, or in a Lua module.";
    return [heading("Tables", create), h("div", { class: "card" }, empty("There are no tables yet", h("p", {}, hint)))];
  }
  const columns = ["Name", "Partition key", "Sort key", ...["Indexes", "Items", "Size"].map((title) => ({ title, number: true })), "Features", "Browse"];
  const list = h("div", { class: "stack" }), rows = new Map();
  const search = input("", { type: "search", placeholder: "Find a table", "aria-label": "Find a table", oninput: draw });
  function draw() {
    const found = tables.filter(({ table }) => table.toLowerCase().includes(search.value.toLowerCase())), shown = found.slice(0, LISTED_MAX);
    for (const row of shown) if (!rows.has(row)) rows.set(row, listRow(row, signal));
    fill(list, found.length > 0 ? dataTable("Tables", columns, shown.map((row) => rows.get(row))) : empty("No table has that in its name"),
      found.length > shown.length && h("p", { class: "hint" }, `These are the first ${shown.length} of ${count(found.length)} tables. Search for the others.`));
  }
  draw();
  return [heading("Tables", search, button("Refresh", go), create), list];
}

/** @param {import("../lib/route.js").View} view */
export const show = async (view) => (view.path.length === 0 ? showList(view.signal) : (await importLater("views/table.js")).show(view));
