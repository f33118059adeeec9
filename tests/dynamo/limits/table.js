// SPDX-License-Identifier: MIT
// The limits of requests, as docs/reference/limits.md lists them, each with a way to send a request of any size.
import { METHODS, encode, raw } from "../dax/wire.js";
import { attribute, index, KEYS_ONLY } from "../lib/suite.js";
import { N, S } from "../lib/values.js";

/**
 * The ways to a server with the empty tables Things (key `p`) and Pairs (`p` and `s`). Each resolves to the error message, or to
 * undefined after a success.
 * @typedef {object} Ways
 * @property {(call: string, input: object | string) => Promise<string | undefined>} api
 * @property {(call: string, input: object) => Promise<string | undefined>} streams
 * @property {(line: string, fields: string) => Promise<string | undefined>} http sends the head of a request as it is
 * @property {(request: string) => Promise<string | undefined>} line
 * @property {(method: any, ...values: any[]) => Promise<string | undefined>} dax
 * @property {(name: string, text: string) => Promise<string | undefined>} load imports a file into Things
 */

/**
 * @typedef {object} Limit
 * @property {string} what
 * @property {number} most
 * @property {number} bytes that each further unit adds to the request, at most. Infinity: the limit is that of a number
 * @property {RegExp} error
 * @property {(ways: Ways, n: number) => Promise<string | undefined>} send
 * @property {(n: number) => string} [line] the same in the line protocol, if DynamoDB's words do not name the limit
 */

/** @type {(what: string, most: number, bytes: number, error: RegExp, send: Limit["send"], line?: Limit["line"]) => Limit} */
const limit = (what, most, bytes, error, send, line) => ({ what, most, bytes, error, send, line });

/**
 * For a limit that no valid request reaches: a request has passed it if it gets the error `later`, from a later check.
 * @type {(later: RegExp, send: Limit["send"]) => Limit["send"]}
 */
const passing = (later, send) => async (ways, n) => {
  const error = await send(ways, n);
  return error !== undefined && later.test(error) ? undefined : error ?? `accepted, instead of ${later}`;
};

/** @type {<T>(n: number, each: (i: number) => T) => T[]} */
const list = (n, each) => Array.from({ length: n }, (_, i) => each(i));
/** @type {(n: number, prefix: string, each: (i: number) => unknown) => object} */
const map = (n, prefix, each) => Object.fromEntries(list(n, (i) => [prefix + i, each(i)]));
/** `before`, `filler` as often as makes `n` characters, and `after`. @param {number} n */
const padded = (n, before, after = "", filler = " ") => before + filler.repeat(n - before.length - after.length) + after;
/** Part `i` of `n`, which is divided into `count` nearly equal parts. @type {(n: number, count: number, i: number) => number} */
const share = (n, count, i) => Math.floor((n + i) / count);
const x = (/** @type {number} */ n) => "x".repeat(n);

const TableName = "Things", Key = { p: S("a") }, THINGS = Buffer.from(TableName);
const keyOf = (/** @type {number} */ i) => ({ p: S(`${i}`) });
const put = (/** @type {Ways} */ { api }, attributes) => api("PutItem", { TableName, Item: { ...Key, ...attributes } });
const scan = (/** @type {Ways} */ { api }, FilterExpression, more = {}) => api("Scan", { TableName, FilterExpression, ...more });
const select = (/** @type {Ways} */ { api }, Statement) => api("ExecuteStatement", { Statement });
const selects = (/** @type {number} */ n) => list(n, (i) => ({ Statement: `SELECT * FROM Things WHERE p='${i}'` }));
const filter = (/** @type {string} */ text) => `SCAN Things FILTER ${text}`;
const operators = (/** @type {number} */ n) => (n % 2 === 0 ? "NOT " : "") + list((n + 1) >> 1, () => "a=b").join(" OR ");
const operands = (/** @type {number} */ n) => `a IN (${list(n, () => "b")})`;
const steps = (/** @type {number} */ n) => `${list(n, () => "a").join(".")}=b`;
const bracketed = (/** @type {number} */ n) => `${"(".repeat(n)}a=b${")".repeat(n)}`;
const arn = (/** @type {number} */ n) => padded(n, "arn:aws:dynamodb:us-east-1:000000000000:table/", "", "x");
const quoted = (/** @type {number} */ n) => list(n, (i) => `'${i}'`).join();

