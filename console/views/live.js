// SPDX-License-Identifier: MIT
// What goes on in a table, at `#/live/TABLE`: its triggers, migrations, errors and stream.
import { denial, line } from "../lib/api.js";
import { NAME_ORDER, describe, withTable } from "../lib/catalog.js";
import { badge, card, dataTable, h, heading } from "../lib/dom.js";
import { count, duration, plural, time } from "../lib/format.js";
import { refreshing } from "../lib/refreshing.js";
import { address } from "../lib/route.js";
import { empty, load } from "../lib/states.js";
import { attribute } from "../lib/values.js";
import { showDeadLetters } from "./dead_letters.js";
import { showJobs } from "./jobs.js";
import { DEAD_INDEX, showCallsOf, showSchedule } from "./schedule.js";
import { showStream } from "./stream.js";

/** @typedef {import("../lib/catalog.js").Description} Description */
/** @typedef {Record<string, any>} State what this view shows of STATS and DESCRIBE */

const POLL_MS = 2000;
const OTHER_TABS = [{ tab: "jobs", title: "Jobs", draw: showJobs }, { tab: "schedule", title: "Scheduled calls", draw: showSchedule }];
const OMITTED = 'Its module omits it. Put it back, or set it to "drop" to discard its records.';

/** @param {...string} titles */
const numbers = (...titles) => titles.map((title) => ({ title, number: true }));

/** @param {string} table @param {State} state */
function triggerCard(table, { triggers = {}, declared = {} }) {
  const rows = Object.entries(triggers).sort(([a], [b]) => NAME_ORDER.compare(a, b)).map(([name, { paused, omitted, waiting, lag_records, lag_ms, records, failures, dead_letters }]) => [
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

/** The line of a module at which an error arose, if its message names one. @param {{ error: string }} entry */
const placeOf = ({ error }) => /^[^:]*:\d+(?=:)/.exec(error)?.[0] ?? "";

/** The server counts a function's errors by their line and their effect, and keeps only the latest message. The effects share a row. @param {State} state */
function errorCard({ errors = [] }) {
  const groups = Map.groupBy(/** @type {any[]} */ (errors), (one) => `${one.function} ${placeOf(one)}`);
  const rows = [...groups.values()].map((group) => {
    const latest = group.reduce((a, b) => (b.last_at > a.last_at ? b : a));
    return [
      latest.function, h("p", { class: "failure" }, latest.error),
      [group.map(({ event, times }) => h("p", {}, `${count(times)} × ${event}`)),
        h("p", { class: "hint" }, `with any message, ${placeOf(latest) ? `at ${placeOf(latest)}` : "at no known line"}`)],
      time(1000 * latest.last_at),
    ];
  });
  return rows.length > 0 && card("Errors of Lua functions", null, dataTable("Errors", ["Function", "Latest error", "All errors", "Last"], rows));
}

/** @param {Description} table @param {import("../lib/route.js").View} view */
function showTable(table, view) {
  const { path, query, signal } = view, name = table.table, stream = h("div", { class: "stack" });
  if (denial("read", name)) return [heading(name), h("div", { class: "card" }, empty("This key cannot read the table", h("p", {}, denial("read", name))))];
  if (table.schedule && path[1] === DEAD_INDEX) return [heading(name), showCallsOf(table, signal)];
  if (path[1]) return showDeadLetters(name, path[1], view);
  const read = async (/** @type {AbortSignal} */ inTime) => {
    const { module, triggers, migration, errors, counts_incomplete } = (await line(`STATS ${name}`, { signal: inTime })).result;
    const { triggers: declared, migration_state, items } = module ? await describe(name, inTime) : table; // a RELOAD can change these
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
  const chosen = OTHER_TABS.find(({ tab }) => tab === view.query.get("tab")), here = ["live", ...view.path.slice(0, 1)];
  const tabs = h("nav", { class: "tabs", "aria-label": "Live" },
    h("a", { href: address(here), "aria-current": !chosen && "page" }, "Streams and triggers"),
    OTHER_TABS.map(({ tab, title }) => h("a", { href: address(here, { tab }), "aria-current": tab === chosen?.tab && "page" }, title)));
  if (chosen) return [tabs, h("h1", { class: "unseen" }, "Live"), await chosen.draw(view.signal)];
  return [tabs, await withTable(view, "live", (table) => showTable(table, view))];
}
