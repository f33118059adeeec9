// SPDX-License-Identifier: MIT
// Calls word the same mistake differently, and choose differently among several.
import assert from "node:assert/strict";
import { before, describe, it } from "node:test";
import { counted } from "../lib/check.js";
import { attribute, HASH, index, P, useServer } from "../lib/suite.js";
import { N, nested, S } from "../lib/values.js";

const TOO_DEEP = "Nesting Levels have exceeded supported limits: Attributes in the item have nested levels beyond supported limit";
const T = { TableName: "Things" }, Key = { p: S("a") };
const [RETURNS, OPERATOR, ON_FAILURE, CAPACITY, METRICS] = ["returnValues", "conditionalOperator", "returnValuesOnConditionCheckFailure", "returnConsumedCapacity", "returnItemCollectionMetrics"].map((path) => `${path} enum`);
const WRONG_WORDS = { ReturnItemCollectionMetrics: "x", ReturnConsumedCapacity: "x", ReturnValuesOnConditionCheckFailure: "x", ConditionalOperator: "x", ReturnValues: "x" };
const VERY_DEEP = { ...T, ExpressionAttributeValues: { ":v": nested(70) } };

describe("the rules of", () => {
  const db = useServer();
  before(() => db.makeTable("Things"));
  const said = async (call, body) => {
    const { json } = await db.post(call, body);
    assert.equal(json.__type, "com.amazon.coral.validate#ValidationException");
    return json.message;
  };

  // Each violation as its path and the kind of its constraint. A path in capitals is of the newer form.
  for (const [call, body, ...violations] of [
    ["UpdateItem", { ...T, Key, ...WRONG_WORDS }, RETURNS],
    ["UpdateItem", { TableName: "", ReturnValues: "x", ConditionalOperator: "x", ReturnConsumedCapacity: "x" }, CAPACITY, "tableName length", RETURNS, OPERATOR, "key null"],
    ["UpdateItem", { TableName: "😀😀", Key }, "tableName pattern", "tableName length"],
    ["PutItem", { TableName: "😀😀", Item: Key }, "tableName length"],
    ...["PutItem", "UpdateItem", "DeleteItem", "Query", "Scan"].map((call) => [call, { TableName: "", Key, ...WRONG_WORDS }, "TableName length"]),
    ...["CreateTable", "DescribeTable", "UpdateTable", "DeleteTable"].flatMap((call) => [
      [call, { TableName: "😀😀" }, "tableName pattern"],
      [call, { TableName: "😀" }, "tableName length", "tableName pattern"],
    ]),
    ["Query", { ...T, Limit: 0.5 }, "limit value"],
    ["Scan", { ...T, Select: "x", Limit: 0, Segment: -1, TotalSegments: 0 }, "Limit value", "Segment value", "TotalSegments value"],
    ["Scan", { ...T, Select: "x", ReturnConsumedCapacity: "x" }, CAPACITY, "select enum"],
    ["Scan", { ...T, ConditionalOperator: "x" }, OPERATOR],
    ["BatchGetItem", { RequestItems: { ab: { Keys: [Key] } }, ...WRONG_WORDS }, "requestItems keys", CAPACITY],
    ["BatchGetItem", { RequestItems: { Things: { Keys: [] } }, ...WRONG_WORDS }, "RequestItems.Things.member.Keys length"],
    ["BatchWriteItem", { RequestItems: { ab: [{ DeleteRequest: { Key } }] }, ...WRONG_WORDS }, CAPACITY, METRICS],
    ["BatchWriteItem", { RequestItems: { ab: [{ DeleteRequest: { Key } }] } }, "requestItems keys"],
    ["CreateTable", { TableName: "Other", AttributeDefinitions: [attribute("p")], KeySchema: [HASH("p")], LocalSecondaryIndexes: [index("l", "p")], GlobalSecondaryIndexes: [index("g", "p")] },
      "globalSecondaryIndexes.1.member.indexName length", "localSecondaryIndexes.1.member.indexName length"],
    ["PutItem", { ...VERY_DEEP, ...WRONG_WORDS }, RETURNS, OPERATOR, "item null", ON_FAILURE, CAPACITY, METRICS],
    ["UpdateItem", { ...VERY_DEEP, ...WRONG_WORDS }, CAPACITY, RETURNS, OPERATOR, ON_FAILURE, METRICS, "key null"],
    ["DeleteItem", { ...VERY_DEEP, ...WRONG_WORDS }, RETURNS, OPERATOR, ON_FAILURE, CAPACITY, METRICS, "key null"],
  ])
    it(`${call} report ${violations.join(", ")}`, async () => {
      const found = (await said(call, body)).split("; ").map((one) => / at '([^']*)' failed .*?(null|length|pattern|enum|value|keys)/.exec(one).slice(1).join(" "));
      assert.deepEqual(found, violations);
    });

  const actions = (...list) => ({ TransactItems: list.map((more) => ({ Put: { ...T, Item: Key, ...more } })) });
  const [BAD_VALUE, BAD_TEXT] = [{ Item: { p: N("x") } }, { ConditionExpression: "!" }];
  for (const [call, what, body, sentence] of [
    ["Query", "a wrong ConditionalOperator alone", { ...T, Limit: 0, ...WRONG_WORDS }, "Value 'x' at 'conditionalOperator' failed to satisfy constraint: Member must satisfy enum value set: [AND, OR]"],
    ["BatchGetItem", "a map as compact JSON", '{"RequestItems": {"a \\" b": {"Keys": [ {} ]}}}', /Value '\{"a \\" b":\{"Keys":\[\{\}\]\}\}' at 'requestItems'/],
    ["BatchWriteItem", "a map as Java prints it", { RequestItems: { Things: [] } }, /Value '\{Things=\[\]\}' at 'requestItems' failed to satisfy constraint: Map value/],
    ["BatchExecuteStatement", "statements as Java prints them", { Statements: Array(26).fill({ Statement: "x" }) },
      /Value '\[(BatchStatementRequest\(statement=x, parameters=null, consistentRead=null, returnValuesOnConditionCheckFailure=null\)(, )?){26}\]' at 'statements'/],
    ["BatchGetItem", "old and new parameters of two tables", { RequestItems: { Things: { Keys: [Key], AttributesToGet: ["a"] }, Other: { Keys: [Key], ProjectionExpression: "a" } } }, /^Can not use both/],
    ...[63, 64, 900].map((levels) => ["PutItem", `${levels} levels`, { ...T, Item: { ...Key, v: nested(levels) } }, TOO_DEEP]),
    ["DeleteItem", "ReturnValues before a very deep value", { ...VERY_DEEP, Key, ReturnValues: "ALL_NEW" }, "ReturnValues can only be ALL_OLD or NONE"],
    ["Query", "a start key that is too deep", { ...T, ExclusiveStartKey: { p: nested(33) } }, `The provided starting key is invalid: ${TOO_DEEP}`],
    ["UpdateItem", "a long expression without its size", { ...T, Key, UpdateExpression: "x".repeat(4097) }, counted("Invalid UpdateExpression: Expression size has exceeded the maximum allowed size;")],
    ...["Query", "Scan"].flatMap((call) => [
      [call, "a count of a projection", { ...T, Select: "COUNT", ProjectionExpression: "a" }, counted("Cannot specify the ProjectionExpression when choosing to get only the Count")],
      [call, "all of some attributes", { ...T, Select: "ALL_ATTRIBUTES", AttributesToGet: ["a"], ConditionalOperator: "OR" }, counted("Cannot specify the AttributesToGet when choosing to get ALL_ATTRIBUTES")],
      [call, "a missing projection", { ...T, Select: "SPECIFIC_ATTRIBUTES", Segment: 1 }, counted("Must specify the AttributesToGet or ProjectionExpression when choosing to get SPECIFIC_ATTRIBUTES")],
      [call, "a missing index", { ...T, Select: "ALL_PROJECTED_ATTRIBUTES" }, counted("ALL_PROJECTED_ATTRIBUTES can be used only when Querying using an IndexName")],
    ]),
    ["Scan", "a segment before a start key", { ...T, Segment: 1, ExclusiveStartKey: { p: {} } }, /^The TotalSegments parameter is required/],
    ["TransactWriteItems", "an expression before a later value", actions(BAD_TEXT, BAD_VALUE), /^Invalid ConditionExpression/],
    ["TransactWriteItems", "a value before a later expression", actions(BAD_VALUE, BAD_TEXT), /^The parameter cannot/],
    ["TransactWriteItems", "an action's expression before its item", actions({ ...BAD_VALUE, ...BAD_TEXT }), /^Invalid ConditionExpression/],
    ["TransactWriteItems", "an empty name before a value that is too deep", actions({ Item: { v: nested(33), "": S("x") } }), /Empty attribute name$/],
    ["TransactWriteItems", "an expression before the size of an item", actions({ Item: { ...Key, v: S("x".repeat(409600)) } }, BAD_TEXT), /^Invalid ConditionExpression/],
    ["Scan", "values without an expression", { ...T, ExpressionAttributeValues: { ":v": S("a") } }, /: FilterExpression is null$/],
    ...Object.entries({ GlobalTableSettingsReplicationMode: "ENABLED", DisassociationProtectionEnabled: true, MultiAccountReplicaReady: true, ReplicaTransitRoleArn: "arn:" })
      .map(([member, value]) => ["UpdateTable", member, { ...T, BillingMode: "PAY_PER_REQUEST", [member]: value }, `${P}${member} is not available here`]),
  ])
    it(`${call} report ${what}`, async () => (typeof sentence === "string" ? assert.equal : assert.match)(await said(call, body), sentence));

  it("all calls read no JSON of more than 2,000 levels", async () => {
    const { json } = await db.post("PutItem", `{"Item":{"v":${'{"L":['.repeat(1100)}${"]}".repeat(1100)}}}`);
    assert.deepEqual(json, { __type: "com.amazon.coral.service#SerializationException" });
  });
});
