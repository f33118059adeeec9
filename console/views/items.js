// SPDX-License-Identifier: MIT
// The items of a table, a page at a time, at `#/items/TABLE`. The address also has the search, the page and the open item.
import { denial, importLater, line, session } from "../lib/api.js";
import { canBeConsistent, keysOf, withTable } from "../lib/catalog.js";
import { announce, fill, h, heading } from "../lib/dom.js";
import { count, duration, plural } from "../lib/format.js";
import { blame, button, choice, form, select } from "../lib/forms.js";
import { columnsOf, grid } from "../lib/grid.js";
import { TESTS, asLine } from "../lib/requests.js";
import { address, inLayer, remember } from "../lib/route.js";
import { empty, load, problem } from "../lib/states.js";
import { attribute, isObject, parseJson, pick, toJson } from "../lib/values.js";
import { columnSettings } from "./item_columns.js";
import { searchFields } from "./item_search.js";
import { PAGE_HITS, hitTable, readHits, textFields, textIndexesOf } from "./item_text_search.js";

/** @typedef {import("../lib/catalog.js").Description} Description */
/** @typedef {import("../lib/requests.js").Request} Request */
/** @typedef {import("../lib/values.js").Item} Item */
/** @typedef {{ items: Item[], next?: Request["after"], scanned: number, units: number, ms: number }} Page */
/** @typedef {ReturnType<typeof searchFields> | ReturnType<typeof textFields>} Fields */

const PAGE_SIZES = [25, 50, 100, 250];
const DEFAULT_PAGE_SIZE = 50;
const FORM_IS_IGNORED = "A text search does not use the keys and filters of the form above.";
// A filter can reject millions of items. After this many, or this time, the user decides whether the search goes on.
const SCANNED_MAX = 100_000;
const SEARCH_MS = 3000;
// A search that has read less than about a megabyte goes on, however slow the network is.
const SEARCH_UNITS_MIN = 128;

/** @returns {Promise<typeof import("./item_editor.js")>} */
const importEditor = () => importLater("views/item_editor.js");
/** @returns {Promise<typeof import("./item_export.js")>} */
const importExport = () => importLater("views/item_export.js");
/** @returns {Promise<typeof import("./item_deletion.js")>} */
const importDeletion = () => importLater("views/item_deletion.js");
/** @returns {Promise<typeof import("./item_nearest.js")>} */
const importNearest = () => importLater("views/item_nearest.js");

/** @param {Description} table @param {URLSearchParams} query @returns {{ request: Request, item?: Item }} */
function fromAddress(table, query) {
  const json = (/** @type {string} */ name, /** @type {(value: any) => boolean} */ isValid) => {
    if (!query.has(name)) return undefined;
    try {
      const value = parseJson(query.get(name) ?? "");
      if (isValid(value)) return value;
    } catch { /* reported below */ }
    throw new Error(`The parameter ${name} of this address is malformed.`);
  };
  const areTerms = (/** @type {any[]} */ terms) => terms.every(({ name, test, values }) => typeof name === "string" && TESTS.has(test) && Array.isArray(values));
  const index = query.get("index") || undefined, where = json("where", areTerms), text = query.get("text"), item = json("item", isObject);
  keysOf(table, index); // fails for an unknown index
  if (text) {
    if (!textIndexesOf(table).includes(index ?? "")) throw new Error("This address has a text to find, but names no text index.");
    const limit = json("size", (size) => Number.isInteger(size) && size > 0) ?? DEFAULT_PAGE_SIZE;
    return { request: { verb: "SEARCH", table: table.table, index, text, allWords: query.has("all"), where, limit }, item };
  }
  const request = {
    verb: /** @type {Request["verb"]} */ (where ? "QUERY" : "SCAN"), table: table.table, index, where, filter: json("filter", areTerms), after: json("after", isObject),
    limit: PAGE_SIZES.find((size) => String(size) === query.get("size")) ?? DEFAULT_PAGE_SIZE,
    descending: query.has("descending"), consistent: query.has("consistent"),
  };
  return { request, item };
}

/** @param {Request} request @param {Item} [item] the key of the open item, which is empty for a new one */
const addressOf = ({ table, index, text, allWords, where, filter, after, limit, descending, consistent }, item) => address(["items", table], {
  index, text, all: allWords ? "1" : "", where: where?.length ? toJson(where) : "", filter: filter?.length ? toJson(filter) : "", descending: descending ? "1" : "",
  consistent: consistent ? "1" : "", size: limit === DEFAULT_PAGE_SIZE ? "" : String(limit), after: after && toJson(after), item: item && toJson(item),
});

