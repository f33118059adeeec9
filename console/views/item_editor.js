// SPDX-License-Identifier: MIT
// The dialog that shows, changes, creates and deletes an item.
//
// A save or a delete has the condition `@=`: the stored item is exactly the one that was shown. After a conflict, the user can
// merge the edits into the stored item, or choose to compare only the edited attributes.
import { ApiError, denial, isLost, line } from "../lib/api.js";
import { keysOf } from "../lib/catalog.js";
import { isEqual } from "../lib/difference.js";
import { fill, h, toast } from "../lib/dom.js";
import { FieldError, button, dialog, form, formDialog, guardEdits, segments, whenClosed } from "../lib/forms.js";
import { columnsOf } from "../lib/grid.js";
import { merge } from "../lib/merge.js";
import { asLine, unchanged } from "../lib/requests.js";
import { attribute, pick, toJson } from "../lib/values.js";
import { hasEdits, showChanges } from "./item_conflict.js";
import { showRequest } from "./item_export.js";
import { attributeFields, jsonFields } from "./item_fields.js";

/** @typedef {import("../lib/requests.js").Request} Request */
/** @typedef {import("../lib/values.js").Item} Item */

// An expression has at most 4,096 bytes, so a save of more changes replaces the item.
const CHANGES_MAX = 100;
// As the argument of a condition, an item has one more level.
const TOO_DEEP = "Nothing was written. The editor handles up to 31 levels of nesting. The workbench handles 32, which is the limit.";

/** @param {ApiError} error */
const isConflict = (error) => error.code === "ConditionalCheckFailedException";

/** The names of the attributes that differ. @param {Item} a @param {Item} b */
const differences = (a, b) => columnsOf([a, b]).filter((name) => !isEqual(attribute(a, name), attribute(b, name)));

/**
 * Resolves when the dialog closes.
 * @param {import("../lib/catalog.js").Description} description
 * @param {Item | undefined} key without one, the item is new
 * @param {AbortSignal} signal
 * @param {() => unknown} onChange is called if the stored item may differ from that in the grid, once the dialog has closed and its write has ended
 */
