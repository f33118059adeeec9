// SPDX-License-Identifier: MIT
// Cuts the text of the workbench into statements, and finds the lines that an error is about.

/**
 * @typedef {object} Statement
 * @property {string} text as it is sent
 * @property {{ line: number, at: number }[]} parts the number of each of its lines in the editor, from 0, and where that begins in `text`
 */

/** What precedes each kind of expression in a request. @type {Record<string, RegExp>} */
const EXPRESSION_STARTS = {
  Filter: /\sFILTER\s+/, Condition: /\sIF\s+/, KeyCondition: /\sWHERE\s+/, Projection: /\sSELECT\s+/, Update: /\s(?=(SET|REMOVE|ADD|DELETE)\s)/,
};

/** With spaces in place of each string. @param {string} text */
const withoutStrings = (text) => text.replace(/"[^"\\]*(?:\\.[^"\\]*)*"/g, (string) => " ".repeat(string.length));

/** Whether a bracket is not closed yet. @param {string} text */
function isOpen(text) {
  const bare = withoutStrings(text);
  return bare.split(/[[{]/).length > bare.split(/[\]}]/).length;
}

/** Each line is a request. One that is indented further, or closes an open bracket, continues the request before it. @param {string} source */
export function splitLines(source) {
  /** @type {Statement[]} */
  const statements = [];
  let margin = 0;
  source.split("\n").forEach((whole, line) => {
    const last = statements.at(-1), text = whole.trim(), indent = whole.search(/\S/);
    if (/^(#\s.*|#)?$/.test(text)) return;
    if (last && (indent > margin || (/^[\]}]/.test(text) && isOpen(last.text)))) {
      last.parts.push({ line, at: last.text.length + 1 });
      last.text += ` ${text}`;
    } else {
      statements.push({ text, parts: [{ line, at: 0 }] });
      margin = indent;
    }
  });
  return statements;
}

/** The first word of a request, after its tag. @param {string} text */
export const verbOf = (text) => /^(?:#\S+\s+)?(\w+|\S*)/.exec(text)?.[1] ?? "";

/** A statement that keeps its line breaks. @param {string} text @param {number} firstLine @returns {Statement} */
const statementAt = (text, firstLine) =>
  ({ text, parts: [...text.matchAll(/(?<=^|\n)/g)].map(({ index }, i) => ({ line: firstLine + i, at: index })) });

/** Semicolons separate statements. A quote or a comment without an end takes the rest, which the server then refuses. @param {string} source */
export function splitPartiql(source) {
  const bare = source.replace(/'[^']*'?|"[^"]*"?|(--[^\r\n]*|\/\*[^]*?\*\/)|\/\*[^]*/g, (token, comment) => (comment ? ` ${token.replace(/[^\n]/g, "")}` : token));
  return [...bare.matchAll(/(?=[^\s;])(?:'[^']*'?|"[^"]*"?|\/\*[^]*|[^;])+/g)]
    .map((match) => statementAt(match[0].trim(), bare.slice(0, match.index).split("\n").length - 1));
}

/** @param {string} text @param {string} wanted @param {number} from @returns {number[]} */
function placesOf(text, wanted, from) {
  const pattern = new RegExp(`(?<!\\w)${wanted.replace(/[^\w\s]/g, "\\$&")}`, "g");
  return [...text.matchAll(pattern)].map(({ index }) => index).filter((at) => at >= from);
}

/** The places in a request to which the server's message points: by an offset, or by quoting a word. @param {string} text @param {string} message */
function placesOfError(text, message) {
  const [, kind] = /^Invalid (\w+)Expression/.exec(message) ?? [], keyword = EXPRESSION_STARTS[kind]?.exec(withoutStrings(text));
  const from = keyword ? keyword.index + keyword[0].length : 0;
  const [, bytes] = / at byte (\d+)/.exec(message) ?? [];
  if (bytes) return [from + new TextDecoder().decode(new TextEncoder().encode(text.slice(from)).subarray(0, Number(bytes))).length];
  // `near` begins with the token before the wrong one.
  const [, token, near] = /token: "(.+?)", near: "(.+)"/.exec(message) ?? [];
  if (near) return placesOf(text, near, from).map((at) => at + Math.max(near.indexOf(token, 1), 0));
  const [, word] = /(?:found|take) '(.+?)(?:\.\.\.)?'/.exec(message) ?? /(?:function|attribute value|attribute name|given twice): ([^\s,;]+)/.exec(message) ?? [];
  return word ? placesOf(text, word, from) : [];
}

/** The lines on which the mistake can be. If the message names no place, these are all lines of the statement. @param {Statement} statement @param {string} message */
export function linesOfError({ text, parts }, message) {
  const [, numbered] = / at (\d+):\d+:\d+$/.exec(message) ?? []; // PartiQL's line, column and length
  const found = numbered ? parts.slice(Number(numbered) - 1, Number(numbered))
    : placesOfError(text, message).flatMap((place) => parts.findLast(({ at }) => at <= place) ?? []);
  return [...new Set(found.length > 0 ? found : parts)].map(({ line }) => line);
}
