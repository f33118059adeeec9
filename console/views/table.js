// SPDX-License-Identifier: MIT
// The structure of one table, at `#/tables/NAME`.
import { denial } from "../lib/api.js";
import { describe, isBusy, isSearched, keyLabel, moduleOf, withTable } from "../lib/catalog.js";
import { badge, card, dataTable, facts, fill, h, heading } from "../lib/dom.js";
import { bytes, count, plural, time } from "../lib/format.js";
import { button } from "../lib/forms.js";
import { address, go } from "../lib/route.js";
import { poll, problem } from "../lib/states.js";
import { toJson } from "../lib/values.js";
import { duplicatesCard } from "./duplicates.js";
import { STREAMS, addIndex, changeSettings, dropTable, removeIndex } from "./table_forms.js";

/** @typedef {import("../lib/catalog.js").Description} Description */

const BUSY_POLL_MS = 500;
const IDLE_POLL_MS = 5000;

const none = (text = "none") => h("span", { class: "muted" }, text);

/** @param {Description} table @param {Description} state of an index, or of the expiry */
function progress(table, { items_done = 0, items_read = 0, phase }) {
  const [value, label] = phase === "sorting" ? [items_read, "Items read for sorting"] : [items_done, phase ? "Items whose entries are stored" : "Items read"];
  return [h("progress", { value, max: Math.max(table.items, 1), "aria-label": label }), ` ${phase ? `${phase}: ` : ""}${count(value)} of ${count(table.items)}`];
}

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
    ["Stream", table.stream ? STREAMS[/** @type {keyof typeof STREAMS} */ (table.stream)] : none("off")],
    ["Recovery", recovery ? h("a", { href: address(["recovery", table.table]) }, plural(table.recovery_days, "day")) : none("off")],
    ["Regions", table.regions ? [table.regions.join(", "), " ", table.global && badge(table.global.state)] : none("only this one")],
    ["Throughput", throughput ? `${count(throughput.read)} read and ${count(throughput.write)} write units` : none("unlimited")],
    table.before_write && ["Each write runs", h("code", {}, "before_write")],
    table.conditions && ["Conditions", h("code", {}, Object.keys(table.conditions).map((name) => `@${name}`).join(", "))],
    triggers.length > 0 && ["Triggers", h("a", { href: address(["live", table.table]) }, triggers.join(", "))],
    restored_from && ["Restored from", `${restored_from.table} at ${time(restored_from.at_ms)}`],
  ]);
}

/** @param {Description} table @param {string} name of an index @param {(index: string) => void} listDuplicates */
function indexState(table, name, listDuplicates) {
  const state = table.index_state[name];
  if (state.state === "active") return badge("active", "good");
  if (state.state === "stopped") return [badge("stopped", "bad"), " ", h("a", { href: address(["health"]) }, "Health says why")];
  if (state.state !== "duplicates") return [badge(state.state, "warn"), " ", progress(table, state)];
  return [badge("duplicates", "warn"), " ", state.duplicate_values && button(plural(state.duplicate_values, "shared value"),
    () => listDuplicates(name), { kind: "quiet", denied: denial("read", table.table) })];
}

/** @param {Description} table @param {string} denied @param {(changed: Promise<boolean>) => unknown} after @param {(index: string) => void} listDuplicates */
function indexTable(table, denied, after, listDuplicates) {
  const projection = (/** @type {any} */ project) =>
    Array.isArray(project) ? h("code", {}, project.join(", ")) : project.$function ? "a Lua function's result" : project.replace("_", " ");
  const kind = (/** @type {Record<string, any>} */ { text, vector, dimensions, partition_key }) =>
    text ? `text (${Object.keys(text).join(", ")})` : vector ? `vector (${vector}, ${dimensions})` : partition_key ? "global" : "local";
  const rows = Object.entries(table.indexes ?? {}).map(([name, index]) => {
    const state = table.index_state[name];
    return [
      h("a", { href: address(["items", table.table], { index: isSearched(index) ? "" : name }) }, name), kind(index) + (index.unique ? ", unique" : ""),
      keyLabel(isSearched(index) ? index.partition_key : index.partition_key ?? table.partition_key), keyLabel(index.sort_key),
      ...index.text ? ["nothing", "", ""] : [projection(index.project), count(state.items), bytes(state.size_bytes)],
      indexState(table, name, listDuplicates),
      button("Remove", () => after(removeIndex(table, name)), { kind: "quiet", denied, name: `Remove ${name}` }),
    ];
  });
  if (rows.length === 0) return h("p", { class: "muted" }, "This table has no indexes. An index finds items by other attributes than their key.");
  const numbers = ["Items", "Size"].map((title) => ({ title, number: true }));
  return dataTable("Indexes", ["Name", "Kind", "Partition key", "Sort key", "Stores", ...numbers, "State", { title: h("span", { class: "unseen" }, "Actions") }], rows);
}

/** @param {Description} first @param {import("../lib/route.js").View} view */
async function showTable(first, { query, signal }) {
  const module = await moduleOf(first.table, signal);
  const name = first.table, content = h("div", { class: "stack" }), errors = h("div", { class: "errors" });
  const showError = (/** @type {unknown} */ error) => fill(errors, problem(error));
  const duplicates = duplicatesCard(first, query.get("duplicates") ?? "", () => refresh().catch(showError), signal);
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
      card("Indexes", button("Add index", () => after(addIndex(table)), { denied }), indexTable(table, denied, after, duplicates.list)));
    duplicates.update(table);
  }
  async function refresh(inTime = signal) {
    table = await describe(name, inTime);
    fill(errors);
    draw();
  }
  /** @param {Promise<boolean>} changed */
  async function after(changed) {
    if (await changed) await refresh().catch(showError);
  }

  draw();
  poll(signal, BUSY_POLL_MS, (inTime) => (isBusy(table) || ++pauses % (IDLE_POLL_MS / BUSY_POLL_MS) === 0) && refresh(inTime), showError);
  return [errors, content, duplicates.element];
}

/** @param {import("../lib/route.js").View} view */
export const show = (view) => withTable(view, "tables", (table) => showTable(table, view));
