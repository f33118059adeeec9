// SPDX-License-Identifier: MIT
// A request as data, and written as a line or as Lua. The console sends the line.
import { mapOf, mapValues, membersOf, textOf, toJson, typeOf } from "./values.js";

/** @typedef {import("./values.js").Value} Value */
/** @typedef {import("./values.js").Item} Item */

/**
 * One part of a condition. All parts must hold.
 * @typedef {object} Term
 * @property {string} name of an attribute
 * @property {string} test a key of TESTS
 * @property {Value[]} values
 * @property {string[]} [within] the names of the maps around it
 * @property {boolean} [nested] whether the name is a path, such as `Lines[0].Price`
 * @property {boolean} [loose] whether the value also stands for the string that is written the same. Only for a test with `joins`
 */

/**
 * @typedef {object} Request
 * @property {"SCAN" | "QUERY" | "SEARCH" | "GET" | "PUT" | "UPDATE" | "DEL"} verb
 * @property {string} table
 * @property {string} [index]
 * @property {Item} [subject] the item of a PUT, or else the key
 * @property {[string[], Value][]} [set] each path is an attribute's name, followed by those of members
 * @property {string[][]} [remove]
 * @property {Term[]} [where]
 * @property {Term[]} [filter]
 * @property {Term[]} [condition]
 * @property {Item} [expected] instead of a condition: the stored item must be exactly this one
 * @property {number} [limit]
 * @property {Item | string} [after] a key, or the cursor of a SEARCH
 * @property {string} [text] of a SEARCH
 * @property {boolean} [allWords]
 * @property {boolean} [descending]
 * @property {boolean} [consistent]
 */

/**
 * @typedef {object} Test
 * @property {string} label
 * @property {number} operands
 * @property {(path: string, ...values: string[]) => string} write
 * @property {"OR" | "AND"} [joins] how it is repeated for a value of several types, if that has a meaning
 */

/** @param {string} sign @param {string} label @param {Test["joins"]} [joins] @returns {[string, Test]} */
const comparison = (sign, label, joins) => [sign, { label, operands: 1, joins, write: (path, value) => `${path} ${sign} ${value}` }];

/** @type {Map<string, Test>} */
export const TESTS = new Map(/** @type {[string, Test][]} */ ([
  comparison("=", "=", "OR"), comparison("<>", "≠", "AND"), comparison("<", "<"), comparison("<=", "≤"), comparison(">", ">"), comparison(">=", "≥"),
  ["between", { label: "between", operands: 2, write: (path, low, high) => `${path} BETWEEN ${low} AND ${high}` }],
  ["begins", { label: "begins with", operands: 1, write: (path, value) => `begins_with(${path}, ${value})` }],
  ["contains", { label: "contains", operands: 1, joins: "OR", write: (path, value) => `contains(${path}, ${value})` }],
  ["lacks", { label: "does not contain", operands: 1, joins: "AND", write: (path, value) => `NOT contains(${path}, ${value})` }],
  ["exists", { label: "exists", operands: 0, write: (path) => `attribute_exists(${path})` }],
  ["missing", { label: "does not exist", operands: 0, write: (path) => `attribute_not_exists(${path})` }],
]));

const SYNTAX = new RegExp("^(and|or|not|in|between|set|remove|add|delete|true|false|null|if|else|return|where|filter|select|count|limit|" +
  "asc|desc|after|consistent|segment|names|values|capacity|raw|fill)$", "i");
const LUA_KEYWORD = /^(and|break|do|else|elseif|end|false|for|function|goto|if|in|local|nil|not|or|repeat|return|then|true|until|while)$/;
const LITERAL_CHARACTERS = 200;

/** The condition that a path has this value, or none. @param {string[]} path @param {Value} value @returns {Term[]} */
export function unchanged(path, value) {
  const term = (/** @type {string[]} */ names, /** @type {string} */ test, /** @type {Value[]} */ ...values) =>
    ({ name: names[names.length - 1], within: names.slice(0, -1), test, values });
  if (value !== undefined) return [term(path, "=", value)];
  return [term(path, "missing"), ...(path.length > 1 ? [term(path.slice(0, -1), "exists")] : [])];
}

/** Whether an expression of the line protocol can have this name without a placeholder. @param {string} name */
export const isPlainName = (name) => /^[A-Za-z]\w{0,23}$/.test(name) && !SYNTAX.test(name);

/**
 * The expressions of a request, with the placeholders that they use.
 * @param {Request} request
 * @param {{ names?: boolean, values?: boolean }} inline which of the two need no placeholders, unless they are unusual
 */
