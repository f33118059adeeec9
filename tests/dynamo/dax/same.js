// SPDX-License-Identifier: MIT
// Calls whose results through a DAX client must equal those of the HTTP API. They leave the tables empty again.
import assert from "node:assert/strict";
import { setTimeout } from "node:timers/promises";
import { isDeepStrictEqual } from "node:util";
import { tableInput } from "./clients.js";

/** @typedef {[string, any]} Step an operation and its input. `paged: true` in that follows LastEvaluatedKey */

const S = (/** @type {string} */ text) => ({ S: text }), N = (/** @type {string | number} */ number) => ({ N: String(number) });
const B = (/** @type {number[]} */ ...bytes) => ({ B: Buffer.from(bytes) });

const NUMBERS = ["0", "1", "-1", "0.1", "-0.1", "12.5", "-0.00123", "100", "999", "1000", "0.30000000000000004", "9007199254740993",
  "-9223372036854775809", "18446744073709551616", "1E+61", "1E+62", "1E-63", "1E-64", "-1E+100", "1E-130", "9.9E+125",
  "12345678901234567890123456789012345678", "-0.12345678901234567890123456789012345678"];
/** @type {Record<string, object[]>} */
const KEYS = { S: ["a", "é\u{1F319}\"\\", "\u0000"].map(S), N: NUMBERS.map(N), B: [B(0), B(255, 254), B(0xf6)] };
const SCHEMAS = Object.keys(KEYS).flatMap((p) => [[p], ...Object.keys(KEYS).map((s) => [p, s])]);

const EVERYTHING = {
  text: S("é\n\"\u{1F319}"), empty: S(""), bytes: B(0, 1, 255), none: B(), yes: { BOOL: true }, no: { BOOL: false }, nothing: { NULL: true },
  numbers: { L: NUMBERS.map(N) }, texts: { SS: ["b", "a"] }, amounts: { NS: ["1.5", "-2", "1E+40"] }, blobs: { BS: [Buffer.of(2), Buffer.of(1)] },
  list: { L: [S("x"), { M: { a: N(1) } }, { M: { b: N(2) } }, { L: [] }] }, map: { M: { "a.b": { M: {} }, inner: { L: [N(7), N(8)] } } },
  "é \"name\"": N(1), "\u{1F319}": N(2), "\uFB01": N(3), long: S("x".repeat(70_000)),
};

const TableName = "Orders";
const key = (/** @type {number} */ s, p = "a") => ({ p: S(p), s: N(s) });
const order = (/** @type {number} */ s) => ({ ...key(s), g: S(`g${s % 2}`), l: N(10 - s), n: N(s), tags: { L: [N(s), S("t")] } });
const index = (/** @type {string} */ IndexName, /** @type {string[]} */ keys, /** @type {string} */ ProjectionType) =>
  ({ IndexName, KeySchema: tableInput("", keys).KeySchema, Projection: { ProjectionType } });

/** @param {import("./clients.js").Call} http */
export async function createTables(http) {
  await Promise.all(SCHEMAS.map((types) => http("CreateTable", tableInput(`Keys${types.join("")}`, types.map((type, i) => `${"ps"[i]}:${type}`)))));
  await http("CreateTable", tableInput(TableName, ["p:S", "s:N"], {
    AttributeDefinitions: tableInput("", ["p:S", "s:N", "g:S", "l:N"]).AttributeDefinitions,
    GlobalSecondaryIndexes: [index("ByG", ["g", "l"], "ALL")],
    LocalSecondaryIndexes: [index("ByL", ["p", "l"], "KEYS_ONLY")],
  }));
}

