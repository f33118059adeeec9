// SPDX-License-Identifier: MIT
// What goes on in a table, at `#/live/TABLE`: its triggers, migrations, errors and stream.
import { denial, line } from "../lib/api.js";
import { describe, withTable } from "../lib/catalog.js";
import { badge, card, dataTable, h, heading } from "../lib/dom.js";
import { count, duration, plural, time } from "../lib/format.js";
import { refreshing } from "../lib/refreshing.js";
import { address } from "../lib/route.js";
import { empty, load } from "../lib/states.js";
import { attribute } from "../lib/values.js";
import { showDeadLetters } from "./dead_letters.js";
import { showJobs } from "./jobs.js";
import { showStream } from "./stream.js";

/** @typedef {import("../lib/catalog.js").Description} Description */
/** @typedef {Record<string, any>} State what this view shows of STATS and DESCRIBE */

const POLL_MS = 2000;
const OMITTED = 'Its module omits it. Put it back, or set it to "drop" to discard its records.';

/** @param {...string} titles */
const numbers = (...titles) => titles.map((title) => ({ title, number: true }));

/** @param {string} table @param {State} state */
function triggerCard(table, { triggers = {}, declared = {} }) {
  const rows = Object.entries(triggers).map(([name, { paused, omitted, waiting, lag_records, lag_ms, records, failures, dead_letters }]) => [
    name,
    paused ? [badge("paused", "warn"), omitted && h("p", { class: "hint" }, OMITTED)] : waiting > 0 ? badge("retrying", "bad") : badge("active", "good"),
    lag_records === undefined ? "unknown" : lag_records > 0 ? `${plural(lag_records, "record")}, ${duration(lag_ms)}` : "none",
    h("a", { href: address(["live", table, name]), "aria-label": `${plural(dead_letters, "dead letter")} of ${name}: ${count(dead_letters)} to read` },
      dead_letters > 0 ? badge(`${count(dead_letters)} to read`, "bad") : "0"),
    count(records), count(failures), attribute(declared, name)?.on.join(", "),
  ]);
  return rows.length > 0 && card("Triggers", null, dataTable("Triggers", ["Name", "State", "Lag", ...numbers("Dead letters", "Records", "Failures"), "On"], rows));
}

/** @param {State} state */
function migrationCard({ migration_state = {}, migration, items }) {
  const rows = Object.entries(migration_state).map(([name, { state, items_done }]) => [
    name,
    badge(state, state === "finished" ? "good" : state === "stopped" ? "bad" : "accent"),
    items_done !== undefined && [h("progress", { value: items_done, max: Math.max(items, 1), "aria-label": "Items migrated" }), ` ${count(items_done)} of ${count(items)}`],
    state === "stopped" && h("p", { class: "failure" }, migration?.error),
  ]);
  return rows.length > 0 && card("Migrations", null, dataTable("Migrations", ["Name", "State", "Progress", "Error"], rows));
}

/** The server counts one error once for each of its effects, such as a failed run and a dead letter. These share a row. @param {State} state */
function errorCard({ errors = [] }) {
  /** @type {Map<string, any[]>} */
  const groups = new Map();
  for (const one of errors) groups.set(`${one.function} ${one.error}`, [...(groups.get(`${one.function} ${one.error}`) ?? []), one]);
  const rows = [...groups.values()].map((group) => [
    group[0].function, h("p", { class: "failure" }, group[0].error),
    group.map(({ event, times }) => h("p", {}, `${count(times)} × ${event}`)), time(1000 * Math.max(...group.map((one) => one.last_at))),
  ]);
  return rows.length > 0 && card("Errors of Lua functions", null, dataTable("Errors", ["Function", "Error", "Effect", "Last"], rows));
}

/** @param {Description} table @param {import("../lib/route.js").View} view */
function showTable(table, view) {
  const { path, query, signal } = view, name = table.table, stream = h("div", { class: "stack" });
  if (denial("read", name)) return [heading(name), h("div", { class: "card" }, empty("This key cannot read the table", h("p", {}, denial("read", name))))];
  if (path[1]) return showDeadLetters(name, path[1], view);
  const read = async () => {
    const { module, triggers, migration, errors, counts_incomplete } = (await line(`STATS ${name}`, { signal })).result;
    const { triggers: declared, migration_state, items } = module ? await describe(name, signal) : table; // a RELOAD can change these
    return { triggers, migration, errors, counts_incomplete, declared, migration_state, items: migration_state && items };
  };
  const work = refreshing(signal, POLL_MS, read, (state) => [
    state.counts_incomplete && h("p", { class: "notice warn" }, "Some partitions did not answer, so these figures are incomplete."),
    triggerCard(name, state), migrationCard(state), errorCard(state),
  ]);
  load(stream, signal, () => showStream(table, query.get("from") === "oldest", signal));
  return [heading(name), work.element, stream];
}

/** @param {import("../lib/route.js").View} view */
export async function show(view) {
  const showsJobs = view.query.get("tab") === "jobs";
  const tabs = h("nav", { class: "tabs", "aria-label": "Live" },
    h("a", { href: address(["live", ...view.path.slice(0, 1)]), "aria-current": !showsJobs && "page" }, "Streams and triggers"),
    h("a", { href: address(["live", ...view.path.slice(0, 1)], { tab: "jobs" }), "aria-current": showsJobs && "page" }, "Jobs"));
  if (showsJobs) return [tabs, h("h1", { class: "unseen" }, "Live"), showJobs(view.signal)];
  return [tabs, await withTable(view, "live", (table) => showTable(table, view))];
}