let tables = 0;
const create = (/** @type {Ways} */ { api }, more) => api("CreateTable", {
  TableName: `New${++tables}`, BillingMode: "PAY_PER_REQUEST", KeySchema: index("", "p", "s").KeySchema,
  AttributeDefinitions: [attribute("p"), attribute("s")], ...more,
});
const define = (/** @type {Ways} */ { line }, more) =>
  line(`CREATE New${++tables} ${JSON.stringify({ partition_key: "p:S", sort_key: "s:S", ...more })}`);

/** A projection with `n` nodes and steps: a[0] many times, which counts as three, and one longer path. @param {number} n */
function daxPaths(n) {
  const short = encode([18, "a", raw("d90cfc00")]), long = encode([18, ...list(3 + (n - 4) % 3, () => "b")]);
  return raw(`9f${short.toString("hex").repeat(Math.floor((n - 4) / 3))}${long.toString("hex")}ff`);
}

/** A list of `n` keys, each followed by the bytes `hex`. @type {(n: number, hex: string) => unknown} */
const daxKeys = (n, hex) => raw(`9f${list(n, (i) => encode(Buffer.from(`${i}`)).toString("hex") + hex).join("")}ff`);

const REQUEST_BYTES = 16 << 20, GET = "GET / HTTP/1.1\r\n";

