// SPDX-License-Identifier: MIT
// The pending and the failed scheduled calls, at `#/live?tab=schedule`.
import { ApiError, denial, line } from "../lib/api.js";
import { describe, keysOf, listTables } from "../lib/catalog.js";
import { announce, badge, card, dataTable, fill, h, toast } from "../lib/dom.js";
import { count, time } from "../lib/format.js";
import { button, formDialog } from "../lib/forms.js";
import { refreshing } from "../lib/refreshing.js";
import { address } from "../lib/route.js";
import { empty, problem } from "../lib/states.js";
import { pick, textOf, toJson, visibleText } from "../lib/values.js";

/** @typedef {import("../lib/catalog.js").Description} Description */
/** @typedef {Record<string, any>} Call the item of a scheduled call */
/** @typedef {{ title: string, index?: string, filter: string, timeName: "At" | "DeadAt", timeTitle: string }} Kind */

const POLL_MS = 2000;
const PAGE_CALLS = 50;
export const DEAD_INDEX = "Dead";

/** @type {Kind[]} */
const KINDS = [
  { title: "Failed calls", index: DEAD_INDEX, filter: "", timeName: "DeadAt", timeTitle: "Failed at" },
  { title: "Pending calls", filter: " FILTER attribute_not_exists(DeadAt)", timeName: "At", timeTitle: "Due at" },
];

/** @param {Description} table @param {Kind} kind @param {AbortSignal} signal */
function callsCard(table, { title, index, filter, timeName, timeTitle }, signal) {
  const name = table.table, keyNames = keysOf(table).all.map((key) => key.name), errors = h("div", { class: "errors" });
  /** @type {unknown} */
  let after;

  /** The condition keeps a click from reaching a call that has run, or has been scheduled anew. @param {Call} call */
  const ifUnchanged = (call) => (timeName in call ? `IF ${timeName} = ${toJson(call[timeName])}` : `IF attribute_exists(Call) AND attribute_not_exists(${timeName})`);

  /** @param {string} request @param {string} done */
  async function change(request, done) {
    fill(errors);
    try {
      await line(request);
      toast(done);
    } catch (error) {
      const isGone = error instanceof ApiError && error.code === "ConditionalCheckFailedException";
      announce(errors, problem(isGone ? new Error("That call has run or changed in the meantime, so this has had no effect.") : error));
    }
    await calls.refresh();
  }

  /** @param {Call} call */
  const retry = (call) => change(`UPDATE ${name} ${toJson(pick(call, keyNames))} SET At = 0 REMOVE DeadAt ${ifUnchanged(call)}`, `${call.Call} is due again.`);

  /** @param {Call} call @param {string} label */
  async function cancel(call, label) {
    const content = h("p", {}, `The call ${label} will then never run. This cannot be undone.`);
    if (await formDialog({ title: "Cancel this call?", action: "Cancel the call", kind: "danger", content, submit() {} }))
      await change(`DEL ${name} ${toJson(pick(call, keyNames))} ${ifUnchanged(call)}`, `${call.Call} is cancelled.`);
  }

  /** @param {Call} call */
  function row(call) {
    const owner = visibleText(textOf(call[keyNames[0]])), label = `${visibleText(call.Call)} of ${owner}`;
    return [
      visibleText(call.Call), owner, h("code", {}, toJson(call.Args ?? {})),
      [timeName in call && time(1000 * Number(textOf(call[timeName]))), !index && call.Attempts && [" ", badge("retrying", "bad")]],
      count(call.Attempts ?? 0), call.Error && h("p", { class: "failure" }, textOf(call.Error)),
      [index && button("Retry", () => retry(call), { kind: "quiet", name: `Retry ${label}`, denied: denial("admin") }),
        button("Cancel", () => cancel(call, label), { kind: "quiet", name: `Cancel ${label}`, denied: denial("write", name) })],
    ];
  }

  /** @param {string} text @param {unknown} start @returns {HTMLElement} */
  const pageButton = (text, start) => button(text, () => ((after = start), calls.refresh()), { name: `${text} of the ${title.toLowerCase()}` });

  /** @param {AbortSignal} inTime */
  async function read(inTime) {
    const start = after ? ` AFTER ${toJson(after)}` : "";
    const { rows, result } = await line(`SCAN ${index ? `${name}/${index}` : name}${filter} LIMIT ${PAGE_CALLS}${start}`, { signal: inTime });
    return { rows, next: result.next, isFirst: start === "" };
  }

  const columns = ["Call", "Owner", "Arguments", timeTitle, { title: "Attempts", number: true }, "Last error", "Action"];
  const calls = refreshing(signal, POLL_MS, read, ({ rows, next, isFirst }) => [
    rows.length > 0 ? dataTable(`${title} in ${name}`, columns, rows.map(row))
      : h("p", { class: "muted" }, isFirst && !next ? `There are no ${title.toLowerCase()}.` : "This page has none."),
    (next || !isFirst) && h("div", { class: "actions" }, !isFirst && pageButton("First page", undefined), next && pageButton("Next page", next)),
  ]);
  return card(`${title} in ${name}`, h("a", { href: address(["items", name]) }, "Find a call"), errors, calls.element);
}

/** @param {Description} table one with `schedule` @param {AbortSignal} signal */
export function showCallsOf(table, signal) {
  const denied = denial("read", table.table);
  if (denied) return card(table.table, null, empty("This key cannot see these calls", h("p", {}, denied)));
  return KINDS.map((kind) => callsCard(table, kind, signal));
}

/** @param {AbortSignal} signal */
export async function showSchedule(signal) {
  const candidates = (await listTables(signal)).filter((table) => table.sort_key === "Call:S"); // only DESCRIBE has `schedule`
  const tables = (await Promise.all(candidates.map(({ table }) => describe(table, signal)))).filter((table) => table.schedule);
  return tables.length > 0 ? tables.map((table) => showCallsOf(table, signal))
    : card("Scheduled calls", null, empty("There are no scheduled calls", h("p", {}, "They need a table that a Lua module defines with schedule = true.")));
}
