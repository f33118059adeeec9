// SPDX-License-Identifier: MIT
// Chooses between the functions of web.js and node.js.
import * as web from "./web.js";

/** @returns {Promise<typeof web>} */
async function choose() {
  if (!globalThis.process?.versions?.node) {
    return web;
  }
  // In a bundle for a browser or a worker, node.js is empty (package.json).
  const functions = { ...web, ...(await import("./node.js")) };
  // These need the options of their fetch to send a call once (transport.js).
  return "Deno" in globalThis || "Bun" in globalThis
    ? { ...functions, fetch: web.fetch }
    : functions;
}

/** @type {Promise<typeof web> | undefined} */
let chosen;

export function runtime() {
  chosen ??= choose();
  return chosen;
}
