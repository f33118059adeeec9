// SPDX-License-Identifier: MIT
// A CodeMirror editor with highlighting and completion for the line protocol, PartiQL and Lua.
import { line, loadFile, may } from "./api.js";
import { describe, listProcedures, listTables } from "./catalog.js";
import { h } from "./dom.js";
import { columnsOf } from "./grid.js";

/** @typedef {{ text: string, kind: string, label?: string }} Completion */

const SAMPLED_ITEMS = 25;
const COMPLETIONS_MAX = 50;

const words = (/** @type {string} */ text) => text.split(" ");
const FUNCTIONS = words("attribute_exists attribute_not_exists attribute_type begins_with contains size if_not_exists list_append");
const CONDITIONS = words("AND OR NOT IN BETWEEN");
const PARTIQL = [...words("SELECT FROM WHERE INSERT INTO VALUE UPDATE SET REMOVE DELETE RETURNING ALL MODIFIED OLD NEW ORDER BY ASC DESC IS MISSING"), ...CONDITIONS];
const METHODS = words("get put update delete query query_page scan scan_page count search batch_get batch_write transact");
const LIBRARY = words("base64 begins_with between binary copy decimal ge gt hex hmac_sha256 id json le list lt map now null set sha256 type unbase64");
const LUA = words("args db perilune ipairs pairs print tostring tonumber and break do else elseif end false for function if in local nil not or return then true while");

