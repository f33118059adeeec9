// SPDX-License-Identifier: MIT
// Reports options that a method ignores. It only warns, because programs that
// pass them have worked with earlier releases.

const KNOWN = {
  call: ["token", "waitMs", "signal", "timeoutMs"],
  read: ["signal", "timeoutMs"],
  subscribe: ["signal", "onOutage", "onRefusal"],
};
const WARNINGS_MAX = 256;

/** @type {Set<string>} */
const warned = new Set();

/** @param {string} message */
function warnOnce(message) {
  if (!warned.has(message) && warned.size < WARNINGS_MAX) {
    warned.add(message);
    console.warn(`perilune: ${message}`);
  }
}

/**
 * @param {keyof typeof KNOWN} method
 * @param {unknown} options
 */
export function warnOfIgnoredOptions(method, options) {
  const known = KNOWN[method];
  if (
    typeof options !== "object" ||
    Array.isArray(options) ||
    options instanceof AbortSignal
  ) {
    warnOnce(
      `${method} ignores its third argument, which must be an object such as { ${known[0]} }`,
    );
    return;
  }
  for (const name of Object.keys(options ?? {})) {
    if (!known.includes(name)) {
      warnOnce(
        `${method} ignores the unknown option ${name}. Its options are ${known.join(", ")}`,
      );
    }
  }
}
