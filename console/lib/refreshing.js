// SPDX-License-Identifier: MIT
// A part of a view that keeps itself up to date.
import { fill, h } from "./dom.js";
import { load, poll, problem } from "./states.js";
import { toJson } from "./values.js";

/** Replacing it now would lose a click, or the text that somebody is about to copy. @param {Element} element */
function isInUse(element) {
  const selection = getSelection();
  return element.matches(":active") || (selection?.isCollapsed === false && element.contains(selection.anchorNode));
}

/** @param {Element} target @param {import("./dom.js").Child} content */
function fillInPlace(target, content) {
  const offsets = [...target.querySelectorAll(".scroller")].map(({ scrollLeft, scrollTop }) => ({ left: scrollLeft, top: scrollTop }));
  fill(target, content);
  target.querySelectorAll(".scroller").forEach((scroller, i) => scroller.scrollTo(offsets[i]));
}

/**
 * Reads again and again, and draws the result when it has changed. After a failure, the error appears above the last result.
 * @template Data
 * @param {AbortSignal} signal
 * @param {number} pauseMs
 * @param {() => Promise<Data>} read
 * @param {(data: Data) => import("./dom.js").Child} draw
 * @returns {{ element: HTMLElement, refresh: () => Promise<void> }} `refresh` reads at once, and never fails
 */
export function refreshing(signal, pauseMs, read, draw) {
  const content = h("div", { class: "stack" }), errors = h("div", { class: "errors" });
  let drawn = "", newest = 0;

  const showError = (/** @type {unknown} */ error) => drawn && fill(errors, problem(error)); // before that, load() shows it
  async function update() {
    const turn = ++newest, data = await read(), text = toJson(data);
    if (turn !== newest) return;
    fill(errors);
    if (text === drawn || isInUse(content)) return;
    drawn = text;
    fillInPlace(content, draw(data));
  }

  load(content, signal, async () => {
    const data = await read();
    drawn = toJson(data);
    return draw(data);
  }).then(() => poll(signal, pauseMs, update, showError));
  return { element: h("div", { class: "stack refreshing" }, errors, content), refresh: () => update().catch((error) => void showError(error)) };
}
