// SPDX-License-Identifier: MIT
// The state of this node, its cluster and its regions, at `#/health`.
import { ApiError, denial, line, may, session } from "../lib/api.js";
import { listTables } from "../lib/catalog.js";
import { badge, card, dataTable, facts, fill, h, heading } from "../lib/dom.js";
import { bytes, count, duration, plural } from "../lib/format.js";
import { select } from "../lib/forms.js";
import { showValue } from "../lib/grid.js";
import { samples, startSampling } from "../lib/metrics.js";
import { refreshing } from "../lib/refreshing.js";
import { address, go, remember } from "../lib/route.js";
import { empty, load, problem } from "../lib/states.js";
import { ofSamples, showActivity } from "./activity.js";
import { showPlots } from "./plots.js";
import { showProblems } from "./problems.js";
import { nodeCard, ringCard } from "./ring.js";

const POLL_MS = 2000;
const HOT_POLL_MS = 10_000;
/** Each table takes a request, so only so many are asked about at once. */
const TABLES_MAX = 20;
const HOT_KEYS_MAX = 10;
const CLOCK_DIFFERENCE_MS = 10_000;
const DAMAGED_NODE = "This node has a damaged store or journal. Check its disk. It rebuilds its replicas as soon as the other nodes can spare it.";
const DAMAGED_SERVER = "The store or journal is damaged, and the server may not start again. Send CHECK to find the damage, and make a backup or drop the damaged table before you stop it.";

/** @param {string} text @param {AbortSignal} signal */
const ask = async (text, signal) => (await line(text, { signal })).result;

/** The last line of `perilune node list`. The server words the verdict for both. @param {Record<string, any>[]} nodes @param {string} writes */
function verdictOf(nodes, writes) {
  const present = nodes.filter((node) => node.state !== "gone"), zones = new Set(present.map((node) => node.zone || ""));
  const namesZones = nodes[0]?.votes_in && zones.size > 1 && !zones.has("");
  return `${plural(present.length, "node")}${namesZones ? ` in ${zones.size} zones` : ""}: ${writes}.`;
}

/** @param {AbortSignal} signal */
function showCluster(signal) {
  // The verdict matters most when the ring cannot be read.
  const read = (/** @type {AbortSignal} */ inTime) => Promise.all([ask("HEALTH", inTime), ask("RING LEADERS", inTime).catch((error) => ({ failure: error.message }))]);
  return refreshing(signal, POLL_MS, read, ([{ nodes, writes, safe }, ring]) => {
    const isLed = (ring.groups ?? [ring]).every((/** @type {any} */ group) => group.leader);
    return [
      h("p", { class: `notice verdict ${safe ? "good" : isLed ? "warn" : "bad"}` }, verdictOf(nodes, writes)),
      nodeCard(nodes, ring), ring.failure === undefined ? ringCard(ring) : card("Ring", null, problem(ring.failure)),
    ];
  }).element;
}

/** @param {AbortSignal} signal */
function showServer(signal) {
  return ofSamples(signal, () => samples.points[samples.points.length - 1].state, (state) => [
    state.damaged && h("p", { class: "notice bad" }, session.server.clustered ? DAMAGED_NODE : DAMAGED_SERVER),
    state.full && h("p", { class: "notice bad" }, "The disk is full. Puts are rejected, but deletes and reads still work."),
    state.clock_problem && h("p", { class: "notice warn" }, state.clock_problem),
    card(session.server.clustered ? `This node, ${session.server.node}` : "This server", null, facts([
      ["Running for", duration(state.uptime_ms)],
      ["Connections", count(state.connections)],
      ["Tables", count(state.tables)],
      state.disk_bytes > 0 && ["Free disk space", `${bytes(state.disk_free_bytes)} of ${bytes(state.disk_bytes)}`],
      ["Maintenance", state.chore],
      !session.server.clustered && ["Cluster", "none"],
    ])),
  ]).element;
}

/** Appears once several nodes have answered, as they do behind a load balancer. @param {AbortSignal} signal */
function nodeChooser(signal) {
  const element = h("div", { class: "actions" });
  let drawn = 1;
  /** @param {{ target: HTMLSelectElement }} event */
  function onchange({ target }) {
    session.server.node = target.value;
    startSampling();
    go();
  }
  function draw() {
    if (session.nodes.size <= drawn) return;
    drawn = session.nodes.size;
    fill(element, h("label", { class: "choice muted" }, "Plots of the node", select([...session.nodes].sort(), session.server.node, { onchange })));
  }
  samples.changes.addEventListener("sample", draw, { signal });
  draw();
  return element;
}

