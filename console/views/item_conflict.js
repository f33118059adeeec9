// SPDX-License-Identifier: MIT
// What the editor says about an item that has changed since it was opened.
import { difference } from "../lib/difference.js";
import { dataTable, h } from "../lib/dom.js";
import { showValue } from "../lib/grid.js";
import { merge } from "../lib/merge.js";

/** @typedef {{ base: Item, mine: Item, theirs: Item }} Versions the item when it was opened, as edited, and as stored now */
/** @typedef {import("../lib/values.js").Item} Item */

/** @param {string} text */
const muted = (text) => h("span", { class: "muted" }, text);

/** @param {import("../lib/values.js").Value} value */
const cell = (value) => showValue(value) ?? muted("absent");

/** @param {string} path of a change @param {string} outer */
const isWithin = (path, outer) => path.startsWith(outer) && /^($|[.[]| \(members\)$)/.test(path.slice(outer.length));

/** Whether there are edits, and the stored item has all of them. @param {Versions} versions */
export const hasEdits = (versions) => difference(versions.base, versions.mine).length > 0 && difference(versions.theirs, merge(versions).item).length === 0;

/** A row for each path that has changed in the stored item, and a warning if the edits would replace any of those changes. @param {Versions} versions */
export function showChanges(versions) {
  const { base, mine, theirs } = versions, { clashes } = merge(versions), edits = new Map(difference(base, mine).map((edit) => [edit.path, edit]));
  /** @param {string} path */
  function yours(path) {
    const edit = edits.get(path), clash = clashes.find((outer) => isWithin(path, outer));
    return edit ? cell(edit.after) : muted(clash ? `your ${clash} replaces this` : "unchanged");
  }
  return [
    dataTable("Changes of the stored item", ["Path", "When you opened it", "Now", "Yours"], difference(base, theirs).map(({ path, before, after }) =>
      [h("span", { class: "value" }, path), cell(before), cell(after), yours(path)])),
    clashes.length > 0 && h("p", {}, `You have also changed ${clashes.join(", ")}. If you keep your edits, they replace what is stored there.`),
  ];
}