export function expressionsOf({ set = [], remove = [], where, filter, condition }, inline) {
  /** @type {Map<string, string>} */
  const placeholders = new Map();
  /** @type {Item} */
  const values = {};
  const name = (/** @type {string} */ text) => {
    if (inline.names && isPlainName(text)) return text;
    if (!placeholders.has(text)) placeholders.set(text, `#n${placeholders.size}`);
    return /** @type {string} */ (placeholders.get(text));
  };
  const value = (/** @type {Value} */ given) => {
    const literal = toJson(given), placeholder = `:v${Object.keys(values).length}`;
    if (inline.values && literal.length <= LITERAL_CHARACTERS) return literal;
    values[placeholder] = given;
    return placeholder;
  };
  const pathOf = (/** @type {string[]} */ names) => names.map(name).join(".");
  const all = (/** @type {Term[]} */ terms = []) => terms.map((term) => {
    const path = term.nested ? term.name.replace(/(?<=^|\.)[^.[]+/g, name) : pathOf([...(term.within ?? []), term.name]);
    const { write, joins } = /** @type {Test} */ (TESTS.get(term.test)), written = write(path, ...term.values.map(value));
    return term.loose && joins ? `(${written} ${joins} ${write(path, value(textOf(term.values[0])))})` : written;
  }).join(" AND ");
  const update = [
    set.length > 0 && `SET ${set.map(([target, given]) => `${pathOf(target)} = ${value(given)}`).join(", ")}`,
    remove.length > 0 && `REMOVE ${remove.map(pathOf).join(", ")}`,
  ].filter(Boolean).join(" ");
  const written = { update, where: all(where), filter: all(filter), condition: all(condition) };
  return {
    ...written,
    names: placeholders.size > 0 ? Object.fromEntries([...placeholders].map(([text, placeholder]) => [placeholder, text])) : undefined,
    values: Object.keys(values).length > 0 ? values : undefined,
  };
}

/** @param {Request} request */
const sourceOf = ({ table, index }) => (index ? `${table}/${index}` : table);

/** @param {Request} request */
export function asLine(request) {
  const { update, where, filter, condition, names, values } = expressionsOf(request, { names: true, values: true });
  const { verb, subject, text, allWords, expected, limit, after, descending, consistent } = request;
  return [
    verb, sourceOf(request), subject && toJson(subject), text && toJson(text), update, where && `WHERE ${where}`, allWords && "MATCH ALL",
    filter && `FILTER ${filter}`, condition && `IF ${condition}`, expected && `IF @= ${toJson(mapOf(expected))}`,
    limit && `LIMIT ${limit}`, descending && "DESC", after && `AFTER ${toJson(after)}`, consistent && "CONSISTENT",
    names && `NAMES ${toJson(names)}`, values && `VALUES ${toJson(values)}`,
  ].filter(Boolean).join(" ");
}

/** The line that counts all results of a scan or query. @param {Request} request */
export const asCount = ({ verb, table, index, where, filter, consistent }) => `COUNT${asLine({ verb, table, index, where, filter, consistent }).slice(verb.length)}`;

/** @param {string} character */
const luaEscape = (character) => `\\${String(character.charCodeAt(0)).padStart(3, "0")}`;

/** @param {string} text */
const luaString = (text) => `"${text.replace(/["\\]/g, "\\$&").replace(/\n/g, "\\n").replace(/[^ -~\x80-\uffff]/g, luaEscape)}"`;

/** @param {Record<string, string | false | undefined>} fields their values are Lua already */
function luaTable(fields) {
  const parts = Object.entries(fields).filter(([, text]) => text)
    .map(([name, text]) => `${/^[A-Za-z_]\w*$/.test(name) && !LUA_KEYWORD.test(name) ? name : `[${luaString(name)}]`} = ${text}`);
  return parts.length > 0 ? `{ ${parts.join(", ")} }` : "{}";
}

/** @param {Item} item */
const luaItem = (item) => luaTable(mapValues(item, luaValue));

/** @param {Value} value @returns {string} */
function luaValue(value) {
  const type = typeOf(value), text = textOf(value);
  switch (type) {
    case "S": return luaString(value);
    case "N": return /^-?\d{1,15}$/.test(text) ? text : `perilune.decimal(${luaString(text)})`;
    case "B": return `perilune.binary("${atob(text).replace(/[^ !#-[\]-~]/g, luaEscape)}")`;
    case "BOOL": return text;
    case "NULL": return "perilune.null";
    case "L": return value.length > 0 ? `{ ${value.map(luaValue).join(", ")} }` : "perilune.list {}";
    case "M": return luaItem(membersOf(value));
    default: return `perilune.set { ${value.$set.map(luaValue).join(", ")} }`;
  }
}

/** @param {Request} request */
export function asLua(request) {
  const { update, where, filter, condition, names, values } = expressionsOf(request, { names: true });
  const { verb, subject, text, allWords, expected, limit, after, descending, consistent } = request;
  const unmarked = (/** @type {Item} */ placeholders) => Object.fromEntries(Object.entries(placeholders).map(([name, value]) => [name.slice(1), value]));
  const options = luaTable({
    where: text && where && luaString(where), match: allWords && '"all"',
    filter: filter && luaString(filter), condition: expected ? '"@="' : condition && luaString(condition), args: expected && luaItem(expected),
    names: names && luaItem(unmarked(names)), values: values && luaItem(unmarked(values)),
    limit: limit ? String(limit) : "", descending: descending && "true", after: after && (typeof after === "string" ? luaString(after) : luaItem(after)), consistent: consistent && "true",
  });
  const method = { SCAN: "scan_page", QUERY: "query_page", SEARCH: "search", GET: "get", PUT: "put", UPDATE: "update", DEL: "delete" }[verb];
  const parts = [luaString(sourceOf(request)), subject && luaItem(subject), update && luaString(update), text ? luaString(text) : where && luaString(where)];
  return `return db:${method}(${parts.filter(Boolean).join(", ")}${options === "{}" ? "" : `,\n  ${options}`})`;
}
