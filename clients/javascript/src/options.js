// SPDX-License-Identifier: MIT
// Refuses options that a method would ignore. A misspelt token, for one, would
// let a repeated call take effect twice.

const KNOWN = {
  call: ["token", "waitMs", "signal", "timeoutMs"],
  read: ["signal", "timeoutMs"],
  subscribe: ["signal", "onOutage", "onRefusal"],
};

/**
 * @param {keyof typeof KNOWN} method
 * @param {unknown} options
 */
export function checkOptions(method, options) {
  const known = KNOWN[method];
  if (
    typeof options !== "object" ||
    options === null ||
    Array.isArray(options) ||
    options instanceof AbortSignal
  ) {
    throw new TypeError(
      `the third argument of ${method} must be an object such as { ${known[0]} }`,
    );
  }
  for (const name of Object.keys(options)) {
    if (!known.includes(name)) {
      throw new TypeError(
        `${method} has no option ${name}. Its options are ${known.join(", ")}`,
      );
    }
  }
}
