// SPDX-License-Identifier: MIT
// The fields that describe a query or a scan.
import { canBeConsistent, isSearched, keysOf } from "../lib/catalog.js";
import { fill, h, uniqueId } from "../lib/dom.js";
import { FieldError, button, checkbox, choice, field, input, segments, select } from "../lib/forms.js";
import { TESTS } from "../lib/requests.js";
import { TYPE_NAMES, isBase64, isNumber, membersOf, parseValue, textOf, typeOf } from "../lib/values.js";

/** @typedef {import("../lib/requests.js").Request} Request */
/** @typedef {import("../lib/requests.js").Term} Term */
/** @typedef {import("../lib/values.js").Type} Type */

const KEY_TESTS = ["=", "<", "<=", ">", ">=", "between", "begins"];
const FILTER_TYPES = /** @type {Type[]} */ (["S", "N", "B", "BOOL", "NULL"]);
const LEARNED_MAX = 1000;
const PATH = /^[^.[\]]+(\.[^.[\]]+|\[\d+\])+$/;

/** @param {string[]} tests @param {string | undefined} chosen @param {string} label */
const testSelect = (tests, chosen, label) =>
  select(Object.fromEntries(tests.map((test) => [test, TESTS.get(test)?.label ?? test])), chosen, { "aria-label": label });

/** As many inputs as the chosen test has operands. @param {HTMLSelectElement} test @param {string} label @param {Term} [term] */
function operandFields(test, label, term) {
  const controls = [0, 1].map((i) => input(term?.values[i] === undefined ? "" : textOf(term.values[i])));
  const elements = [field(label, controls[0]), field("Up to", controls[1])];
  const used = () => controls.slice(0, TESTS.get(test.value)?.operands);
  const draw = () => elements.forEach((element, i) => (element.hidden = i >= used().length));
  test.addEventListener("change", draw);
  draw();
  /** @param {Type} type */
  const read = (type) => used().map((control) => {
    try {
      if (control.value === "" && test.value === "between") throw new Error("Enter both ends of the range, or choose ≤ or ≥.");
      if (type === "NULL" && !/^(null)?$/.test(control.value)) throw new Error("The type Null has no value. Empty this field, or choose another type.");
      return parseValue(type, control.value);
    } catch (error) {
      throw new FieldError(control, /** @type {Error} */ (error).message);
    }
  });
  return { elements, first: controls[0], read, texts: () => used().map((control) => control.value) };
}

/** @param {import("../lib/catalog.js").Key} key @param {boolean} isPartition @param {Term} [term] */
function keyRow({ name, type }, isPartition, term) {
  const test = testSelect(isPartition ? ["="] : KEY_TESTS.filter((one) => one !== "begins" || type !== "N"), term?.test, `Comparison of ${name}`);
  const { elements, first, read, texts } = operandFields(test, isPartition ? name : "Value", term);
  first.setAttribute("aria-label", name);
  first.placeholder = `${isPartition ? "partition key" : "sort key, optional"} (${TYPE_NAMES[/** @type {Type} */ (type)].toLowerCase()})`;
  return {
    element: h("div", { class: "fields" }, !isPartition && field(name, test), elements),
    control: first,
    /** @returns {Term[]} */
    read() {
      if (first.value === "" && isPartition) throw new FieldError(first, "A query needs a value of the partition key. A scan does not.");
      return texts().some(Boolean) ? [{ name, test: test.value, values: read(/** @type {Type} */ (type)) }] : [];
    },
  };
}

/** @typedef {Map<string, Set<Type>>} Learned the types that each name has had so far, except for null */

/** @param {Learned} learned @param {string} name @param {import("../lib/values.js").Value} value */
function learnType(learned, name, value) {
  if (!learned.has(name) && learned.size < LEARNED_MAX) learned.set(name, new Set());
  if (value !== null) learned.get(name)?.add(typeOf(value));
}

/**
 * Notes the types inside a map or a list. All elements of a list share the path `name[0]`.
 * @param {Learned} paths @param {string} path @param {import("../lib/values.js").Value} value
 */
function learnPaths(paths, path, value) {
  const type = typeOf(value);
  for (const [name, member] of Object.entries(type === "M" ? membersOf(value) : type === "L" ? value : {})) {
    const inner = type === "L" ? `${path}[0]` : `${path}.${name}`;
    learnType(paths, inner, member);
    learnPaths(paths, inner, member);
  }
}

/**
 * The type that a text can stand for besides a string. Many words are base64, so they count as binary only where such values were seen.
 * @param {string} text @param {boolean} hasBinary @returns {Type | undefined}
 */
function otherTypeOf(text, hasBinary) {
  if (isNumber(text)) return "N";
  if (text === "true" || text === "false") return "BOOL";
  if (text === "null") return "NULL";
  return hasBinary && text !== "" && isBase64(text) ? "B" : undefined;
}

/**
 * @param {{ seen: Learned, paths: Learned }} learned the attributes of the items so far, and the paths inside them
 * @param {string} list the ID of their names
 * @param {() => void} remove
 * @param {Term} [term]
 */
