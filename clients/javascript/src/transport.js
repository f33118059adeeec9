// SPDX-License-Identifier: MIT
// Sends single attempts. It stays with one endpoint until that fails.
import { Signer } from "./crypto.js";
import { DatabaseClock } from "./deadlines.js";
import {
  cancellation,
  connectionFailure,
  responseFailure,
  timeoutFailure,
} from "./errors.js";
import { runtime } from "./runtime.js";
import { checkTimeout, schedule, unlessAborted } from "./timers.js";
import { parse } from "./values.js";

/**
 * @typedef {object} Request
 * @property {string} name of the procedure
 * @property {string} body
 * @property {string} [session] at a gateway
 * @property {string} [token] without one, the request is a read
 * @property {boolean} [mayBeRepeat] an earlier call may have used the token
 * @property {number} [deadline] of a call's attempt
 * @property {string} [seen] the version that a subscription has
 * @property {number} [waitMs]
 * @property {AbortSignal} [signal]
 */
/** @typedef {{ json: any } | import("./errors.js").Failure} Outcome */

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
function headersOf({ token, deadline, seen, waitMs = 0 }) {
  /** @type {Record<string, string>} */
  const headers = { "content-type": "application/json" };
  if (token) {
    headers["idempotency-key"] = token;
    headers["perilune-deadline"] = String(deadline);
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
 * When a connection drops, the fetch of Deno and Bun sends the request again by
 * itself. If that copy is refused, the first may still commit, so only the
 * client may repeat a call. Deno cannot repeat a stream, and Bun repeats only
 * on a connection that it has kept.
 * @param {Request} request
 * @returns {{ body: any, keepalive?: boolean }}
 */
function bodyOptionsOf({ token, body }) {
  if (token && "Deno" in globalThis) {
    return {
      body: new Blob([body]).stream().pipeThrough(new TransformStream()),
    };
  }
  return token && "Bun" in globalThis ? { body, keepalive: false } : { body };
}

/** @param {string} text */
function parseIfJson(text) {
  try {
    return parse(text);
  } catch {
    return undefined;
  }
}

/**
 * @param {Request} request
 * @param {URL} url
 * @param {number} status
 * @param {any} json undefined if the body is none
 * @returns {Outcome}
 */
export function outcomeOf({ token }, url, status, json) {
  return status === 200 &&
    (token ? json !== undefined : typeof json?.version === "string")
    ? { json }
    : responseFailure(url, status, json);
}

export class Transport {
  clock = new DatabaseClock();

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
    this.signer = key ? new Signer(key) : undefined;
    this.fetch = fetch;
  }

  /**
   * @param {Request} request
   * @param {number} turn selects the endpoint
   * @returns {Promise<Outcome>}
   */
  async attempt(
    request,
    turn,
    limitMs = this.attemptTimeoutMs + (request.waitMs ?? 0),
  ) {
    const index = turn % this.endpoints.length;
    const outcome = await this.send(this.endpoints[index], request, limitMs);
    if ("error" in outcome && outcome.blamesNode && this.current === index) {
      this.current = (index + 1) % this.endpoints.length;
    }
    return outcome;
  }

  /**
   * @param {string} endpoint
   * @param {Request} request
   * @param {number} limitMs
   * @returns {Promise<Outcome>}
   */
  async send(endpoint, request, limitMs) {
    const route = request.token ? "call" : "read";
    const name = encodeURIComponent(request.name);
    const url = new URL(`${endpoint}/${route}/${name}`);
    const { body, signal } = request;
    const send = this.fetch ?? (await runtime()).fetch;
    const unsigned = headersOf(request);
    const signedAt = this.signer?.now() ?? 0;
    const headers =
      (await this.signer?.sign(url, unsigned, body, signedAt)) ?? unsigned;
    if (signal?.aborted) {
      return { error: cancellation(signal.reason) };
    }
    const stop = new AbortController();
    const cancelStop = schedule(limitMs, signal, () => stop.abort());
    try {
      const sent = send(url.href, {
        method: "POST",
        headers,
        ...bodyOptionsOf(request),
        redirect: "manual",
        signal: stop.signal,
      });
      // The caller's own fetch may ignore its signal.
      const response = await unlessAborted(sent, stop.signal);
      const text = await unlessAborted(response.text(), stop.signal);
      const { status } = response;
      const outcome = outcomeOf(request, url, status, parseIfJson(text));
      if (
        status === 401 &&
        this.signer?.correct(signedAt, response.headers?.get("date"))
      ) {
        return { ...outcome, mayRetry: true, correctsClock: true };
      }
      return outcome;
    } catch (thrown) {
      if (signal?.aborted) {
        return { error: cancellation(signal.reason), mayHaveRun: true };
      }
      return stop.signal.aborted
        ? timeoutFailure(url, stop.signal.reason)
        : connectionFailure(url, thrown);
    } finally {
      cancelStop();
    }
  }
}
