// SPDX-License-Identifier: MIT
// The reply to PROBLEMS, at the top of the view Health.
import { denial, line, may, session } from "../lib/api.js";
import { badge, card, dataTable, fill, h } from "../lib/dom.js";
import { time } from "../lib/format.js";
import { button } from "../lib/forms.js";
import { refreshing } from "../lib/refreshing.js";
import { address } from "../lib/route.js";
import { load } from "../lib/states.js";

/** Each request reaches every node. */
const POLL_MS = 5000;

/** The view with the details, if there is one. @param {Record<string, any>} row */
function detailsOf({ kind, table, name }) {
  if (kind === "job") return address(["live"], { tab: "jobs" });
  if (kind === "dead_letters") return address(["live", table, name]);
  return table && address([kind === "index" ? "tables" : "live", table]);
}

/** @param {Record<string, any>} row */
function problemRow(row) {
  const name = row.table ? `${row.table}/${row.name}` : row.name, details = detailsOf(row);
  return [
    badge(row.kind.replace("_", " "), row.kind === "warning" ? "warn" : "bad"),
    details ? h("a", { href: details }, name) : name,
    [h("p", {}, row.summary), row.error && h("p", { class: "failure" }, row.error)],
    [row.last_at && time(row.last_at * 1000), session.server.clustered && h("p", { class: "muted" }, `on ${row.node}`)],
  ];
}

/** @param {Record<string, any>} end of the reply */
const gapsOf = (end) => end.incomplete && h("p", { class: "notice warn" }, `This list is incomplete: ${end.incomplete}.`);

/** @param {{ rows: Record<string, any>[], end: Record<string, any> }} reply */
const drawProblems = ({ rows, end }) => [
  gapsOf(end),
  rows.length > 0 ? dataTable("Problems", ["Kind", "Name", "Problem", "Last seen"], rows.map(problemRow))
    : !end.incomplete && h("p", { class: "notice good all-clear" }, "No job, trigger, migration, index or script has a problem."),
  end.since && h("p", { class: "hint" }, `Errors of scripts are known since ${time(end.since * 1000)}, and stay here for ten minutes.`),
];

/** @param {AbortSignal} signal */
async function readLog(signal) {
  const { rows, result } = await line("PROBLEMS LOG", { signal });
  return [gapsOf(result), rows.length === 0 ? h("p", { class: "muted" }, "The scripts have logged nothing.")
    : dataTable("Log of the scripts", ["Time", "Node", "Level", "Message"], rows.reverse().map((row) => [time(row.at * 1000), row.node, row.level, row.message]))];
}

/** @param {AbortSignal} signal */
export function showProblems(signal) {
  if (!may("admin")) return card("Problems", null, h("p", { class: "muted" }, `This key cannot see whether jobs, triggers or scripts fail. ${denial("admin")}`));
  const log = h("div", { class: "stack", hidden: true });
  const toggle = button("Show the scripts' log", () => {
    log.hidden = !log.hidden;
    fill(toggle, `${log.hidden ? "Show" : "Hide"} the scripts' log`);
    if (!log.hidden) load(log, signal, () => readLog(signal));
  });
  const read = (/** @type {AbortSignal} */ inTime) => line("PROBLEMS", { signal: inTime }).then(({ rows, result }) => ({ rows, end: result }));
  return card("Problems", toggle, refreshing(signal, POLL_MS, read, drawProblems).element, log);
}
