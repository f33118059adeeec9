// SPDX-License-Identifier: MIT
// Where this node's time and disk space go, and who is connected. `perilune top` shows the same for a whole cluster.
import { askThisNode, session } from "../lib/api.js";
import { card, dataTable, h } from "../lib/dom.js";
import { bytes, count, duration } from "../lib/format.js";
import { select } from "../lib/forms.js";
import { SAMPLE_MS, samples } from "../lib/metrics.js";
import { refreshing } from "../lib/refreshing.js";
import { visibleText } from "../lib/values.js";

const ROWS_MAX = 10;
/** @type {Record<string, [field: string, title: string]>} */
const SUBJECTS = { Procedures: ["procedure_requests", "Procedure"], Tables: ["table_requests", "Table"], "Access keys": ["key_requests", "Access key"] };
const TABLE_PARTS = { items_bytes: "Items", indexes_bytes: "Indexes", stream_bytes: "Stream", backlog_bytes: "Backlog", dead_letters_bytes: "Dead letters", recovery_history_bytes: "History" };
const OTHER_PARTS = { backups_bytes: "Backups", journal_bytes: "Journal", free_bytes: "Free pages", other_bytes: "Other" };

/** @param {...string} titles */
const numbers = (...titles) => titles.map((title) => ({ title, number: true }));

/** @param {string} text */
const muted = (text) => h("p", { class: "muted" }, text);

/** @param {number} ms */
const elapsed = (ms) => (ms > 0 && ms < 1 ? `${Number(ms).toFixed(2)} ms` : duration(ms));

/** @param {string} title */
const ofThisNode = (title) => (session.server.clustered ? `${title} of ${session.server.node}` : title);

/** @param {Record<string, any>} row of CLIENTS, or a slow request */
const requestOf = ({ operation, procedure, table }) => operation && visibleText(`${operation} ${procedure ?? table ?? ""}`.trim());

/**
 * The first rows of a list.
 * @template Row
 * @param {string} label
 * @param {Parameters<typeof dataTable>[1]} columns
 * @param {Row[]} rows
 * @param {(row: Row) => import("../lib/dom.js").Child[]} cells
 */
const firstRows = (label, columns, rows, cells) => [
  dataTable(label, columns, rows.slice(0, ROWS_MAX).map(cells)),
  rows.length > ROWS_MAX && h("p", { class: "hint" }, `These are the first ${ROWS_MAX} of ${count(rows.length)}.`),
];

/**
 * Shows a part of the newest sample, without asking the server.
 * @template Data @param {AbortSignal} signal @param {() => Data} pick @param {(data: Data) => import("../lib/dom.js").Child} draw
 */
export function ofSamples(signal, pick, draw) {
  const read = async () => (samples.error === undefined ? samples.stats.now && pick() : Promise.reject(samples.error));
  const part = refreshing(signal, 60_000, read, (data) => (data === undefined ? muted("No sample has arrived yet.") : draw(data)));
  samples.changes.addEventListener("sample", part.refresh, { signal });
  return part;
}

/** @param {string} field of STATS */
function requestRows(field) {
  const { now, before, seconds } = samples.stats, old = before?.[field] ?? {};
  const rows = Object.entries(now?.[field] ?? {}).map(([name, counts]) => {
    const perSecond = (/** @type {string} */ of) => (before ? Math.max((counts[of] ?? 0) - (Object.hasOwn(old, name) ? old[name][of] ?? 0 : 0), 0) / seconds : NaN);
    const callRate = perSecond("calls"), timedRate = callRate - perSecond("untimed"), timed = counts.calls - (counts.untimed ?? 0);
    const busyMs = callRate > 0 && timedRate <= 0 ? NaN : perSecond("total_ms");
    const [totalMs, maxMs] = [counts.total_ms, counts.max_ms].map((ms) => (timed > 0 ? Number(ms) : NaN));
    return { name, calls: Number(counts.calls), totalMs, maxMs, errors: Number(counts.errors),
      callRate, errorRate: perSecond("errors"), busyMs, meanMs: callRate > 0 ? busyMs / timedRate : totalMs / timed };
  });
  return rows.sort((a, b) => (b.busyMs || 0) - (a.busyMs || 0) || (b.totalMs || 0) - (a.totalMs || 0));
}

/** @param {AbortSignal} signal */
function showRequests(signal) {
  const chosen = select(Object.keys(SUBJECTS), samples.stats.now?.procedure_requests ? "Procedures" : "Tables", { "aria-label": "Count requests by" });
  const pick = () => ({ title: SUBJECTS[chosen.value][1], rows: requestRows(SUBJECTS[chosen.value][0]) });
  const part = ofSamples(signal, pick, ({ title, rows }) => rows.length === 0 ? muted(`No ${title.toLowerCase()} has had a request yet.`)
    : firstRows("Requests", [title, ...numbers("Calls/s", "Errors/s", "Mean", "Time/s", "All calls", "All errors", "All time", "Longest")], rows, (row) => [
      visibleText(row.name), count(row.callRate), count(row.errorRate), elapsed(row.meanMs),
      elapsed(row.busyMs), count(row.calls), count(row.errors), elapsed(row.totalMs), elapsed(row.maxMs),
    ]));
  chosen.addEventListener("change", part.refresh);
  return card(ofThisNode("Busiest procedures, tables and keys"), chosen, part.element);
}

