// SPDX-License-Identifier: MIT
// Backups inside the database, and restores to a time: of all tables at `#/recovery`, and of one at `#/recovery/TABLE`.
import { denial, line, may, now, session } from "../lib/api.js";
import { checkedName, describe, listTables } from "../lib/catalog.js";
import { badge, card, dataTable, h, heading, toast } from "../lib/dom.js";
import { actOnce } from "../lib/doubts.js";
import { count, exactTime, plural, time } from "../lib/format.js";
import { FieldError, blame, button, checkbox, choice, confirmByName, field, formDialog, input, nameIn, select } from "../lib/forms.js";
import { refreshing } from "../lib/refreshing.js";
import { address, go } from "../lib/route.js";
import { empty, load } from "../lib/states.js";

/** @typedef {import("../lib/catalog.js").Description} Description */
/** @typedef {{ id: number, name: string, table: string, type: string, state: string, created_ms: number, expires_ms?: number, earliest_ms?: number }} Backup */

const POLL_MS = 2000;
const DAY_MS = 86_400_000;
/** Each table takes a request, so only so many are asked about at once. */
const TABLES_MAX = 50;
const ACTIONS = { title: h("span", { class: "unseen" }, "Actions"), number: true };

/** A restore needs `admin` on the new table, whose name is not known yet. @param {string} table */
const restoreDenial = (table) => denial("read", table) || (session.permissions?.admin.length ? "" : denial("admin"));

/** The server names times in UTC. @param {string} message */
const inLocalTime = (message) => message.replace(/\d{4}-\d\d-\d\dT[\d:.]+Z/g, (utc) => exactTime(Date.parse(utc)));

/**
 * @param {string} table
 * @param {{ backup?: Backup, window?: { earliest_ms: number, latest_ms: number } }} source with a window, a time can be chosen
 */
function restore(table, { backup, window }) {
  const name = input(`${table}-restored`), latest = checkbox(), inUtc = h("span");
  const at = input(exactTime(window?.latest_ms ?? 0).replace(" ", "T"), { type: "datetime-local", step: "0.001" }), chosenMs = () => new Date(at.value).getTime();
  // When summer time ends, a local time occurs twice.
  const showUtc = () => (inUtc.textContent = Number.isNaN(chosenMs()) ? "" : `This is ${new Date(chosenMs()).toISOString()}. `);
  at.addEventListener("input", showUtc);
  latest.addEventListener("change", () => (at.readOnly = latest.checked));
  showUtc();
  return formDialog({
    title: backup ? `Restore ${backup.name}` : `Restore ${table} to a time`, action: "Restore",
    content: [
      window && [
        field("Time, in your time zone", at, [inUtc, `The earliest is ${exactTime(window.earliest_ms)}.`]),
        choice("The latest state instead", latest),
      ],
      field("Name of the new table", name, "It gets the keys, indexes and items, but no stream, expiry or Lua functions."),
    ],
    async submit() {
      const hasTime = window && !latest.checked, target = nameIn(name);
      if (hasTime && Number.isNaN(chosenMs())) throw new FieldError(at, "Give a date and a time.");
      await line(`RECOVERY RESTORE ${table} AS ${target}${backup ? ` BACKUP ${backup.id}` : ""}${hasTime ? ` AT ${chosenMs()}` : ""}`).catch((error) => {
        if (error.code === "InvalidRestoreTimeException") throw new FieldError(at, inLocalTime(error.message));
        const control = { TableAlreadyExistsException: name, ResourceInUseException: name }[String(error.code)];
        return blame([[/./, control], [/\bname|permission/i, name]])(error);
      });
      go(address(["tables", target]));
    },
  });
}

/** A backup takes no token. So a repeat looks for a backup of that name which was not there before. @param {string} table @param {string} name */
function backUpOnce(table, name) {
  const request = `RECOVERY BACKUP ${table} ${name}`;
  async function namesakes() {
    if (session.server.clustered) await line("SYNC");
    return (await listBackups(`RECOVERY LIST ${table}`)).filter((backup) => backup.name === name).map(({ id }) => id);
  }
  return actOnce(request, namesakes, async (older, isRepeat) => {
    if (!isRepeat || (await namesakes()).every((id) => older.includes(id))) await line(request);
  });
}

/** @param {string[]} tables */
function makeBackup(tables) {
  const table = select(tables), name = input(time(now()).replace(" ", "_").replaceAll(":", "."));
  return formDialog({
    title: "Make a backup", action: "Make the backup",
    content: [field("Table", table), field("Name of the backup", name, "It is a full copy inside the database, and stays until you delete it.")],
    async submit() {
      await backUpOnce(table.value, nameIn(name));
      toast(`The backup of ${table.value} has begun.`);
    },
  });
}

/** @param {Backup} backup */
const deleteBackup = ({ table, id, name }) => confirmByName({
  title: "Delete a backup", warning: `This backup of ${table} can then no longer be restored.`, name, action: "Delete",
  submit: () => line(`RECOVERY DELETE ${table} ${id}`),
});

