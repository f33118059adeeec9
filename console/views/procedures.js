// SPDX-License-Identifier: MIT
// The procedures of all modules, and a form that calls one, at `#/procedures/NAME`.
import { denial, session } from "../lib/api.js";
import { listProcedures } from "../lib/catalog.js";
import { badge, card, dataTable, fill, h, heading, reveal } from "../lib/dom.js";
import { actOnce, doubts } from "../lib/doubts.js";
import { FieldError, button, field, form, input } from "../lib/forms.js";
import { address } from "../lib/route.js";
import { blankOf, rulesOf } from "../lib/schema.js";
import { empty } from "../lib/states.js";
import { membersOf, parseValue, toJson } from "../lib/values.js";
import { follow } from "./procedure_follow.js";
import { runLine, showReply } from "./workbench_results.js";

/** @typedef {import("../lib/catalog.js").Procedure} Procedure */

/** @type {Record<string, unknown>} */
const BLANKS = { S: "", N: 0, B: { $binary: "" }, BOOL: false, NULL: null, L: [], M: {}, SS: { $set: [""] }, NS: { $set: [0] }, BS: { $set: [{ $binary: "" }] } };

const CALLERS = { anyone: "anyone", signed_in: "signed-in users" };

/** A page on plain HTTP has no `crypto.randomUUID`. */
const randomToken = () => crypto.getRandomValues(new Uint32Array(3)).join("-");

const inDoubt = () => h("p", { class: "notice warn" },
  "This call may have run. Call it again with the same arguments to get its result. Within ten minutes, it will not run twice.");

/** @param {Procedure} procedure */
function blankArguments({ args = {}, args_schema }) {
  const required = Object.entries(args).filter(([, type]) => !type.endsWith("?"));
  return toJson(args_schema ? blankOf(args_schema) : Object.fromEntries(required.map(([argument, type]) => [argument, BLANKS[type]])), "");
}

/** @param {Procedure} procedure */
function showArguments({ args }) {
  const declared = Object.entries(args ?? {}).map(([name, type]) => h("span", { class: "key" }, name, " ", h("span", { class: "type" }, type)));
  return declared.length > 0 ? h("span", { class: "arguments" }, declared) : h("span", { class: "muted" }, args ? "none" : "not declared");
}

/** @param {Procedure} procedure */
const showCallers = ({ callers, route }) => [
  callers ? badge(CALLERS[callers], "accent") : h("span", { class: "muted" }, "trusted clients"),
  route && h("div", {}, h("code", {}, route)),
];

/** @param {Procedure[]} procedures @param {string} chosen */
function showList(procedures, chosen) {
  if (procedures.length > 0) {
    return dataTable("Procedures", ["Name", "Arguments", "Who may call", "Module"], procedures.map((procedure) => [
      h("a", { href: address(["procedures", procedure.name]), "aria-current": procedure.name === chosen && "page" }, procedure.name),
      showArguments(procedure), showCallers(procedure), procedure.module,
    ]));
  }
  return h("div", { class: "card" }, denial("admin")
    ? empty("This key cannot list the procedures", h("p", {}, `${denial("admin")} It can still call one by its name.`))
    : empty("This node has no procedures", h("p", {}, "A Lua module's procedures run as one transaction.",
      session.server.clustered && " A node that holds no data cannot list them, but can call one by its name.")));
}

/** @param {Procedure} procedure @param {HTMLElement} replies @param {AbortSignal} signal */
function callForm(procedure, replies, signal) {
  /** What the fields had for the last call with an unknown outcome, so that it can be repeated after the view was left. */
  const left = doubts().findLast(({ note }) => note.fields?.name === procedure.name)?.note.fields;
  const name = input(procedure.name), caller = input(left?.caller, { placeholder: "nobody" }), token = input(left?.token, { placeholder: "automatic" });
  const args = h("textarea", { rows: 6, spellcheck: "false", autofocus: procedure.name !== "" }, left?.args ?? blankArguments(procedure));
  if (left) fill(replies, inDoubt());
  function readArguments() {
    try {
      return toJson(membersOf(parseValue("M", args.value.trim() || "{}")));
    } catch (error) {
      throw new FieldError(args, /** @type {Error} */ (error).message);
    }
  }
  function readCall() {
    if (!/^\s*\w+\s*$/.test(name.value)) throw new FieldError(name, "Enter the name of a procedure.");
    return `CALL ${name.value.trim()} ${readArguments()}${caller.value && ` AS ${toJson(caller.value)}`}`;
  }
  let stopFollowing = () => {};
  function startFollowing() {
    const text = readCall();
    if (token.value) throw new FieldError(token, "Follow only reads, and takes no token. Empty this field.");
    stopFollowing();
    stopFollowing = follow(replies, text, signal);
  }
  async function call() {
    const text = readCall(), request = `${text} ${token.value}`, reply = h("section", { class: "card reply" });
    const note = { token: token.value || randomToken(), fields: { name: name.value.trim(), args: args.value, caller: caller.value, token: token.value } };
    stopFollowing();
    fill(replies, reply);
    await showReply(reply, { text, title: text, keys: [] }, () =>
      actOnce(request, () => note, (sent) => runLine(`${text} TOKEN ${toJson(sent.token)} ELSE REFUSAL`, signal)));
    if (doubts().some((doubt) => doubt.request === request)) reply.append(inDoubt());
    reveal(reply);
  }
  const rules = [...rulesOf(procedure.args_schema, ""), ...rulesOf(procedure.result_schema, "(result)")];
  const element = form([
    field("Procedure", name), field("Arguments as JSON", args, procedure.args && "An argument whose type has a question mark is optional."),
    rules.length > 0 && dataTable("Declared types", ["Value", "Must be"], rules),
    field("Caller", caller, "The procedure sees this ID as db.caller.id, as if that user had signed in."),
    field("Token", token, "A call that is repeated with the same token runs only once."),
  ], [button("Call", "submit", { kind: "primary" }), button("Follow", () => { element.attempt(startFollowing); })], call);
  args.addEventListener("keydown", (event) => event.key === "Enter" && (event.ctrlKey || event.metaKey) && element.requestSubmit());
  return element;
}

/** @param {import("../lib/route.js").View} view */
export async function show({ path: [name = ""], signal }) {
  const procedures = await listProcedures(signal), replies = h("div", { class: "stack" });
  const chosen = procedures.find((procedure) => procedure.name === name) ?? { name };
  return [
    heading("Procedures"),
    h("div", { class: "procedures" }, showList(procedures, name), h("div", { class: "stack" }, card("Call a procedure", null, callForm(chosen, replies, signal)), replies)),
  ];
}
