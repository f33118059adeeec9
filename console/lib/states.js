// SPDX-License-Identifier: MIT
// What a view shows while it loads, when it has nothing, and when it has failed.
import { ApiError, events, isLost, isOutage, session, withDeadline } from "./api.js";
import { fill, h } from "./dom.js";
import { toJson } from "./values.js";

/** @typedef {import("./dom.js").Child} Child */

const RETRY_MS = 2000;

export const loading = () => h("p", { class: "state loading", role: "status" }, "Loading…");

/** @param {string} title @param {...Child} children a hint, or a button that helps */
export const empty = (title, ...children) => h("div", { class: "state" }, h("p", { class: "title" }, title), ...children);

/** @param {ApiError} error */
const detailsOf = ({ code, refusal }) => [
  h("p", { class: "code" }, code, refusal?.code !== undefined && `, refused with the code ${refusal.code}`),
  refusal?.data !== undefined && h("pre", {}, toJson(refusal.data, "")),
];

/** The message of an error, with its code. @param {unknown} error @param {...Child} children */
export const problem = (error, ...children) =>
  h("div", { class: "notice bad", role: "alert" },
    h("p", {}, error instanceof Error ? error.message : String(error)),
    error instanceof ApiError && detailsOf(error),
    ...children);

/** @param {unknown} error @param {() => unknown} retry */
export const failed = (error, retry) => problem(error, h("button", { type: "button", onclick: retry }, "Try again"));

/** @type {WeakMap<Element, object>} */
const newestLoads = new WeakMap();

/**
 * Fills `target` with what `produce` returns, and shows the states loading and failed. After an outage it tries again by itself,
 * so `produce` must only read. Of several loads into one target, the last that was started counts.
 * @param {Element} target
 * @param {AbortSignal} signal
 * @param {() => Child | Promise<Child>} produce
 * @param {{ keep?: boolean }} [options] with `keep`, the old content stays until the new one is there
 */
export async function load(target, signal, produce, { keep = false } = {}) {
  const ticket = {}, isCurrent = () => !signal.aborted && newestLoads.get(target) === ticket;
  const retry = (keep = false) => isCurrent() && load(target, signal, produce, { keep });
  newestLoads.set(target, ticket);
  target.setAttribute("aria-busy", "true");
  if (!keep || !target.hasChildNodes()) fill(target, loading());
  try {
    const content = await produce();
    if (isCurrent()) fill(target, content);
  } catch (error) {
    if (!isCurrent()) return;
    fill(target, failed(error, () => retry()));
    if (!session.connected) events.addEventListener("back", () => retry(), { once: true, signal });
    else if (isOutage(error)) setTimeout(retry, RETRY_MS, true);
  } finally {
    if (newestLoads.get(target) === ticket) target.removeAttribute("aria-busy");
  }
}

/**
 * Runs `work` again and again until the signal fires, with a pause before each run. It rests while the tab is hidden or the connection is lost.
 * @param {AbortSignal} signal
 * @param {number} pauseMs
 * @param {(inTime: AbortSignal) => unknown} work its signal has a deadline, so that one request without an answer does not end the runs
 * @param {(error: unknown) => void} onError gets all errors but a lost connection, which the page already shows
 */
export async function poll(signal, pauseMs, work, onError) {
  for (;;) {
    await new Promise((resolve) => setTimeout(resolve, pauseMs));
    if (signal.aborted) return;
    try {
      if (!document.hidden && session.connected) await work(withDeadline(signal));
    } catch (error) {
      if (!signal.aborted && !isLost(error)) onError(error);
    }
  }
}
