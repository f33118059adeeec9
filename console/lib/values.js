// SPDX-License-Identifier: MIT
// The console holds items as the line protocol writes them: plain JSON, with `{"$set":[..]}`, `{"$binary":".."}` and `{"$map":{..}}`.

/** @typedef {any} Value */
/** @typedef {Record<string, Value>} Item */
/** @typedef {"S" | "N" | "B" | "BOOL" | "NULL" | "L" | "M" | "SS" | "NS" | "BS"} Type */

/** @type {Record<Type, string>} */
export const TYPE_NAMES = {
  S: "String", N: "Number", B: "Binary", BOOL: "Boolean", NULL: "Null", L: "List", M: "Map",
  SS: "String set", NS: "Number set", BS: "Binary set",
};

/** A number whose text a double would change. It computes as a double, and prints with all its digits. */
class Exact extends Number {
  #text;

  /** @param {string} text */
  constructor(text) {
    super(text);
    this.#text = text;
  }

  toString() {
    return this.#text;
  }
}

/** Text that is no JSON number is left for the server to accept or refuse. @param {string} text @returns {Value} */
export function numberOf(text) {
  if (!/^-?(0|[1-9]\d*)(\.\d+)?([eE][+-]?\d+)?$/.test(text)) return { $number: text };
  return String(Number(text)) === text ? Number(text) : new Exact(text);
}

/** @param {Item} object @param {(value: Value) => Value} change @returns {Item} */
export const mapValues = (object, change) => Object.fromEntries(Object.entries(object).map(([name, value]) => [name, change(value)]));

/** Unlike `item[name]`, this finds no inherited property such as `constructor`. @param {Item} item @param {string} name */
export const attribute = (item, name) => (Object.hasOwn(item, name) ? item[name] : undefined);

/** Those of the named attributes that the item has. @param {Item} item @param {string[]} names @returns {Item} */
export const pick = (item, names) => Object.fromEntries(names.filter((name) => Object.hasOwn(item, name)).map((name) => [name, item[name]]));

/** @param {Value} value @returns {value is Item} */
export const isObject = (value) => typeof value === "object" && value !== null && !Array.isArray(value) && !(value instanceof Exact);

/** @param {Value} marked @returns {Value} */
function unmark(marked) {
  if (typeof marked === "string") return marked[0] === "n" ? numberOf(marked.slice(1)) : marked.slice(1);
  if (Array.isArray(marked)) return marked.map(unmark);
  return isObject(marked) ? Object.fromEntries(Object.entries(marked).map(([name, value]) => [name.slice(1), unmark(value)])) : marked;
}

/**
 * Like `JSON.parse`, but numbers keep their digits. They pass through the parser as strings, and a first letter tells the two apart.
 * @param {string} text
 * @returns {Value}
 */
