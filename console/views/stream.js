// SPDX-License-Identifier: MIT
// Follows a table's stream, one page of TAIL at a time.
import { line } from "../lib/api.js";
import { badge, card, fill, h } from "../lib/dom.js";
import { count, plural } from "../lib/format.js";
import { button } from "../lib/forms.js";
import { showRecord } from "../lib/record.js";
import { address, go } from "../lib/route.js";
import { empty, poll, problem } from "../lib/states.js";

const POLL_MS = 500;
const SHOWN_MAX = 100;

/**
 * @param {import("../lib/catalog.js").Description} table
 * @param {boolean} fromOldest then it pauses whenever the list is full, until it has caught up, so that no record passes unseen
 * @param {AbortSignal} signal
 */
export async function showStream({ table: name, stream }, fromOldest, signal) {
  if (!stream)
    return card("Stream", null, empty("This table has no stream", h("p", {}, "Switch it on in ", h("a", { href: address(["tables", name]) }, "the table's settings"), ", or in its module.")));
  const list = h("ol", { class: "records", "aria-label": "Records" }), status = h("div", { class: "badges" }), errors = h("div", { class: "errors" });
  const nothing = empty("Waiting for writes", h("p", {}, "Each write to the table appears here, with what it has changed."));
  const pause = button("Pause", () => ((isPaused = !isPaused), draw()));
  /** Read, but not shown yet. @type {any[]} */
  let waiting = [];
  let end = { position: fromOldest ? "oldest" : "latest", more: false, ended: false };
  let seen = 0, isPaused = false, isStepping = fromOldest;

  function draw() {
    const isBehind = end.more || waiting.length > 0;
    nothing.hidden = seen > 0;
    pause.textContent = !isPaused ? "Pause" : isStepping ? "Read on" : "Resume";
    fill(status,
      end.ended && !isBehind ? badge("the stream has ended", "warn") : isPaused ? badge("paused", "warn") : isBehind ? badge("behind", "warn") : badge("following", "good"),
      h("span", { class: "hint" }, plural(seen, "record"), seen > SHOWN_MAX && `, of which the last ${count(SHOWN_MAX)} are shown`));
  }
  async function readOn() {
    if (isPaused || (end.ended && waiting.length === 0)) return;
    if (waiting.length === 0) {
      const { rows, result } = await line(`TAIL ${name} FROM ${end.position}`, { signal });
      [waiting, end] = [rows.sort((a, b) => a.at - b.at), result]; // a page has one shard after the other
      fill(errors);
    }
    if (isPaused) return;
    const taken = waiting.splice(0, isStepping ? SHOWN_MAX : Infinity);
    seen += taken.length;
    list.prepend(...taken.slice(-SHOWN_MAX).reverse().map((record) => showRecord(record)));
    while (list.childElementCount > SHOWN_MAX) list.lastElementChild?.remove();
    isPaused = isStepping &&= end.more || waiting.length > 0;
    draw();
  }

  await readOn();
  poll(signal, POLL_MS, readOn, (error) => fill(errors, problem(error)));
  const restart = [button("From the oldest", () => go(address(["live", name], { from: "oldest" }))), button("From now", () => go(address(["live", name])))];
  return card("Stream", [pause, ...restart], status, errors, nothing, list);
}
