// SPDX-License-Identifier: MIT
// The dialog that shows, changes, creates and deletes an item.
//
// A save or a delete has the condition `@=`: the stored item is exactly the one that was shown. After a conflict, the user can
// merge the edits into the stored item, or choose to compare only the edited values.
import { ApiError, denial, isOutage, line } from "../lib/api.js";
import { keysOf } from "../lib/catalog.js";
import { isEqual } from "../lib/difference.js";
import { fill, h, toast } from "../lib/dom.js";
import { FieldError, button, dialog, form, formDialog, guardEdits, segments, whenClosed } from "../lib/forms.js";
import { columnsOf } from "../lib/grid.js";
import { editsOf, merge } from "../lib/merge.js";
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
  /** What the writes with an unknown outcome would store. A deletion is undefined. @type {(Item | undefined)[]} */
  let unanswered = [];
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
    unanswered = [];
    fill(notice);
    draw(item);
    /** @type {HTMLElement | null} */ (body.querySelector("textarea:not([readonly], [hidden], :disabled)") ?? body.querySelector("textarea"))?.focus();
  }

  /**
   * The request that stores the edits, if there are any.
   * @param {Item} item
   * @param {Item} [theirs] then only the edited values are compared, because an item with a busy counter is never again the one that was shown
   * @returns {Request | undefined}
   */
  function saving(item, theirs) {
    if (!shown) return { verb: "PUT", table, subject: item, condition: unchanged([keys[0]], undefined) };
    const edits = editsOf({ base: shown, mine: item, theirs: theirs ?? shown });
    if (edits.some(({ path }) => keys.includes(path[0]))) throw new Error("The key of an item cannot change. Duplicate makes an item with another key.");
    if (edits.length > CHANGES_MAX && theirs) throw new Error(`This works for up to ${CHANGES_MAX} edited values.`);
    if (edits.length > CHANGES_MAX) return { verb: "PUT", table, subject: item, expected: shown };
    const compared = [{ path: [keys[0]], base: shown[keys[0]] }, ...edits];
    return edits.length === 0 ? undefined : {
      verb: "UPDATE", table, subject: pick(shown, keys),
      set: edits.filter(({ mine }) => mine !== undefined).map(({ path, mine }) => [path, mine]),
      remove: edits.filter(({ mine }) => mine === undefined).map(({ path }) => path),
      ...(theirs ? { condition: compared.flatMap(({ path, base }) => unchanged(path, base)) } : { expected: shown }),
    };
  }

  /** If a save whose reply was lost has arrived, further edits begin at what it has stored. @param {Item} item that has the key */
  async function findLostSave(item) {
    const theirs = unanswered.length > 0 && await readStored(item);
    const arrived = theirs && unanswered.find((mine) => mine && hasEdits({ base: shown ?? {}, mine, theirs }));
    if (arrived) [shown, unanswered] = [arrived, []];
    return Boolean(arrived);
  }

  /** @param {Item} [theirs] as for `saving` */
  async function save(theirs) {
    const item = fields.read(), success = shown ? "Saved the item" : "Created the item";
    const hasArrived = await findLostSave(item), request = saving(item, theirs);
    if (request) await write(request, item, success);
    else if (hasArrived) finish(success);
    else element.close();
  }

  /** The browser itself sends a request again if a connection breaks, so even a first save can meet its own write. @param {Item} base @param {Item | undefined} theirs */
  function causeOfConflict(base, theirs) {
    if (unanswered.length > 0) return "This item has changed since you opened it, perhaps by your own save, whose reply was lost. This attempt wrote nothing.";
    if (theirs && hasEdits({ base, mine: draft() ?? base, theirs }))
      return "The stored item has your edits already. Either your save has arrived twice, or somebody else has made the same change.";
    return `Somebody else has ${theirs ? "changed" : "deleted"} this item since you opened it. Nothing was written.`;
  }

  /** The form stays open during a conflict, so it may have edits that the notice has not warned of. @param {import("./item_conflict.js").Versions} shownVersions */
  function keepEdits(shownVersions) {
    const { base, theirs } = shownVersions, known = merge(shownVersions).clashes, { item, clashes } = merge({ base, mine: fields.read(), theirs });
    if (clashes.every((path) => known.includes(path))) restart(theirs, item);
    else showConflict(base, theirs, "Your latest edits would replace more of their changes. Check the list, and choose again.");
  }

  /** @param {Item} base @param {Item | undefined} theirs */
  function showConflict(base, theirs, cause = causeOfConflict(base, theirs)) {
    const mine = draft() ?? base, edits = theirs ? editsOf({ base, mine, theirs }) : [];
    const areApart = edits.length > 0 && edits.every((edit) => isEqual(edit.base, edit.theirs));
    hasChanged = true;
    if (!element.open) throw new Error(cause);
    fill(notice, h("div", { class: "notice warn", role: "alert" },
      h("p", {}, cause),
      theirs && showChanges({ base, mine, theirs }),
      h("div", { class: "actions" }, theirs
        ? [button("Keep my edits on top of theirs", () => editor.attempt(() => keepEdits({ base, mine, theirs }))),
          areApart && button("Write only the attributes that I edited", () => editor.attempt(() => save(theirs))),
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

  /** @param {string} success */
  function finish(success) {
    hasChanged = true;
    toast(success);
    element.close();
  }

  /** Closes the dialog if the write succeeds. @param {Request} request @param {Item | undefined} mine the item that it stores, unless it deletes @param {string} success */
  async function write(request, mine, success) {
    try {
      await line(`${asLine(request)} ELSE ALL_OLD`);
    } catch (error) {
      if (!(error instanceof ApiError)) throw error;
      if (isOutage(error)) [hasChanged, unanswered] = [true, [...unanswered, mine]];
      if (!isConflict(error) || !shown) throw explained(error);
      const wasDeletedBefore = !mine && !error.rows[0] && unanswered.includes(undefined);
      if (!wasDeletedBefore) return showConflict(shown, error.rows[0]);
    }
    finish(success);
  }

  async function remove() {
    const subject = pick(/** @type {Item} */ (shown), keys);
    const deleting = () => /** @type {Request} */ ({ verb: "DEL", table, subject, expected: shown });
    const content = [
      h("p", {}, "The item ", h("code", {}, toJson(subject)), " will be deleted."),
      h("div", {}, button("Copy as…", () => showRequest(deleting()))),
    ];
    if (!(await formDialog({ title: "Delete this item?", action: "Delete", kind: "danger", content, submit() {} }))) return;
    await findLostSave(subject);
    await write(deleting(), undefined, "Deleted the item");
  }

  /** The edited item, unless it has a mistake. */
  function draft() {
    try {
      return fields.read(true);
    } catch {
      return undefined;
    }
  }

  const editor = form([notice, body], buttons, () => (denied ? element.close() : save()));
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
