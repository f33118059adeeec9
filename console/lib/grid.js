// SPDX-License-Identifier: MIT
// Shows values and items.
import { dataTable, h } from "./dom.js";
import { TYPE_NAMES, attribute, membersOf, textOf, toJson, typeOf, visibleText } from "./values.js";

/** @typedef {import("./values.js").Item} Item */
/** @typedef {import("./dom.js").Child} Child */

const CELL_CHARACTERS = 200;
const COLUMNS_MAX = 60;
const LIKE_ANOTHER_TYPE = /^(-?\d+(\.\d+)?([eE][+-]?\d+)?|true|false|null|\[.*\]|\{.*\}|".*")$/;

/** @param {import("./values.js").Value} value */
function summary(value) {
  const type = typeOf(value);
  if (type === "M") return toJson(membersOf(value));
  if (type.length === 2) return value.$set.map((/** @type {unknown} */ member) => (type === "SS" ? toJson(member) : textOf(member))).join(", ");
  return type === "S" ? visibleText(value, LIKE_ANOTHER_TYPE.test(value)) : textOf(value);
}

/**
 * A value on one line, in the colour of its type.
 * @param {import("./values.js").Value} value
 * @param {number} [characters] after which it is cut
 */
export function showValue(value, characters = CELL_CHARACTERS) {
  if (value === undefined) return null;
  const type = typeOf(value), text = summary(value), shown = text.length > characters ? `${text.slice(0, characters)}…` : text;
  const tag = type === "B" ? "base64" : type.length === 2 && "set";
  return h("span", { class: `value value-${type}`, title: `${TYPE_NAMES[type]}: ${shown}` }, tag && [h("span", { class: "type" }, tag), " "], shown);
}

/** The names of all attributes: those of `first`, and then the others in order. @param {Item[]} items @param {string[]} [first] */
export const columnsOf = (items, first = []) => [...new Set([...first, ...[...new Set(items.flatMap(Object.keys))].sort()])];

/**
 * Items with a column for each attribute.
 * @param {string} label
 * @param {Item[]} items
 * @param {{ first?: string[], hidden?: string[], cell?: (item: Item, name: string) => Child }} [options] `first` has the leading columns
 */
export function grid(label, items, { first = [], hidden = [], cell = (item, name) => showValue(attribute(item, name)) } = {}) {
  const names = columnsOf(items, first).filter((name) => !hidden.includes(name)), shown = names.slice(0, COLUMNS_MAX);
  const isNumber = (/** @type {string} */ name) => items.every((item) => !Object.hasOwn(item, name) || typeOf(item[name]) === "N");
  const columns = shown.map((name) => ({ title: h("span", { class: "value" }, visibleText(name)), number: isNumber(name) }));
  return [
    h("div", { class: "grid" }, dataTable(label, columns, items.map((item) => shown.map((name) => cell(item, name))))),
    names.length > shown.length && h("p", { class: "hint" }, `These are the first ${shown.length} of ${names.length} attributes.`),
  ];
}
