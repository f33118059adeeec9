// SPDX-License-Identifier: MIT
// Builds elements, and wraps the browser's services. A string always becomes a text node: no file of the console parses HTML.

/** @typedef {Node | string | number | false | null | undefined} Leaf */
/** @typedef {Leaf | (Leaf | (Leaf | Leaf[])[])[]} Child */
/** @typedef {Record<string, string | number | boolean | null | undefined | ((event: any) => unknown)>} Attributes */

/** @param {Child[]} children */
const nodesOf = (children) =>
  /** @type {Leaf[]} */ (children.flat(4))
    .filter((child) => child !== false && child !== null && child !== undefined)
    .map((child) => (child instanceof Node ? child : String(child)));

/**
 * @template {Element} E
 * @param {E} element
 * @param {Attributes} attributes
 * @param {Child[]} children
 */
function build(element, attributes, children) {
  for (const [name, value] of Object.entries(attributes)) {
    if (typeof value === "function") element.addEventListener(name.slice(2), value);
    else if (value !== false && value !== null && value !== undefined) element.setAttribute(name, value === true ? "" : String(value));
  }
  element.append(...nodesOf(children));
  return element;
}

/**
 * An HTML element, as in `h("a", { href, onclick }, "text")`. Attributes and children that are false or missing are left out.
 * @template {keyof HTMLElementTagNameMap} Tag
 * @param {Tag} tag
 * @param {Attributes} [attributes]
 * @param {...Child} children
 */
export const h = (tag, attributes = {}, ...children) => build(document.createElement(tag), attributes, children);

/** @param {string} tag @param {Attributes} [attributes] @param {...Child} children */
export const svg = (tag, attributes = {}, ...children) =>
  build(document.createElementNS("http://www.w3.org/2000/svg", tag), attributes, children);

/** @param {Element} element */
const nameOf = (element) => element.getAttribute("aria-label") ?? element.textContent;

/**
 * Replaces the children. If one of them had the focus, its successor of the same name gets it, so a refresh does not disturb the keyboard.
 * @param {Element} target
 * @param {...Child} children
 */
export function fill(target, ...children) {
  const focused = document.activeElement !== target && target.contains(document.activeElement) ? document.activeElement : null;
  target.replaceChildren(...nodesOf(children));
  if (!focused) return;
  const successor = [...target.querySelectorAll(focused.localName)].find((other) => nameOf(other) === nameOf(focused));
  if (successor instanceof HTMLElement) successor.focus({ preventScroll: true });
}

/** Scrolls the outcome of an action into sight, if it is not. @param {Element} element */
export const reveal = (element) => element.scrollIntoView({ block: "nearest" });

/** Like `fill`, for the outcome of an action, which may be far from its button. @param {Element} target @param {...Child} children */
export function announce(target, ...children) {
  fill(target, ...children);
  reveal(target);
}

/** Resolves when the browser has drawn what the page has now. A hidden tab draws nothing, so it waits until it is shown. */
export const afterPaint = () => new Promise((resolve) => requestAnimationFrame(() => setTimeout(resolve)));

let lastId = 0;
export const uniqueId = () => `id${++lastId}`;

/** @param {string} text @param {"" | "good" | "warn" | "bad" | "accent"} [tone] */
export const badge = (text, tone = "") => h("span", { class: `badge ${tone}` }, text);

/** @param {Child} title @param {...Child} actions */
export const heading = (title, ...actions) => h("div", { class: "heading" }, h("h1", {}, title), h("div", { class: "actions" }, ...actions));

/** @param {string} title @param {Child} actions @param {...Child} children */
export const card = (title, actions, ...children) =>
  h("section", { class: "card" }, h("div", { class: "heading" }, h("h2", {}, title), h("div", { class: "actions" }, actions)), ...children);

/** @param {([string, Child] | false | undefined)[]} pairs names with their values */
export const facts = (pairs) =>
  h("dl", { class: "facts" }, pairs.map((pair) => pair && h("div", {}, h("dt", {}, pair[0]), h("dd", {}, pair[1]))));

/**
 * A table that scrolls sideways where it does not fit.
 * @param {string} label its name for screen readers
 * @param {(string | { title: Child, number?: boolean })[]} columns
 * @param {Child[][]} rows
 */
export function dataTable(label, columns, rows) {
  const heads = columns.map((column) => (typeof column === "string" ? { title: column, number: false } : column));
  const classOf = (/** @type {number} */ i) => heads[i].number && "number";
  return h("div", { class: "scroller", tabindex: 0, role: "group", "aria-label": label },
    h("table", { "aria-label": label },
      h("thead", {}, h("tr", {}, heads.map(({ title }, i) => h("th", { scope: "col", class: classOf(i) }, title)))),
      h("tbody", {}, rows.map((cells) => h("tr", {}, cells.map((cell, i) => h("td", { class: classOf(i) }, cell)))))));
}

/** For a few seconds, reports a success, or an error that has no other place. @param {string} text */
export function toast(text) {
  const element = h("p", {}, text);
  document.getElementById("toasts")?.replaceChildren(element);
  setTimeout(() => element.remove(), 4000);
}

/** A browser throws if its storage is blocked or full. The console then works without it. @param {"localStorage" | "sessionStorage"} kind */
function guarded(kind) {
  /** @template T @param {(area: Storage) => T} use */
  function attempt(use) {
    try {
      return use(window[kind]);
    } catch {
      return null;
    }
  }
  return {
    get: (/** @type {string} */ name) => attempt((area) => area.getItem(`perilune.${name}`)),
    set: (/** @type {string} */ name, /** @type {string} */ text) => attempt((area) => area.setItem(`perilune.${name}`, text)),
    removeAll: (/** @type {string} */ prefix) =>
      attempt((area) => Object.keys(area).filter((name) => name.startsWith(`perilune.${prefix}`)).forEach((name) => area.removeItem(name))),
  };
}

export const storage = { lasting: guarded("localStorage"), ofTab: guarded("sessionStorage") };
