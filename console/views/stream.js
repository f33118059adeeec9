// SPDX-License-Identifier: MIT
// Follows a table's stream, one page of TAIL at a time.
import { line, onConnection, session, withDeadline } from "../lib/api.js";
import { badge, card, fill, h } from "../lib/dom.js";
import { count, plural } from "../lib/format.js";
import { button } from "../lib/forms.js";
import { showRecord } from "../lib/record.js";
import { address, go } from "../lib/route.js";
import { empty, poll, problem } from "../lib/states.js";

const POLL_MS = 500;
/** A page can have a megabyte. */
const PAGE_MS = 60_000;
const SHOWN_MAX = 100;

/** A page of TAIL has one shard after the other, and a later page can have older records. @param {any[]} records */
const oldestFirst = (records) => records.sort((a, b) => a.at - b.at);

/** A list whose `show` leaves in place the records that stay, so that their open JSON and the selection survive. */
function recordList() {
  const element = h("ol", { class: "records", "aria-label": "Records" });
  /** @type {Map<object, Element>} */
  const drawn = new Map();
  /** @param {any[]} records the oldest first */
  function show(records) {
    for (const [record, row] of drawn) {
      if (records.includes(record)) continue;
      row.remove();
      drawn.delete(record);
    }
    for (const [i, record] of [...records].reverse().entries())
      if (!drawn.has(record)) drawn.set(record, element.insertBefore(showRecord(record), element.children[i] ?? null));
  }
  return { element, show };
}

/**
 * @param {import("../lib/catalog.js").Description} table
 * @param {boolean} fromOldest then it pauses whenever the list is full, until it has caught up, so that no record passes unseen
 * @param {AbortSignal} signal
 */
export async function showStream({ table: name, stream }, fromOldest, signal) {
  if (!stream)
    return card("Stream", null, empty("This table has no stream", h("p", {}, "Switch it on in ", h("a", { href: address(["tables", name]) }, "the table's settings"), ", or in its module.")));
  const list = recordList(), status = h("div", { class: "badges" }), errors = h("div", { class: "errors" });
  const nothing = empty("Waiting for writes", h("p", {}, "Each write to the table appears here, with what it has changed."));
  const pause = button("Pause", () => ((isPaused = !isPaused), draw()));
  /** Read, but not shown yet. @type {any[]} */
  let waiting = [];
  /** Of all records that were seen. @type {any[]} */
  let newest = [];
  let end = { position: fromOldest ? "oldest" : "latest", more: false, ended: false };
  let seen = 0, isPaused = false, isStepping = fromOldest;

  function stateBadge() {
    const isBehind = end.more || waiting.length > 0;
    if (end.ended && !isBehind) return badge("the stream has ended", "warn");
    if (isPaused) return badge("paused", "warn");
    if (!session.connected || errors.hasChildNodes()) return badge("interrupted", "bad");
    return isBehind ? badge("behind", "warn") : badge("following", "good");
  }
  function draw() {
    const which = isStepping ? "those that were read last" : `the newest ${count(SHOWN_MAX)}`;
    nothing.hidden = seen > 0;
    pause.textContent = !isPaused ? "Pause" : isStepping ? "Read on" : "Resume";
    fill(status, stateBadge(), h("span", { class: "hint" }, plural(seen, "record"), seen > SHOWN_MAX && `, of which ${which} are shown`));
  }
  async function readOn() {
    if (isPaused || (end.ended && waiting.length === 0)) return;
    if (waiting.length === 0) {
      const { rows, result } = await line(`TAIL ${name} FROM ${end.position}`, { signal: withDeadline(signal, PAGE_MS) });
      [waiting, end] = [oldestFirst(rows), result];
      fill(errors);
    }
    if (isPaused) return;
    const taken = waiting.splice(0, isStepping ? SHOWN_MAX : Infinity), wasStepping = isStepping;
    seen += taken.length;
    newest = oldestFirst([...newest, ...taken]).slice(-SHOWN_MAX);
    isPaused = isStepping &&= end.more || waiting.length > 0;
    // The last step is shown too, even those of its records that are not among the newest.
    if (wasStepping) list.show(isStepping ? taken : oldestFirst([...new Set([...newest, ...taken])]));
    else if (taken.length > 0) list.show(newest);
    draw();
  }

  await readOn();
  poll(signal, POLL_MS, readOn, (error) => (fill(errors, problem(error)), draw()));
  onConnection(signal, draw);
  const restart = [button("From the oldest", () => go(address(["live", name], { from: "oldest" }))), button("From now", () => go(address(["live", name])))];
  return card("Stream", [pause, ...restart], status, errors, nothing, list.element);
}
