// SPDX-License-Identifier: MIT
// The JSON Schema of a procedure's arguments or result, as a value to start from and as a table of rules.

/** @typedef {Record<string, any>} Schema */

/** @param {Schema} schema @returns {string} */
const typeOf = (schema) => [schema.type ?? "any"].flat()[0];

/** @param {Schema} schema @returns {[string, Schema][]} */
const fieldsOf = (schema) => Object.entries(schema.properties ?? {});

/**
 * A value with the required fields, and one element in each list of maps, which shows their shape.
 * @param {Schema} schema
 * @param {boolean} [isSet] a set cannot be empty
 * @returns {unknown}
 */
export function blankOf(schema, isSet = false) {
  if (schema.enum) return schema.enum[0];
  switch (typeOf(schema)) {
    case "object": return Object.fromEntries(fieldsOf(schema).filter(([name]) => schema.required.includes(name)).map(([name, field]) => [name, blankOf(field, name === "$set")]));
    case "array": return isSet || schema.minItems > 0 || schema.items.properties ? [blankOf(schema.items)] : [];
    case "integer": case "number": return schema.minimum > 0 ? schema.minimum : schema.maximum < 0 ? schema.maximum : 0;
    case "boolean": return false;
    default: return "";
  }
}

/** @param {Schema} schema */
function describe(schema) {
  const least = schema.minimum ?? schema.minLength ?? schema.minItems ?? schema.minProperties;
  const most = schema.maximum ?? schema.maxLength ?? schema.maxItems ?? schema.maxProperties;
  const measure = ["integer", "number"].includes(typeOf(schema)) ? "" : "length ";
  return [
    schema.enum?.map((/** @type {unknown} */ choice) => typeof choice === "string" ? JSON.stringify(choice) : String(choice)).join(" or ") ?? typeOf(schema),
    least !== undefined && `${measure}at least ${least}`, most !== undefined && `${measure}at most ${most}`, Array.isArray(schema.type) && "optional",
  ].filter(Boolean).join(", ");
}

/**
 * The path and the rule of each declared value. The arguments as a whole have an empty path, and no row.
 * @param {Schema | undefined} schema
 * @param {string} path
 * @returns {string[][]}
 */
export function rulesOf(schema, path) {
  if (!schema?.type) return [];
  return [
    ...path ? [[path, describe(schema)]] : [],
    ...fieldsOf(schema).flatMap(([name, field]) => rulesOf(field, path ? `${path}.${name}` : name)),
    ...rulesOf(schema.items, `${path}[]`), ...rulesOf(schema.additionalProperties, `${path}.*`),
  ];
}
