// SPDX-License-Identifier: MIT
// Buttons, fields, forms and dialogs.
import { isOutage } from "./api.js";
import { announce, fill, h, toast, uniqueId } from "./dom.js";
import { problem } from "./states.js";

/** @typedef {import("./dom.js").Child} Child */
/** @typedef {import("./dom.js").Attributes} Attributes */

/**
 * A listener that acts once for a double click, and not again while `action` is at work. The second click of a double click is ignored
 * even by another button, because the first one may have put that under the pointer.
 * @param {(() => unknown) | "submit"} action
 */
const clickOnce = (action) => async (/** @type {MouseEvent} */ event) => {
  const element = /** @type {Element} */ (event.currentTarget);
  if (event.detail > 1 || element.hasAttribute("aria-busy")) return event.preventDefault();
  if (action === "submit") return;
  element.setAttribute("aria-busy", "true");
  try {
    await action();
  } finally {
    element.removeAttribute("aria-busy");
  }
};

/** A key that is held down must not act again. In a text area, a plain Enter may add lines. @param {KeyboardEvent} event */
function ignoreHeldEnter(event) {
  if (event.key !== "Enter" || !event.repeat || (event.target instanceof HTMLTextAreaElement && !event.ctrlKey && !event.metaKey)) return;
  event.preventDefault();
  event.stopPropagation();
}
addEventListener("keydown", ignoreHeldEnter, { capture: true });

/**
 * @param {string} label
 * @param {(() => unknown) | "submit"} action if it returns a promise, the button ignores clicks until that settles
 * @param {{ kind?: "primary" | "danger" | "quiet", denied?: string, name?: string }} [options]
 *   `denied` disables the button, and is the reason. `name` replaces the label for screen readers
 */
export function button(label, action, { kind, denied, name } = {}) {
  const attributes = { type: action === "submit" && !denied ? "submit" : "button", class: kind, "aria-label": name };
  if (!denied) return h("button", { ...attributes, onclick: clickOnce(action) }, label);
  // The attribute `disabled` would keep the keyboard, and so the reason, away from the button.
  const id = uniqueId();
  return h("span", { class: "denied" },
    h("button", { ...attributes, "aria-disabled": "true", "aria-describedby": id }, label),
    h("span", { id, role: "tooltip" }, denied));
}

/** @param {string} [value] @param {Attributes} [attributes] */
export const input = (value = "", attributes = {}) =>
  h("input", { type: "text", value, autocomplete: "off", autocapitalize: "off", spellcheck: "false", ...attributes });

/** @param {string[] | Record<string, string>} options values, or the label of each value @param {string} [value] @param {Attributes} [attributes] */
export function select(options, value, attributes = {}) {
  const pairs = Array.isArray(options) ? options.map((option) => [option, option]) : Object.entries(options);
  return h("select", attributes, pairs.map(([option, label]) => h("option", { value: option, selected: option === value }, label)));
}

/** @param {string} label @param {HTMLElement} control @param {Child} [hint] */
export function field(label, control, hint) {
  control.id ||= uniqueId();
  if (hint) control.setAttribute("aria-describedby", `${control.id}-hint`);
  return h("div", { class: "field" }, h("label", { for: control.id }, label), control, hint && h("p", { class: "hint", id: `${control.id}-hint` }, hint));
}

/** @param {string} label @param {HTMLInputElement} control a checkbox or a radio button */
export const choice = (label, control) => h("label", { class: "choice" }, control, label);

/** @param {boolean} [checked] */
export const checkbox = (checked = false) => h("input", { type: "checkbox", checked });

/**
 * Radio buttons that look like one switch.
 * @param {string} label
 * @param {Record<string, string>} options the label of each value
 * @param {string} chosen
 * @param {() => void} onchange
 */
export function segments(label, options, chosen, onchange) {
  const name = uniqueId(), radios = Object.keys(options).map((value) => h("input", { type: "radio", name, value, checked: value === chosen, onchange }));
  return {
    element: h("div", { class: "segments", role: "radiogroup", "aria-label": label }, radios.map((radio) => choice(options[radio.value], radio))),
    value: () => radios.find((radio) => radio.checked)?.value ?? chosen,
    choose: (/** @type {string} */ value) => radios.forEach((radio) => (radio.checked = radio.value === value)),
  };
}

/** An error that a form shows beside a control. */
export class FieldError extends Error {
  /** @param {HTMLElement} control @param {string} message */
  constructor(control, message) {
    super(message);
    this.control = control;
  }
}

/** The name of a table, an index or a backup. @param {HTMLInputElement} control */
export function nameIn(control) {
  if (!/^[\w.-]{3,255}$/.test(control.value.trim())) throw new FieldError(control, "Enter a name of 3 to 255 letters, digits, dots, hyphens or underscores.");
  return control.value.trim();
}

/**
 * For `catch`: throws the error again, at the first control whose pattern its message matches.
 * @param {[RegExp, HTMLElement | undefined][]} suspects
 * @returns {(error: Error) => never}
 */
export const blame = (suspects) => (error) => {
  const control = suspects.find(([pattern, suspect]) => suspect && pattern.test(error.message))?.[1];
  throw control ? new FieldError(control, error.message) : error;
};

/** @param {HTMLFormElement} within */
function clearErrors(within) {
  for (const message of within.querySelectorAll(".field-error")) message.remove();
  for (const control of within.querySelectorAll("[aria-invalid]")) {
    control.removeAttribute("aria-invalid");
    control.removeAttribute("aria-errormessage");
  }
}

