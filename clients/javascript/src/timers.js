// SPDX-License-Identifier: MIT
// Pauses and time limits that a signal can end early.

const TIMEOUT_MS_MAX = 300_000; // half of the time for which a token is kept

/** @param {number} failures */
export function backoffMs(failures) {
  const longestMs = Math.min(20 * 2 ** failures, 2000);
  return (longestMs * (1 + Math.random())) / 2;
}

/**
 * Calls `action` after the time, or when the signal aborts. Returns what
 * cancels that.
 * @param {number} ms
 * @param {AbortSignal | undefined} signal
 * @param {() => void} action
 */
export function schedule(ms, signal, action) {
  const timer = setTimeout(action, signal?.aborted ? 0 : Math.max(ms, 0));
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
 * Settles as `promise` does, but rejects as soon as the signal aborts.
 * @template T
 * @param {Promise<T>} promise
 * @param {AbortSignal} signal
 * @returns {Promise<T>}
 */
export function unlessAborted(promise, signal) {
  return new Promise((resolve, reject) => {
    Promise.resolve(promise).then(resolve, reject);
    signal.addEventListener("abort", () => reject(signal.reason));
    if (signal.aborted) {
      reject(signal.reason);
    }
  });
}

/**
 * @param {string} name
 * @param {number} ms
 */
export function checkTimeout(name, ms) {
  if (!(Number.isFinite(ms) && ms > 0 && ms <= TIMEOUT_MS_MAX)) {
    throw new RangeError(
      `${name} must be above 0, and at most ${TIMEOUT_MS_MAX}`,
    );
  }
  return ms;
}
