// SPDX-License-Identifier: MIT
// Shows the current result of a procedure, by one live read after another.
import { ApiError, isOutage, line, onConnection, session, withDeadline } from "../lib/api.js";
import { fill, h, reveal } from "../lib/dom.js";
import { button } from "../lib/forms.js";
import { poll } from "../lib/states.js";
import { toJson } from "../lib/values.js";
import { showReply } from "./workbench_results.js";

const WAIT_MS = 25_000;
const ANSWER_MS = WAIT_MS + 15_000;
const PAUSE_MS = 100;
const BUSY = /^(TransactionConflict|RequestLimitExceeded|ProvisionedThroughput)/;

/**
 * @param {HTMLElement} target
 * @param {string} text a CALL without clauses
 * @param {AbortSignal} viewSignal
 * @returns {() => void} stops following
 */
export function follow(target, text, viewSignal) {
  const stopper = new AbortController(), { signal } = stopper, statement = { text, title: text, keys: [] };
  const reply = h("section", { class: "card reply" }), state = h("div", { class: "actions" });
  let seen = "";
  function stop() {
    stopper.abort();
    fill(state, h("span", { class: "muted" }, "No longer following."));
  }
  async function read() {
    const request = `${text} SEEN ${toJson(seen)} WAIT ${WAIT_MS}`;
    const { result: { version, result, refusal }, ms } = await line(request, { signal: withDeadline(signal, ANSWER_MS) });
    if (version === seen) return;
    const isFirst = !reply.hasChildNodes();
    seen = version;
    await showReply(reply, statement, async () => {
      if (refusal) throw new ApiError("WriteRejectedException", refusal.message, [{ refusal }]);
      return { rows: [], result, ms };
    });
    if (isFirst) reveal(target);
  }
  const drawState = () => fill(state,
    h("span", { class: "muted" }, session.connected ? "Following. The result changes with its data." : "Not connected. This result may be out of date."),
    button("Stop", stop));
  viewSignal.addEventListener("abort", stop, { signal });
  onConnection(signal, drawState);
  drawState();
  fill(target, state, reply);
  poll(signal, PAUSE_MS, read, (error) => {
    seen = ""; // so that the next result replaces the error
    showReply(reply, statement, () => Promise.reject(error)).then(() => signal.aborted && reveal(target));
    if (!isOutage(error) && !(error instanceof ApiError && BUSY.test(error.code))) stop();
  });
  return stop;
}
