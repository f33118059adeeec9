// SPDX-License-Identifier: MIT
// The dead letters of a trigger, at `#/live/TABLE/TRIGGER`.
import { denial, line } from "../lib/api.js";
import { checkedName } from "../lib/catalog.js";
import { announce, card, h, heading } from "../lib/dom.js";
import { plural, time } from "../lib/format.js";
import { button, confirmByName, formDialog } from "../lib/forms.js";
import { showRecord } from "../lib/record.js";
import { address } from "../lib/route.js";
import { empty, load, problem } from "../lib/states.js";
import { toJson } from "../lib/values.js";

const PAGE_LETTERS = 25;

/** @param {string} table @param {string} trigger @param {import("../lib/route.js").View} view */
export function showDeadLetters(table, trigger, { query, signal }) {
  const request = `DEADLETTERS ${table}/${checkedName(trigger)}`, after = query.get("after"), denied = denial("admin", table);
  const page = h("div", { class: "stack" }), outcome = h("div", { class: "errors", role: "status" });
  const refresh = () => load(page, signal, readPage, { keep: true });
  let isReplaying = false;

  /** @param {string} tone @param {...import("../lib/dom.js").Child} parts */
  const report = (tone, ...parts) => announce(outcome, h("div", { class: `notice ${tone}` }, parts.filter(Boolean).map((part) => h("p", {}, part))));

  /** @param {string} id or ALL @param {number} overtaken */
  async function force(id, overtaken) {
    const content = h("p", {}, `This replays ${plural(overtaken, "overtaken dead letter")}, which can put old data over newer data. `,
      "Do this only if the order does not matter, as for a total.");
    if (await formDialog({ title: "Replay out of order?", action: "Replay", kind: "danger", content, submit() {} })) await replay(id, " FORCE");
  }

  /** @param {string} id or ALL */
  async function replay(id, option = "") {
    if (isReplaying) return;
    isReplaying = true;
    report("", "Replaying…");
    try {
      const { replayed, failed, error, skipped = 0, overtaken = 0 } = (await line(`${request} REPLAY ${id}${option}`)).result;
      report(failed + skipped + overtaken > 0 ? "warn" : "good",
        `${plural(replayed, "dead letter")} replayed${failed > 0 ? `, and ${failed} failed again` : ""}.`, error,
        skipped > 0 && `Skipped ${plural(skipped, "partly applied dead letter")}, because a replay would repeat additions. Replay or purge each by itself.`,
        overtaken > 0 && `Kept ${plural(overtaken, "overtaken dead letter")}, because the trigger has handled a later record of the same item.`,
        overtaken > 0 && button("Replay out of order…", () => force(id, overtaken)));
    } catch (error) {
      announce(outcome, problem(error));
    }
    isReplaying = false;
    await refresh();
  }

  /** Where the number is known, it is part of the words. */
  const allLetters = () => line(`STATS ${table}`, { signal })
    .then(({ result }) => `${result.counts_incomplete ? "at least " : ""}${plural(result.triggers[trigger].dead_letters, "dead letter")}`)
    .catch(() => "these dead letters");

  /** @param {string} id or ALL */
  async function purge(id) {
    const hasPurged = await confirmByName({
      title: id === "ALL" ? "Purge all dead letters" : `Purge the dead letter ${id}`,
      warning: `This deletes ${id === "ALL" ? await allLetters() : "a dead letter"}, which the trigger will then never handle. It cannot be undone.`,
      name: trigger, action: "Purge",
      submit: async () => report("good", `${plural((await line(`${request} PURGE ${id}`)).result.purged, "dead letter")} purged.`),
    });
    if (hasPurged) refresh();
  }

  /** @param {any} letter */
  const showLetter = (letter) => showRecord(letter,
    h("p", { class: "failure" }, letter.error),
    h("div", { class: "actions" },
      h("span", { class: "hint" }, `${letter.id}: ${plural(letter.attempts, "attempt")}, the last at ${time(letter.failed_at * 1000)}`),
      h("span", { class: "push" }),
      button("Replay", () => replay(letter.id), { denied, name: `Replay ${letter.id}` }),
      button("Purge", () => purge(letter.id), { kind: "danger", denied, name: `Purge ${letter.id}` })));

  async function readPage() {
    const { rows, result } = await line(`${request} LIMIT ${PAGE_LETTERS}${after ? ` AFTER ${toJson({ id: after })}` : ""}`, { signal });
    const link = (/** @type {string} */ text, /** @type {string | undefined} */ id) => h("a", { href: address(["live", table, trigger], { after: id }) }, text);
    return [
      rows.length > 0 ? h("ol", { class: "records", "aria-label": "Dead letters" }, rows.map(showLetter))
        : empty(after ? "There are no more dead letters" : "There are no dead letters", h("p", {}, "A record becomes one when the trigger no longer retries it.")),
      (after || result.next) && h("div", { class: "actions" }, after && link("First page", undefined), result.next && link("Next page", result.next.id)),
    ];
  }

  refresh();
  const actions = [button("Refresh", refresh), button("Replay all", () => replay("ALL"), { denied }), button("Purge all", () => purge("ALL"), { kind: "danger", denied })];
  return [heading([h("a", { href: address(["live", table]) }, table), ` / ${trigger}`]), card("Dead letters", actions, outcome, page)];
}
