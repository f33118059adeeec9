// SPDX-License-Identifier: MIT
// The list of tables at `#/tables`, and the structure of one at `#/tables/NAME`.
import { denial, session } from "../lib/api.js";
import { describe, keyLabel, listTables, moduleOf, withTable } from "../lib/catalog.js";
import { badge, card, dataTable, facts, fill, h, heading } from "../lib/dom.js";
import { bytes, count, plural, time } from "../lib/format.js";
import { button, input } from "../lib/forms.js";
import { address, go } from "../lib/route.js";
import { empty, poll, problem } from "../lib/states.js";
import { toJson } from "../lib/values.js";
import { STREAMS, addIndex, changeSettings, createTable, dropTable, removeIndex } from "./table_forms.js";

/** @typedef {import("../lib/catalog.js").Description} Description */

const LISTED_MAX = 100;
const BUSY_POLL_MS = 500;
const IDLE_POLL_MS = 5000;

const none = (text = "none") => h("span", { class: "muted" }, text);

/** @param {Description} table */
const isBusy = (table) => table.state !== "active" || table.ttl_state?.state === "filling" ||
  Object.values(table.index_state ?? {}).some(({ state }) => state !== "active");

/** @param {Description} table */
const features = (table) => h("span", { class: "badges" },
  isBusy(table) && badge(table.state === "active" ? "backfilling" : table.state, "warn"),
  table.module && badge("module", "accent"),
  table.stream && badge("stream"),
  table.ttl && badge("expiry"),
  table.recovery_days && badge("recovery"),
  table.regions && badge(plural(table.regions.length, "region")),
  table.deletion_protection && badge("protected"));

/** The list appears at once. Each table's figures follow when its description arrives. @param {Description} row @param {AbortSignal} signal */
function listRow({ table: name, partition_key, sort_key, indexes }, signal) {
  const [items, size, marks] = [h("span"), h("span"), h("span")];
  Promise.all([describe(name, signal), moduleOf(name, signal)]).then(([table, module]) => {
    fill(items, table.counts_incomplete && "at least ", count(table.items));
    fill(size, bytes(table.size_bytes));
    fill(marks, features({ ...table, module }));
  }, (error) => fill(marks, h("span", { class: "badge bad", title: error.message }, error.code ?? "failed")));
  const browse = !denial("read", name) && h("a", { href: address(["items", name]), "aria-label": `Items of ${name}` }, "Items");
  return [h("a", { href: address(["tables", name]) }, name), keyLabel(partition_key), keyLabel(sort_key), indexes.length || "", items, size, marks, browse];
}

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

/** @param {Description} table @param {Description} state of an index, or of the expiry */
const progress = (table, { items_done = 0 }) => [
  h("progress", { value: items_done, max: Math.max(table.items, 1), "aria-label": "Items read" }), ` ${count(items_done)} of ${count(table.items)}`,
];

/** @param {Description} table */
function overview(table) {
  const { ttl_state, recovery, restored_from, throughput } = table, triggers = Object.keys(table.triggers ?? {});
  return facts([
    ["Partition key", keyLabel(table.partition_key)],
    ["Sort key", table.sort_key ? keyLabel(table.sort_key) : none()],
    ["Items", [table.counts_incomplete && "at least ", count(table.items)]],
    ["Size", bytes(table.size_bytes)],
    ["Created", time(table.created_ms)],
    ["Expiry", table.ttl ? [h("code", {}, table.ttl), ttl_state?.state === "filling" && h("div", {}, progress(table, ttl_state))] : none("off")],
    ["Stream", table.stream ? STREAMS[/** @type {keyof STREAMS} */ (table.stream)] : none("off")],
    ["Recovery", recovery ? h("a", { href: address(["recovery", table.table]) }, plural(table.recovery_days, "day")) : none("off")],
    ["Regions", table.regions ? [table.regions.join(", "), " ", table.global && badge(table.global.state)] : none("only this one")],
    ["Throughput", throughput ? `${count(throughput.read)} read and ${count(throughput.write)} write units` : none("unlimited")],
    triggers.length > 0 && ["Triggers", h("a", { href: address(["live", table.table]) }, triggers.join(", "))],
    restored_from && ["Restored from", `${restored_from.table} at ${time(restored_from.at_ms)}`],
  ]);
}

