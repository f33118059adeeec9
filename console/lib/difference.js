// SPDX-License-Identifier: MIT
// Narrows a change down to the parts that differ, because a view shows only the beginning of a long value.
import { attribute, membersOf, same, textOf, toJson, typeOf } from "./values.js";

/** @typedef {import("./values.js").Item} Item */
/** @typedef {import("./values.js").Value} Value */
/** @typedef {{ path: string, before?: Value, after?: Value }} Change a missing side did not exist */

const CONTEXT_CHARACTERS = 20;

/** The number of equal elements at the beginning. @param {Value[]} a @param {Value[]} b */
function commonLength(a, b) {
  const first = a.findIndex((element, i) => !same(element, b[i]));
  return first < 0 ? a.length : first;
}

/**
 * A list's change as one replacement: `elements` take the place of those from `start` up to `end`.
 * @param {Value[]} before
 * @param {Value[]} after
 */
export function changedRange(before, after) {
  const start = commonLength(before, after), kept = commonLength(before.slice(start).reverse(), after.slice(start).reverse());
  return { start, end: before.length - kept, elements: after.slice(start, after.length - kept) };
}

/** Without its equal end, a list in which one element was inserted has one change. @param {string} path @param {Value[]} before @param {Value[]} after */
function ofLists(path, before, after) {
  const { start, end, elements: fresh } = changedRange(before, after), old = before.slice(start, end);
  return (old.length > fresh.length ? old : fresh).flatMap((_, i) => ofValues(`${path}[${start + i}]`, old[i], fresh[i]));
}

/** The members that only `set` has, if there are any. @param {Value} set @param {Value} other */
function without(set, other) {
  const others = new Set(other.$set.map((/** @type {Value} */ member) => toJson(member)));
  const $set = set.$set.filter((/** @type {Value} */ member) => !others.has(toJson(member)));
  return $set.length > 0 ? { $set } : undefined;
}

/** @param {string} path @param {Value} old @param {Value} fresh */
function ofSets(path, old, fresh) {
  const before = without(old, fresh), after = without(fresh, old);
  return before || after ? [{ path: `${path} (members)`, before, after }] : [];
}

/** @param {string} path @param {Value} before @param {Value} after @returns {Change[]} */
function ofValues(path, before, after) {
  if (same(before, after)) return [];
  const type = before !== undefined && after !== undefined && typeOf(before) === typeOf(after) ? typeOf(before) : "";
  if (type === "M") return difference(membersOf(before), membersOf(after), `${path}.`);
  if (type === "L") return ofLists(path, before, after);
  if (type.length === 2) return ofSets(path, before, after);
  if (type !== "S" && type !== "B") return [{ path, before, after }];
  const [old, fresh] = [before, after].map((value) => [...textOf(value)]), skipped = commonLength(old, fresh) - CONTEXT_CHARACTERS;
  const rest = (/** @type {string[]} */ characters) => `…${characters.slice(skipped).join("")}`;
  return [skipped > 2 * CONTEXT_CHARACTERS ? { path, before: rest(old), after: rest(fresh) } : { path, before, after }];
}

/** Unlike `same`, this ignores the order within maps and sets. @param {Value} a @param {Value} b */
export const isEqual = (a, b) => ofValues("", a, b).length === 0;

/** @param {Item} old @param {Item} fresh @returns {Change[]} */
export const difference = (old, fresh, prefix = "") =>
  [...new Set([...Object.keys(old), ...Object.keys(fresh)])].sort().flatMap((name) => ofValues(prefix + name, attribute(old, name), attribute(fresh, name)));
