// SPDX-License-Identifier: MIT
// The dialogs that copy a request and download its results.
import { allPages } from "../lib/bulk.js";
import { keysOf } from "../lib/catalog.js";
import { toCsv } from "../lib/csv.js";
import { fill, h, toast } from "../lib/dom.js";
import { count, plural } from "../lib/format.js";
import { button, dialog, field, formDialog, segments, select } from "../lib/forms.js";
import { asLine, asLua } from "../lib/requests.js";
import { address } from "../lib/route.js";
import { TERMS_MAX, asCommand, asJavaScript, asPython } from "../lib/sdk_requests.js";
import { toJson } from "../lib/values.js";

/** @typedef {import("../lib/catalog.js").Description} Description */
/** @typedef {import("../lib/requests.js").Request} Request */
/** @typedef {import("../lib/values.js").Item} Item */

const DOWNLOAD_ITEMS_MAX = 100_000;
const DOWNLOAD_CHARACTERS_MAX = 100 * 2 ** 20;

/** @type {Record<string, (request: Request) => string>} */
const WRITERS = { line: asLine, lua: asLua, aws: asCommand, python: asPython, javascript: asJavaScript };
let lastLanguage = "line";

/** A page on plain HTTP has no `navigator.clipboard`. @param {HTMLElement} element */
async function copyText(element) {
  getSelection()?.selectAllChildren(element);
  return navigator.clipboard?.writeText(element.textContent ?? "").then(() => true, () => false) ?? document.execCommand("copy");
}

/** @param {Request} request */
export function showRequest(request) {
  const text = h("pre", { class: "request", tabindex: 0, role: "group", "aria-label": "Request" }), status = h("span", { class: "muted", role: "status" });
  const workbench = h("a", { class: "button" }, "Open in the workbench");
  const warning = h("p", { class: "notice warn" },
    `DynamoDB's API cannot compare a whole item. This request compares up to ${TERMS_MAX} attributes, and does not notice a new one.`);
  // DynamoDB's API has no text search.
  const languages = { line: "Line", lua: "Lua", ...request.verb !== "SEARCH" && { aws: "AWS CLI", python: "Python", javascript: "JavaScript" } };
  const language = segments("Language", languages, lastLanguage in languages ? lastLanguage : "line", draw);
  function draw() {
    const written = WRITERS[(lastLanguage = language.value())](request);
    fill(text, written);
    fill(status);
    workbench.href = address(["workbench", lastLanguage], { text: written });
    workbench.hidden = lastLanguage !== "line" && lastLanguage !== "lua";
    warning.hidden = !workbench.hidden || !request.expected;
  }
  draw();
  const copy = async () => fill(status, (await copyText(text)) ? "Copied" : "Press Ctrl+C to copy");
  const element = dialog("Copy the request", h("div", {}, language.element), text, warning,
    h("div", { class: "actions" }, status, workbench, button("Close", () => element.close()), button("Copy", copy, { kind: "primary" })));
  element.classList.add("wide");
}

/** @param {Description} table @param {Request} request @param {AbortSignal} signal @param {Element} status */
async function readAll(table, request, signal, status) {
  /** @type {Item[]} */
  const items = [];
  let characters = 0, note = "";
  const report = () => fill(status, `Read ${plural(items.length, "item")}…`, note);
  for await (const rows of allPages(table, request, signal, () => ((note = " The table's throughput limits the speed."), report()))) {
    for (const row of rows) items.push(row);
    characters += toJson(rows).length;
    if (items.length > DOWNLOAD_ITEMS_MAX || characters > DOWNLOAD_CHARACTERS_MAX) {
      throw new Error(`A download holds at most ${count(DOWNLOAD_ITEMS_MAX)} items and 100 MiB. Add a filter, or run: perilune export ${request.table} FILE`);
    }
    report();
  }
  return items;
}

/** @param {string} name @param {string} text */
function saveFile(name, text) {
  const href = URL.createObjectURL(new Blob([text], { type: "application/octet-stream" }));
  h("a", { href, download: name }).click();
  setTimeout(() => URL.revokeObjectURL(href), 60_000);
}

/** @param {Description} table @param {Request} request @param {Item[]} page the items that are shown */
export async function download(table, request, page) {
  const keys = keysOf(table).all.map(({ name }) => name);
  const scope = select({ all: "All results", page: `This page (${plural(page.length, "item")})` }), format = select({ csv: "CSV", jsonl: "JSON lines" });
  const status = h("p", { class: "hint", role: "status" });
  await formDialog({
    title: "Download items", action: "Download",
    content: [field("Items", scope), field("Format", format, "perilune import reads both, with all types. In CSV, text that looks like a formula gets an apostrophe."), status],
    async submit(closed) {
      const items = scope.value === "page" ? page : await readAll(table, request, closed, status);
      saveFile(`${request.table}.${format.value}`, format.value === "csv" ? toCsv(items, keys) : items.map((item) => `${toJson(item)}\n`).join(""));
      toast(`Downloaded ${plural(items.length, "item")}`);
    },
  });
}