/**
 * The server's LIMIT counts items before the filter, so a full page can take several requests.
 * @param {Request} request
 * @param {string[]} position the attributes of a key to continue after
 * @param {AbortSignal} signal
 */
async function readPage(request, position, signal) {
  const size = request.limit ?? DEFAULT_PAGE_SIZE;
  /** @type {Page} */
  const page = { items: [], next: request.after, scanned: 0, units: 0, ms: 0 };
  do {
    const limit = request.filter?.length ? Math.min(Math.max(size, 4 * page.scanned), 10_000) : size - page.items.length;
    const { rows, result, ms } = await line(`${asLine({ ...request, limit, after: page.next })} CAPACITY TOTAL`, { signal });
    const taken = rows.slice(0, size - page.items.length);
    page.items.push(...taken);
    page.next = taken.length < rows.length ? pick(taken[taken.length - 1], position) : result.next;
    page.scanned += result.scanned;
    page.units += result.capacity.total;
    page.ms += ms;
  } while (page.next && page.items.length < size && page.scanned < SCANNED_MAX && (page.ms < SEARCH_MS || page.units < SEARCH_UNITS_MIN));
  return page;
}

/** @param {Item} key */
const labelOf = (key) => toJson(Object.values(key)).slice(1, -1);

/** The search that the fields show, as a line. Undefined while one has a mistake. @param {Fields} fields */
function written(fields) {
  try {
    return asLine(fields.read());
  } catch {
    return undefined;
  }
}

/** @param {Request} request @param {Page} page */
function noItems({ verb, index, filter, after }, { next, scanned }) {
  if (next) return empty(`No match in ${plural(scanned, "item")} so far`, h("p", {}, "Next goes on with the search."));
  if (after) return empty("There are no more items");
  return empty(verb === "QUERY" || filter?.length ? "No item matches" : `This ${index ? "index" : "table"} has no items`);
}

