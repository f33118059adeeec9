// SPDX-License-Identifier: MIT
// Cuts the text of the workbench into statements.

/** @typedef {{ text: string, line: number }} Statement with the line on which it begins, from 0 */

/** Whether a bracket is not closed yet. @param {string} text */
function isOpen(text) {
  const bare = text.replace(/"[^"\\]*(?:\\.[^"\\]*)*"/g, "");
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
      last.text += ` ${text}`;
    } else {
      statements.push({ text, line });
      margin = indent;
    }
  });
  return statements;
}

/** The first word of a request, after its tag. @param {string} text */
export const verbOf = (text) => /^(?:#\S+\s+)?(\w+|\S*)/.exec(text)?.[1] ?? "";

/** Semicolons separate statements. A quote or a comment without an end takes the rest, which the server then refuses. @param {string} source */
export function splitPartiql(source) {
  const bare = source.replace(/'[^']*'?|"[^"]*"?|(--[^\r\n]*|\/\*[^]*?\*\/)|\/\*[^]*/g, (token, comment) => (comment ? ` ${token.replace(/[^\n]/g, "")}` : token));
  return [...bare.matchAll(/(?=[^\s;])(?:'[^']*'?|"[^"]*"?|\/\*[^]*|[^;])+/g)]
    .map((match) => ({ text: match[0].trim(), line: bare.slice(0, match.index).split("\n").length - 1 }));
}
