// SPDX-License-Identifier: MIT
// Lets a write be repeated safely when its outcome is unknown. What its repeat must know outlasts the view, and a reload of the tab.
import { isOutage, now, session } from "./api.js";
import { h, storage } from "./dom.js";
import { time } from "./format.js";
import { formDialog } from "./forms.js";

/** The server remembers a token for ten minutes. */
const SAFE_MS = 9 * 60_000;
const DOUBTS_MAX = 50;

/** @typedef {{ request: string, note: any, sinceMs: number }} Doubt a request that was sent, and may have had its effect */

/** By the name in the storage, which a browser may block. @type {Map<string, Doubt[]>} */
const known = new Map();

/** Signing out removes these with the other drafts. */
const storageName = () => `draft.doubts.${session.signer?.id}.${session.signer?.region}`;

/** The oldest first. @returns {Doubt[]} */
export const doubts = () => known.get(storageName()) ?? JSON.parse(storage.ofTab.get(storageName()) ?? "[]");

/** @param {string} request @param {Doubt} [doubt] without one, the request is forgotten */
function record(request, doubt) {
  const all = doubts().filter((other) => other.request !== request).concat(doubt ?? []).slice(-DOUBTS_MAX);
  known.set(storageName(), all);
  storage.ofTab.set(storageName(), JSON.stringify(all));
}

/** @param {Doubt} doubt */
async function confirmLateRepeat({ sinceMs }) {
  const content = h("p", {}, `The attempt of ${time(sinceMs)} may have had its effect. It is too old to find out, so a repeat could have that effect again.`);
  if (!(await formDialog({ title: "Repeat this request?", action: "Repeat", kind: "danger", content, submit() {} }))) throw new Error("This request was not sent.");
}

/**
 * Runs `send` with a note from `prepare`. From an unknown outcome until a success, each repeat of the request gets that same note.
 * @template Note, Result
 * @param {string} request
 * @param {() => Note | Promise<Note>} prepare the note must be JSON
 * @param {(note: Note, isRepeat: boolean) => Promise<Result>} send
 */
export async function actOnce(request, prepare, send) {
  let earlier = doubts().find((doubt) => doubt.request === request);
  if (earlier && now() - earlier.sinceMs > SAFE_MS) {
    await confirmLateRepeat(earlier);
    earlier = undefined;
  }
  const doubt = earlier ?? { request, note: await prepare(), sinceMs: now() };
  record(request, doubt);
  try {
    const result = await send(doubt.note, Boolean(earlier));
    record(request);
    return result;
  } catch (error) {
    // A refusal says nothing about an earlier attempt, which may still be on its way.
    if (!earlier && !isOutage(error) && /** @type {Error} */ (error).name !== "AbortError") record(request);
    throw error;
  }
}
