// SPDX-License-Identifier: MIT
// Combines two people's changes of one item, path by path. Where both have changed a value in different ways, mine is taken.
import { changedRange, isEqual } from "./difference.js";
import { attribute, mapOf, membersOf, toJson, typeOf } from "./values.js";

/** @typedef {import("./values.js").Item} Item */
/** @typedef {import("./values.js").Value} Value */

/**
 * The versions of one value, each undefined if it does not exist.
 * @typedef {{ base: Value, mine: Value, theirs: Value }} Versions
 */

/** @param {string} prefix @param {Versions} maps their members @param {string[]} clashes @returns {Item} */
function mergeMembers(prefix, { base, mine, theirs }, clashes) {
  const merged = Object.keys({ ...theirs, ...mine, ...base }).map((name) =>
    [name, mergeValues(prefix + name, { base: attribute(base, name), mine: attribute(mine, name), theirs: attribute(theirs, name) }, clashes)]);
  return Object.fromEntries(merged.filter(([, value]) => value !== undefined));
}

/** @param {Versions} sets */
function mergeSets({ base, mine, theirs }) {
  const [old, own, other] = [base, mine, theirs].map(({ $set }) => new Map($set.map((/** @type {Value} */ member) => [toJson(member), member])));
  const $set = [...new Map([...other, ...own])].filter(([text]) => !old.has(text) || (own.has(text) && other.has(text))).map(([, member]) => member);
  return $set.length > 0 ? { $set } : undefined; // a set cannot be empty
}

/** Whether an index still means the same element. @param {Value[]} base @param {Value[]} list */
function keepsPlaces(base, list) {
  const old = new Set(base.map((element) => toJson(element)));
  return list.length === base.length && list.every((element, i) => isEqual(element, base[i]) || !old.has(toJson(element)));
}

/** @param {string} path @param {Versions} lists @param {string[]} clashes @returns {Value[]} */
function mergeLists(path, { base, mine, theirs }, clashes) {
  if (keepsPlaces(base, mine) && keepsPlaces(base, theirs)) {
    const merged = [...base.keys()].map((i) => mergeValues(`${path}[${i}]`, { base: base[i], mine: mine[i], theirs: theirs[i] }, clashes));
    return merged.filter((element) => element !== undefined);
  }
  const [first, second] = [changedRange(base, theirs), changedRange(base, mine)].sort((a, b) => a.start - b.start || a.end - b.end);
  if (first.end === second.start && first.start === second.end) {
    // What both have inserted at one place counts once, as any change that both have made.
    const { end, elements } = changedRange(first.elements, second.elements);
    return [...base.slice(0, first.start), ...first.elements.slice(0, end), ...elements, ...first.elements.slice(end), ...base.slice(first.start)];
  }
  if (first.end <= second.start)
    return [...base.slice(0, first.start), ...first.elements, ...base.slice(first.end, second.start), ...second.elements, ...base.slice(second.end)];
  clashes.push(path);
  return mine;
}

/** @param {string} path @param {Versions} versions @param {string[]} clashes @returns {Value} */
function mergeValues(path, versions, clashes) {
  const { base, mine, theirs } = versions;
  if (isEqual(mine, base) || isEqual(mine, theirs)) return theirs;
  if (isEqual(theirs, base)) return mine;
  const type = mine !== undefined && theirs !== undefined && typeOf(mine) === typeOf(theirs) ? typeOf(mine) : "";
  // A map, list or set that both have added is merged as if it had been empty.
  if (base === undefined || typeOf(base) === type) {
    if (type === "M") return mapOf(mergeMembers(`${path}.`, { base: membersOf(base ?? {}), mine: membersOf(mine), theirs: membersOf(theirs) }, clashes));
    if (type === "L") return mergeLists(path, { ...versions, base: base ?? [] }, clashes);
    if (type.length === 2) return mergeSets({ ...versions, base: base ?? { $set: [] } });
  }
  clashes.push(path);
  return mine;
}

/**
 * @param {{ base: Item, mine: Item, theirs: Item }} items `base` is the one that both have started from
 * @returns {{ item: Item, clashes: string[] }} `clashes` has the paths at which my change replaces theirs
 */
export function merge(items) {
  /** @type {string[]} */
  const clashes = [];
  return { item: mergeMembers("", items, clashes), clashes };
}

/**
 * My edits as values that can be written one by one. A map that both have changed is divided into its members.
 * @param {{ base: Item, mine: Item, theirs: Item }} items
 * @param {string[]} within the names of the maps around them
 * @returns {(Versions & { path: string[] })[]}
 */
export function editsOf(items, within = []) {
  return Object.keys({ ...items.base, ...items.mine }).flatMap((name) => {
    const path = [...within, name], [base, mine, theirs] = [items.base, items.mine, items.theirs].map((item) => attribute(item, name));
    if (isEqual(base, mine)) return [];
    const isShared = !isEqual(base, theirs) && [base, mine, theirs].every((value) => value !== undefined && typeOf(value) === "M");
    return isShared ? editsOf({ base: membersOf(base), mine: membersOf(mine), theirs: membersOf(theirs) }, path) : [{ path, base, mine, theirs }];
  });
}
