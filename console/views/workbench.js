// SPDX-License-Identifier: MIT
// An editor for requests at `#/workbench/LANGUAGE`. The address can bring a `text`, which never runs by itself.
import { denial, session } from "../lib/api.js";
import { parseKeys } from "../lib/catalog.js";
import { codeEditor, vocabulary } from "../lib/code.js";
import { fill, h, storage } from "../lib/dom.js";
import { time } from "../lib/format.js";
import { button, input } from "../lib/forms.js";
import { address, go, remember } from "../lib/route.js";
import { linesOfError, splitLines, splitPartiql, verbOf } from "../lib/statements.js";
import { empty, problem } from "../lib/states.js";
import { runLine, runPartiql, showReply } from "./workbench_results.js";

/** @typedef {import("../lib/statements.js").Statement} Statement */
/** @typedef {{ language: string, text: string, at: number }} Entry */

const HISTORY_MAX = 100;
const ENTRY_CHARACTERS = 20_000;

/**
 * @typedef {object} Language
 * @property {string} title
 * @property {string} hint
 * @property {(source: string) => Statement[]} split
 * @property {typeof runLine} run
 * @property {(table: string, key: string) => string} example
 */

/** @type {Map<string, Language>} */
const LANGUAGES = new Map([
  ["line", {
    title: "Line protocol", hint: "One request on each line. An indented line continues the one before. HELP lists the verbs.",
    split: splitLines, run: runLine, example: (table) => (table ? `SCAN ${table} LIMIT 10` : "HELP"),
  }],
  ["partiql", {
    title: "PartiQL", hint: "Semicolons separate statements. Strings have single quotes.",
    split: splitPartiql, run: runPartiql, example: (table) => (table ? `SELECT * FROM "${table}"` : ""),
  }],
  ["lua", {
    title: "Lua", hint: "The code runs on the server as one transaction, with the variable db. What it prints and returns appears below.",
    split: (source) => (source.trim() ? [{ text: `EVAL ${JSON.stringify(source)}`, parts: [] }] : []), run: runLine,
    example: (table, key) => (table
      ? `local keys = perilune.list {}\nfor item in db:scan("${table}", { limit = 10 }) do\n  keys[#keys + 1] = item[${JSON.stringify(key)}]\nend\nreturn keys`
      : "return 1 + 1"),
  }],
]);

/** Each key has its own history and drafts. @param {string} what */
const storageName = (what) => `${what}.${session.signer?.id ?? ""}`;

/** @returns {Entry[]} */
const readHistory = () => JSON.parse(storage.lasting.get(storageName("history")) ?? "[]");

/** @param {(entry: Entry) => void} choose */
function historyPanel(choose) {
  const list = h("div"), search = input("", { type: "search", placeholder: "Search", "aria-label": "Search the history", oninput: draw });
  function draw() {
    const all = readHistory(), found = all.filter(({ text }) => text.toLowerCase().includes(search.value.toLowerCase()));
    search.hidden = clear.hidden = all.length === 0;
    fill(list, found.length === 0 ? h("p", { class: "hint" }, all.length > 0 ? "Nothing matches." : "What you run is kept here, in this browser.") : h("ul", {},
      found.map((entry) => h("li", {}, h("button", { type: "button", onclick: () => choose(entry) },
        h("code", {}, entry.text.slice(0, 200)), h("span", { class: "hint" }, `${LANGUAGES.get(entry.language)?.title} · ${time(entry.at)}`))))));
  }
  const save = (/** @type {Entry[]} */ entries) => (storage.lasting.set(storageName("history"), JSON.stringify(entries.slice(0, HISTORY_MAX))), draw());
  const clear = button("Clear", () => save([]), { kind: "quiet", name: "Clear the history" });
  draw();
  return {
    element: h("aside", { class: "history stack", "aria-label": "History" }, h("div", { class: "heading" }, h("h2", {}, "History"), clear), search, list),
    /** @param {string} language @param {string} text */
    add(language, text) {
      if (text.length > ENTRY_CHARACTERS) return;
      save([{ language, text, at: Date.now() }, ...readHistory().filter((entry) => entry.text !== text || entry.language !== language)]);
    },
  };
}

/** Marks lines, and puts the message below the first, until the next edit. @param {any} editor @param {number[]} lines @param {string} [message] */
function markError(editor, lines, message) {
  const handles = lines.map((line) => editor.addLineClass(Math.min(line, editor.lastLine()), "wrap", "failed-line"));
  const widget = message && editor.addLineWidget(handles[0], h("p", { class: "line-error" }, message));
  const clear = () => {
    for (const handle of handles) editor.removeLineClass(handle, "wrap", "failed-line");
    if (widget) widget.clear();
    editor.off("change", clear);
  };
  editor.on("change", clear);
  editor.scrollIntoView({ line: editor.getLineNumber(handles[0]), ch: 0 }, 40);
  return clear;
}