/** @param {Description} table @param {string} denied @param {(changed: Promise<boolean>) => unknown} after */
function indexTable(table, denied, after) {
  const projection = (/** @type {any} */ project) =>
    Array.isArray(project) ? h("code", {}, project.join(", ")) : project.$function ? "a Lua function's result" : project.replace("_", " ");
  const rows = Object.entries(table.indexes ?? {}).map(([name, index]) => {
    const state = table.index_state[name];
    return [
      h("a", { href: address(["items", table.table], { index: name }) }, name),
      index.partition_key ? "global" : "local",
      keyLabel(index.partition_key ?? table.partition_key), keyLabel(index.sort_key), projection(index.project),
      count(state.items), bytes(state.size_bytes),
      state.state === "active" ? badge("active", "good") : [badge(state.state, "warn"), " ", progress(table, state)],
      button("Remove", () => after(removeIndex(table, name)), { kind: "quiet", denied, name: `Remove ${name}` }),
    ];
  });
  if (rows.length === 0) return h("p", { class: "muted" }, "This table has no indexes. An index finds items by other attributes than their key.");
  const numbers = ["Items", "Size"].map((title) => ({ title, number: true }));
  return dataTable("Indexes", ["Name", "Kind", "Partition key", "Sort key", "Stores", ...numbers, "State", { title: h("span", { class: "unseen" }, "Actions") }], rows);
}

/** @param {Description} first @param {AbortSignal} signal */
async function showTable(first, signal) {
  const module = await moduleOf(first.table, signal);
  const name = first.table, content = h("div", { class: "stack" }), errors = h("div", { class: "errors" });
  const showError = (/** @type {unknown} */ error) => fill(errors, problem(error));
  let table = first, drawn = "", pauses = 0;

  function draw() {
    // The end of the recovery window moves all the time, and is not shown.
    const state = toJson({ ...table, recovery: null });
    if (state === drawn) return;
    drawn = state;
    const denied = denial("admin", name) || (module ? `The module ${module} defines this table. Change it there, and send RELOAD.` : "");
    const protection = table.deletion_protection ? "The table is protected. Turn that off in its settings first." : "";
    fill(content,
      heading([name, module && badge(`module ${module}`, "accent"), table.state !== "active" && badge(table.state, "warn")],
        button("Settings", () => after(changeSettings(table)), { denied }),
        button("Drop", () => dropTable(table), { kind: "danger", denied: denied || protection }),
        button("Browse items", () => go(address(["items", name])), { kind: "primary", denied: denial("read", name) })),
      table.waits_for && h("p", { class: "notice warn" }, `Work on this table waits for ${table.waits_for}.`),
      h("section", { class: "card", "aria-label": "Overview" }, overview(table)),
      card("Indexes", button("Add index", () => after(addIndex(table)), { denied }), indexTable(table, denied, after)));
  }
  async function refresh() {
    table = await describe(name, signal);
    fill(errors);
    draw();
  }
  /** @param {Promise<boolean>} changed */
  async function after(changed) {
    if (await changed) await refresh().catch(showError);
  }

  draw();
  poll(signal, BUSY_POLL_MS, () => (isBusy(table) || ++pauses % (IDLE_POLL_MS / BUSY_POLL_MS) === 0) && refresh(), showError);
  return [errors, content];
}

/** @param {import("../lib/route.js").View} view */
export const show = (view) => (view.path.length === 0 ? showList(view.signal) : withTable(view, "tables", (table) => showTable(table, view.signal)));
