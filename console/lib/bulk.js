// SPDX-License-Identifier: MIT
// Work on many items, which waits for a table's throughput instead of failing.
import { ApiError, line } from "./api.js";
import { asLine } from "./requests.js";

/** The most that one SEARCH returns. */
export const HITS_MAX = 100;
const PAUSE_MS_MAX = 5000;
const THROTTLED_MS_MAX = 600_000;
/** Of the read throughput. The rest is left to the table's other readers. */
const SHARE = 0.75;

/** @param {number} ms */
const pause = (ms) => new Promise((resolve) => setTimeout(resolve, ms));

/**
 * Sends a request again while it is throttled. The signal does not abandon a request that was sent, so the caller learns what it did.
 * @param {string} text
 * @param {AbortSignal} signal
 * @param {() => void} onThrottle
 */
export async function patiently(text, signal, onThrottle) {
  for (let pauseMs = 100, waitedMs = 0; ; waitedMs += pauseMs, pauseMs = Math.min(2 * pauseMs, PAUSE_MS_MAX)) {
    signal.throwIfAborted();
    try {
      return await line(text);
    } catch (error) {
      const isThrottled = error instanceof ApiError && /^(ProvisionedThroughputExceeded|Throttling|RequestLimitExceeded)/.test(error.code);
      if (!isThrottled || waitedMs > THROTTLED_MS_MAX) throw error;
    }
    onThrottle();
    await pause(pauseMs);
  }
}

/** @type {typeof allPages} */
async function* allHits(_, request, signal, onThrottle) {
  let after;
  do {
    const { rows, result } = await patiently(asLine({ ...request, limit: HITS_MAX, after }), signal, onThrottle);
    signal.throwIfAborted();
    yield rows.map((hit) => hit.item);
    after = result.next;
  } while (after);
}

/**
 * All results of a query, scan or search, a page at a time. A full page would put a provisioned table into debt for a long time, so there
 * a page costs about a second's throughput. Pauses begin with the first throttle, because a server may not enforce throughput.
 * @param {import("./catalog.js").Description} table
 * @param {import("./requests.js").Request} request
 * @param {AbortSignal} signal
 * @param {() => void} onThrottle
 * @returns {AsyncGenerator<import("./values.js").Item[]>}
 */
export async function* allPages(table, request, signal, onThrottle) {
  if (request.verb === "SEARCH") return yield* allHits(table, request, signal, onThrottle);
  const rate = ((request.index && table.indexes[request.index].throughput) || table.throughput)?.read;
  let after, limit = rate && 1, wasThrottled = false;
  do {
    const { rows, result } = await patiently(`${asLine({ ...request, limit, after })} CAPACITY TOTAL`, signal, () => ((wasThrottled = true), onThrottle()));
    signal.throwIfAborted();
    yield rows;
    after = result.next;
    if (!rate) continue;
    const seconds = result.capacity.total / rate;
    limit = Math.max(1, Math.min(4 * limit, Math.floor(result.scanned / seconds)));
    if (wasThrottled) await pause((1000 * seconds) / SHARE);
  } while (after);
}