export function parseJson(text) {
  JSON.parse(text); // so an error names a position in the original
  const mark = (/** @type {string} */ token) => (token[0] === '"' ? `"s${token.slice(1)}` : `"n${token}"`);
  return unmark(JSON.parse(text.replace(/"[^"\\]*(?:\\.[^"\\]*)*"|-?\d[\d.eE+-]*/g, mark)));
}

/**
 * Like `parseJson`, for what the user has typed. It refuses an empty set, and a repeated key, of which `JSON.parse` would keep only the last value.
 * @param {string} text
 */
export function parseInput(text) {
  const value = parseJson(text);
  if (toJson(value).replaceAll('{"$map":{', "").includes('{"$set":[]}')) throw new Error("A set cannot be empty. Give it a member, or leave it out.");
  /** The keys so far of each object that is open. @type {Set<string>[]} */
  const open = [];
  for (const [token, string, colon] of text.matchAll(/("[^"\\]*(?:\\.[^"\\]*)*")(\s*:)?|[{}]/g)) {
    if (token === "{") open.unshift(new Set());
    if (token === "}") open.shift();
    if (!colon) continue;
    if (open[0].has(JSON.parse(string))) throw new Error(`The key ${string} appears twice in one object. Remove or rename one.`);
    open[0].add(JSON.parse(string));
  }
  return value;
}

/**
 * Like `JSON.stringify`, but numbers keep their digits.
 * @param {Value} value
 * @param {string} [margin] if given, long values get several lines, which begin with it
 * @returns {string}
 */
export function toJson(value, margin) {
  if (value instanceof Exact) return String(value);
  if (typeof value !== "object" || value === null) return JSON.stringify(value);
  const isList = Array.isArray(value), [open, close] = isList ? "[]" : "{}";
  const inner = margin === undefined ? undefined : `${margin}  `, space = margin === undefined ? "" : " ";
  const parts = Object.entries(value).map(([name, part]) => (isList ? "" : `${JSON.stringify(name)}:${space}`) + toJson(part, inner));
  const flat = open + parts.join(`,${space}`) + close;
  return margin === undefined || flat.length <= 60 ? flat : `${open}\n${inner}${parts.join(`,\n${inner}`)}\n${margin}${close}`;
}

/** The key of an object such as `{"$set":[..]}`. @param {Item} object */
function tagOf(object) {
  const names = Object.keys(object);
  return names.length === 1 && names[0].startsWith("$") ? names[0] : undefined;
}

/** @param {Value} value @returns {Type} */
export function typeOf(value) {
  if (value === null) return "NULL";
  if (typeof value === "string") return "S";
  if (typeof value === "boolean") return "BOOL";
  if (Array.isArray(value)) return "L";
  if (!isObject(value)) return "N";
  const tag = tagOf(value);
  if (tag === "$set" && Array.isArray(value.$set)) return /** @type {Partial<Record<Type, Type>>} */ ({ N: "NS", B: "BS" })[typeOf(value.$set[0])] ?? "SS";
  return tag === "$binary" ? "B" : tag === "$number" ? "N" : "M";
}

/** The members of a map. @param {Item} map @returns {Item} */
export const membersOf = (map) => (tagOf(map) === "$map" ? map.$map : map);

/** The opposite of `membersOf`. @param {Item} members */
export const mapOf = (members) => (tagOf(members) ? { $map: members } : members);

/** A string, a number or base64 without quotes, and JSON for the other types. @param {Value} value @returns {string} */
export function textOf(value) {
  const type = typeOf(value);
  if (type === "S") return value;
  return type === "B" ? value.$binary : type === "N" ? String(value.$number ?? value) : toJson(value);
}

/** Characters that draw nothing, or look like a space. The joiners are left out, because emoji and some scripts need them. */
const INVISIBLE = /(?! |\u200c|\u200d)[\p{Cc}\p{Cf}\p{Z}]/gu;

/** Text in quotes and with escapes, if it is empty or has white space that a reader would miss. @param {string} text */
export function visibleText(text, isQuoted = false) {
  if (!isQuoted && !/^$|^ | $| {2}/.test(text) && text.search(INVISIBLE) < 0) return text;
  return toJson(text).replace(INVISIBLE, (found) => found.split("").map((unit) => `\\u${unit.charCodeAt(0).toString(16).padStart(4, "0")}`).join(""));
}

/** @param {string} type @param {string} text @returns {Value} */
function scalarOf(type, text) {
  if (type === "N") return numberOf(text.trim());
  if (type === "B") return { $binary: text.trim() };
  return type === "BOOL" ? text.trim() === "true" : type === "NULL" ? null : text;
}

/** What `parseValue` reads back. @param {Value} value */
export function editableText(value) {
  const type = typeOf(value);
  if (type.length === 2) return toJson(type === "BS" ? value.$set.map(textOf) : value.$set, "");
  return type === "L" || type === "M" ? toJson(type === "M" ? membersOf(value) : value, "") : textOf(value);
}

/** @type {Partial<Record<Type, [RegExp, string]>>} */
const SYNTAX = {
  N: [/^[+-]?(\d+\.?\d*|\.\d+)(e[+-]?\d+)?$/i, "Enter a number, such as 12.5."],
  B: [/^([A-Za-z\d+/]{4})*([A-Za-z\d+/]{2}==|[A-Za-z\d+/]{3}=)?$/, "Enter base64, such as aGk=."],
  BOOL: [/^(true|false)$/, "Enter true or false."],
  L: [/^\[/, 'Enter a JSON array, such as ["a", 1].'],
  M: [/^\{/, 'Enter a JSON object, such as {"a": 1}.'],
  SS: [/^\[\s*"/, 'Enter one or more strings, as in ["a", "b"].'],
  NS: [/^\[\s*[-\d]/, "Enter one or more numbers, as in [1, 2]."],
  BS: [/^\[\s*"/, 'Enter one or more strings of base64, as in ["aGk="].'],
};

/** @param {string} text */
export const isBase64 = (text) => Boolean(SYNTAX.B?.[0].test(text));

/** @param {string} number */
const significantDigits = (number) => number.replace(/e.*|\D/gi, "").replace(/^0+|0+$/g, "").length;

/** Whether the text is a number that an item can have. @param {string} text */
export function isNumber(text) {
  const size = Math.abs(Number(text)), digits = significantDigits(text);
  return Boolean(SYNTAX.N?.[0].test(text)) && digits <= 38 && (digits === 0 || (size >= 1e-130 && size < 1e126));
}

/** The value that was typed. If it is not of that type, the error says what to enter. @param {Type} type @param {string} text @returns {Value} */
export function parseValue(type, text) {
  const [syntax, advice] = SYNTAX[type] ?? [/^/];
  if (!syntax.test(text.trim())) throw new Error(advice);
  // The server's message would not say which of an item's numbers it means.
  if (type === "N" && significantDigits(text) > 38) throw new Error("A number has at most 38 significant digits.");
  if (type === "L" || type === "M") return type === "M" ? mapOf(parseInput(text)) : parseInput(text);
  if (type.length !== 2) return scalarOf(type, text);
  const members = /** @type {Value[]} */ (parseJson(text));
  if (members.some((member) => typeOf(member) !== (type === "NS" ? "N" : "S"))) throw new Error(advice);
  return { $set: type === "BS" ? members.map((member) => parseValue("B", member)) : members };
}

/** In the typed JSON of DynamoDB's API. @param {Value} value @returns {Item} */
export function toTyped(value) {
  const type = typeOf(value);
  switch (type) {
    case "NULL": return { NULL: true };
    case "BOOL": return { BOOL: value };
    case "L": return { L: value.map(toTyped) };
    case "M": return { M: mapValues(membersOf(value), toTyped) };
    case "SS": case "NS": case "BS": return { [type]: value.$set.map(textOf) };
    default: return { [type]: textOf(value) };
  }
}

/** Whether this is a value in the typed JSON of DynamoDB's API. @param {Value} typed @returns {boolean} */
export function isTyped(typed) {
  if (!isObject(typed) || Object.keys(typed).length !== 1) return false;
  const [[type, content]] = Object.entries(typed);
  switch (type) {
    case "NULL": return content === true;
    case "BOOL": return typeof content === "boolean";
    case "L": return Array.isArray(content) && content.every(isTyped);
    case "M": return isObject(content) && Object.values(content).every(isTyped);
    case "SS": case "NS": case "BS": return Array.isArray(content) && content.every((member) => typeof member === "string");
    default: return /^[SNB]$/.test(type) && typeof content === "string";
  }
}

/** @param {Item} typed @returns {Value} */
export function fromTyped(typed) {
  const [[type, content]] = Object.entries(typed);
  switch (type) {
    case "NULL": return null;
    case "BOOL": return content;
    case "L": return content.map(fromTyped);
    case "M": return mapOf(mapValues(content, fromTyped));
    case "SS": case "NS": case "BS": return { $set: content.map((/** @type {string} */ text) => scalarOf(type[0], text)) };
    default: return scalarOf(type, content);
  }
}

/** Whether two values are written the same. A missing one is `undefined`. @param {Value} a @param {Value} b */
export const same = (a, b) => toJson(a) === toJson(b);
