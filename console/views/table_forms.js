// SPDX-License-Identifier: MIT
// The dialogs that create, change and drop a table. Each resolves to whether it did.
import { denial, line, now } from "../lib/api.js";
import { describe } from "../lib/catalog.js";
import { h, toast } from "../lib/dom.js";
import { plural } from "../lib/format.js";
import { FieldError, blame, checkbox, choice, confirmByName, field, formDialog, input, nameIn, select } from "../lib/forms.js";
import { address, go } from "../lib/route.js";
import { TYPE_NAMES, toJson } from "../lib/values.js";

/** @typedef {import("../lib/catalog.js").Description} Description */

/** An item whose time is further in the past does not expire. */
const EXPIRY_SECONDS_MAX = 5 * 365 * 86_400;
const RECOVERY_DAYS_MAX = 35;

export const STREAMS = {
  "": "Off", new_and_old_images: "New and old items", new_image: "New items", old_image: "Old items", keys_only: "Keys only",
};

/** @param {string} label @param {string} [placeholder] */
function keyFields(label, placeholder) {
  const name = input("", { placeholder }), type = select({ S: "String", N: "Number", B: "Binary" }, "S", { "aria-label": `Type of the ${label.toLowerCase()}` });
  return { name, type, element: h("div", { class: "fields" }, field(label, name), type), written: () => name.value.trim() && `${name.value.trim()}:${type.value}` };
}

/** @param {ReturnType<typeof keyFields>} partition @param {ReturnType<typeof keyFields>} sort @param {boolean} needsPartition */
function checkKeys(partition, sort, needsPartition) {
  if (!partition.written() && needsPartition) throw new FieldError(partition.name, "Enter the name of the attribute that is the partition key.");
  if (partition.name.value.trim() === sort.name.value.trim()) throw new FieldError(sort.name, "The sort key must be another attribute than the partition key.");
}

/** Null for an empty field. @param {HTMLInputElement} control */
function daysIn(control) {
  const text = control.value.trim();
  if (text === "") return null;
  if (!/^\d+$/.test(text) || Number(text) < 1 || Number(text) > RECOVERY_DAYS_MAX)
    throw new FieldError(control, `Enter a whole number of days from 1 to ${RECOVERY_DAYS_MAX}, or nothing to switch recovery off.`);
  return Number(text);
}

/** The fields of a definition that can be changed later. @param {Description} table */
function settingFields(table) {
  const ttl = input(table.ttl, { placeholder: "none" }), stream = select(STREAMS, table.stream);
  const days = input(String(table.recovery_days ?? ""), { inputmode: "numeric", placeholder: "none" }), protection = checkbox(table.deletion_protection);
  return {
    element: [
      field("Expiry attribute", ttl, "An item is deleted once this attribute, in seconds since 1970, is in the past. " +
        "It never expires if the value is not a number, or is more than five years in the past. A time in milliseconds is in the far future."),
      field("Stream", stream),
      field("Days of recovery", days, `How far back the table can be restored, from 1 to ${RECOVERY_DAYS_MAX}. Lowering it discards the older history.`),
      choice("Protect the table from being dropped", protection),
    ],
    /** @type {[RegExp, HTMLElement][]} */
    suspects: [[/\bttl\b/, ttl], [/recovery_days/, days], [/stream/, stream]],
    /** Only what was changed, so that a save does not undo somebody else's change. Null removes a field. */
    changes() {
      const wanted = {
        ttl: (ttl.value === table.ttl ? ttl.value : ttl.value.trim()) || null,
        stream: stream.value || null, deletion_protection: protection.checked || null,
        recovery_days: daysIn(days),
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
      const table = nameIn(name);
      if (denial("admin", table)) throw new FieldError(name, denial("admin", table));
      checkKeys(partition, sort, true);
      const definition = { table, ...withoutEmpty({ partition_key: partition.written(), sort_key: sort.written() }), ...settings.changes() };
      await line(`CREATE ${toJson(definition)}`)
        .catch(blame([[/^table\b|exists|in use/i, name], [/sort_key/, sort.name], [/partition_key/, partition.name], ...settings.suspects, [/name/, name]]));
      toast(`Created ${table}`);
      go(address(["tables", table]));
    },
  });
}

