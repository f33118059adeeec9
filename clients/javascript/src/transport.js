// SPDX-License-Identifier: MIT
// Sends requests to one endpoint until it fails, and then to the next.
import { signer } from "./crypto.js";
import {
  cancellation,
  connectionFailure,
  isConclusive,
  PeriluneError,
  responseFailure,
  UnknownOutcome,
} from "./errors.js";
import { parse } from "./values.js";

/**
 * @typedef {object} Request
 * @property {string} name of the procedure
 * @property {string} body
 * @property {string} [token] without one, the request is a read
 * @property {boolean} [mayBeRepeat] the token is the caller's, so an earlier call may have used it
 * @property {string} [seen] the version that a subscription has
 * @property {number} [waitMs]
 * @property {AbortSignal} [signal]
 */
/** @typedef {{ json: any } | import("./errors.js").Failure} Outcome */

const TIMEOUT_MS_MAX = 300_000; // half of the time for which the server remembers a token

/** @param {number} failures */
export const backoffMs = (failures) =>
  (Math.min(20 * 2 ** failures, 2000) * (1 + Math.random())) / 2;

/**
 * Calls `action` after the time, or when the signal aborts. Returns what
 * cancels that.
 * @param {number} ms
 * @param {AbortSignal | undefined} signal
 * @param {() => void} action
 */
function schedule(ms, signal, action) {
  const timer = setTimeout(action, signal?.aborted ? 0 : ms);
  signal?.addEventListener("abort", action);
  return () => {
    clearTimeout(timer);
    signal?.removeEventListener("abort", action);
  };
}

/**
 * The signal ends it early, without an error.
 * @param {number} ms
 * @param {AbortSignal} [signal]
 * @returns {Promise<void>}
 */
export function sleep(ms, signal) {
  return new Promise((resolve) => {
    const cancel = schedule(ms, signal, () => resolve(cancel()));
  });
}

/**
 * @param {string} name
 * @param {number} ms
 */
function checkTimeout(name, ms) {
  if (!(Number.isFinite(ms) && ms > 0 && ms <= TIMEOUT_MS_MAX)) {
    throw new RangeError(
      `${name} must be above 0, and at most ${TIMEOUT_MS_MAX}`,
    );
  }
  return ms;
}

