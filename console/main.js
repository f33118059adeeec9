// SPDX-License-Identifier: MIT
// The frame of the console. It signs in, and shows the view that the address names.
import { askServer, events, importLater, loadFile, session, signInWithoutKey, signOut } from "./lib/api.js";
import { afterPaint, fill, h, storage } from "./lib/dom.js";
import { button, editedDialog, select } from "./lib/forms.js";
import { address, currentRoute, endLayer, go, pushAddress } from "./lib/route.js";
import { empty, load } from "./lib/states.js";

/**
 * Each view is the module `views/NAME.js`, whose `show(view)` returns its content. With `ofTable`, its link keeps the present table.
 * A `style` is a further stylesheet that it needs.
 * @type {Map<string, { title: string, ofTable?: boolean, style?: string }>}
 */
const VIEWS = new Map([
  ["tables", { title: "Tables" }],
  ["items", { title: "Items", ofTable: true }],
  ["workbench", { title: "Workbench" }],
  ["procedures", { title: "Procedures" }],
  ["live", { title: "Live", ofTable: true, style: "operations.css" }],
  ["health", { title: "Health", style: "operations.css" }],
  ["recovery", { title: "Recovery", style: "operations.css" }],
]);

const part = (/** @type {string} */ id) => /** @type {HTMLElement} */ (document.getElementById(id));

let leaving = new AbortController();
let hasStarted = false;
let lastTable = "";
let signedOutReason = "";
/** The permissions of the sign-in that the plots belong to. @type {unknown} */
let sampledWith;

const theme = select({ auto: "System theme", light: "Light theme", dark: "Dark theme" }, storage.lasting.get("theme") ?? "auto", {
  "aria-label": "Theme",
  onchange() {
    storage.lasting.set("theme", (document.documentElement.dataset.theme = theme.value));
    dispatchEvent(new Event("themechange"));
  },
});

/** @param {string} [current] the name of the view, once somebody has signed in */
function drawFrame(current) {
  const { signer, server } = session;
  const links = [...VIEWS].map(([name, { title, ofTable }]) =>
    h("a", { href: address(ofTable && lastTable ? [name, lastTable] : [name]), "aria-current": name === current && "page" }, title));
  fill(part("views"), current !== undefined && links);
  fill(part("session"),
    signer && h("span", { class: "signer" }, server.pairs ? `${signer.id} · ${signer.region}` : signer.id),
    signer && button(server.keys ? "Sign out" : "Change", () => leave(""), { kind: "quiet" }),
    theme);
  fill(part("server"), server.version && [`Perilune ${server.version}`, server.node, server.region].filter(Boolean).join(" · "));
}

/** @param {string} reason why the server has refused the key, or "" if the user signs out */
function leave(reason) {
  signOut();
  // The workbench's texts can have the values of items.
  if (session.server.keys) {
    storage.lasting.removeAll("history.");
    storage.ofTab.removeAll("draft.");
  }
  signedOutReason = reason;
  lastTable = "";
  if (reason) hasStarted = false; // the server may have been started again with other settings
  go();
}

/** @returns {Promise<typeof import("./views/sign_in.js")>} */
const importGate = () => importLater("views/sign_in.js");

/** @param {string} name of a view in VIEWS @returns {Promise<{ show: (view: import("./lib/route.js").View) => any }>} */
async function importView(name) {
  const style = VIEWS.get(name)?.style;
  return (await Promise.all([importLater(`views/${name}.js`), style && loadFile(style)]))[0];
}

/** The plots begin with the sign-in, but the first view does not wait for them. */
async function sampleMetrics() {
  await afterPaint();
  /** @type {typeof import("./lib/metrics.js")} */
  const { startSampling } = await importLater("lib/metrics.js");
  if (!session.permissions || session.permissions === sampledWith) return;
  sampledWith = session.permissions;
  startSampling();
}

/** @param {AbortSignal} signal */
async function content(signal) {
  const { path: [name = "tables", ...path], query } = currentRoute(), view = VIEWS.get(name);
  if (!hasStarted) {
    if (view) importView(name).catch(() => {}); // while the server is asked. A failure is reported below
    const { allowed, keys, pairs } = await askServer();
    if (allowed && !keys && !pairs) signInWithoutKey();
    else if (allowed) await (await importGate()).signInUnasked();
    hasStarted = allowed;
  }
  signal.throwIfAborted();
  if (!session.permissions) {
    drawFrame();
    if (session.server.allowed) return (await importGate()).show(go, signedOutReason, signal);
    return h("section", { class: "card gate" }, h("h1", {}, "The console cannot be used from here"), h("p", {}, session.server.reason));
  }
  if (name === "tables" || view?.ofTable) lastTable = path[0] ?? "";
  document.title = [path[0], view?.title, "Perilune"].filter(Boolean).join(" · ");
  drawFrame(name);
  if (!view) return empty("There is no such view", h("a", { href: address(["tables"]) }, "Show the tables"));
  return (await importView(name)).show({ path, query, signal });
}

async function show() {
  leaving.abort();
  const { signal } = (leaving = new AbortController()), main = part("view"), hadFocus = main.contains(document.activeElement);
  await load(main, signal, () => content(signal));
  const wanted = main.querySelector("[autofocus]") ?? (hadFocus && main);
  if (!signal.aborted && wanted instanceof HTMLElement) wanted.focus({ preventScroll: true });
  if (session.permissions) sampleMetrics().catch(() => {}); // the next view tries again
}

events.addEventListener("lost", () => fill(part("connection"), h("p", {}, "The connection to the server is lost. Trying again…")));
events.addEventListener("back", () => fill(part("connection")));
events.addEventListener("signedout", (event) => {
  // The dialog stays until the user closes it, so that its edits can still be copied.
  const edited = editedDialog(), toGate = () => session.permissions || leave(/** @type {CustomEvent} */ (event).detail);
  if (edited) edited.addEventListener("close", toGate);
  else toGate();
});
part("skip").addEventListener("click", () => {
  const [target] = [".opens tbody a", ".with-chooser > .stack", "main"].flatMap((selector) => document.querySelector(selector) ?? []);
  /** @type {HTMLElement} */ (target).focus();
});
addEventListener("hashchange", ({ oldURL }) => {
  // The address has changed already, and no browser lets a page prevent that for its back button.
  if (editedDialog() && !confirm("There are unsaved edits. Discard them?")) return pushAddress(oldURL);
  for (const dialog of document.querySelectorAll("dialog")) dialog.close();
  if (!endLayer()) show();
});
addEventListener("beforeunload", (event) => editedDialog() && event.preventDefault());
document.documentElement.dataset.theme = theme.value;
show();