/** @param {string} table @param {string} condition about `#a` @param {string} attribute @param {AbortSignal} signal @returns {Promise<number>} */
const countWhere = async (table, condition, attribute, signal) =>
  Number((await line(`COUNT ${table} FILTER ${condition} CONSISTENT NAMES ${toJson({ "#a": attribute })}`, { signal })).result.count);

/**
 * If there is a warning, throws unless the user confirms it with the table's name.
 * @param {string} table
 * @param {{ title: string, action: string, warning: string | false }} question
 * @param {AbortSignal} closed of the dialog that asks, which may have been cancelled during a long count
 */
async function confirmWarning(table, { title, action, warning }, closed) {
  closed.throwIfAborted();
  if (warning && !(await confirmByName({ title, warning, name: table, action, submit() {} }))) throw new Error("Nothing was changed.");
}

/** Asks first, unless it is certain that no item expires at once. @param {string} table @param {string} attribute @param {AbortSignal} closed */
async function confirmExpiry(table, attribute, closed) {
  const seconds = Math.ceil(now() / 1000);
  const warning = await countWhere(table, `#a BETWEEN ${seconds - EXPIRY_SECONDS_MAX} AND ${seconds}`, attribute, closed).then(
    (count) => count > 0 && `This deletes ${plural(count, "item")} at once, because the time in ${toJson(attribute)} is in the past.`,
    (error) => `This deletes all items whose time in ${toJson(attribute)} is in the past. They could not be counted: ${error.message}`);
  await confirmWarning(table, { title: "Let these items expire?", action: "Delete expired items", warning }, closed);
}

/**
 * An index leaves out the items whose key attribute has another type, and writes of those then fail. So a type that no item has is refused,
 * and one that only some have needs a confirmation.
 * @param {string} table
 * @param {ReturnType<typeof keyFields>} key
 * @param {AbortSignal} closed
 */
async function checkKeyType(table, { name, type }, closed) {
  const attribute = name.value.trim(), fits = `attribute_type(#a, "${type.value}")`, typeName = TYPE_NAMES[/** @type {"S" | "N" | "B"} */ (type.value)];
  async function findMisfits() {
    const misfits = await countWhere(table, `attribute_exists(#a) AND NOT ${fits}`, attribute, closed);
    if (misfits === 0) return false;
    const fact = `In ${plural(misfits, "item")}, ${attribute} has another type than ${typeName}.`;
    if (await countWhere(table, fits, attribute, closed) === 0) throw new FieldError(type, `${fact} The index would be empty. Choose the type that the items have.`);
    return `${fact} The index leaves such items out, and writes that keep the other type will fail.`;
  }
  const warning = await findMisfits().catch((error) => {
    if (error instanceof FieldError) throw error;
    return `If ${attribute} has another type than ${typeName} in an item, writes of that item will fail. The items could not be checked: ${error.message}`;
  });
  await confirmWarning(table, { title: "Add the index anyway?", action: "Add anyway", warning }, closed);
}

/** @param {Description} table */
export function changeSettings(table) {
  const settings = settingFields(table);
  return formDialog({
    title: `Settings of ${table.table}`, action: "Save", content: settings.element,
    async submit(closed) {
      const changes = settings.changes();
      if (changes.ttl) await confirmExpiry(table.table, String(changes.ttl), closed);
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
  const unique = checkbox();
  namesField.hidden = true;
  return formDialog({
    title: `Add an index to ${table.table}`, action: "Add",
    content: [field("Name", name), partition.element, sort.element, field("The index stores", project), namesField,
      choice("Unique: refuse a second item with the same key", unique)],
    async submit(closed) {
      const index = nameIn(name), listed = names.value.split(",").map((part) => part.trim()).filter(Boolean);
      checkKeys(partition, sort, !table.sort_key || !sort.written());
      if (project.value === "list" && listed.length === 0) throw new FieldError(names, "Name at least one attribute, or choose Keys only.");
      for (const key of [partition, sort]) if (key.written()) await checkKeyType(table.table, key, closed);
      // ALTER would merge the two definitions, and somebody may have added an index since this dialog opened.
      if (Object.hasOwn((await describe(table.table, closed)).indexes ?? {}, index)) throw new FieldError(name, `The table already has an index ${index}.`);
      const definition = withoutEmpty({
        partition_key: partition.written(), sort_key: sort.written(), throughput: partition.written() && table.throughput,
        ...unique.checked && { unique: true },
        project: project.value === "list" ? listed : project.value,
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
