// SPDX-License-Identifier: MIT
// A part of a view that keeps itself up to date, or says that it could not.
import { isLost, now, onConnection, session, withDeadline } from "./api.js";
import { fill, h } from "./dom.js";
import { time } from "./format.js";
import { keepSelection } from "./selection.js";
import { loading, poll, problem } from "./states.js";
import { toJson } from "./values.js";

/** @param {Element} target @param {import("./dom.js").Child} content */
function fillInPlace(target, content) {
  const offsets = [...target.querySelectorAll(".scroller")].map(({ scrollLeft, scrollTop }) => ({ left: scrollLeft, top: scrollTop }));
  keepSelection(target, () => fill(target, content));
  target.querySelectorAll(".scroller").forEach((scroller, i) => scroller.scrollTo(offsets[i]));
}

/**
 * Reads again and again, and draws the result when it has changed. After a failure, the last result stays below the error and its time.
 * @template Data
 * @param {AbortSignal} signal
 * @param {number} pauseMs
 * @param {(inTime: AbortSignal) => Promise<Data>} read
 * @param {(data: Data) => import("./dom.js").Child} draw
 * @returns {{ element: HTMLElement, refresh: () => Promise<void> }} `refresh` reads at once, and never fails
 */
export function refreshing(signal, pauseMs, read, draw) {
  const content = h("div", { class: "stack" }, loading()), errors = h("div", { class: "errors" });
  /** The result on the screen, and when it was read. @type {{ text: string, atMs: number } | undefined} */
  let drawn;
  let newest = 0;

  /** @param {unknown} [error] */
  function showStale(error) {
    if (!drawn) fill(content);
    fill(errors, error !== undefined && !(drawn && isLost(error)) && problem(error),
      drawn && content.hasChildNodes() && h("p", { class: "hint" }, `This may be out of date. It is the state of ${time(drawn.atMs)}.`));
  }
  async function refresh() {
    const turn = ++newest;
    try {
      const data = await read(withDeadline(signal)), text = toJson(data);
      if (turn !== newest || content.matches(":active")) return; // replacing it under the pointer would lose a click
      if (!drawn || text !== drawn.text) fillInPlace(content, draw(data));
      drawn = { text, atMs: now() };
      fill(errors);
    } catch (error) {
      if (turn === newest && !signal.aborted) showStale(error);
    }
  }

  onConnection(signal, () => (session.connected ? refresh() : showStale()));
  document.addEventListener("visibilitychange", () => document.hidden || refresh(), { signal });
  refresh().then(() => poll(signal, pauseMs, refresh, showStale));
  return { element: h("div", { class: "stack refreshing" }, errors, content), refresh };
}
