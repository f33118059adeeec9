// SPDX-License-Identifier: MIT
// Addresses have the form `#/view/name?query`. The server never sees them.

/**
 * What a view's `show()` gets.
 * @typedef {object} View
 * @property {string[]} path the parts of the address after the view's name
 * @property {URLSearchParams} query
 * @property {AbortSignal} signal fires when the view is left
 */

/** @param {string[]} path @param {Record<string, string | undefined>} [query] empty values are left out */
export function address(path, query = {}) {
  const search = new URLSearchParams(/** @type {string[][]} */ (Object.entries(query).filter(([, value]) => value))).toString();
  return `#/${path.map(encodeURIComponent).join("/")}${search && `?${search}`}`;
}

/** @param {string} part */
function decode(part) {
  try {
    return decodeURIComponent(part);
  } catch {
    return part;
  }
}

export function currentRoute() {
  const [, path, search] = /^#?([^?]*)\??(.*)$/s.exec(location.hash) ?? [];
  return { path: path.split("/").filter(Boolean).map(decode), query: new URLSearchParams(search) };
}

/** Shows the view at an address, or the present one again. @param {string} [to] */
export function go(to = location.hash) {
  if (to === location.hash) dispatchEvent(new HashChangeEvent("hashchange"));
  else location.hash = to;
}

/**
 * Changes the address to that of what the view already shows.
 * @param {string} to
 * @param {{ replace?: boolean }} [options] with `replace`, the back button skips the previous address
 */
export function remember(to, { replace = false } = {}) {
  if (to !== location.hash) history[replace ? "replaceState" : "pushState"](null, "", to);
}
