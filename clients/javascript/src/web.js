// SPDX-License-Identifier: MIT
// What the client needs of its runtime, from fetch and Web Crypto.

/** @param {string} text */
const utf8 = (text) => new TextEncoder().encode(text);

/** @type {NonNullable<import("../index.js").Options["fetch"]>} */
export const fetch = (url, init) => globalThis.fetch(url, init);

/** @param {number} length */
export const randomBytes = (length) =>
  crypto.getRandomValues(new Uint8Array(length));

/** @param {string} text */
export const sha256 = async (text) =>
  new Uint8Array(await crypto.subtle.digest("SHA-256", utf8(text)));

/**
 * @param {Uint8Array<ArrayBuffer>} key
 * @param {string} text
 */
export async function hmac(key, text) {
  const imported = await crypto.subtle.importKey(
    "raw",
    key,
    { name: "HMAC", hash: "SHA-256" },
    false,
    ["sign"],
  );
  return new Uint8Array(await crypto.subtle.sign("HMAC", imported, utf8(text)));
}
