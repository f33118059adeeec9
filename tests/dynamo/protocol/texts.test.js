// SPDX-License-Identifier: MIT
// Mistakes whose text, or whose place among others, depends on the call.
import { describe, it } from "node:test";
import { counted } from "../lib/check.js";
import { useThings } from "../lib/suite.js";
import { B, BOOL, L, N, S, nested } from "../lib/values.js";

const TableName = "Things", Key = { p: S("a") };
const DEEP = "Nesting Levels have exceeded supported limits: Attributes in the item have nested levels beyond supported limit";
const DEEP_VALUE = `ExpressionAttributeValues contains invalid value: ${DEEP} for key :v`;
const update = (UpdateExpression, value) => ({ TableName, Key, UpdateExpression, ExpressionAttributeValues: { ":v": value } });
const operand = (action, type) =>
  `Invalid UpdateExpression: Incorrect operand type for operator or function; operator: ${action}, operand type: ${type}, typeSet: ALLOWED_FOR_${action}_OPERAND`;
const keys = (count) => Array.from({ length: count }, (_, i) => ({ p: S(`${i}`) }));
const violated = (value, path, constraint) => `Value '${value}' at '${path}' failed to satisfy constraint: Member must ${constraint}`;
const NO_KEY = "Value null at 'key' failed to satisfy constraint: Member must not be null";

describe("the text about", () => {
  const db = useThings();
  for (const [mistake, call, input, text] of [
    ["DELETE of a string", "UpdateItem", update("DELETE a :v", S("x")), counted(operand("DELETE", "STRING"))],
    ["DELETE of bytes", "UpdateItem", update("DELETE a :v", B("x")), counted(operand("DELETE", "Binary"))],
    ["DELETE of a list", "TransactWriteItems", { TransactItems: [{ Update: update("DELETE a :v", L()) }] }, operand("DELETE", "LIST")],
    ["ADD of a boolean", "UpdateItem", update("ADD a :v", BOOL(true)), counted(operand("ADD", "BOOL"))],
    ["a deep item", "PutItem", { TableName, Item: { ...Key, a: nested(33) } }, counted(DEEP)],
    ["a very deep item", "PutItem", { TableName, Item: { ...Key, a: nested(70) } }, DEEP],
    ["a deep value", "UpdateItem", update("SET a = :v", nested(34)), counted(DEEP)],
    ["a very deep value", "UpdateItem", update("SET a = :v", nested(70)), DEEP_VALUE],
    ["a deep value", "TransactWriteItems", { TransactItems: [{ Update: update("SET a = :v", nested(34)) }] }, DEEP_VALUE],
    ["an empty name", "TransactWriteItems", { TransactItems: [{ Put: { TableName, Item: { ...Key, "": N(1) } } }] }, "Empty attribute name"],
    ["no action", "TransactWriteItems", { TransactItems: [{}] }, "Invalid Request: TransactWriteRequest should contain Delete or Put or Update request"],
    ["a start key with another name", "Scan", { TableName, ExclusiveStartKey: { q: S("a") } }, "The provided starting key is invalid"],
    ["a start key of another type", "Scan", { TableName, ExclusiveStartKey: { p: N(1) } }, "The provided starting key is invalid"],
    ["an unknown operator", "Query", { TableName, ConditionalOperator: "NOR" }, violated("NOR", "conditionalOperator", "satisfy enum value set: [AND, OR]")],
    ["a bad table name", "BatchWriteItem", { RequestItems: { "a b": [{ DeleteRequest: { Key } }] } },
      /^1 validation error detected: Value '\{"a b":\[\{"DeleteRequest":\{"Key":\{"p":\{"S":"a"\}\}\}\}\]\}' at 'requestItems' failed to satisfy constraint: Map keys/],

    ["a repeated key among too many", "BatchGetItem", { RequestItems: { Things: { Keys: keys(60) }, Other: { Keys: [...keys(60), ...keys(1)] } } }, /contains duplicates/],
    ["a projection among too many keys", "BatchGetItem", { RequestItems: { Things: { Keys: keys(60) }, Other: { Keys: keys(60), ProjectionExpression: "a b" } } }, /Syntax error/],
    ["too many keys of a missing table", "BatchGetItem", { RequestItems: { Things: { Keys: keys(60) }, Other: { Keys: keys(60) } } }, /Too many items/],
    ["a repeated key of a missing table", "BatchGetItem", { RequestItems: { Other: { Keys: [Key, Key] } } }, /contains duplicates/],
    ["a short name without a key", "UpdateItem", { TableName: "x" }, counted(NO_KEY)],
    ["an empty name without a key", "UpdateItem", { TableName: "" },
      `2 validation errors detected: ${violated("", "tableName", "have length greater than or equal to 1")}; ${NO_KEY}`],
    ["an empty name in a very deep request", "UpdateItem", { ...update("SET a = :v", nested(70)), TableName: "", ReturnValues: "X" }, /^2 validation.*'tableName'.*'returnValues'/],
    ["a wrong name in a very deep request", "PutItem", { TableName: "😀", Item: { a: nested(70) } },
      /^2 validation errors detected: .* length greater than or equal to 3; .* regular expression pattern/],
    ["a name of four units in a very deep request", "DeleteItem", { TableName: "😀😀", Key: { a: nested(70) } }, /^1 validation error detected: .* regular expression pattern/],
  ])
    it(`${mistake} in ${call}`, () => db.invalid(call, input, text));
});