/** @param {import("../lib/route.js").View} view */
export async function show({ path: [name = "line"], query, signal }) {
  const language = LANGUAGES.get(name);
  if (!language) return empty("The workbench has no such language", h("a", { href: address(["workbench"]) }, "Open the workbench"));
  const known = vocabulary(signal), [first] = await known.tables(), draft = `draft.${name}`, denied = name === "lua" ? denial("admin") : "";
  const saved = storage.ofTab.get(storageName(draft)) ?? language.example(first?.table, parseKeys(first?.partition_key)[0]?.name);
  const { element, editor } = await codeEditor({ language: name, label: language.title, text: saved, known, run, signal });
  signal.throwIfAborted();
  const results = h("div", { class: "stack" }), hint = h("p", { class: "hint grammar" }, denied || language.hint);
  const history = historyPanel((entry) => (entry.language === name ? replaceText(entry.text) : go(address(["workbench", entry.language], { text: entry.text }))));
  /** @type {AbortController | undefined} */
  let running;
  let unmark = () => {};
  const runButton = button("Run", run, { kind: "primary", denied }), stop = button("Stop", () => running?.abort());
  stop.hidden = true;

  /** Undo brings the old text back. @param {string} text */
  function replaceText(text) {
    editor.replaceRange(text, { line: 0, ch: 0 }, { line: editor.lineCount(), ch: 0 });
    editor.focus();
  }

  /**
   * A line without a verb is probably the condition of the line before it, which must not run without it.
   * @param {Statement[]} statements
   * @param {number} firstLine
   */
  async function checkVerbs(statements, firstLine) {
    if (name !== "line" || statements.length === 1) return true;
    const verbs = await known.verbs(), stray = statements.find(({ text }) => !verbs.includes(verbOf(text)));
    if (!stray) return true;
    const message = verbs.length > 0 ? `There is no verb ${verbOf(stray.text)}. To continue a request, indent the line.` : "The server did not list its verbs.";
    unmark = markError(editor, [firstLine + stray.parts[0].line]);
    fill(results, problem(`Nothing was sent. ${message}`));
    return false;
  }

  async function run() {
    const isPart = editor.somethingSelected(), source = isPart ? editor.getSelection() : editor.getValue(), firstLine = isPart ? editor.getCursor("from").line : 0;
    // A selection may begin after the indentation of its first line.
    const margin = isPart && name === "line" ? /^\s*/.exec(editor.getLine(firstLine).slice(0, editor.getCursor("from").ch))?.[0] : "";
    const { split, run: send } = /** @type {Language} */ (language), statements = split(margin + source);
    if (running || denied || statements.length === 0) return;
    const { signal: stopped } = (running = new AbortController());
    history.add(name, source.trimEnd());
    unmark();
    fill(results);
    stop.hidden = false;
    const tables = await known.tables(), checked = (await checkVerbs(statements, firstLine)) ? statements : [];
    for (const [i, statement] of checked.entries()) {
      const { text } = statement, target = results.appendChild(h("section", { class: "card reply" }));
      const words = text.split(/[^\w.-]+/), table = tables.find((row) => words.includes(row.table));
      const keys = [table?.partition_key, table?.sort_key].flatMap(parseKeys).map((key) => key.name);
      const error = await showReply(target, { text, title: name === "lua" ? "Result" : text, keys }, () => send(text, stopped));
      if (!error) continue;
      const [, number, message] = (name === "lua" && /\bEVAL:(\d+): (.*)/s.exec(error.message)) || [];
      const lines = number ? [Number(number) - 1] : linesOfError(statement, error.message);
      if (lines.length > 0) unmark = markError(editor, lines.map((line) => firstLine + line), message);
      if (i + 1 < statements.length) results.append(h("p", { class: "muted" }, "The statements after this one were not run."));
      break;
    }
    if (document.activeElement === stop) runButton.focus();
    stop.hidden = true;
    running = undefined;
    known.forget();
  }

  async function showGrammar() {
    const verbAtCursor = () => verbOf(editor.getLine(editor.getCursor().line).trim()), verb = verbAtCursor(), help = await known.help(verb);
    if (verb === verbAtCursor()) fill(hint, help ? h("code", {}, help.grammar) : language?.hint);
  }

  editor.on("change", () => storage.ofTab.set(storageName(draft), editor.getValue()));
  editor.on("cursorActivity", () => {
    if (!denied) fill(runButton, editor.somethingSelected() ? "Run selection" : "Run");
    if (name === "line") showGrammar();
  });
  signal.addEventListener("abort", () => running?.abort());
  if (query.has("text")) replaceText(query.get("text") ?? "");
  remember(address(["workbench", name]), { replace: true });
  editor.setCursor(editor.lineCount(), 0);
  editor.getInputField().setAttribute("autofocus", "");
  const tabs = [...LANGUAGES].map(([other, { title }]) => h("a", { href: address(["workbench", other]), "aria-current": other === name && "page" }, title));
  return h("div", { class: "workbench" },
    h("div", { class: "stack" },
      h("h1", { class: "unseen" }, "Workbench"),
      h("section", { class: "card bench", "aria-label": "Editor" },
        h("nav", { class: "tabs", "aria-label": "Languages" }, tabs), element,
        h("div", { class: "bench-foot" }, hint,
          h("div", { class: "actions" }, h("span", { class: "hint keys" }, h("kbd", {}, "Ctrl+Space"), " completes, ", h("kbd", {}, "Ctrl+Enter"), " runs"), stop, runButton))),
      results),
    history.element);
}
