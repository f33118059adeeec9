// How a check fails, and how it waits.
import { pause } from "../../bench/support/nodes.mjs";

/** The product has broken a promise. */
export class Finding extends Error {
  /** @param {string} check its name in README.md @param {string} message */
  constructor(check, message) {
    super(message);
    this.check = check;
  }
}

/** A request or command has failed in a way that a fault can explain. A write may have been applied. */
export class Failure extends Error {
  /** @param {string} code @param {string} message */
  constructor(code, message) {
    super(message);
    this.code = code;
  }
}

/** How long a wait lasts without progress. */
export const patience = { ms: 90000 };

/** @param {string} check @param {unknown} holds @param {string} message */
export function expect(check, holds, message) {
  if (!holds) throw new Finding(check, message);
}

/** @template T @param {Promise<T>} work @returns {Promise<T | Failure>} */
export const attempt = (work) => work.catch((error) => {
  if (error instanceof Failure) return error;
  throw error;
});

/**
 * Wait until nothing is wrong. A problem that was not seen before counts as progress, up to five times the patience.
 * @param {string} check
 * @param {() => Promise<string | false | undefined>} findProblem
 */
export async function eventually(check, findProblem) {
  const begunMs = performance.now(), seen = new Set();
  for (let progressMs = begunMs; ; await pause(150)) {
    const problem = await attempt(findProblem()), nowMs = performance.now();
    if (!problem) return;
    if (!(problem instanceof Failure) && seen.size < seen.add(problem).size) progressMs = nowMs;
    expect(check, nowMs - progressMs < patience.ms && nowMs - begunMs < 5 * patience.ms,
      `after ${Math.round((nowMs - begunMs) / 1000)} s: ${problem}`);
  }
}

/**
 * Repeat something until it does not fail.
 * @template T @param {() => Promise<T>} work @returns {Promise<T>}
 */
export async function insist(work, check = "progress") {
  let result;
  await eventually(check, async () => void (result = await work()));
  return result;
}

/** @param {object[]} found @param {object[]} expected @returns {string | undefined} an item that only one of them has */
export function difference(found, expected) {
  const texts = (items) => items.map((item) => JSON.stringify(item, Object.keys(item).sort()));
  const [has, wants] = [texts(found), texts(expected)];
  const lacking = wants.find((text) => !has.includes(text)), extra = has.find((text) => !wants.includes(text));
  if (lacking || extra || has.length !== wants.length)
    return `has ${has.length} of ${wants.length} items${lacking ? `, lacks ${lacking}` : ""}${extra ? `, has ${extra}` : ""}`;
}

/** @template T @param {T[]} list @param {() => number} random @returns {T} */
export const pick = (list, random = Math.random) => list[Math.floor(random() * list.length)];
