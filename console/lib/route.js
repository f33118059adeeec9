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

/** The dialog that has an address of its own, if one is open, and the address of the view below it. @type {{ below: string, end: AbortController } | undefined} */
let layer;

/** For each change of the address. Returns whether that has only closed the layer, so that the view can stay as it is. */
export function endLayer() {
  const ended = layer;
  layer = undefined;
  ended?.end.abort();
  return ended?.below === location.hash;
}

/** Adds an entry to the history, which knows the address before it. @param {string} to @param {object} [state] */
export const pushAddress = (to, state) => history.pushState({ ...state, previous: location.hash }, "", to);

/**
 * Changes the address to that of what the view already shows.
 * @param {string} to
 * @param {{ replace?: boolean, state?: object }} [options] with `replace`, the back button skips the previous address.
 *   `state` is in `history.state` whenever the user returns here, even after a reload
 */
export function remember(to, { replace = false, state } = {}) {
  endLayer();
  if (replace || to === location.hash) history.replaceState({ ...history.state, ...state }, "", to);
  else pushAddress(to, state);
}

/**
 * Gives a dialog an address of its own while it is open. The back button then closes it, and leaves the view below as it is.
 * @param {{ below: string, to: string }} addresses of the view, and of the dialog
 * @param {(left: AbortSignal) => Promise<unknown>} open resolves when the dialog has closed. The signal fires when its address is left
 */
export async function inLayer({ below, to }, open) {
  // The browser may still be going back from the previous dialog.
  if (layer) await new Promise((resolve) => layer?.end.signal.addEventListener("abort", resolve));
  if (location.hash !== to || history.state?.previous !== below) {
    remember(below, { replace: true });
    pushAddress(to, history.state);
  }
  const { signal } = (layer = { below, end: new AbortController() }).end;
  await open(signal);
  if (signal.aborted) return;
  if (history.state?.previous === below) history.back();
  else remember(below, { replace: true });
}