function filterRow({ seen, paths }, list, remove, term) {
  const types = Object.fromEntries(FILTER_TYPES.map((one) => [one, TYPE_NAMES[one]]));
  const type = select({ "": "Any type", ...types }, term?.values.length && !term.loose ? typeOf(term.values[0]) : "", { "aria-label": "Type of the value" });
  const test = testSelect([...TESTS.keys()], term?.test, "Comparison"), { elements, first, read, texts } = operandFields(test, "Value", term);
  /** A set or a list is searched for one of its members. */
  function hasBinary() {
    const path = name.value.replace(/\[\d+\]/g, "[0]");
    return [seen.get(name.value), paths.get(path), paths.get(`${path}[0]`)].some((known) => known?.has("B") || known?.has("BS"));
  }
  /** Without a type, 10115 stands for both the number and the string. These have different orders, so a range needs a type. */
  function readValues() {
    if (type.value) return { values: read(/** @type {Type} */ (type.value)) };
    const { joins } = TESTS.get(test.value) ?? {}, wasBinary = term?.loose && term.name === name.value && typeOf(term.values[0]) === "B";
    const other = texts().map((text) => otherTypeOf(joins ? text : text.trim(), wasBinary || hasBinary())).find(Boolean);
    if (!other || (test.value === "begins" && other !== "B")) return { values: read("S") };
    if (!joins) throw new FieldError(type, `Choose the type of ${name.value}, because this value can be a ${TYPE_NAMES[other].toLowerCase()} or a string.`);
    return { values: read(other), loose: true };
  }
  const name = input(term?.name, { list, placeholder: "Name, or Address.City" });
  return {
    element: h("div", { class: "fields", role: "group", "aria-label": "Filter" }, field("Filter by attribute", name), test, elements, type,
      button("Remove", remove, { kind: "quiet", name: "Remove the filter" })),
    name, control: first,
    /** @returns {Term[]} */
    read() {
      if (name.value === "" && test.value === "=" && first.value === "") return [];
      if (name.value === "") throw new FieldError(name, "Name the attribute to compare.");
      const nested = name.value === term?.name ? term.nested : PATH.test(name.value) && !seen.has(name.value);
      return [{ name: name.value, test: test.value, ...readValues(), ...(nested && { nested }) }];
    },
  };
}

/**
 * @param {import("../lib/catalog.js").Description} table
 * @param {Request} first what the fields show at first
 * @param {import("../lib/dom.js").Child} actions for the end of the first row
 */
export function searchFields(table, first, actions) {
  /** @type {Learned} */
  const seen = new Map(), paths = new Map();
  const names = h("datalist", { id: uniqueId() }), keys = h("div", { class: "key-rows" }), filters = h("div", { class: "stack" });
  const verb = segments("Kind of read", { SCAN: "Scan", QUERY: "Query" }, first.verb, drawKeys);
  const source = select({ "": "The table", ...Object.fromEntries(Object.keys(table.indexes ?? {}).filter((name) => !isSearched(table.indexes[name])).map((name) => [`/${name}`, `Index ${name}`])) },
    first.index ? `/${first.index}` : "", { "aria-label": "Table or index", onchange: drawKeys });
  const descending = checkbox(first.descending), consistent = checkbox(first.consistent);
  const descendingChoice = choice("Descending", descending), consistentChoice = choice("Consistent", consistent);
  const index = () => source.value.slice(1) || undefined;
  /** Rows are kept, so their input survives a change of the index. @type {Map<string, ReturnType<typeof keyRow>>} */
  const allKeyRows = new Map();
  /** @type {ReturnType<typeof keyRow>[]} */
  let keyRows = [];
  /** @type {Set<ReturnType<typeof filterRow>>} */
  const filterRows = new Set();

  function drawKeys() {
    const { partition, all } = keysOf(table, index()), isQuery = verb.value() === "QUERY";
    keyRows = (isQuery ? all : []).map((key) => {
      const id = `${partition.includes(key)} ${key.name}`;
      const row = allKeyRows.get(id) ?? keyRow(key, partition.includes(key), first.where?.find((term) => term.name === key.name));
      allKeyRows.set(id, row);
      return row;
    });
    fill(keys, keyRows.map((row) => row.element));
    keys.hidden = descendingChoice.hidden = !isQuery;
    consistentChoice.hidden = !canBeConsistent(table, index());
  }

  /** @param {Term} [term] */
  function addFilter(term) {
    const row = filterRow({ seen, paths }, names.id, () => {
      filterRows.delete(row);
      row.element.remove();
      add.focus();
    }, term);
    filterRows.add(row);
    filters.append(row.element);
    return row;
  }

  /** @returns {Request} */
  const read = () => ({
    verb: verb.value() === "QUERY" ? "QUERY" : "SCAN", table: table.table, index: index(),
    where: keyRows.flatMap((row) => row.read()), filter: [...filterRows].flatMap((row) => row.read()),
    descending: descending.checked && !descendingChoice.hidden, consistent: consistent.checked && !consistentChoice.hidden,
  });

  const add = button("Add filter", () => addFilter().name.focus(), { kind: "quiet" });
  drawKeys();
  first.filter?.forEach(addFilter);
  return {
    element: [h("div", { class: "actions" }, verb.element, source, descendingChoice, consistentChoice, add, h("div", { class: "actions push" }, actions)), keys, filters, names],

    read,

    /** Where the server's messages belong. With several rows, it is not known which one is meant. @returns {[RegExp, HTMLElement | undefined][]} */
    suspects: () => [
      [/filter/i, filterRows.size === 1 ? [...filterRows][0].control : undefined],
      [/^(?!.*filter).*(key ?condition|range key|sort key)/i, keyRows.findLast((row) => row.control.value)?.control],
      [/hash ?key|partition key/i, keyRows[0]?.control],
      [/index/i, source],
    ],

    /** Offers the attributes of these items in the filters. @param {import("../lib/values.js").Item[]} items */
    learn(items) {
      for (const [name, value] of items.flatMap(Object.entries)) {
        learnType(seen, name, value);
        learnPaths(paths, name, value);
      }
      fill(names, [...seen.keys(), ...paths.keys()].sort().map((value) => h("option", { value })));
    },
  };
}
