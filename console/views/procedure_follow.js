// SPDX-License-Identifier: MIT
// Shows the current result of a procedure, by one live read after another.
import { ApiError, line, onConnection, session } from "../lib/api.js";
import { fill, h, reveal } from "../lib/dom.js";
import { button } from "../lib/forms.js";
import { poll } from "../lib/states.js";
import { toJson } from "../lib/values.js";
import { showReply } from "./workbench_results.js";

const WAIT_MS = 25_000;
const PAUSE_MS = 100;
const TRANSIENT = /^(NotLeader|ServiceUnavailable|InternalServerError|TransactionConflict|RequestLimitExceeded|ProvisionedThroughput|HTTP 5)/;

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
    const { result: { version, result, refusal }, ms } = await line(`${text} SEEN ${toJson(seen)} WAIT ${WAIT_MS}`, { signal });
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
    if (!(error instanceof ApiError && TRANSIENT.test(error.code))) stop();
  });
  return stop;
}
