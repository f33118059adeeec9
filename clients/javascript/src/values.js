// SPDX-License-Identifier: MIT
// JavaScript's values in the server's JSON, which has numbers of 38 digits, and
// markers such as {"$set":[...]}.

const NUMBER = /^-?(0|[1-9]\d*)(\.\d+)?(e[+-]?\d+)?$/i;
const STRING_OR_LONG_NUMBER = /"[^"\\]*(?:\\.[^"\\]*)*"|-?\d[\d.e+-]{15,}/gi;

export class ExactNumber {
  /** @param {string} text */
  constructor(text) {
    if (typeof text !== "string" || !NUMBER.test(text)) {
      throw new TypeError('an ExactNumber needs a string such as "-12.5"');
    }
    this.text = text;
    Object.freeze(this);
  }

  toString() {
    return this.text;
  }

  toJSON() {
    return this.text;
  }

  valueOf() {
    throw new TypeError(
      `${this.text} is an ExactNumber: give its text to BigInt, Number or a decimal library`,
    );
  }
}

/** @param {unknown} value */
const kindOf = (value) =>
  Object.prototype.toString.call(value).slice("[object ".length, -1);
/** @param {Record<string, unknown>} map */
const namesOf = (map) =>
  Object.keys(map).filter((name) => map[name] !== undefined);
/** @param {string[]} names */
const markerOf = (names) =>
  names.length === 1 && names[0].startsWith("$") ? names[0] : undefined;

/**
 * Names are sorted, so that equal arguments have equal texts.
 * @param {any} map
 * @returns {string}
 */
export function encodeMap(map) {
  if (kindOf(map) !== "Object") {
    throw new TypeError("the arguments must be an object");
  }
  return `{${namesOf(map)
    .sort()
    .map((name) => `${JSON.stringify(name)}:${encode(map[name])}`)}}`;
}

/**
 * @param {any} value
 * @returns {string}
 */
function encode(value) {
  const kind = kindOf(value);
  if (
    value instanceof ExactNumber ||
    kind === "BigInt" ||
    Number.isFinite(value)
  ) {
    return String(value);
  }
  if (kind === "String" || kind === "Boolean" || kind === "Null") {
    return JSON.stringify(value);
  }
  if (kind === "Array") {
    return `[${Array.from(value, encode)}]`;
  }
  if (kind === "Set") {
    return `{"$set":[${Array.from(value, encode).sort()}]}`;
  }
  if (kind === "Uint8Array") {
    return `{"$binary":"${btoa(Array.from(value, (byte) => String.fromCharCode(byte)).join(""))}"}`;
  }
  if (kind === "Date") {
    return encode(value.toISOString());
  }
  if (typeof value?.toJSON === "function") {
    return encode(value.toJSON());
  }
  if (kind === "Object") {
    return markerOf(namesOf(value))
      ? `{"$map":${encodeMap(value)}}`
      : encodeMap(value);
  }
  throw new TypeError(
    `an argument cannot be ${kind === "Number" ? value : `of the type ${kind}`}`,
  );
}

/** @param {string} number */
const digitsOf = (number) =>
  number.replace(/e.*|[-.]/gi, "").replace(/^0+|0+$/g, "");

/**
 * Keeps the markers, and adds {"$number":"..."} where JSON.parse would change
 * digits.
 * @param {string} text
 */
export function parse(text) {
  return JSON.parse(
    text.replace(STRING_OR_LONG_NUMBER, (token) =>
      token[0] === '"' || digitsOf(token) === digitsOf(String(Number(token)))
        ? token
        : `{"$number":"${token}"}`,
    ),
  );
}

/**
 * Returns a copy of what parse() gave, with the markers resolved.
 * @param {any} json
 * @returns {any}
 */
export function decode(json) {
  if (typeof json !== "object" || json === null) {
    return json;
  }
  if (Array.isArray(json)) {
    return json.map(decode);
  }
  const marker = markerOf(Object.keys(json));
  if (marker === "$number") {
    return new ExactNumber(json.$number);
  }
  if (marker === "$set") {
    return new Set(decode(json.$set));
  }
  if (marker === "$binary") {
    return Uint8Array.from(atob(json.$binary), (character) =>
      character.charCodeAt(0),
    );
  }
  // Unlike an assignment, fromEntries makes __proto__ an ordinary property.
  return Object.fromEntries(
    Object.entries(marker === "$map" ? json.$map : json).map(
      ([name, value]) => [name, decode(value)],
    ),
  );
}