/** @param {string[]} types @returns {Step[]} */
function keySteps(types) {
  const name = `Keys${types.join("")}`, [first, second] = types.map((type) => KEYS[type]);
  const keys = second ? second.map((s, i) => ({ p: first[i % 2], s })) : first.map((p) => ({ p }));
  return [
    ["BatchWriteItem", { RequestItems: { [name]: keys.map((Key, i) => ({ PutRequest: { Item: i === 0 ? Key : { ...Key, i: N(i) } } })) } }],
    ["GetItem", { TableName: name, Key: keys[0] }],
    ["GetItem", { TableName: name, Key: keys[1] }],
    ["BatchGetItem", { RequestItems: { [name]: { Keys: keys } } }],
    ["Scan", { TableName: name, Limit: 2, paged: true }],
    ["Query", { TableName: name, KeyConditionExpression: "p = :p", ExpressionAttributeValues: { ":p": first[0] }, Limit: 5, paged: true }],
    ["BatchWriteItem", { RequestItems: { [name]: keys.map((Key) => ({ DeleteRequest: { Key } })) } }],
    ["Scan", { TableName: name }],
  ];
}

/** @param {string} expression @param {Record<string, object>} values those that it does not use are left out */
function using(expression, values = { ":a": S("a"), ":one": N(1), ":three": N(3), ":g": S("g1"), ":t": S("t"), ":type": S("L"),
  ":list": { L: [S("z")] }, ":set": { SS: ["a"] }, ":tenth": N("0.1") }) {
  const used = Object.entries(values).filter(([name]) => new RegExp(`${name}\\b`).test(expression));
  return used.length > 0 ? { ExpressionAttributeValues: Object.fromEntries(used) } : {};
}

/** @param {string} condition @param {any} [more] @returns {Step} */
const query = (condition, more = {}) =>
  ["Query", { TableName, KeyConditionExpression: condition, ...using(`${condition} ${more.FilterExpression}`), ...more }];
/** @param {string} UpdateExpression @param {string} ReturnValues @returns {Step} */
const update = (UpdateExpression, ReturnValues) =>
  ["UpdateItem", { TableName, Key: key(0, "all"), UpdateExpression, ...using(UpdateExpression), ReturnValues }];
const REPORTS = { ReturnConsumedCapacity: "INDEXES", ReturnItemCollectionMetrics: "SIZE" };
const FILTERS = ["n = :one", "n <> :one", "n < :three", "n <= :three", "n > :three", "n >= :three", "n BETWEEN :one AND :three",
  "n IN (:one, :three)", "(n = :one OR n = :three) AND n > :one", "n = :one OR n = :three AND n > :one", "NOT (n = :one OR n = :three)",
  "NOT (NOT n = :one)", "attribute_exists(tags[1]) AND attribute_not_exists(tags[2])", "attribute_type(tags, :type)", "begins_with(g, :g)",
  "contains(tags, :one)", "size(g) > n"];

