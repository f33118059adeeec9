// SPDX-License-Identifier: MIT
// The dialogs that create, change and drop a table. Each resolves to whether it did.
import { denial, line, now } from "../lib/api.js";
import { h, toast } from "../lib/dom.js";
import { plural } from "../lib/format.js";
import { FieldError, blame, checkbox, choice, confirmByName, field, formDialog, input, select } from "../lib/forms.js";
import { address, go } from "../lib/route.js";
import { numberOf, toJson } from "../lib/values.js";

/** @typedef {import("../lib/catalog.js").Description} Description */

/** An item whose time is further in the past does not expire. */
const EXPIRY_SECONDS_MAX = 5 * 365 * 86_400;

export const STREAMS = {
  "": "Off", new_and_old_images: "New and old items", new_image: "New items", old_image: "Old items", keys_only: "Keys only",
};

/** @param {string} label @param {string} [placeholder] */
function keyFields(label, placeholder) {
  const name = input("", { placeholder }), type = select({ S: "String", N: "Number", B: "Binary" }, "S", { "aria-label": `Type of the ${label.toLowerCase()}` });
  return { name, element: h("div", { class: "fields" }, field(label, name), type), written: () => name.value.trim() && `${name.value.trim()}:${type.value}` };
}

/** The fields of a definition that can be changed later. @param {Description} table */
function settingFields(table) {
  const ttl = input(table.ttl, { placeholder: "none" }), stream = select(STREAMS, table.stream);
  const days = input(String(table.recovery_days ?? ""), { inputmode: "numeric", placeholder: "none" }), protection = checkbox(table.deletion_protection);
  return {
    element: [
      field("Expiry attribute", ttl, "An item is deleted once this attribute, in seconds since 1970, is in the past."),
      field("Stream", stream),
      field("Days of recovery", days, "How far back the table can be restored, from 1 to 35. Lowering it discards the older history."),
      choice("Protect the table from being dropped", protection),
    ],
    /** @type {[RegExp, HTMLElement][]} */
    suspects: [[/\bttl\b/, ttl], [/recovery_days|number/, days], [/stream/, stream]],
    /** Only what was changed, so that a save does not undo somebody else's change. Null removes a field. */
    changes() {
      const wanted = {
        ttl: (ttl.value === table.ttl ? ttl.value : ttl.value.trim()) || null,
        stream: stream.value || null, deletion_protection: protection.checked || null,
        recovery_days: days.value.trim() ? numberOf(days.value.trim()) : null,
      };
      return Object.fromEntries(Object.entries(wanted).filter(([name, value]) => value !== (table[name] ?? null)));
    },
  };
}

/** @param {Record<string, unknown>} object */
const withoutEmpty = (object) => Object.fromEntries(Object.entries(object).filter(([, value]) => value));

export function createTable() {
  const name = input(), partition = keyFields("Partition key"), sort = keyFields("Sort key", "optional"), settings = settingFields({});
  return formDialog({
    title: "Create a table", action: "Create",
    content: [field("Name", name), partition.element, sort.element, settings.element],
    async submit() {
      const table = name.value.trim();
      if (denial("admin", table)) throw new FieldError(name, denial("admin", table));
      const definition = { table, ...withoutEmpty({ partition_key: partition.written(), sort_key: sort.written() }), ...settings.changes() };
      await line(`CREATE ${toJson(definition)}`)
        .catch(blame([[/^table\b|exists|in use/i, name], [/sort_key/, sort.name], [/partition_key/, partition.name], ...settings.suspects, [/name/, name]]));
      toast(`Created ${table}`);
      go(address(["tables", table]));
    },
  });
}

/** Asks for the table's name, unless it is certain that no item expires at once. @param {string} table @param {string} attribute */
async function confirmExpiry(table, attribute) {
  const seconds = Math.ceil(now() / 1000);
  const warning = await line(`COUNT ${table} FILTER #time BETWEEN ${seconds - EXPIRY_SECONDS_MAX} AND ${seconds} CONSISTENT NAMES ${toJson({ "#time": attribute })}`).then(
    ({ result }) => result.count > 0 && `This deletes ${plural(result.count, "item")} at once, because the time in ${toJson(attribute)} is in the past.`,
    (error) => `This deletes all items whose time in ${toJson(attribute)} is in the past. They could not be counted: ${error.message}`);
  return !warning || confirmByName({ title: "Let these items expire?", warning, name: table, action: "Delete expired items", submit() {} });
}

/** @param {Description} table */
export function changeSettings(table) {
  const settings = settingFields(table);
  return formDialog({
    title: `Settings of ${table.table}`, action: "Save", content: settings.element,
    async submit() {
      const changes = settings.changes();
      // The dialog may also have been closed during a long count.
      if (changes.ttl && !((await confirmExpiry(table.table, changes.ttl)) && settings.element[0].isConnected)) throw new Error("Nothing was changed.");
      if (Object.keys(changes).length > 0) await line(`ALTER ${table.table} ${toJson(changes)}`).catch(blame(settings.suspects));
    },
  });
}

/** @param {Description} table */
export function addIndex(table) {
  const name = input(), sort = keyFields("Sort key", "optional");
  const partition = keyFields("Partition key", table.sort_key && "none for a local index");
  const names = input(), namesField = field("Attributes", names, "Separate them with commas.");
  const project = select({ all: "All attributes", keys_only: "Keys only", list: "Some attributes" }, "all", {
    onchange: () => (namesField.hidden = project.value !== "list"),
  });
  namesField.hidden = true;
  return formDialog({
    title: `Add an index to ${table.table}`, action: "Add",
    content: [field("Name", name), partition.element, sort.element, field("The index stores", project), namesField],
    async submit() {
      const index = name.value.trim();
      // ALTER would merge the two definitions.
      if (Object.hasOwn(table.indexes ?? {}, index)) throw new FieldError(name, `The table already has an index ${index}.`);
      const definition = withoutEmpty({
        partition_key: partition.written(), sort_key: sort.written(), throughput: partition.written() && table.throughput,
        project: project.value === "list" ? names.value.split(",").map((part) => part.trim()).filter(Boolean) : project.value,
      });
      await line(`ALTER ${table.table} ${toJson({ indexes: { [index]: definition } })}`)
        .catch(blame([[/\.sort_key/, sort.name], [/partition_key/, partition.name], [/sort_key/, sort.name], [/\.project/, names], [/name/, name]]));
    },
  });
}

/** @param {Description} table @param {string} index */
export const removeIndex = (table, index) => confirmByName({
  title: `Remove the index ${index}`, name: index, action: "Remove",
  warning: "Queries of this index will fail. The table's items stay.",
  submit: () => line(`ALTER ${table.table} ${toJson({ indexes: { [index]: null } })}`),
});

/** @param {Description} table */
export const dropTable = (table) => confirmByName({
  title: `Drop ${table.table}`, name: table.table, action: "Drop",
  warning: `This deletes the table and its ${plural(table.items, "item")}. ` +
    (table.recovery_days ? `It can be restored for ${plural(table.recovery_days, "day")}.` : "It cannot be undone."),
  async submit() {
    await line(`DROP ${table.table}`);
    toast(`Dropped ${table.table}`);
    go(address(["tables"]));
  },
});