/** By the headings of the page. @type {Record<string, Limit[]>} */
export const LIMITS = {
  "Items": [
    limit("Bytes of an item", 409600, 1, /Item size has exceeded/, (w, n) => put(w, { v: S(x(n - 3)) }),
      (n) => `PUT Things {"p":"a","v":"${x(n - 3)}"}`),
    limit("Bytes of a partition key", 2048, 1, /2048 bytes|Item size has exceeded/, (w, n) => put(w, { p: S(x(n)) })),
    limit("Bytes of a sort key", 1024, 1, /1024 bytes|Item size has exceeded/, (w, n) =>
      w.api("PutItem", { TableName: "Pairs", Item: { ...Key, s: S(x(n)) } })),
    limit("Bytes of an attribute's name", 65535, 1, /name is too large/, (w, n) => put(w, { [x(n)]: N(1) })),
    limit("Significant digits of a number", 38, 1, /38 significant digits|overflow/, (w, n) => put(w, { v: N("1".repeat(n)) })),
    limit("Levels of nesting", 32, 8, /Nesting Levels have exceeded|SerializationException/, (w, n) =>
      w.api("PutItem", `{"TableName":"Things","Item":{"p":{"S":"a"},"v":${'{"L":['.repeat(n - 1)}{"N":"1"}${"]}".repeat(n - 1)}}}`),
      (n) => `PUT Things {"p":"a","v":${"[".repeat(n - 1)}1${"]".repeat(n - 1)}}`),
  ],
  "Expressions": [
    limit("Bytes of an expression, without its literals", 4096, 1, /Expression size has exceeded/, (w, n) => scan(w, padded(n, "a=b")),
      (n) => filter(padded(n, "a=", "b"))),
    limit("Bytes of an expression with literals", 1 << 20, 1, /Expression size has exceeded/, (w, n) =>
      w.line(`SCAN Things FILTER ${padded(n, `a IN ("${x(400000)}","${x(400000)}","`, '")', "x")}`)),
    limit("Operators of an expression", 300, 6, /too many operators|Expression size has exceeded/, (w, n) => scan(w, operators(n)),
      (n) => filter(operators(n))),
    limit("Operands of `IN`", 100, 2, /too many operands|Expression size has exceeded/, (w, n) => scan(w, operands(n)), (n) => filter(operands(n))),
    limit("Levels of parentheses, `NOT` and functions", 640, 2, /too many nesting levels|Expression size has exceeded/,
      passing(/redundant parentheses/, (w, n) => scan(w, bracketed(n))), (n) => filter(bracketed(n))),
    limit("Steps of a document path", 32, 2, /too many nesting levels|Expression size has exceeded/, (w, n) => scan(w, steps(n)),
      (n) => filter(steps(n))),
    limit("Index of a list in a document path", 2147483647, Infinity, /not within the allowable range/, (w, n) => scan(w, `a[${n}]=b`),
      (n) => filter(`a[${n}]=b`)),
    limit("Bytes of a placeholder", 255, 2, /Syntax error|exceeded the maximum allowed size/, (w, n) =>
      scan(w, `a=:${x(n - 1)}`, { ExpressionAttributeValues: { [`:${x(n - 1)}`]: N(1) } }), (n) => filter(`a=:${x(n - 1)}`)),
  ],
  "Tables": [
    limit("Characters of a table's name", 255, 1, /255/, (w, n) => create(w, { TableName: x(n) })),
    limit("Bytes of a key attribute's name", 255, 1, /255|1048576/, (w, n) => define(w, { sort_key: `${x(n)}:S` })),
    limit("Local indexes", 5, 36, /5 local indexes|1048576/, (w, n) => define(w, { indexes: map(n, "Index", () => ({ sort_key: "l:S" })) })),
    limit("Global indexes", 20, 42, /20 global indexes|1048576/, (w, n) =>
      define(w, { indexes: map(n, "Index", () => ({ partition_key: "g:S" })) })),
    limit("Text indexes", 5, 30, /5 text indexes|1048576/, (w, n) => define(w, { indexes: map(n, "Index", () => ({ text: ["t"] })) })),
    limit("Attributes of a text index", 16, 12, /at most 16 attributes|1048576/, (w, n) =>
      define(w, { indexes: { ByText: { text: list(n, (i) => `t${i}`) } } })),
    limit("Bytes of the text of a search", 4096, 1, /4096 bytes/, async (w, n) =>
      await w.line('ALTER Pairs {"indexes":{"ByText":{"text":["t"]}}}') ?? w.line(`SEARCH Pairs/ByText "${x(n)}"`)),
    limit("Vector indexes", 5, 48, /5 vector indexes|1048576/, (w, n) =>
      define(w, { indexes: map(n, "Index", () => ({ vector: "v", dimensions: 2 })) })),
    limit("Dimensions of a vector index", 4096, Infinity, /dimensions/, (w, n) => define(w, { indexes: { Near: { vector: "v", dimensions: n } } })),
    limit("Filters of a vector index", 18, 14, /at most 18 attributes|1048576/, (w, n) =>
      define(w, { indexes: { Near: { vector: "v", dimensions: 2, filters: list(n, (i) => `f${i}:S`) } } })),
    limit("Partition key attributes of a global index", 4, 14, /at most 4 key|1048576/, (w, n) =>
      define(w, { indexes: { ByG: { partition_key: list(n, (i) => `g${i}:S`) } } })),
    limit("Sort key attributes of a global index", 4, 14, /at most 4 key|1048576/, (w, n) =>
      define(w, { indexes: { ByG: { partition_key: "g:S", sort_key: list(n, (i) => `s${i}:S`) } } })),
    limit("Projected attributes of all indexes", 100, 12, /at most 100 names|1048576/, (w, n) =>
      define(w, { indexes: { ByG: { partition_key: "g:S", project: list(n, (i) => `a${i}`) } } })),
    limit("Migrations", 4096, 20, /at most 4096|1048576/, (w, n) => define(w, { migrations: list(n, (i) => ({ name: `m${i}` })) })),
    limit("Bytes of a definition, with its name as the field `table`", 1 << 20, 1, /1048576 bytes/, (w, n) =>
      w.line(`CREATE Wide ${padded(n - '"table":"Wide",'.length, '{"partition_key":"p:S"', "}")}`)),
    limit("Bytes of a definition's `dynamodb` field", 65536, 1, /65536 bytes|1048576/, (w, n) => define(w, { dynamodb: { a: x(n - 8) } })),
    limit("Fields of an `ALTER`", 10000, 16, /10000 fields|1048576/, (w, n) => w.line(`ALTER Pairs ${JSON.stringify(map(n, "f", () => null))}`)),
  ],
  "DynamoDB's API": [
    limit("Bytes of the HTTP request line", 16384, 1, /^400/, (w, n) => w.http(padded(n, "GET /?", " HTTP/1.1\r\n", "x"), "Host: a\r\n\r\n")),
    limit("Bytes of the HTTP header fields", 16384, 1, /^400/, (w, n) => w.http(GET, padded(n, "Host: a\r\nA: ", "\r\n\r\n", "x"))),
    limit("HTTP header fields", 100, 6, /^400/, (w, n) => w.http(GET, `Host: a\r\n${"A: b\r\n".repeat(n - 1)}\r\n`)),
    limit("Bytes of a request's body", REQUEST_BYTES, 1, /413/, (w, n) => w.api("ListTables", padded(n, "{}"))),
    limit("Members, elements and entries of a request, outside of items", 131072, 12, /131072/, (w, n) =>
      w.api("Scan", { TableName, ScanFilter: { a: { ComparisonOperator: "IN", AttributeValueList: list(n - 6, () => N(1)) } } })),
    limit("Levels of JSON in an unknown member", 2000, 2, /SerializationException.*more than 2000 levels/, (w, n) => w.api("ListTables", `{"Unknown":${"[".repeat(n)}0${"]".repeat(n)}}`)),
    limit("Bytes of all placeholders with their names and values", 2 << 20, 1, /2097152 bytes|Item size has exceeded/, (w, n) =>
      scan(w, `a IN (${list(8, (i) => `:${i}`)})`, { ExpressionAttributeValues: map(8, ":", (i) => S(x(share(n, 8, i) - 2))) })),
    limit("`TotalSegments`", 1000000, Infinity, /equal to 1000000/, (w, n) => w.api("Scan", { TableName, Segment: 0, TotalSegments: n })),
    limit("`Limit` of `ListTables`", 100, Infinity, /equal to 100/, (w, n) => w.api("ListTables", { Limit: n })),
    limit("`AttributesToGet`", 255, 12, /equal to 255/, (w, n) => w.api("GetItem", { TableName, Key, AttributesToGet: list(n, (i) => `a${i}`) })),
    limit("Keys of `BatchGetItem`", 100, 24, /equal to 100|131072/, (w, n) => w.api("BatchGetItem", { RequestItems: { Things: { Keys: list(n, keyOf) } } })),
    limit("Writes of `BatchWriteItem`", 25, 50, /equal to 25|131072/, (w, n) =>
      w.api("BatchWriteItem", { RequestItems: { Things: list(n, (i) => ({ DeleteRequest: { Key: keyOf(i) } })) } })),
    limit("Items of a transaction", 100, 64, /equal to 100/, (w, n) =>
      w.api("TransactWriteItems", { TransactItems: list(n, (i) => ({ Delete: { TableName, Key: keyOf(i) } })) })),
    limit("Bytes of a transaction's items, table names and expressions", 4 << 20, 1, /cannot exceed 4MB|Item size has exceeded/, (w, n) => w.api("TransactWriteItems", {
      TransactItems: list(16, (i) => ({ Put: { TableName, Item: { p: S(i.toString(16)), v: S(x(share(n, 16, i) - TableName.length - 3)) } } })),
    })),
    limit("Characters of a transaction's token", 36, 1, /equal to 36/, (w, n) =>
      w.api("TransactWriteItems", { TransactItems: [{ Delete: { TableName, Key } }], ClientRequestToken: x(n) })),
    limit("Conditions on one attribute in `Expected`, `QueryFilter` or `ScanFilter`", 300, 36, /300 conditions|131072/, (w, n) =>
      w.api("Scan", `{"TableName":"Things","ScanFilter":{${list(n, () => '"a":{"ComparisonOperator":"NULL"}')}}}`)),
    limit("`NonKeyAttributes` of an index", 20, 12, /equal to 20/, (w, n) => create(w, {
      GlobalSecondaryIndexes: [index("ByS", "s", undefined, { ...KEYS_ONLY, ProjectionType: "INCLUDE", NonKeyAttributes: list(n, (i) => `a${i}`) })],
    })),
    limit("`AttributeDefinitions`", 1000, 50, /equal to 1000/, passing(/Number of attributes in KeySchema|AttributeDefinitions are not used/, (w, n) =>
      create(w, { AttributeDefinitions: [attribute("p"), attribute("s"), ...list(n - 2, (i) => attribute(`a${i}`))] }))),
    limit("`GlobalSecondaryIndexUpdates`", 100, 40, /equal to 100/, passing(/ResourceNotFound|LimitExceeded/, (w, n) =>
      w.api("UpdateTable", { TableName, GlobalSecondaryIndexUpdates: list(n, (i) => ({ Delete: { IndexName: `Index${i}` } })) }))),
    limit("Characters of an ARN as `TableName`", 1024, 1, /equal to 1024/, passing(/Table name of ARN/, (w, n) =>
      w.api("GetItem", { TableName: arn(n), Key }))),
    limit("Characters of `ResourceArn`", 1283, 1, /equal to 1283/, passing(/ResourceNotFound|AccessDenied|Invalid TableArn/, (w, n) =>
      w.api("ListTagsOfResource", { ResourceArn: arn(n) }))),
    limit("Characters of `StreamArn`", 1024, 1, /equal to 1024/, passing(/ResourceNotFound|Invalid StreamArn/, (w, n) =>
      w.streams("DescribeStream", { StreamArn: arn(n) }))),
    limit("Characters of `ShardIterator`", 2048, 1, /equal to 2048/, passing(/Invalid ShardIterator/, (w, n) =>
      w.streams("GetRecords", { ShardIterator: x(n) }))),
    limit("Tags of a table", 50, 34, /Tags exceed the current limit|131072/, (w, n) => create(w, { Tags: list(n, (i) => ({ Key: `k${i}`, Value: "v" })) })),
    limit("Characters of a tag's key", 128, 1, /Tag Key provided is invalid/, (w, n) => create(w, { Tags: [{ Key: x(n), Value: "v" }] })),
    limit("Characters of a tag's value", 256, 1, /Tag Value provided is invalid/, (w, n) => create(w, { Tags: [{ Key: "k", Value: x(n) }] })),
  ],
  "PartiQL": [
    limit("Characters of a statement", 8192, 1, /equal to 8192/, (w, n) => select(w, padded(n, "SELECT * FROM Things"))),
    limit("Levels of nesting in a statement", 640, 4, /nested more than 640|equal to 8192/, (w, n) =>
      select(w, `SELECT * FROM Things WHERE ${"NOT ".repeat(n - 2)}a=1`)),
    limit("Characters of `NextToken`", 32768, 1, /equal to 32768/, passing(/NextToken/, (w, n) =>
      w.api("ExecuteStatement", { Statement: "SELECT * FROM Things", NextToken: x(n) }))),
    limit("Partition keys of a `SELECT`", 50, 10, /at most 50 values|equal to 8192/, (w, n) => select(w, `SELECT * FROM Things WHERE p IN [${quoted(n)}]`)),
    limit("Keys and ranges of a `SELECT`", 5000, 1, /at most 5000 keys|equal to 8192/, (w, n) => select(w,
      `SELECT * FROM Pairs WHERE p IN [${quoted(50)}] AND s IN [${quoted(100)}]${n > 5000 ? " OR p='0' AND s='z'".repeat(Math.ceil((n - 5000) / 19)) : ""}`)),
    limit("Statements of a batch", 25, 64, /equal to 25/, (w, n) => w.api("BatchExecuteStatement", { Statements: selects(n) })),
    limit("Statements of a transaction", 100, 64, /equal to 100/, (w, n) => w.api("ExecuteTransaction", { TransactStatements: selects(n) })),
  ],
  "Line protocol": [
    limit("Bytes of a request (`--max-line-bytes`)", REQUEST_BYTES, 1, /16777216 bytes/, (w, n) => w.line(padded(n, "PING"))),
    limit("Bytes of a request's tag", 64, 1, /at most 64 bytes/, (w, n) => w.line(`#${x(n)} PING`)),
    limit("Placeholders of `NAMES` or `VALUES`", 4096, 14, /at most 4096 placeholders/, passing(/unused in expressions/, (w, n) =>
      w.line(`${filter("a=:0")} VALUES ${JSON.stringify(map(n, ":", () => 1))}`))),
    limit("Keys of `BATCH GET`", 100, 16, /Too many items|100/, (w, n) => w.line(`BATCH GET {"Things":[${list(n, (i) => `{"p":"${i}"}`)}]}`)),
    limit("Writes of `BATCH WRITE`", 25, 16, /Too many items|25/, (w, n) =>
      w.line(`BATCH WRITE {"Things":{"delete":[${list(n, (i) => `{"p":"${i}"}`)}]}}`)),
    limit("Items of `TRANSACT`", 100, 40, /equal to 100/, (w, n) => w.line(`TRANSACT [${list(n, (i) => `{"get":"Things","key":{"p":"${i}"}}`)}]`)),
    limit("Bytes of the source of `EVAL`", 1 << 20, 1, /cannot exceed 1 MB/, (w, n) => w.line(`EVAL "${padded(n, "return 1")}"`)),
  ],
  "DAX": [
    limit("Bytes of a request", REQUEST_BYTES, 1, /16777216 bytes/, (w, n) => // an authorization has no reply, so another request follows
      w.dax("authorize", "a", "b", Buffer.from("c"), null, x(n - 18), 1, METHODS.endpoints)),
    limit("Levels of nesting in a request", 1024, 1, /deeper than 1024 levels/, passing(/expected/, (w, n) =>
      w.dax("get", THINGS, Buffer.from("a"), raw(`${"81".repeat(n)}00`)))),
    limit("Keys of a batch of gets", 100, 10, /equal to 100/, (w, n) =>
      w.dax("batchGet", new Map([[TableName, [raw("f4"), null, daxKeys(n, "")]]]), null)),
    limit("Elements of an expression", 4096, 4, /4096 elements/, (w, n) =>
      w.dax("get", THINGS, Buffer.from("a"), new Map([[0, encode([1, daxPaths(n)])]]))),
    limit("Writes of a batch", 25, 10, /equal to 25/, (w, n) =>
      w.dax("batchWrite", new Map([[TableName, daxKeys(n, "f6")]]), null)),
  ],
  "Import": [
    limit("Columns of a CSV file", 16384, 10, /16384 columns/, (w, n) => w.load("in.csv", `p,${list(n - 1, (i) => `c${i}`)}\na${",".repeat(n - 1)}\n`)),
  ],
};
