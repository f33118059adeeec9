// SPDX-License-Identifier: MIT
// The two ways to edit an item: a row for each attribute, and JSON. Both have an `element`, `read()` and `controlOf(message)`.
import { h } from "../lib/dom.js";
import { count } from "../lib/format.js";
import { FieldError, button, input, select } from "../lib/forms.js";
import { columnsOf } from "../lib/grid.js";
import { TYPE_NAMES, attribute, editableText, fromTyped, isObject, isTyped, mapValues, parseInput, parseJson, parseValue, textOf, toJson, typeOf } from "../lib/values.js";

/** @typedef {import("../lib/values.js").Item} Item */
/** @typedef {import("../lib/values.js").Type} Type */
/** @typedef {{ keys: import("../lib/catalog.js").Key[], isNew: boolean, readonly: boolean }} Options */
/** @typedef {{ element: HTMLElement, read: (isDraft?: boolean) => Item, controlOf: (message: string) => HTMLElement | undefined }} Fields */

// A browser takes seconds to lay out a very long text area, so such a value appears only on request.
const SHOWN_CHARACTERS = 20_000;

/** @type {Record<Type, string>} */
const EXAMPLES = {
  S: "", N: "12.5", B: "base64", BOOL: "true or false", NULL: "null", L: '["a", 1]', M: '{"a": 1}', SS: '["a", "b"]', NS: "[1, 2]", BS: '["base64"]',
};

/** @param {string} text @param {import("../lib/dom.js").Attributes} attributes */
function textArea(text, attributes, maxRows = 10) {
  const element = h("textarea", { spellcheck: "false", autocapitalize: "off", oninput: fit, ...attributes }, text);
  function fit() {
    element.rows = Math.min(element.value.split("\n", maxRows).reduce((rows, part) => rows + Math.ceil((part.length + 1) / 52), 0), maxRows);
  }
  fit();
  return element;
}

/** In a value of one line, Enter saves, as it does in an input. Shift+Enter begins a second line. @param {KeyboardEvent} event */
function saveOnEnter(event) {
  const area = /** @type {HTMLTextAreaElement} */ (event.target), isPlain = !(event.shiftKey || event.ctrlKey || event.metaKey || event.isComposing);
  if (event.key !== "Enter" || !isPlain || area.readOnly || area.value.includes("\n")) return;
  event.preventDefault();
  if (!event.repeat) area.form?.requestSubmit();
}

/**
 * @param {string} firstName
 * @param {import("../lib/values.js").Value} firstValue undefined for an attribute without a value yet
 * @param {Options} options
 * @param {() => void} remove
 */
function attributeRow(firstName, firstValue, { keys, isNew, readonly }, remove) {
  const key = keys.find((one) => one.name === firstName), firstType = firstValue === undefined ? undefined : typeOf(firstValue);
  // A text area would turn carriage returns into newlines.
  const isQuoted = firstType === "S" && firstValue.includes("\r");
  const name = input(firstName, { "aria-label": "Attribute", placeholder: "Name", readonly: readonly || Boolean(key), oninput: label, onkeydown: goToValue });
  const type = select(TYPE_NAMES, key?.type ?? firstType, { disabled: readonly || Boolean(key), onchange: label, onkeydown: goToValue });
  const text = firstValue === undefined ? "" : isQuoted ? toJson(firstValue) : editableText(firstValue);
  const value = textArea(text, { readonly: readonly || (Boolean(key) && !isNew), hidden: text.length > SHOWN_CHARACTERS, onkeydown: saveOnEnter });
  const reveal = button(`Show ${count(text.length)} characters`, () => (unhide(), value.focus()));
  const unhide = () => (reveal.remove(), (value.hidden = false));
  type.addEventListener("change", unhide);
  /** Enter would save the attribute before it has a value. @param {KeyboardEvent} event */
  function goToValue(event) {
    if (event.key !== "Enter" || event.isComposing || value.value !== "" || value.disabled) return;
    event.preventDefault();
    event.stopPropagation();
    value.focus();
  }
  const shown = { name: name.value, value: value.value };
  const removal = h("button", { type: "button", class: "quiet", onclick: remove }, "✕");
  function label() {
    const title = name.value || "the new attribute";
    type.setAttribute("aria-label", `Type of ${title}`);
    value.setAttribute("aria-label", `Value of ${title}`);
    removal.setAttribute("aria-label", `Remove ${title}`);
    value.placeholder = EXAMPLES[/** @type {Type} */ (type.value)];
    value.disabled = type.value === "NULL";
  }
  label();
  return {
    element: h("div", { class: "fields attribute" }, name, type, value.hidden && reveal, value, key ? h("span", { class: "type" }, "key") : !readonly && removal,
      isQuoted && h("p", { class: "hint" }, "This string has carriage returns, so it is written as JSON.")),
    name, value, isKey: Boolean(key),
    readName: () => (name.value === shown.name ? firstName : name.value),
    readValue() {
      if (type.value === firstType && value.value === shown.value) return firstValue;
      try {
        if (!isQuoted || type.value !== "S") return parseValue(/** @type {Type} */ (type.value), value.value);
        if (value.value.trim().startsWith('"')) return parseJson(value.value);
        throw new Error("Put the string in double quotes.");
      } catch (error) {
        throw new FieldError(value, /** @type {Error} */ (error).message);
      }
    },
  };
}