/** The first pattern that matches gives the style. @type {Record<string, [RegExp, string | null][]>} */
const TOKENS = {
  line: [
    [/#( .*|$)/, "comment"], [/"(\\.|[^"\\])*"(?=\s*:)/, "property"], [/"(\\.|[^"\\])*"?/, "string"], [/(true|false|null)\b/, "atom"],
    [/[A-Z][A-Z_]+(?![\w./-])/, "keyword"], [/[a-z_]+(?=\()/, "builtin"], [/[#@]?[A-Za-z_][\w-]*/, null], [/-?\d[\d.]*(e[+-]?\d+)?/i, "number"],
  ],
  partiql: [
    [/--.*/, "comment"], [/'[^']*'?/, "string"], [/"[^"]*"?/, "property"], [/(true|false|null)\b/i, "atom"],
    [new RegExp(`(${PARTIQL.join("|")})\\b`, "i"), "keyword"], [/\w+(?=\()/, "builtin"], [/[A-Za-z_]\w*/, null], [/-?\d[\d.]*(e[+-]?\d+)?/i, "number"],
  ],
};

async function loadCodeMirror() {
  const load = (/** @type {string} */ paths) => Promise.all(words(paths).map((path) => loadFile(`vendor/codemirror/${path}`)));
  await load("lib/codemirror.js lib/codemirror.css addon/hint/show-hint.css");
  await load("mode/lua/lua.js addon/hint/show-hint.js addon/edit/matchbrackets.js");
  const { CodeMirror } = /** @type {any} */ (window);
  for (const [name, tokens] of Object.entries(TOKENS)) {
    const anchored = tokens.map(([pattern, style]) => ({ pattern: new RegExp(`^(?:${pattern.source})`, pattern.flags), style }));
    /** @param {any} stream @param {{ inComment: boolean }} state */
    function token(stream, state) {
      if (!state.inComment && !(name === "partiql" && stream.match("/*")))
        return (anchored.find(({ pattern }) => stream.match(pattern)) ?? (stream.next(), { style: null })).style;
      state.inComment = !stream.match(/^.*?\*\//);
      if (state.inComment) stream.skipToEnd();
      return "comment";
    }
    CodeMirror.defineMode(name, () => ({ token, startState: () => ({ inComment: false }) }));
  }
  return CodeMirror;
}

/** What the server knows that is worth completing. Each part is read once, and a failure only leaves it out. @param {AbortSignal} signal */
export function vocabulary(signal) {
  /** @type {Map<string, Promise<any>>} */
  const known = new Map();
  /** @template T @param {string} name @param {() => Promise<T>} read @param {T} otherwise @returns {Promise<T>} */
  function once(name, read, otherwise) {
    const value = known.get(name) ?? read().catch(() => (known.delete(name), otherwise));
    known.set(name, value);
    return value;
  }
  const verbs = () => once("verbs", async () => (await line("HELP", { signal })).rows.map((row) => /** @type {string} */ (row.verb)), []);
  return {
    verbs,
    procedures: () => once("procedures", () => listProcedures(signal), []),
    tables: () => once("tables", () => listTables(signal), []),
    /** @param {string} verb @returns {Promise<{ grammar: string, does: string } | undefined>} */
    help: async (verb) => ((await verbs()).includes(verb) ? once(`help ${verb}`, async () => (await line(`HELP ${verb}`, { signal })).result, undefined) : undefined),
    /** The keys, and the attributes of a few items. @param {string} table */
    attributes: (table) => once(`attributes ${table}`, async () => {
      const { partition_key, sort_key, indexes = {} } = await describe(table, signal);
      const keys = [{ partition_key, sort_key }, ...Object.values(indexes)].flatMap((source) => [source.partition_key ?? [], source.sort_key ?? []].flat());
      const items = may("read", table) ? (await line(`SCAN ${table} LIMIT ${SAMPLED_ITEMS}`, { signal })).rows : [];
      return columnsOf(items, keys.map((key) => key.slice(0, -2)));
    }, []),
    /** After a request that may have changed the tables. */
    forget: () => [...known.keys()].filter((name) => /^(tables|procedures|attributes)/.test(name)).forEach((name) => known.delete(name)),
  };
}

/** @typedef {ReturnType<typeof vocabulary>} Vocabulary */

/** @param {string} kind @param {string[]} texts @returns {Completion[]} */
const ofKind = (kind, texts) => texts.map((text) => ({ text, kind }));

/** The attributes of the tables that a text names. @param {Vocabulary} known @param {string} text */
async function attributesIn(known, text) {
  const mentioned = new Set(text.split(/[^\w.-]+/).flatMap((word) => [word, word.split(".")[0]]));
  const tables = (await known.tables()).filter(({ table }) => mentioned.has(table)).slice(0, 5);
  return ofKind("attribute", (await Promise.all(tables.map(({ table }) => known.attributes(table)))).flat());
}

/**
 * What can follow `before`, which is the line up to the word at the cursor.
 * @type {Record<string, (known: Vocabulary, before: string, whole: { line: string, text: string }) => Promise<Completion[]>>}
 */
const CANDIDATES = {
  async line(known, before, whole) {
    const [, verb, rest] = /^(?:#\S+ )?\s*(\S*)(.*)$/.exec(before) ?? [];
    if (verb === "" || verb === "HELP") return ofKind("verb", await known.verbs());
    if (verb === "CALL") {
      const procedures = await known.procedures(), called = /\w+/.exec(rest)?.[0];
      if (!called) return ofKind("procedure", procedures.map(({ name }) => name));
      return [...ofKind("argument", Object.keys(procedures.find(({ name }) => name === called)?.args ?? {})), ...ofKind("clause", ["TOKEN"])];
    }
    const { grammar = "" } = (await known.help(verb)) ?? {}, tables = await known.tables();
    const sources = tables.flatMap(({ table, indexes }) => [table, ...(grammar.includes("/index") ? indexes.map((/** @type {string} */ index) => `${table}/${index}`) : [])]);
    if (rest.trim() === "" && /^\w+ \[?table/.test(grammar)) return ofKind("table", sources);
    const clauses = [...(grammar.match(/\b[A-Z][A-Z_]+\b/g) ?? []).filter((word) => word !== verb), ...(grammar.includes("condition") ? CONDITIONS : [])];
    return [...await attributesIn(known, whole.line), ...ofKind("clause", clauses), ...ofKind("function", grammar.includes("condition") ? FUNCTIONS : []),
      ...ofKind("table", /^\w+ \[?table/.test(grammar) ? [] : sources)];
  },
  async partiql(known, before, whole) {
    const quote = (/** @type {string} */ name) => (before.endsWith('"') || /^[A-Za-z_]\w*$/.test(name) ? name : `"${name.replace(/"/g, '""')}"`);
    const named = (/** @type {Completion} */ { text, kind }) => ({ text: quote(text), label: text, kind });
    if (/\bcall\s+$/i.test(before)) return ofKind("procedure", (await known.procedures()).map(({ name }) => name));
    if (/\b(from|into|update)\s+"?$/i.test(before)) return ofKind("table", (await known.tables()).map(({ table }) => table)).map(named);
    return [...(await attributesIn(known, whole.text)).map(named), ...ofKind("keyword", PARTIQL), ...ofKind("function", FUNCTIONS.slice(2, 6))];
  },
  async lua(known, before, whole) {
    if (/\bdb:$/.test(before)) return ofKind("method", METHODS);
    if (/\bperilune\.$/.test(before)) return ofKind("function", LIBRARY);
    if (/\bdb:\w+\s*\(?\s*["']$/.test(before)) return ofKind("table", (await known.tables()).map(({ table }) => table));
    return [...await attributesIn(known, whole.text), ...ofKind("Lua", /[."']$/.test(before) ? [] : LUA)];
  },
};

/** @param {any} editor @param {string} language @param {Vocabulary} known @param {boolean} isAsked whether the user pressed the key for it */
async function complete(editor, language, known, isAsked) {
  const to = editor.getCursor(), text = editor.getLine(to.line), generation = editor.changeGeneration(), typed = text.slice(0, to.ch);
  // Only the line protocol has table names outside quotes, and those can have punctuation.
  const word = (language === "line" && /^\s*\w+ +([\w./-]*)$/.exec(typed)?.[1]) || (/\w*$/.exec(typed.slice(-256))?.[0] ?? "");
  const before = typed.slice(0, typed.length - word.length), style = editor.getTokenTypeAt(to);
  if (!isAsked && (style === "comment" || (word === "" && !/(db:|perilune\.)$/.test(before)))) return undefined;
  if (!isAsked && style === "string" && language !== "lua" && !/[{,]\s*"$/.test(before)) return undefined;
  const candidates = await CANDIDATES[language](known, before, { line: text, text: editor.getValue() });
  // A word in another case may be a new name, unless only a verb or a table can be there.
  const fits = (/** @type {Completion} */ { text, label = text, kind }) =>
    (isAsked || kind === "verb" || kind === "table" ? label.toLowerCase().startsWith(word.toLowerCase()) : label.startsWith(word));
  const found = [...new Map(candidates.map((one) => [one.text, one])).values()].filter(fits);
  const isComplete = found.some((one) => one.text === word); // Enter must then begin a new line
  if (!editor.isClean(generation) || (!isAsked && isComplete)) return undefined;
  const list = found.slice(0, COMPLETIONS_MAX).map((one) => ({
    text: one.text, render: (/** @type {Element} */ row) => row.append(h("span", {}, one.label ?? one.text), h("span", { class: "kind" }, one.kind)),
  }));
  return { list, from: { line: to.line, ch: before.length }, to };
}

/** In Lua any word may be a new variable. So Enter begins a new line, unless the user has moved in the list. Tab always completes. */
function keysOfUnaskedList() {
  let hasMoved = false;
  const move = (/** @type {number} */ step) => (/** @type {unknown} */ _, /** @type {any} */ list) => ((hasMoved = true), list.moveFocus(step));
  return {
    Up: move(-1), Down: move(1),
    Enter: (/** @type {any} */ editor, /** @type {any} */ list) => (hasMoved ? list.pick() : (list.close(), editor.execCommand("newlineAndIndent"))),
  };
}

/**
 * @param {{ language: string, label: string, text: string, known: Vocabulary, run: () => void, signal: AbortSignal }} options
 * @returns {Promise<{ element: HTMLElement, editor: any }>} `editor` is CodeMirror's
 */
export async function codeEditor({ language, label, text, known, run, signal }) {
  const CodeMirror = await loadCodeMirror(), element = h("div", { class: "code-editor" });
  const suggest = (/** @type {boolean} */ isAsked) => editor.showHint({
    hint: () => complete(editor, language, known, isAsked), completeSingle: false, closeCharacters: /[\s()[\]{};>,]/,
    extraKeys: language === "lua" && !isAsked ? keysOfUnaskedList() : undefined,
  });
  const runNow = () => (editor.closeHint(), run());
  const editor = CodeMirror(element, {
    value: text, mode: language, theme: "perilune", lineNumbers: true, lineWrapping: true, matchBrackets: true, viewportMargin: 50,
    screenReaderLabel: label,
    // Tab leaves the editor, as it does any other field.
    extraKeys: { "Ctrl-Enter": runNow, "Cmd-Enter": runNow, "Ctrl-Space": () => suggest(true), "Tab": false, "Shift-Tab": false },
  });
  editor.on("inputRead", (/** @type {unknown} */ _, /** @type {any} */ change) => change.origin !== "paste" && suggest(false));
  // CodeMirror measures its text, which it can do only once it is in the page.
  const observer = new ResizeObserver(() => requestAnimationFrame(() => editor.refresh()));
  observer.observe(element);
  signal.addEventListener("abort", () => (observer.disconnect(), editor.closeHint()));
  return { element, editor };
}