/** @param {Description} table @param {import("../lib/route.js").View} view */
function showItems(table, { query, signal }) {
  const name = table.table, keys = keysOf(table).all.map((key) => key.name), start = fromAddress(table, query);
  if (denial("read", name)) return [heading(name), h("div", { class: "card" }, empty("You cannot read these items", h("p", {}, denial("read", name))))];
  const results = h("div", { class: "stack" }), errors = h("div", { class: "errors" });
  const showError = (/** @type {unknown} */ error) => void announce(errors, problem(error));
  let request = start.request, isEditing = false;
  /** Where the pages before this one began, with null for the first. @type {(Request["after"] | null)[]} */
  let earlier = parseJson(history.state?.earlier ?? "[]");
  const rememberPage = () => remember(addressOf(request), { state: { earlier: toJson(earlier) } });
  const columns = columnSettings(name), denied = denial("write", name);
  const hasVectors = Object.values(table.indexes ?? {}).some((index) => index.vector);

  /** Keeps the place to which the grid is scrolled. @param {() => unknown} redraw */
  async function inPlace(redraw) {
    const { scrollLeft = 0, scrollTop = 0 } = results.querySelector(".scroller") ?? {};
    await redraw();
    results.querySelector(".scroller")?.scrollTo(scrollLeft, scrollTop);
  }

  const showWritten = () => signal.aborted || inPlace(() => refresh(true));

  /** @param {Item} key empty for a new item */
  async function edit(key) {
    if (isEditing) return; // a click on another row, while this item loads
    isEditing = true;
    fill(errors);
    await inLayer({ below: addressOf(request), to: addressOf(request, key) }, (left) => importEditor()
      .then(({ editItem }) => editItem(table, Object.keys(key).length > 0 ? key : undefined, left, showWritten))
      .catch((error) => left.aborted || showError(error)));
    isEditing = false;
  }

  /** Hits stand below the form with the keys and filters, which could be taken to narrow them. */
  const ignoresForm = () => request.verb === "SEARCH" && /^$| WHERE | FILTER /.test(written(search) ?? "");

  /** Opens a dialog about all results, unless the form shows another search than the one that has found them. @param {() => Promise<unknown>} open */
  function withAllResults(open) {
    fill(errors);
    if (results.hasAttribute("aria-busy")) return showError("The search is still running. Wait for its results.");
    if (ignoresForm()) return showError(`${FORM_IS_IGNORED} Remove them first.`);
    return written(searched.fields) === searched.line ? open().catch(showError) : showError("The search above has changed since these results were read. Run it first.");
  }

  /** A checkbox for each item, and the buttons that delete. @param {Item[]} items */
  function selection(items) {
    const found = request, action = h("span");
    const boxes = new Map(items.map((item) => [item, h("input", { type: "checkbox", "aria-label": `Select ${labelOf(pick(item, keys))}`, onchange: draw })]));
    const all = h("input", { type: "checkbox", onchange: () => (boxes.forEach((box) => (box.checked = all.checked)), draw()) });
    const removeAll = () => importDeletion().then(async ({ deleteAll }) => (await deleteAll(table, found, items.length)) && showWritten());
    function draw() {
      const chosen = items.filter((item) => boxes.get(item)?.checked);
      const removeChosen = () => importDeletion().then(async ({ deleteSelected }) => (await deleteSelected(table, chosen, found)) && showWritten(), showError);
      const showNearest = () => importNearest().then((nearest) => nearest.showNearest(table, pick(chosen[0], keys), signal), showError);
      all.checked = chosen.length === items.length;
      all.indeterminate = chosen.length > 0 && !all.checked;
      fill(action,
        chosen.length > 0 ? button(`Delete ${count(chosen.length)} selected…`, removeChosen, { kind: "danger" })
          : button("Delete all…", () => withAllResults(removeAll), { kind: "quiet" }),
        hasVectors && chosen.length === 1 && button("Nearest items", showNearest, { kind: "quiet" }));
    }
    draw();
    return { box: (/** @type {Item} */ item) => h("label", { class: "selector" }, boxes.get(item)), controls: [choice("Select this page", all), action] };
  }

  /** @param {Item[]} items @param {string[]} first the leading columns */
  function itemGrid(items, first) {
    const names = columnsOf(items, first), selected = denied ? undefined : selection(items);
    const cell = (/** @type {Item} */ item, /** @type {string} */ column) => {
      const value = columns.show(column, first, attribute(item, column));
      if (column !== first[0]) return value;
      // Voice control finds a link by its visible text, which in an index is not the item's key.
      const key = pick(item, keys), text = value?.textContent ?? "", label = `Open ${labelOf(key)}${labelOf(key).includes(text) ? "" : `, ${text}`}`;
      const onclick = (/** @type {MouseEvent} */ event) => event.ctrlKey || event.metaKey || event.shiftKey || (event.preventDefault(), edit(key));
      return [selected?.box(item), h("a", { href: addressOf(request, key), onclick, "aria-label": label }, value)];
    };
    const onclick = (/** @type {MouseEvent} */ event) => {
      const target = /** @type {Element} */ (event.target);
      if (!target.closest("a, label") && getSelection()?.isCollapsed) target.closest("tr")?.querySelector("a")?.click();
    };
    const element = h("div", { class: "stack opens", onclick });
    const chooser = button("Columns", async () => (await columns.choose(names, first)) && inPlace(draw), { kind: "quiet" });
    function draw() {
      const hidden = names.filter((column) => columns.isHidden(column, first));
      fill(chooser, "Columns", hidden.length > 0 && ` (${hidden.length} hidden)`);
      fill(element, grid("Items", items, { first, hidden, cell }));
    }
    draw();
    return h("div", { class: "stack item-grid" }, h("div", { class: "actions" }, selected?.controls, h("div", { class: "push" }, chooser)), element);
  }

  /** @param {Partial<Request>} change */
  function turn(change) {
    request = { ...request, ...change };
    rememberPage();
    return refresh();
  }

  /** @param {Item[]} items those on the screen */
  const exportButtons = (items) => [
    button("Copy as…", () => withAllResults(async () => (await importExport()).showRequest(request)), { kind: "quiet" }),
    button("Download", () => withAllResults(async () => (await importExport()).download(table, request, items)), { kind: "quiet" }),
  ];

  /** @param {Page} page */
  function toolbar({ items, next, scanned, units, ms }) {
    const size = select(Object.fromEntries(PAGE_SIZES.map((n) => [n, `${n} a page`])), String(request.limit),
      { "aria-label": "Items on a page", class: "page-size", onchange: () => turn({ limit: Number(size.value) }) });
    const pager = (/** @type {string} */ label, /** @type {unknown} */ isPossible, /** @type {() => unknown} */ onclick) =>
      h("button", { type: "button", "aria-disabled": !isPossible && "true", onclick: () => isPossible && !results.hasAttribute("aria-busy") && onclick() }, label);
    return h("div", { class: "actions" },
      h("p", { class: "muted", role: "status" }, [plural(items.length, "item"), scanned > items.length && `${count(scanned)} scanned`,
        plural(units, "read unit"), duration(ms)].filter(Boolean).join(" · ")),
      h("div", { class: "actions push" }, exportButtons(items), size,
        pager(request.after && earlier.length === 0 ? "First" : "Previous", request.after, () => turn({ after: earlier.pop() ?? undefined })),
        pager("Next", next, () => (earlier.push(request.after ?? null), turn({ after: next })))));
  }

  /** @param {boolean} followsWrite */
  async function showPage(followsWrite) {
    const first = [...new Set([...keysOf(table, request.index).all.map((key) => key.name), ...keys])];
    const page = await readPage({ ...request, consistent: request.consistent || (followsWrite && canBeConsistent(table, request.index)) }, first, signal);
    search.learn(page.items);
    return [toolbar(page), page.items.length > 0 ? itemGrid(page.items, first) : h("div", { class: "card" }, noItems(request, page))];
  }

  /** @param {boolean} followsWrite */
  async function showHits(followsWrite) {
    const found = request;
    if (followsWrite && session.server.clustered) await line("SYNC", { signal });
    const { hits, hasMore } = await readHits(table, found, signal), items = hits.map((hit) => hit.item);
    if (hits.length === 0) return h("div", { class: "card" }, empty("No item has these words"));
    const selected = denied ? undefined : selection(items);
    const firstCell = (/** @type {Item} */ item) => {
      const key = pick(item, keys);
      return [selected?.box(item), button(labelOf(key), () => edit(key), { kind: "quiet", name: `Open ${labelOf(key)}` })];
    };
    return h("section", { class: "stack hits", "aria-label": "Hits of the text search" },
      ignoresForm() && h("p", { class: "notice warn" }, FORM_IS_IGNORED),
      h("div", { class: "actions" }, h("p", { class: "muted", role: "status" }, `${hasMore ? "The first " : ""}${plural(hits.length, "hit")} for ${found.text}`),
        h("div", { class: "actions push" }, exportButtons(items))),
      h("div", { class: "stack item-grid" }, h("div", { class: "actions" }, selected?.controls), hitTable(table, found, hits, firstCell)),
      hasMore && h("div", {}, button("More hits", () => inPlace(() => turn({ limit: hits.length + PAGE_HITS })))));
  }

  /** @param {boolean} [followsWrite] then an eventually consistent read could miss it @param {(error: any) => undefined} [onError] @returns {Promise<void>} */
  function refresh(followsWrite = false, onError) {
    return load(results, signal, () => (request.verb === "SEARCH" ? showHits : showPage)(followsWrite).catch(onError), { keep: true });
  }

  /** @param {string} label @param {Fields} fields @param {() => number | undefined} limit */
  const searchCard = (label, fields, limit) => h("section", { class: "card search", "aria-label": label }, form(fields.element, null, async () => {
    request = { ...fields.read(), limit: limit() };
    searched = { fields, line: written(fields) };
    earlier = [];
    rememberPage();
    fill(errors);
    let refusal;
    await refresh(false, (error) => {
      if (!/^(Validation|Serialization)/.test(error.code)) throw error;
      refusal = error;
    });
    if (refusal) blame(fields.suspects())(refusal);
  }));

  const startsWithText = request.verb === "SEARCH";
  const search = searchFields(table, startsWithText ? { verb: "SCAN", table: name } : request, button("Run", "submit", { kind: "primary" }));
  const textSearch = textIndexesOf(table).length > 0 && textFields(table, startsWithText ? request : undefined);
  const firstFields = (startsWithText && textSearch) || search;
  /** The form that has found the results, and what it showed then. */
  let searched = { fields: firstFields, line: written(firstFields) };
  refresh().then(() => void (start.item && !signal.aborted && edit(start.item)));
  return [
    heading(name, h("a", { class: "button", href: address(["tables", name]) }, "Structure"), button("New item", () => edit({}), { denied })),
    textSearch && searchCard("Text search", textSearch, () => PAGE_HITS),
    searchCard("Search", search, () => (request.verb === "SEARCH" ? DEFAULT_PAGE_SIZE : request.limit)),
    errors, results,
  ];
}

/** @param {import("../lib/route.js").View} view */
export const show = (view) => withTable(view, "items", (table) => showItems(table, view));
