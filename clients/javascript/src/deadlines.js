// SPDX-License-Identifier: MIT
// Each attempt of a call has a deadline, after which the database will not
// commit it. Deadlines are in the database's time, so this machine's time of
// day does not matter. docs/internals/deadlines.md has the whole argument.

/** A deadline that is always over. The answer to it has the database's time. */
export const EXPIRED = 1;

const READING_LIFE_MS = 600_000;
const CLOCK_RATE = 0.999; // the database's clock may be slower than ours
const SPAN_MS = 540_000; // a token outlives its deadline by ten minutes
const DOUBT_LIFE_MS = 600_000;
const DOUBTS_MAX = 10_000;

/** Estimates the database's time. The estimate is rather early than late. */
export class DatabaseClock {
  #timeMs = 0;
  #readAtMs = -Infinity;

  /** @param {number} timeMs from an answer that has just arrived */
  set(timeMs) {
    this.#timeMs = timeMs;
    this.#readAtMs = performance.now();
  }

  /** Returns undefined if there is no recent reading. */
  now() {
    const ageMs = performance.now() - this.#readAtMs;
    return ageMs < READING_LIFE_MS
      ? Math.floor(this.#timeMs + ageMs * CLOCK_RATE)
      : undefined;
  }
}

/**
 * The doubts that calls have left behind, by token and oldest first. All
 * clients share them, because a repeat may use another one.
 * @type {Map<string, { first: number, latest: number, leftAtMs: number }>}
 */
const leftBehind = new Map();

/** The attempts with one token that may have committed, or may still commit. */
export class Doubt {
  exists = false;
  /** The first and the latest of their deadlines, apart from EXPIRED. */
  first = Infinity;
  latest = 0;

  /** @param {string} token with its session, if it has one */
  constructor(token) {
    this.token = token;
    const earlier = leftBehind.get(token);
    if (earlier && performance.now() - earlier.leftAtMs < DOUBT_LIFE_MS) {
      this.exists = true;
      this.first = earlier.first;
      this.latest = earlier.latest;
    }
  }

  /**
   * Notes an attempt without an answer, also for later calls with the token.
   * @param {number} deadline
   */
  add(deadline) {
    this.exists = true;
    if (deadline === EXPIRED) {
      return;
    }
    this.first = Math.min(this.first, deadline);
    this.latest = Math.max(this.latest, deadline);
    const { token, first, latest } = this;
    leftBehind.delete(token);
    leftBehind.set(token, { first, latest, leftAtMs: performance.now() });
    if (leftBehind.size > DOUBTS_MAX) {
      const [oldest] = leftBehind.keys();
      leftBehind.delete(oldest);
    }
  }

  /**
   * Keeps a new deadline so close to the others that a token which one attempt
   * stores is remembered until all have expired.
   * @param {number} deadline
   */
  constrain(deadline) {
    return Math.min(Math.max(deadline, this.latest), this.first + SPAN_MS);
  }

  /**
   * Whether the database may have forgotten the token by then.
   * @param {number} timeMs
   */
  isTooOld(timeMs) {
    return timeMs > this.first + SPAN_MS;
  }

  /** @param {number} timeMs at which the database did not have the token */
  noteUnused(timeMs) {
    if (timeMs > this.latest && !this.isTooOld(timeMs)) {
      this.resolve();
    }
  }

  resolve() {
    if ((leftBehind.get(this.token)?.latest ?? 0) <= this.latest) {
      leftBehind.delete(this.token);
    }
    this.exists = false;
    this.first = Infinity;
    this.latest = 0;
  }
}