/** @param {FieldError} error */
function showFieldError({ control, message }) {
  const id = uniqueId();
  (control.closest(".fields") ?? control.closest(".field, .actions"))?.append(h("p", { id, class: "field-error", role: "alert" }, message));
  control.setAttribute("aria-invalid", "true");
  control.setAttribute("aria-errormessage", id);
  control.focus();
}

/**
 * A form that keeps its input when `submit` fails. It shows a FieldError beside its control, and any other error above the buttons.
 * Its method `attempt` runs another action in the same way, and `idle` resolves when no action is at work.
 * @param {Child} content
 * @param {Child} buttons
 * @param {() => unknown} submit
 */
export function form(content, buttons, submit) {
  const errors = h("div", { class: "errors" });
  const element = h("form", { novalidate: true }, h("div", { class: "content" }, content), errors, buttons && h("div", { class: "actions" }, buttons));
  let running = Promise.resolve();
  /** @param {Error} error */
  function showError(error) {
    if (error.name === "AbortError") return;
    if (!element.isConnected) toast(error.message); // its dialog was closed meanwhile
    else if (error instanceof FieldError && element.contains(error.control)) showFieldError(error);
    else announce(errors, problem(error));
  }
  /** @param {() => unknown} action */
  async function run(action) {
    element.setAttribute("aria-busy", "true");
    clearErrors(element);
    fill(errors);
    try {
      await action();
    } catch (error) {
      showError(/** @type {Error} */ (error));
    } finally {
      element.removeAttribute("aria-busy");
    }
  }
  /** @param {() => unknown} action */
  function attempt(action) {
    if (!element.hasAttribute("aria-busy")) running = run(action);
  }
  element.addEventListener("submit", (event) => {
    event.preventDefault();
    attempt(submit);
  });
  return Object.assign(element, { attempt, idle: () => running });
}

/**
 * Opens a modal dialog. It is removed when it closes, and it closes when the view is left.
 * @param {Child} title
 * @param {...Child} children
 * @returns {HTMLDialogElement}
 */
export function dialog(title, ...children) {
  const id = uniqueId();
  const element = h("dialog", { "aria-labelledby": id }, h("h2", { id }, title), ...children);
  element.addEventListener("close", () => element.remove());
  document.body.append(element);
  element.showModal();
  return element;
}

/** @param {HTMLDialogElement} element @returns {Promise<unknown>} */
export const whenClosed = (element) => new Promise((resolve) => element.addEventListener("close", resolve));

/** Whether each guarded dialog has unsaved edits. @type {WeakMap<HTMLDialogElement, () => boolean>} */
const editChecks = new WeakMap();

/** The open dialog that has unsaved edits, if one has. main.js asks before it leaves the view. */
export const editedDialog = () => [...document.querySelectorAll("dialog")].find((element) => element.open && editChecks.get(element)?.());

/**
 * While a dialog has unsaved edits, Escape does not close it.
 * @param {HTMLDialogElement} element with a form
 * @param {() => boolean} isEdited
 */
export function guardEdits(element, isEdited) {
  editChecks.set(element, isEdited);
  /** @param {Event} event */
  function stay(event) {
    if (!isEdited()) return;
    event.preventDefault();
    fill(/** @type {Element} */ (element.querySelector("form > .errors")), problem("There are unsaved edits. Cancel discards them."));
  }
  element.addEventListener("cancel", stay);
  // A browser closes the dialog at the second `cancel` in a row, so the key must not cause one. The focus may be outside the dialog.
  const onKey = (/** @type {KeyboardEvent} */ event) => event.key === "Escape" && [...document.querySelectorAll("dialog[open]")].at(-1) === element && stay(event);
  addEventListener("keydown", onKey);
  element.addEventListener("close", () => removeEventListener("keydown", onKey));
}

/** @typedef {(closed: AbortSignal) => unknown} Submit the signal fires when the dialog closes, for work that Cancel should stop */

/**
 * A dialog with a form, which stays open until `submit` succeeds. Cancel cannot call back a request, so the result waits for its reply.
 * @param {{ title: string, content: Child, action: string, kind?: "primary" | "danger", submit: Submit }} options
 * @returns {Promise<boolean>} whether `submit` has succeeded, or may have despite an outage
 */
export async function formDialog({ title, content, action, kind = "primary", submit }) {
  const closing = new AbortController(), buttons = [button("Cancel", () => element.close()), button(action, "submit", { kind })];
  let hasActed = false;
  const body = form(content, buttons, async () => {
    try {
      await submit(closing.signal);
    } catch (error) {
      hasActed ||= isOutage(error);
      throw error;
    }
    hasActed = true;
    element.close();
  });
  const element = dialog(title, body);
  // The name that confirms a deletion is not worth keeping.
  if (kind !== "danger") guardEdits(element, () => [...element.querySelectorAll("input")].some(({ type, value, defaultValue }) => type === "text" && value !== defaultValue));
  await whenClosed(element);
  closing.abort();
  await body.idle();
  return hasActed;
}

/**
 * Asks for the name of what is about to be destroyed, and then runs `submit`.
 * @param {{ title: string, warning: Child, name: string, action: string, submit: Submit }} options
 */
export function confirmByName({ title, warning, name, action, submit }) {
  const typed = input();
  return formDialog({
    title, action, kind: "danger",
    content: [h("p", {}, warning), field(`Type ${name} to confirm`, typed)],
    submit(closed) {
      if (typed.value.trim() !== name) throw new FieldError(typed, `This is not ${name}.`);
      return submit(closed);
    },
  });
}