/** @type {Record<string, Step[]>} */
export const STEPS = {
  "all types of keys": SCHEMAS.flatMap(keySteps),
  "all types of values, projections and updates": [
    ["GetItem", { TableName, Key: key(0, "all") }],
    ["PutItem", { TableName, Item: { ...key(0, "all"), ...EVERYTHING }, ...REPORTS }],
    ["GetItem", { TableName, Key: key(0, "all") }],
    ["GetItem", { TableName, Key: key(0, "all"), ConsistentRead: true, ReturnConsumedCapacity: "TOTAL" }],
    ...["p, yes, absent", "#l[2].b, #l[1].b, #l[9], #m.#i[1]", "#l[0], #l[3]", "absent"].map((ProjectionExpression) => /** @type {Step} */ (
      ["GetItem", { TableName, Key: key(0, "all"), ProjectionExpression, ...(ProjectionExpression.includes("#") && { ExpressionAttributeNames:
        Object.fromEntries([["#l", "list"], ["#m", "map"], ["#i", "inner"]].filter(([name]) => ProjectionExpression.includes(name))) }) }])),
    update("SET a = :tenth, b = if_not_exists(b, :list) REMOVE yes ADD c :one DELETE texts :set", "ALL_NEW"),
    update("SET a = a + :tenth, c = c - :three, b = list_append(b, :list), numbers[0] = :t", "UPDATED_NEW"),
    update("REMOVE a, b[0]", "UPDATED_OLD"),
    update("ADD texts :set", "ALL_OLD"),
    update("REMOVE absent", "NONE"),
    ["PutItem", { TableName, Item: key(0, "all"), ReturnValues: "ALL_OLD" }],
    ["DeleteItem", { TableName, Key: key(0, "all"), ReturnValues: "ALL_OLD", ConditionExpression: "attribute_exists(p)", ...REPORTS }],
    ["DeleteItem", { TableName, Key: key(0, "all"), ReturnValues: "ALL_OLD" }],
    ["GetItem", { TableName, Key: key(0, "all") }],
  ],
  "queries, scans, batches and transactions": [
    ["BatchWriteItem", { RequestItems: { [TableName]: [1, 2, 3, 4, 5].map((s) => ({ PutRequest: { Item: order(s) } })) }, ...REPORTS }],
    ...FILTERS.map((FilterExpression) => query("p = :a", { FilterExpression })),
    query("p = :a AND s BETWEEN :one AND :three", { ScanIndexForward: false, Limit: 2, paged: true }),
    query("p = :a", { Select: "COUNT" }),
    query("p = :a", { ProjectionExpression: "tags[1], n", ConsistentRead: true, ReturnConsumedCapacity: "INDEXES" }),
    query("p = :a", { IndexName: "ByL", Limit: 2, paged: true }),
    query("p = :a", { IndexName: "ByL", ProjectionExpression: "tags[0]" }),
    query("p = :a", { IndexName: "ByL", Select: "ALL_ATTRIBUTES" }),
    query("g = :g AND l > :one", { IndexName: "ByG", Limit: 1, paged: true }),
    ["Scan", { TableName, IndexName: "ByG", Limit: 2, paged: true }],
    ...[0, 1].map((Segment) => /** @type {Step} */ (["Scan", { TableName, Segment, TotalSegments: 2 }])),
    ["BatchGetItem", { ReturnConsumedCapacity: "TOTAL", RequestItems: {
      [TableName]: { Keys: [key(1), key(2), key(9)], ProjectionExpression: "n, tags[0]", ConsistentRead: true },
      KeysS: { Keys: [{ p: S("absent") }], ConsistentRead: true } } }],
    ["TransactWriteItems", { ...REPORTS, TransactItems: [
      { Put: { TableName: "KeysN", Item: { p: N("0.1"), v: S("x") }, ConditionExpression: "attribute_not_exists(p)" } },
      { Update: { TableName, Key: key(1), UpdateExpression: "SET n = :three", ConditionExpression: "n = :one", ...using(":one :three") } },
      { Delete: { TableName, Key: key(2) } },
      { ConditionCheck: { TableName, Key: key(3), ConditionExpression: "n = :three", ...using(":three") } }] }],
    ["TransactGetItems", { ReturnConsumedCapacity: "TOTAL", TransactItems: [{ Get: { TableName: "KeysN", Key: { p: N("0.1") } } },
      { Get: { TableName, Key: key(1), ProjectionExpression: "n" } }, { Get: { TableName, Key: key(2) } }] }],
    ["TransactWriteItems", { TransactItems: [{ Delete: { TableName: "KeysN", Key: { p: N("0.1") } } },
      { ConditionCheck: { TableName, Key: key(3), ConditionExpression: "n = :one", ...using(":one"), ReturnValuesOnConditionCheckFailure: "ALL_OLD" } }] }],
    ["BatchWriteItem", { RequestItems: { [TableName]: [1, 3, 4, 5].map((s) => ({ DeleteRequest: { Key: key(s) } })),
      KeysN: [{ DeleteRequest: { Key: { p: N("0.1") } } }] } }],
    query("p = :a"),
  ],
  "errors": [
    ["GetItem", { TableName: "Absent", Key: key(1) }],
    ["PutItem", { TableName, Item: key(1), ConditionExpression: "attribute_exists(p)" }],
    ["PutItem", { TableName, Item: { ...key(1), l: S("not a number") } }],
    ["PutItem", { TableName, Item: { ...key(1), big: S("x".repeat(410_000)) } }],
    ["PutItem", { TableName, Item: { ...key(1), n: N("1E+126") } }],
    ["PutItem", { TableName, Item: { ...key(1), set: { SS: ["a", "a"] } } }],
    ["PutItem", { TableName, Item: { ...key(1), deep: Array(40).fill(0).reduce((inner) => ({ L: [inner] }), N(1)) } }],
    ["GetItem", { TableName, Key: key(1, "") }],
    ["BatchGetItem", { RequestItems: { [TableName]: { Keys: [key(1), key(1)] } } }],
    update("SET s = :one", "NONE"),
    query("p = :a", { IndexName: "Absent" }),
    query("n = :one"),
  ],
};