/** @param {string} table @param {string} region @param {Record<string, any>} row of REGION LIST */
function regionRow(table, region, row) {
  const lag = row.missing_ms !== undefined ? badge(`missing for ${row.never_heard ? "at least " : ""}${duration(row.missing_ms)}`, "bad")
    : row.state !== "active" || !row.region ? null : row.lag_ms === undefined ? "unknown" : duration(row.lag_ms);
  const clock = Math.abs(row.clock_ahead_ms) > CLOCK_DIFFERENCE_MS && `its clock is ${duration(Math.abs(row.clock_ahead_ms))} ${row.clock_ahead_ms > 0 ? "ahead" : "slow"}`;
  return [
    table, region,
    h("span", { class: "badges" }, badge(row.state, row.state === "active" ? "good" : "warn"), row.percent !== undefined && `${row.percent} %`,
      row.paused && badge("paused", "warn"), row.modules_differ && badge("modules differ", "warn"), clock && badge(clock, "warn")),
    lag, row.conflicts !== undefined && count(row.conflicts), row.problem && h("p", { class: "failure" }, row.problem),
  ];
}

/** A server without regions refuses the request. @param {unknown} error */
function withoutRegions(error) {
  if (error instanceof ApiError && error.code === "ValidationException") return { tables: [] };
  throw error;
}

/** @param {string[]} tables @param {AbortSignal} signal */
function showRegions(tables, signal) {
  const requests = may("admin") ? ["REGION LIST"] : tables.slice(0, TABLES_MAX).map((table) => `REGION LIST ${table}`);
  const read = (/** @type {AbortSignal} */ inTime) => Promise.all(requests.map((request) => ask(request, inTime).catch(withoutRegions)));
  const regions = refreshing(signal, may("admin") ? POLL_MS : HOT_POLL_MS, read, (lists) => {
    const rows = lists.flatMap((list) => list.tables.flatMap((/** @type {any} */ own) => [
      ...(own.state !== "active" || own.problem || own.regions.length === 0 ? [regionRow(own.table, `${list.region} (here)`, own)] : []),
      ...own.regions.map((/** @type {any} */ other) => regionRow(own.table, other.region, other)),
    ]));
    return [
      rows.length > 0 ? dataTable("Regions", ["Table", "Region", "State", "Lag", { title: "Conflicts", number: true }, "Problem"], rows)
        : h("p", { class: "muted" }, "There are no global tables."),
      !may("admin") && tables.length > TABLES_MAX && h("p", { class: "hint" }, `This covers the first ${TABLES_MAX} tables. ${denial("admin")}`),
    ];
  });
  return card("Regions", null, regions.element);
}

/** @param {string} table @param {AbortSignal} signal @returns {Promise<Record<string, any>[]>} the hot keys of the table and its indexes */
async function readHotKeys(table, signal) {
  const stats = await ask(`STATS ${table}`, signal).catch((error) => {
    if (error.code === "ResourceNotFoundException") return {}; // it was dropped meanwhile
    throw error;
  });
  const sources = [[table, stats], ...Object.entries(stats.indexes ?? {}).map(([index, part]) => [`${table}/${index}`, part])];
  return sources.flatMap(([source, { hot_keys }]) => hot_keys?.requests.map((/** @type {object} */ hot) => ({ ...hot, source })) ?? []);
}

/** @param {string[]} tables that the key may read @param {import("../lib/route.js").View} view */
function showHotKeys(tables, { query, signal }) {
  const chosen = select(tables, query.get("table") ?? "", { "aria-label": "Table of the hot keys" });
  chosen.prepend(h("option", { value: "", selected: !tables.includes(query.get("table") ?? "") }, tables.length > TABLES_MAX ? `The first ${TABLES_MAX} tables` : "All tables"));
  const asked = () => (chosen.value ? [chosen.value] : tables.slice(0, TABLES_MAX));
  const read = async (/** @type {AbortSignal} */ inTime) => (await Promise.all(asked().map((table) => readHotKeys(table, inTime))))
    .flat().sort((a, b) => b.requests - a.requests).slice(0, HOT_KEYS_MAX);
  const keys = refreshing(signal, HOT_POLL_MS, read, (all) => all.length === 0 ? h("p", { class: "muted" }, "No partition key stands out in the recent requests.")
    : dataTable("Hot keys", ["Table", "Partition key", { title: "Recent requests", number: true }], all.map(({ source, key, begins, requests }) => [
      source,
      h("span", { class: "badges" }, (key ? Object.values(key) : [`${begins}…`]).map((value) => showValue(value, 60))),
      [count(requests), " ", h("meter", { value: requests, max: all[0].requests, "aria-hidden": "true" })],
    ])));
  chosen.addEventListener("change", () => (remember(address(["health"], { table: chosen.value })), keys.refresh()));
  return card("Hot keys", chosen, keys.element);
}

/** @param {import("../lib/route.js").View} view */
export function show(view) {
  const { signal } = view, plots = h("div", { class: "stack" }), ofTables = h("div", { class: "stack" });
  load(plots, signal, () => (may("admin") ? showPlots(signal) : h("div", { class: "card" }, empty("This key cannot see the plots", h("p", {}, denial("admin"))))));
  load(ofTables, signal, async () => {
    const tables = (await listTables(signal)).map((row) => row.table);
    return [showHotKeys(tables.filter((table) => may("read", table)), view), showRegions(tables, signal)];
  });
  return [heading("Health", may("admin") && nodeChooser(signal)), showProblems(signal), session.server.clustered && showCluster(signal),
    may("admin") && showServer(signal), plots, may("admin") && showActivity(signal), ofTables];
}