/** @param {Item} item @param {Options} options @returns {Fields} */
export function attributeFields(item, options) {
  /** @type {Set<ReturnType<typeof attributeRow>>} */
  const rows = new Set();
  const list = h("div", { class: "attributes" }), add = button("Add attribute", () => addRow("").name.focus(), { kind: "quiet" });
  function addRow(/** @type {string} */ name) {
    const row = attributeRow(name, attribute(item, name), options, () => {
      rows.delete(row);
      row.element.remove();
      add.focus();
    });
    rows.add(row);
    list.append(row.element);
    return row;
  }
  for (const name of columnsOf([item], options.keys.map((key) => key.name))) addRow(name);
  return {
    element: h("div", { class: "stack" }, list, !options.readonly && h("div", {}, add)),
    read(isDraft) {
      const entries = new Map();
      for (const row of rows) {
        const name = row.readName();
        if (row.value.value === "" && (name === "" || (row.isKey && isDraft))) continue;
        if (row.value.value === "" && row.isKey) throw new FieldError(row.value, "A key attribute needs a value.");
        if (name === "") throw new FieldError(row.name, "The attribute needs a name.");
        if (entries.has(name)) throw new FieldError(row.name, "Another attribute has this name.");
        entries.set(name, row.readValue());
      }
      return Object.fromEntries(entries);
    },
    controlOf(message) {
      const words = new Set(message.split(/[\s,;:"'()]+/));
      const named = [...rows].filter((row) => words.has(row.name.value) || (row.value.value.length > 8 && words.has(row.value.value)));
      return named.length === 1 ? named[0].value : undefined;
    },
  };
}

/**
 * A key is never a map, so it shows whether this is DynamoDB's typed JSON, or an answer of GetItem.
 * @param {Item} pasted
 * @param {string} key the name of the partition key
 */
function plainItem(pasted, key) {
  const item = !Object.hasOwn(pasted, key) && isObject(pasted.Item) ? pasted.Item : pasted;
  if (!isTyped(attribute(item, key))) return pasted;
  const untyped = Object.keys(item).find((name) => !isTyped(item[name]));
  if (untyped !== undefined) throw new Error(`The key is in DynamoDB's typed JSON, but ${untyped} is not.`);
  return mapValues(item, fromTyped);
}

/** @param {Item} item @param {Options} options @returns {Fields} */
export function jsonFields(item, { keys, readonly }) {
  const lines = columnsOf([item], keys.map((key) => key.name))
    .map((name) => `  ${toJson(name)}: ${Object.hasOwn(item, name) ? toJson(item[name], "  ") : '""'}`);
  const text = textArea(`{\n${lines.join(",\n")}\n}`, { "aria-label": "The item as JSON", class: "json", readonly }, 24);
  return {
    element: h("div", { class: "field" }, text, h("p", { class: "hint" }, 'A set is written {"$set": ["a", "b"]}, and a binary value {"$binary": "base64"}.',
      " DynamoDB's typed JSON works too.")),
    read(isDraft) {
      try {
        const value = parseInput(text.value);
        if (!isObject(value)) throw new Error("An item is a JSON object.");
        const item = plainItem(value, keys[0].name), lacking = keys.find(({ name }) => textOf(attribute(item, name) ?? "") === "");
        if (lacking && !isDraft) throw new Error(`The key attribute ${lacking.name} needs a value.`);
        return item;
      } catch (error) {
        throw new FieldError(text, /** @type {Error} */ (error).message);
      }
    },
    controlOf: () => text,
  };
}