/** Clients print a fraction below 0.000001 with an exponent. All other numbers must be spelled as over HTTP. @param {string} text */
function canonicalNumber(text) {
  if (!(Math.abs(Number(text)) < 1e-6)) return text;
  const [, sign, whole, fraction = "", exponent = "0"] = /^(-?)(\d*)(?:\.(\d*))?(?:e(.*))?$/i.exec(text) ?? [];
  const digits = (whole + fraction).replace(/^0+/, ""), significant = digits.replace(/0+$/, "");
  return significant === "" ? "0" : `${sign}${significant}e${Number(exponent) - fraction.length + digits.length - significant.length}`;
}

/** @param {any} value @param {string} [name] of the member that it is @returns {any} */
function normalize(value, name) {
  if (value instanceof Uint8Array) return Buffer.from(value).toString("hex");
  if (Array.isArray(value)) return name?.match(/^[SNB]S$/) ? value.map((inner) => normalize(inner, name[0])).sort() : value.map((inner) => normalize(inner));
  if (value === null || typeof value !== "object") return name === "N" ? canonicalNumber(value) : value;
  const members = Object.entries(value).filter(([member, inner]) => member !== "$metadata" && inner !== undefined && inner !== null);
  return Object.fromEntries(members.map(([member, inner]) => [member, normalize(inner, member)]));
}

/** @param {import("./clients.js").Call} call @param {Step} step */
async function outcomeOf(call, [operation, { paged, ...input }]) {
  const pages = [];
  try {
    do pages.push(await call(operation, { ...input, ...(pages.length > 0 && { ExclusiveStartKey: pages.at(-1).LastEvaluatedKey }) }));
    while (paged && pages.at(-1).LastEvaluatedKey);
  } catch (/** @type {any} */ error) {
    return normalize({ error: error.code ?? error.name, reasons: error.cancellationReasons ?? error.CancellationReasons });
  }
  const outcome = normalize(pages);
  for (const items of operation === "BatchGetItem" ? Object.values(outcome[0].Responses) : []) // they come in any order
    items.sort((/** @type {any} */ a, /** @type {any} */ b) => (JSON.stringify([a.p, a.s, a.n]) < JSON.stringify([b.p, b.s, b.n]) ? -1 : 1));
  return outcome;
}

/** @param {import("./clients.js").Call} call @param {Step[]} steps */
export async function record(call, steps) {
  const outcomes = [];
  for (const step of steps) outcomes.push(await outcomeOf(call, step));
  return outcomes;
}

/** @param {import("./clients.js").Call} call @param {Step[]} steps @param {any[]} expected from record() */
export async function assertSame(call, steps, expected) {
  for (const [i, step] of steps.entries()) {
    const deadline = Date.now() + (step[1].IndexName === "ByG" ? 30_000 : 0); // a global index may lag
    let outcome = await outcomeOf(call, step);
    for (; !isDeepStrictEqual(outcome, expected[i]) && Date.now() < deadline; await setTimeout(20)) outcome = await outcomeOf(call, step);
    const which = `${step[0]} ${JSON.stringify(step[1]).slice(0, 300)}`;
    assert.deepEqual({ which, outcome }, { which, outcome: expected[i] });
  }
}
