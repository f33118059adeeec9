// SPDX-License-Identifier: MIT
// Writes a request as a call of DynamoDB's API: for the AWS CLI, for boto3, or for the SDK for JavaScript.
import { session } from "./api.js";
import { expressionsOf, unchanged } from "./requests.js";
import { attribute, mapValues, toTyped } from "./values.js";

/** @typedef {import("./requests.js").Request} Request */

// An expression has at most 300 operators and 4,096 bytes.
export const TERMS_MAX = 100;

/** The API has no text search. @type {Record<string, string>} */
const OPERATIONS = { SCAN: "scan", QUERY: "query", GET: "getItem", PUT: "putItem", UPDATE: "updateItem", DEL: "deleteItem" };

/** @param {string} name in camel case @param {string} separator */
const lowerWords = (name, separator) => name.replace(/\B[A-Z]/g, `${separator}$&`).toLowerCase();

/**
 * The nearest that DynamoDB's API has to `expected`. It compares as many attributes as fit, those that are written first.
 * @param {Request} request
 * @returns {import("./requests.js").Term[] | undefined}
 */
function comparisons({ expected, condition, set = [], remove = [] }) {
  if (!expected) return condition;
  const names = new Set([...set.map(([[name]]) => name), ...remove.map(([name]) => name), ...Object.keys(expected)]);
  return [...names].slice(0, TERMS_MAX).flatMap((name) => unchanged([name], attribute(expected, name)));
}

/** The members of the call's input. @param {Request} request @returns {[string, any][]} */
function inputOf(request) {
  const { update, where, filter, condition, names, values } = expressionsOf({ ...request, condition: comparisons(request) }, {});
  const { verb, table, index, subject, limit, after, descending, consistent } = request;
  const typed = (/** @type {import("./values.js").Item | undefined} */ item) => item && mapValues(item, toTyped);
  return Object.entries({
    TableName: table, IndexName: index, [verb === "PUT" ? "Item" : "Key"]: typed(subject), UpdateExpression: update,
    KeyConditionExpression: where, FilterExpression: filter, ConditionExpression: condition,
    ExpressionAttributeNames: names, ExpressionAttributeValues: typed(values),
    Limit: limit, ScanIndexForward: descending ? false : undefined, ExclusiveStartKey: typed(typeof after === "string" ? undefined : after),
    ConsistentRead: consistent || undefined,
  }).filter(([, value]) => value !== undefined && value !== "");
}

/** A server without keys takes any `id`, but in `perilune local` it selects the tables. */
function target() {
  const { server, signer } = session, root = new URL("..", document.baseURI);
  // A proxy's prefix keeps its last slash, because boto3 adds none.
  return { endpoint: root.pathname === "/" ? root.origin : root.href, region: signer?.region ?? server.region, id: signer?.id ?? "any" };
}

/** @param {string} text */
const shellWord = (text) => (/^[\w./:-]+$/.test(text) ? text : `'${text.replace(/'/g, "'\\''")}'`);

/** @param {Request} request */
export function asCommand(request) {
  const { endpoint, region, id } = target(), { pairs, keys } = session.server;
  const flags = [...inputOf(request), ["EndpointUrl", endpoint], ["Region", region]].map(([name, value]) => {
    const flag = lowerWords(name, "-"), text = typeof value === "string" ? value : JSON.stringify(value);
    return typeof value === "boolean" ? `--${value ? "" : "no-"}${flag}` : `--${flag}${text.startsWith("-") ? "=" : " "}${shellWord(text)}`;
  });
  const pair = pairs ? `AWS_ACCESS_KEY_ID=${shellWord(id)} ${keys ? "" : "AWS_SECRET_ACCESS_KEY=any "}` : "";
  return [`${pair}aws dynamodb ${lowerWords(OPERATIONS[request.verb], "-")}`, ...flags].join(" \\\n  ");
}

/** @typedef {{ boolean: (value: boolean) => string, binary: (base64: string) => string, name: (name: string) => string }} Syntax */

const quote = (/** @type {unknown} */ value) => JSON.stringify(value);

/** @type {Syntax} */
const PYTHON = {
  boolean: (value) => (value ? "True" : "False"),
  binary: (base64) => `b"${atob(base64).replace(/[^ !#-[\]-~]/g, (byte) => `\\x${byte.charCodeAt(0).toString(16).padStart(2, "0")}`)}"`,
  name: quote,
};

/** @type {Syntax} */
const JAVASCRIPT = {
  boolean: String,
  binary: (base64) => `Buffer.from(${quote(base64)}, "base64")`,
  // Without brackets, __proto__ would set the prototype.
  name: (name) => (name === "__proto__" ? `[${quote(name)}]` : /^[A-Za-z_]\w*$/.test(name) ? name : quote(name)),
};

/** The SDKs take bytes where the JSON of the API has base64. @param {Syntax} syntax @param {any} value @returns {string} */
function literal(syntax, value, isBinary = false) {
  if (typeof value === "boolean") return syntax.boolean(value);
  if (typeof value !== "object") return isBinary ? syntax.binary(value) : quote(value);
  if (Array.isArray(value)) return `[${value.map((element) => literal(syntax, element, isBinary)).join(", ")}]`;
  return `{${Object.entries(value).map(([name, member]) => `${syntax.name(name)}: ${literal(syntax, member, name === "B" || name === "BS")}`).join(", ")}}`;
}

/** @param {Request} request */
export function asPython(request) {
  const { endpoint, region, id } = target();
  return [
    "import boto3\n",
    "dynamodb = boto3.client(",
    `    "dynamodb", endpoint_url=${quote(endpoint)}, region_name=${quote(region)},`,
    !session.server.keys && `    aws_access_key_id=${quote(id)}, aws_secret_access_key="any",`,
    ")",
    `response = dynamodb.${lowerWords(OPERATIONS[request.verb], "_")}(`,
    ...inputOf(request).map(([name, value]) => `    ${name}=${literal(PYTHON, value)},`),
    ")",
    "print(response)",
  ].filter(Boolean).join("\n");
}

/** @param {Request} request */
export function asJavaScript(request) {
  const { endpoint, region, id } = target();
  return [
    'import { DynamoDB } from "@aws-sdk/client-dynamodb";\n',
    "const dynamodb = new DynamoDB({",
    `  endpoint: ${quote(endpoint)}, region: ${quote(region)},`,
    !session.server.keys && `  credentials: { accessKeyId: ${quote(id)}, secretAccessKey: "any" },`,
    "});",
    `const response = await dynamodb.${OPERATIONS[request.verb]}({`,
    ...inputOf(request).map(([name, value]) => `  ${name}: ${literal(JAVASCRIPT, value)},`),
    "});",
    "console.dir(response, { depth: null });",
  ].filter(Boolean).join("\n");
}
