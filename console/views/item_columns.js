// SPDX-License-Identifier: MIT
// How the grid of a table shows each attribute. The browser remembers the choice.
import { dataTable, h, storage } from "../lib/dom.js";
import { time } from "../lib/format.js";
import { formDialog, select } from "../lib/forms.js";
import { showValue } from "../lib/grid.js";
import { typeOf, visibleText } from "../lib/values.js";

const FORMS = { short: "Shortened", wide: "Wide", date: "Date and time", hidden: "Hidden" };
/** Enough for the longest key. */
const WIDE_CHARACTERS = 2048;

/** The size of a number shows whether it counts seconds, milliseconds, microseconds or nanoseconds. @param {import("../lib/values.js").Value} value */
function showDate(value) {
  const divisor = value !== undefined && typeOf(value) === "N" && [1e-3, 1, 1e3, 1e6].find((one) => Math.abs(value) / one < 1e14);
  return divisor ? h("span", { class: "value value-N", title: `Number: ${value}` }, time(Math.round(value / divisor))) : showValue(value);
}

/** @param {string} table */
export function columnSettings(table) {
  const storageName = `columns.${table}`;
  /** @type {Map<string, string>} */
  const chosen = new Map(JSON.parse(storage.lasting.get(storageName) ?? "[]"));
  /** Keys tell the rows apart, so they begin wide and cannot be hidden. @param {string} name @param {string[]} keys */
  function formOf(name, keys) {
    const form = chosen.get(name);
    return keys.includes(name) && (!form || form === "hidden") ? "wide" : form ?? "short";
  }
  return {
    isHidden: (/** @type {string} */ name, /** @type {string[]} */ keys) => formOf(name, keys) === "hidden",

    /** @param {string} name @param {string[]} keys @param {import("../lib/values.js").Value} value */
    show(name, keys, value) {
      const form = formOf(name, keys);
      if (form === "wide") return h("span", { class: "widened" }, showValue(value, WIDE_CHARACTERS));
      return form === "date" ? showDate(value) : showValue(value);
    },

    /** Opens the dialog, and resolves to false if it was cancelled. @param {string[]} names @param {string[]} keys */
    choose(names, keys) {
      const formsOf = (/** @type {string} */ name) => Object.fromEntries(Object.entries(FORMS).filter(([form]) => form !== "hidden" || !keys.includes(name)));
      const controls = names.map((name) => select(formsOf(name), formOf(name, keys), { "aria-label": `Show ${name} as` }));
      return formDialog({
        title: `Columns of ${table}`, action: "Apply",
        content: [
          dataTable("Columns", ["Attribute", "Shown as"], names.map((name, i) => [h("span", { class: "key" }, visibleText(name)), controls[i]])),
          h("p", { class: "hint" }, "A date is a number of seconds or milliseconds since 1970, and is shown in your time zone."),
        ],
        submit() {
          names.forEach((name, i) => controls[i].value === formOf(name, keys) || chosen.set(name, controls[i].value));
          storage.lasting.set(storageName, JSON.stringify([...chosen]));
        },
      });
    },
  };
}
