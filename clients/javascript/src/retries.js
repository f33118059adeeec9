// SPDX-License-Identifier: MIT
// Repeats a request until it has an answer, and decides what a failure means.
import { Doubt, EXPIRED } from "./deadlines.js";
import { callTimeoutFailure, isConclusive, UnknownOutcome } from "./errors.js";
import { backoffMs, checkTimeout, sleep } from "./timers.js";

/** @typedef {import("./transport.js").Outcome} Outcome */
/** @typedef {import("./errors.js").Failure} Failure */

/** An attempt's deadline leaves the rest of its time for the answer. */
const DEADLINE_SHARE = 0.9;
const CLOCK_MARGIN_MS = 20;

/** One call or read, with all its attempts. */
export class Retries {
  #transport;
  #request;
  #doubt;
  #waitMs;
  #totalMs;
  #turn;
  #begunMs = performance.now();
  #begunAt = Date.now();

  /**
   * @param {import("./transport.js").Transport} transport
   * @param {import("./transport.js").Request} request
   */
  constructor(transport, request, timeoutMs = transport.timeoutMs) {
    this.#transport = transport;
    this.#request = request;
    this.#doubt = new Doubt(`${request.session ?? ""} ${request.token ?? ""}`);
    this.#waitMs = Math.ceil((request.waitMs ?? 0) / 1000) * 1000;
    this.#totalMs = checkTimeout(
      "timeoutMs plus waitMs",
      checkTimeout("timeoutMs", timeoutMs) + this.#waitMs,
    );
    this.#turn = transport.current;
  }

  /** Returns the JSON of the answer. */
  async run() {
    const { token, mayBeRepeat } = this.#request;
    let outcome = await this.#repeat();
    if ("error" in outcome && this.#doubt.latest > 0) {
      outcome = await this.#settle(outcome);
    }
    if ("json" in outcome) {
      this.#doubt.resolve();
      return outcome.json;
    }
    if (outcome.timeMs !== undefined) {
      outcome = callTimeoutFailure(this.#doubt.exists);
    }
    if (
      token &&
      (this.#doubt.exists || (mayBeRepeat && !isConclusive(outcome)))
    ) {
      throw new UnknownOutcome(token, outcome.error);
    }
    throw outcome.error;
  }

  /** @returns {Promise<Outcome>} */
  async #repeat() {
    let hasCorrected = false;
    let failures = 0;
    for (;;) {
      const outcome = await this.#attemptInTime();
      if ("json" in outcome || !outcome.mayRetry) {
        return outcome;
      }
      // The first answer that corrects a clock needs no pause.
      if (outcome.correctsClock && !hasCorrected) {
        hasCorrected = true;
      } else {
        const pauseMs = backoffMs(failures);
        failures++;
        if (2 * pauseMs > this.#leftMs()) {
          return outcome; // the next attempt would need some time too
        }
        await sleep(pauseMs, this.#request.signal);
      }
      if (this.#leftMs() <= 0) {
        return outcome;
      }
    }
  }

  /**
   * Waits until no attempt can commit any more, so that a repeat in another
   * process is safe too. A refusal stands if the database then confirms that
   * none has committed.
   * @param {Failure} failure
   * @returns {Promise<Outcome>}
   */
  async #settle(failure) {
    await this.#outwaitDoubt();
    if (!isConclusive(failure)) {
      return failure;
    }
    const { attemptTimeoutMs } = this.#transport;
    let obstacle = callTimeoutFailure(true);
    for (let failures = 0; this.#leftMs() > 0; failures++) {
      const limitMs = Math.min(attemptTimeoutMs, this.#leftMs());
      const outcome = await this.#attempt(0, EXPIRED, limitMs);
      if ("json" in outcome) {
        return outcome;
      }
      if (!this.#doubt.exists) {
        return failure;
      }
      obstacle = outcome;
      const pauseMs = backoffMs(failures);
      if (!outcome.mayRetry || 2 * pauseMs > this.#leftMs()) {
        break;
      }
      await sleep(pauseMs, this.#request.signal);
      await this.#outwaitDoubt();
    }
    return obstacle;
  }

  async #outwaitDoubt() {
    const now = this.#transport.clock.now() ?? Infinity;
    const untilExpiredMs = (this.#doubt.latest - now) * 1.002 + CLOCK_MARGIN_MS;
    if (untilExpiredMs > 0) {
      const pauseMs = Math.min(untilExpiredMs, this.#leftMs());
      await sleep(pauseMs, this.#request.signal);
    }
  }

  #attemptInTime() {
    const { attemptTimeoutMs, clock } = this.#transport;
    const waitLeftMs = Math.max(this.#waitMs - this.#elapsedMs(), 0);
    const waitMs = Math.ceil(waitLeftMs / 1000) * 1000;
    const limitMs = Math.min(attemptTimeoutMs + waitMs, this.#leftMs());
    const now = clock.now();
    if (!this.#request.token || now === undefined) {
      return this.#attempt(waitMs, EXPIRED, limitMs);
    }
    const marginMs = Math.max(limitMs - waitMs, 0) * (1 - DEADLINE_SHARE);
    const deadline = this.#doubt.constrain(
      Math.floor(now + limitMs - marginMs),
    );
    return this.#attempt(waitMs, deadline, limitMs);
  }

  /**
   * @param {number} waitMs
   * @param {number} deadline
   * @param {number} limitMs
   */
  async #attempt(waitMs, deadline, limitMs) {
    const request = { ...this.#request, waitMs, deadline };
    const outcome = await this.#transport.attempt(request, this.#turn, limitMs);
    if ("json" in outcome) {
      return outcome;
    }
    if (outcome.blamesNode) {
      this.#turn++;
    }
    if (outcome.timeMs !== undefined) {
      this.#transport.clock.set(outcome.timeMs);
      this.#doubt.noteUnused(outcome.timeMs);
      outcome.mayRetry = !this.#doubt.isTooOld(outcome.timeMs);
    }
    if (outcome.mayHaveRun) {
      this.#doubt.add(deadline);
    }
    return outcome;
  }

  /**
   * The monotonic clock stops while the machine is suspended, but a token keeps
   * ageing. That matters only to a server that knows no deadlines.
   */
  #elapsedMs() {
    const elapsedMs = performance.now() - this.#begunMs;
    const isUnprotected =
      this.#request.token &&
      this.#doubt.exists &&
      this.#transport.clock.now() === undefined;
    return isUnprotected
      ? Math.max(elapsedMs, Date.now() - this.#begunAt)
      : elapsedMs;
  }

  #leftMs() {
    return this.#totalMs - this.#elapsedMs();
  }
}