/** @param {string} endpoint */
function checkEndpoint(endpoint) {
  if (!/^https?:\/\/[^@?#]+$/.test(endpoint)) {
    throw new TypeError(
      "an endpoint must be a URL such as http://127.0.0.1:8000",
    );
  }
  return new URL(endpoint).href.replace(/\/+$/, "");
}

/** @param {Request} request */
function headersOf({ token, seen, waitMs = 0 }) {
  /** @type {Record<string, string>} */
  const headers = { "content-type": "application/json" };
  if (token) {
    headers["idempotency-key"] = token;
  }
  if (seen) {
    headers["perilune-seen"] = seen;
  }
  if (waitMs > 0) {
    headers.prefer = `wait=${Math.ceil(waitMs / 1000)}`;
  }
  return headers;
}

/**
 * @param {Request} request
 * @param {URL} url
 * @param {number} status
 * @param {string} text
 * @returns {Outcome}
 */
function outcomeOf({ token }, url, status, text) {
  let json;
  try {
    json = parse(text);
  } catch {
    return responseFailure(url, status, undefined);
  }
  return status === 200 && (token || typeof json?.version === "string")
    ? { json }
    : responseFailure(url, status, json);
}

export class Transport {
  /** @param {import("../index.js").Options} options */
  constructor({
    endpoints,
    key,
    timeoutMs = 30_000,
    attemptTimeoutMs = 10_000,
    fetch,
    ...others
  }) {
    for (const name of Object.keys(others)) {
      throw new TypeError(`connect has no option ${name}`);
    }
    this.endpoints = [endpoints].flat().map(checkEndpoint);
    if (this.endpoints.length === 0) {
      throw new TypeError("connect needs at least one endpoint");
    }
    this.current = Math.floor(Math.random() * this.endpoints.length);
    this.timeoutMs = checkTimeout("timeoutMs", timeoutMs);
    this.attemptTimeoutMs = checkTimeout("attemptTimeoutMs", attemptTimeoutMs);
    this.sign = key ? signer(key) : undefined;
    this.fetch = fetch;
  }

  /**
   * Retries until there is an answer, and returns its JSON.
   * @param {Request} request
   */
  async send(request, timeoutMs = this.timeoutMs) {
    const { token, signal } = request;
    const waitMs = Math.ceil((request.waitMs ?? 0) / 1000) * 1000;
    const totalMs = checkTimeout(
      "timeoutMs plus waitMs",
      checkTimeout("timeoutMs", timeoutMs) + waitMs,
    );
    // The monotonic clock stops while the machine is suspended, but the token
    // keeps ageing.
    const begun = performance.now();
    const begunAt = Date.now();
    const elapsedMs = () =>
      Math.max(performance.now() - begun, Date.now() - begunAt);
    let outcome;
    let mayHaveRun = false;
    let failures = 0;
    const first = this.current;
    do {
      outcome = await this.attempt(
        { ...request, waitMs: Math.max(waitMs - elapsedMs(), 0) },
        first + failures,
        totalMs - elapsedMs(),
      );
      if ("json" in outcome) {
        return outcome.json;
      }
      mayHaveRun ||= Boolean(outcome.mayHaveRun);
      const pauseMs = backoffMs(failures++);
      if (!outcome.mayRetry || elapsedMs() + 2 * pauseMs > totalMs) {
        break;
      } // the next attempt needs some time too
      await sleep(pauseMs, signal);
    } while (elapsedMs() < totalMs);
    if (request.mayBeRepeat && !isConclusive(outcome)) {
      mayHaveRun = true;
    }
    throw token && mayHaveRun
      ? new UnknownOutcome(token, outcome.error)
      : outcome.error;
  }

  /**
   * @param {Request} request
   * @param {number} turn selects the endpoint
   * @returns {Promise<Outcome>}
   */
  async attempt(request, turn, limitMs = Infinity) {
    const index = turn % this.endpoints.length;
    const url = new URL(
      `${this.endpoints[index]}/${request.token ? "call" : "read"}/${encodeURIComponent(request.name)}`,
    );
    const outcome = await this.#post(
      url,
      request,
      Math.min(this.attemptTimeoutMs + (request.waitMs ?? 0), limitMs),
    );
    if ("error" in outcome && outcome.mayRetry && this.current === index) {
      this.current = (index + 1) % this.endpoints.length;
    }
    return outcome;
  }

  /**
   * @param {URL} url
   * @param {Request} request
   * @param {number} limitMs
   * @returns {Promise<Outcome>}
   */
  async #post(url, request, limitMs) {
    const { body, signal } = request;
    const unsigned = headersOf(request);
    const headers = (await this.sign?.(url, unsigned, body)) ?? unsigned;
    if (signal?.aborted) {
      return { error: cancellation(signal.reason) };
    }
    const stop = new AbortController();
    const cancelStop = schedule(limitMs, signal, () => stop.abort());
    try {
      const response = await (this.fetch ?? fetch)(url.href, {
        method: "POST",
        headers,
        body,
        redirect: "manual",
        signal: stop.signal,
      });
      return outcomeOf(request, url, response.status, await response.text());
    } catch (thrown) {
      if (signal?.aborted) {
        return { error: cancellation(signal.reason), mayHaveRun: true };
      }
      if (!stop.signal.aborted) {
        return connectionFailure(url, thrown);
      }
      return {
        error: new PeriluneError(
          "TimeoutException",
          `${url.origin} did not answer in time`,
        ),
        mayRetry: true,
        mayHaveRun: true,
      };
    } finally {
      cancelStop();
    }
  }
}