/** @param {AbortSignal} signal */
function showSlowRequests(signal) {
  const pick = () => /** @type {Record<string, any>[]} */ (samples.stats.now?.slow_requests ?? []);
  const part = ofSamples(signal, pick, (rows) => rows.length === 0
    ? muted("No request was logged as slow. The request CONFIG SET slow-ms 100 logs those that take 100 ms or longer.")
    : firstRows("Slow requests", ["Request", ...numbers("Took", "Ago"), "Outcome", "Access key", "Client", "Request ID"], rows, (row) => [
      requestOf(row), elapsed(row.ms), duration(row.age_ms), row.outcome, row.key && visibleText(row.key), row.address, row.request_id && visibleText(row.request_id),
    ]));
  return card(ofThisNode("Slow requests"), null, part.element);
}

/** @param {AbortSignal} signal */
function showConnections(signal) {
  let before = new Map(), beforeAt = NaN;
  /** @param {AbortSignal} inTime */
  async function read(inTime) {
    const { rows } = await askThisNode("CLIENTS", inTime), seconds = (performance.now() - beforeAt) / 1000;
    const rated = rows.filter((row) => !row.self).map((row) => ({ ...row, rate: Math.max(row.requests - (before.get(String(row.id)) ?? 0), 0) / seconds }));
    const weight = (/** @type {any} */ row) => (row.rate || 0) + (row.state === "running" ? Number(row.request_ms ?? 0) : 0);
    before = new Map(rows.map((row) => [String(row.id), row.requests]));
    beforeAt = performance.now();
    return rated.sort((a, b) => weight(b) - weight(a) || b.memory_bytes - a.memory_bytes);
  }
  const columns = [...numbers("ID"), "Client", "Protocol", "Access key", ...numbers("Requests/s", "Memory", "Age"), "State", "Request"];
  const part = refreshing(signal, SAMPLE_MS, read, (rows) => rows.length === 0 ? muted("Nobody else is connected.")
    : firstRows("Connections", columns, rows, (row) => [
      String(row.id), `${row.address.includes(":") ? `[${row.address}]` : row.address}:${row.port}`, row.protocol, row.key && visibleText(row.key),
      count(row.rate), bytes(row.memory_bytes), duration(row.age_ms), row.state, row.operation && `${requestOf(row)}, for ${elapsed(row.request_ms)}`,
    ]));
  return card(ofThisNode("Connections"), null, part.element);
}

/** @param {Record<string, number>} parts */
const sumOf = (parts) => Object.values(parts).reduce((sum, part) => sum + Number(part), 0);

/** @param {Record<string, number>} space @param {Record<string, Record<string, number>>} byTable */
function drawSpace(space, byTable) {
  const fields = Object.keys(TABLE_PARTS), total = sumOf(space), tables = Object.entries(byTable).sort(([, a], [, b]) => sumOf(b) - sumOf(a)).slice(0, ROWS_MAX);
  const rest = Object.fromEntries(fields.map((field) => [field, tables.reduce((left, [, parts]) => Math.max(left - parts[field], 0), Number(space[field]))]));
  const share = (/** @type {number} */ size) => [bytes(size), " ", h("meter", { value: size, max: total, "aria-hidden": "true" })];
  /** @param {import("../lib/dom.js").Child} name @param {Record<string, number>} parts */
  const tableRow = (name, parts) => [name, share(sumOf(parts)), ...fields.map((field) => parts[field] > 0 && bytes(parts[field]))];
  const label = (/** @type {string} */ text) => h("span", { class: "muted" }, text);
  return [
    dataTable("Disk space", ["Table", ...numbers("Total", ...Object.values(TABLE_PARTS))], [
      ...tables.map(([name, parts]) => tableRow(name, parts)),
      ...(sumOf(rest) > 0 ? [tableRow(label("Other tables"), rest)] : []),
      ...Object.entries(OTHER_PARTS).filter(([field]) => space[field] > 0).map(([field, title]) => [label(title), share(Number(space[field])), ...fields.map(() => null)]),
    ]),
    h("p", { class: "hint" }, `The data directory takes about ${bytes(total)}.`),
  ];
}

/** @param {AbortSignal} signal */
function showSpace(signal) {
  const pick = () => ({ space: samples.stats.now?.space_bytes ?? null, byTable: samples.stats.now?.table_space_bytes ?? {} });
  const part = ofSamples(signal, pick, ({ space, byTable }) => (space ? drawSpace(space, byTable) : muted("This server has not measured its disk space.")));
  return card(ofThisNode("Disk space"), null, part.element);
}

/** @param {AbortSignal} signal */
export const showActivity = (signal) => [showRequests(signal), showSlowRequests(signal), showConnections(signal), showSpace(signal)];