export async function editItem(description, key, signal, onChange) {
  const table = description.table, keyAttributes = keysOf(description).all, keys = keyAttributes.map(({ name }) => name), denied = denial("write", table);
  const reading = (/** @type {Item} */ item) => /** @type {Request} */ ({ verb: "GET", table, subject: pick(item, keys), consistent: true });
  const readStored = async (/** @type {Item} */ item) => (await line(asLine(reading(item)), { signal })).result;
  /** The stored item that the user has seen, or undefined for a new one. @type {Item | undefined} */
  let shown = key && await readStored(key);
  signal.throwIfAborted();
  if (key && !shown) throw new Error(`The item ${toJson(key)} does not exist any more.`);
  let hasChanged = false;
  /** A write whose reply was lost, with the item that it stores unless it deletes. The next write may meet its change. @type {{ item?: Item } | undefined} */
  let unanswered;
  /** @type {import("./item_fields.js").Fields} */
  let fields;
  const body = h("div"), notice = h("div", { class: "errors" }), buttons = h("div", { class: "actions editor-actions" }), title = h("span");
  let drawnMode = "attributes";
  const mode = segments("Form of the item", { attributes: "Attributes", json: "JSON" }, drawnMode, () => {
    // Input that cannot be read keeps the present form.
    editor.attempt(() => {
      const wanted = mode.value();
      mode.choose(drawnMode);
      const item = fields.read(true);
      mode.choose(wanted);
      draw(item);
    });
  });

  /** @param {Item} item */
  function draw(item) {
    drawnMode = mode.value();
    fields = (drawnMode === "json" ? jsonFields : attributeFields)(item, { keys: keyAttributes, isNew: !shown, readonly: Boolean(denied) });
    fill(title, shown ? `Item of ${table}` : `New item in ${table}`);
    fill(body, fields.element);
    fill(buttons,
      shown && button("Delete", () => editor.attempt(remove), { kind: "danger", denied }),
      shown && button("Duplicate", () => editor.attempt(() => restart(undefined, fields.read())), { denied }),
      button("Copy as…", () => editor.attempt(() => showRequest(saving(fields.read()) ?? reading(shown ?? {})))),
      h("div", { class: "actions push" }, button(denied ? "Close" : "Cancel", () => element.close()), button("Save", "submit", { kind: "primary", denied })));
  }

  /** @param {Item | undefined} stored @param {Item} item */
  function restart(stored, item) {
    shown = stored;
    unanswered = undefined;
    fill(notice);
    draw(item);
    /** @type {HTMLElement | null} */ (body.querySelector("textarea:not([readonly], [hidden], :disabled)") ?? body.querySelector("textarea"))?.focus();
  }

  /** The request that stores the edits, if there are any. @param {Item} item @returns {Request | undefined} */
  function saving(item) {
    if (!shown) return { verb: "PUT", table, subject: item, condition: [{ name: keys[0], test: "missing", values: [] }] };
    const changed = differences(shown, item);
    if (changed.some((name) => keys.includes(name))) throw new Error("The key of an item cannot change. Duplicate makes an item with another key.");
    if (changed.length > CHANGES_MAX) return { verb: "PUT", table, subject: item, expected: shown };
    return changed.length === 0 ? undefined : {
      verb: "UPDATE", table, subject: pick(shown, keys), expected: shown,
      set: changed.filter((name) => Object.hasOwn(item, name)).map((name) => [name, item[name]]), remove: changed.filter((name) => !Object.hasOwn(item, name)),
    };
  }

  /** An item with a busy counter is never again the one that was shown. @param {Item} before */
  async function saveOnlyEdits(before) {
    const item = fields.read(), request = saving(item);
    if (request?.verb !== "UPDATE") throw new Error(`This needs between 1 and ${CHANGES_MAX} edited attributes.`);
    await write({ ...request, expected: undefined, condition: unchanged(before, [keys[0], ...differences(before, item)]) }, item);
  }

  /** The browser itself sends a request again if a connection breaks, so even a first save can meet its own write. @param {Item} base @param {Item | undefined} theirs */
  function causeOfConflict(base, theirs) {
    if (unanswered) return "This item has changed since you opened it, perhaps by your own save, whose reply was lost. This attempt wrote nothing.";
    if (theirs && hasEdits({ base, mine: draft() ?? base, theirs }))
      return "The stored item has your edits already. Either your save has arrived twice, or somebody else has made the same change.";
    return `Somebody else has ${theirs ? "changed" : "deleted"} this item since you opened it. Nothing was written.`;
  }

  /** @param {Item} base @param {Item | undefined} theirs */
  function showConflict(base, theirs) {
    const mine = draft() ?? base, edits = differences(base, mine), cause = causeOfConflict(base, theirs);
    const areApart = theirs && edits.length > 0 && !differences(base, theirs).some((name) => edits.includes(name));
    hasChanged = true;
    if (!element.open) throw new Error(cause);
    fill(notice, h("div", { class: "notice warn", role: "alert" },
      h("p", {}, cause),
      theirs && showChanges({ base, mine, theirs }),
      h("div", { class: "actions" }, theirs
        ? [button("Keep my edits on top of theirs", () => editor.attempt(() => restart(theirs, merge({ base, mine: fields.read(), theirs }).item))),
          areApart && button("Write only the attributes that I edited", () => editor.attempt(() => saveOnlyEdits(base))),
          button("Discard my edits", () => restart(theirs, theirs))]
        : button("Edit it as a new item", () => editor.attempt(() => restart(undefined, fields.read()))))));
    notice.querySelector("button")?.focus();
  }

  /** The error as the form should show it. @param {ApiError} error */
  function explained(error) {
    if (shown && /^Nesting Levels/.test(error.message)) return new Error(TOO_DEEP, { cause: error });
    const isTaken = isConflict(error), message = isTaken ? "An item with this key exists already." : error.message;
    const control = /^(Validation|Serialization|WriteRejected|Conditional)/.test(error.code) && fields.controlOf(isTaken ? keys[keys.length - 1] : error.message);
    return control ? new FieldError(control, message) : new ApiError(error.code, message);
  }

  /** Whether a write only repeats one whose reply was lost, and which has succeeded. @param {Item | undefined} mine @param {Item | undefined} theirs */
  function wasStoredBefore(mine, theirs) {
    if (!unanswered || !isEqual(unanswered.item, mine)) return false;
    return mine && theirs ? hasEdits({ base: shown ?? {}, mine, theirs }) : mine === theirs;
  }

  /** Closes the dialog if the write succeeds. @param {Request} request @param {Item | undefined} mine the item that it stores, unless it deletes */
  async function write(request, mine) {
    try {
      await line(`${asLine(request)} ELSE ALL_OLD`);
    } catch (error) {
      if (!(error instanceof ApiError)) throw error;
      if (isLost(error)) [hasChanged, unanswered] = [true, { item: mine }];
      const wasDone = isConflict(error) && wasStoredBefore(mine, error.rows[0]);
      if (!wasDone && isConflict(error) && shown) return showConflict(shown, error.rows[0]);
      if (!wasDone) throw explained(error);
    }
    hasChanged = true;
    toast(!mine ? "Deleted the item" : shown ? "Saved the item" : "Created the item");
    element.close();
  }

  async function remove() {
    const before = /** @type {Item} */ (shown), subject = pick(before, keys);
    /** @type {Request} */
    const request = { verb: "DEL", table, subject, expected: before };
    const content = [
      h("p", {}, "The item ", h("code", {}, toJson(subject)), " will be deleted."),
      h("div", {}, button("Copy as…", () => showRequest(request))),
    ];
    if (await formDialog({ title: "Delete this item?", action: "Delete", kind: "danger", content, submit() {} })) await write(request, undefined);
  }

  /** The edited item, unless it has a mistake. */
  function draft() {
    try {
      return fields.read(true);
    } catch {
      return undefined;
    }
  }

  const editor = form([notice, body], buttons, async () => {
    const item = denied ? undefined : fields.read(), request = item && saving(item);
    if (request) await write(request, item);
    else element.close();
  });
  const element = dialog(title, h("div", { class: "editor-mode" }, mode.element), editor);
  element.classList.add("wide");
  element.addEventListener("keydown", (event) => event.key === "Enter" && (event.ctrlKey || event.metaKey) && editor.requestSubmit());
  guardEdits(element, () => {
    const item = draft();
    // The JSON of a new item begins with empty keys.
    return !item || differences(shown ?? {}, item).some((name) => shown || !keys.includes(name) || item[name] !== "");
  });
  restart(shown, shown ?? {});
  await whenClosed(element);
  editor.idle().then(() => hasChanged && onChange());
}
