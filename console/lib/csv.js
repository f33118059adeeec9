// SPDX-License-Identifier: MIT
// Items as CSV, in the form that `perilune export` writes and `perilune import` reads. The header declares every type.
import { columnsOf } from "./grid.js";
import { attribute, textOf, toJson, typeOf } from "./values.js";

/** Spreadsheets evaluate such text even in quotes, and some of them skip white space first. @param {string} text */
const isFormula = (text) => /^[^!-\uffff]*[=+\-@\t\r]/.test(text);

/** An import asks about a last row that begins with such a word. @param {string} text */
const labelsTotals = (text) => /^\s*(totals?|subtotal|grand total|sum|summe|gesamt|totale|totaal|average|mittelwert):?\s*$/i.test(text);

/** @param {string} text */
const quoted = (text) => (/^$|[",;|\t\r\n]|^\s|\s$/.test(text) ? `"${text.replace(/"/g, '""')}"` : text);

/** The header and the cells of one attribute. @param {import("./values.js").Item[]} items @param {string} name @param {string} key */
function column(items, name, key) {
  const values = items.map((item) => attribute(item, name)), types = new Set(values.filter((value) => value !== undefined).map(typeOf));
  const [first = "S"] = types, type = types.size <= 1 && ["S", "N", "B", "BOOL"].includes(first) ? first : "JSON";
  const texts = values.map((value) => (value === undefined ? undefined : type === "JSON" ? toJson(value) : textOf(value)));
  // An import would take a row that names the key for another header.
  const namesKey = (/** @type {string} */ text) => [text, text.replace(/:\w+(:escaped)?$| \(\w+\)$/, "")]
    .some((title) => title.trim().toLowerCase() === key.toLowerCase());
  const needsEscape = (/** @type {string} */ text) => (type === "S" || type === "B") &&
    (isFormula(text) || namesKey(text) || (name === key && text === texts.at(-1) && labelsTotals(text)));
  const isEscaped = isFormula(name) || texts.some((text) => text !== undefined && needsEscape(text));
  const escape = (/** @type {string} */ text, /** @type {boolean} */ isNeeded) => (isEscaped && (isNeeded || text.startsWith("'")) ? `'${text}` : text);
  return [
    quoted(`${escape(name, isFormula(name))}:${type}${isEscaped ? ":escaped" : ""}`),
    ...texts.map((text) => (text === undefined ? "" : quoted(escape(text, needsEscape(text))))),
  ];
}

/** @param {import("./values.js").Item[]} items @param {string[]} keys the names of the table's key attributes */
export function toCsv(items, keys) {
  const columns = columnsOf(items, keys).map((name) => column(items, name, keys[0]));
  // Without the byte order mark, Excel assumes an encoding other than UTF-8.
  return `\ufeff${columns[0].map((_, row) => `${columns.map((cells) => cells[row]).join(",")}\n`).join("")}`;
}