/** @param {Backup} backup @param {(changed: Promise<boolean>) => unknown} after */
function backupRow(backup, after) {
  const { name, table, state, created_ms, expires_ms, earliest_ms } = backup;
  const window = earliest_ms === undefined ? undefined : { earliest_ms, latest_ms: created_ms };
  return [
    name, h("a", { href: address(["recovery", table]) }, table), time(created_ms),
    h("span", { class: "badges" }, badge(state, state === "available" ? "good" : "warn"), expires_ms && badge(`dropped table, kept until ${time(expires_ms)}`)),
    [
      button("Restore", () => restore(table, { backup, window }),
        { kind: "quiet", name: `Restore ${name}`, denied: restoreDenial(table) || (state === "available" ? "" : "The backup is not complete yet.") }),
      button("Delete", () => after(deleteBackup(backup)), { kind: "quiet", name: `Delete ${name}`, denied: denial("admin", table) }),
    ],
  ];
}

/** The server does not know a dropped table once its last backup is gone. @param {string} request @param {AbortSignal} [signal] @returns {Promise<Backup[]>} */
const listBackups = (request, signal) => line(request, { signal }).then(({ result }) => result.backups, (error) => {
  if (error.code === "ResourceNotFoundException") return [];
  throw error;
});

/** @param {string[]} tables @param {string | undefined} only @param {AbortSignal} signal */
function backupCard(tables, only, signal) {
  const seesAll = /** @type {const} */ (["read", "write", "replicate"]).some((permission) => may(permission));
  const requests = only || !seesAll ? (only ? [only] : tables.slice(0, TABLES_MAX)).map((table) => `RECOVERY LIST ${table}`) : ["RECOVERY LIST"];
  const read = async (/** @type {AbortSignal} */ inTime) => (await Promise.all(requests.map((request) => listBackups(request, inTime)))).flat();
  /** @type {(changed: Promise<boolean>) => Promise<unknown>} */
  const after = async (changed) => (await changed) && backups.refresh();
  const backups = refreshing(signal, POLL_MS * Math.ceil(Math.max(requests.length, 1) / 5), read, (all) => all.length === 0 ? empty("There are no backups")
    : dataTable("Backups", ["Name", "Table", "Made", "State", ACTIONS], all.sort((a, b) => b.created_ms - a.created_ms).map((backup) => backupRow(backup, after))));
  const own = tables.filter((table) => may("admin", table)), denied = own.length > 0 ? "" : denial("admin", tables[0]) || "There is no table.";
  return card("Backups", button("Make a backup", () => after(makeBackup(own)), { kind: "primary", denied }), backups.element);
}

/** @param {Description} table */
function windowRow({ table, recovery, recovery_days, state }) {
  const settings = h("a", { href: address(["tables", table]) }, table);
  if (!recovery) return [settings, badge(state === "active" ? "off" : state), null, null];
  // The window has moved on since the table was described.
  const open = () => restore(table, { window: { earliest_ms: Math.max(recovery.earliest_ms, now() - recovery_days * DAY_MS), latest_ms: now() } });
  return [settings, badge(plural(recovery_days, "day"), "good"), exactTime(recovery.earliest_ms),
    button("Restore", open, { kind: "quiet", name: `Restore ${table} to a time`, denied: restoreDenial(table) })];
}

/** @param {string[]} tables @param {AbortSignal} signal */
function windowCard(tables, signal) {
  const content = h("div", { class: "stack" });
  load(content, signal, async () => {
    const all = await Promise.all(tables.slice(0, TABLES_MAX).map((table) => describe(table, signal)));
    return [
      dataTable("Point-in-time recovery", ["Table", "Recovery", "Earliest time", ACTIONS], all.sort((a, b) => Number(!a.recovery) - Number(!b.recovery)).map(windowRow)),
      all.some((table) => !table.recovery) && h("p", { class: "hint" }, "Switch recovery on in a table's settings, or with recovery_days in its module."),
      tables.length > all.length && h("p", { class: "hint" }, `These are the first ${all.length} of ${count(tables.length)} tables. Choose another one above.`),
    ];
  });
  return card("Point-in-time recovery", null, content);
}

/** @param {import("../lib/route.js").View} view */
export async function show({ path, signal }) {
  const only = path[0] && checkedName(path[0]), all = (await listTables(signal)).map((row) => row.table);
  const tables = all.filter((table) => !only || table === only);
  const chosen = select([...new Set([...all, ...path.slice(0, 1)])], only, { "aria-label": "Table", onchange: () => go(address(["recovery", chosen.value].filter(Boolean))) });
  chosen.prepend(h("option", { value: "", selected: !only }, "All tables"));
  return [
    heading("Recovery", chosen),
    backupCard(tables, only, signal),
    tables.length > 0 && windowCard(tables, signal),
    h("p", { class: "hint" }, "Backups and histories are inside the database, so they do not protect against lost disks. Use ", h("code", {}, "perilune backup"), " for that."),
  ];
}
