// SPDX-License-Identifier: MIT
// Shows a record of a stream, or a dead letter, with the difference between its old and its new item.
import { difference } from "./difference.js";
import { badge, h } from "./dom.js";
import { plural, time } from "./format.js";
import { showValue } from "./grid.js";
import { toJson } from "./values.js";

/** @typedef {import("./values.js").Item} Item */

const CHANGES_MAX = 12;
/** @type {Record<string, "good" | "accent" | "bad">} */
const TONES = { insert: "good", modify: "accent", remove: "bad" };

/** @param {Item} record */
function changeList({ event, keys, old, new: fresh }) {
  const changes = difference(old ? { ...keys, ...old } : keys, fresh ? { ...keys, ...fresh } : keys);
  // With one image of a modification, nobody knows which of its attributes have changed.
  const isOneSided = event === "modify" && !(old && fresh);
  /** @param {"del" | "ins"} tag @param {unknown} value */
  const side = (tag, value) => value !== undefined && h(isOneSided ? "span" : tag, {}, showValue(value));
  return [
    isOneSided && changes.length > 0 && h("p", { class: "hint" }, `The item ${fresh ? "after" : "before"} the write:`),
    changes.length > 0 && h("dl", { class: "changes" }, changes.slice(0, CHANGES_MAX).map(({ path, before, after }) =>
      [h("dt", { class: "value" }, path), h("dd", {}, side("del", before), side("ins", after))])),
    changes.length > CHANGES_MAX && h("p", { class: "hint" }, `and ${plural(changes.length - CHANGES_MAX, "more change")}`),
  ];
}

/** @param {Item} record @param {...import("./dom.js").Child} children */
export function showRecord(record, ...children) {
  const keys = Object.entries(record.keys).map(([name, value]) => h("span", {}, h("span", { class: "value muted" }, name), " ", showValue(value)));
  const json = h("pre");
  return h("li", { class: "record" },
    h("div", { class: "record-head" },
      badge(record.event, TONES[record.event]), keys,
      record.by && record.by !== "client" && badge(`by ${record.by}`), record.region && badge(record.region), record.conflict && badge("conflict", "warn"),
      h("time", { class: "hint push" }, time(record.at * 1000))),
    changeList(record),
    ...children,
    h("details", { ontoggle: () => (json.textContent ||= toJson(record, "")) }, h("summary", { class: "hint" }, "JSON"), json));
}
