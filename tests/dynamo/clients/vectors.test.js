// SPDX-License-Identifier: MIT
// Vector indexes and SearchVectors through the AWS SDK.
import assert from "node:assert/strict";
import { describe, it } from "node:test";
import { DynamoDB } from "@aws-sdk/client-dynamodb";
import { HASH, attribute, useServer } from "../lib/suite.js";

describe("the AWS SDK", () => {
  const db = useServer();

  it("creates, describes and searches a vector index", async (t) => {
    const client = new DynamoDB({ endpoint: db.endpoint, region: "us-east-1", credentials: { accessKeyId: "any", secretAccessKey: "any" } });
    t.after(() => client.destroy());
    const TableName = "Docs", index = {
      IndexName: "Near", VectorAttribute: { AttributeName: "v" }, Dimensions: 2, DistanceFunction: "DOT_PRODUCT",
      SearchSchema: [{ AttributeName: "t", SearchSchemaElementType: "HASH" }], Projection: { ProjectionType: "KEYS_ONLY" },
    };
    await client.createTable({ TableName, BillingMode: "PAY_PER_REQUEST", AttributeDefinitions: [attribute("p"), attribute("t")], KeySchema: [HASH("p")], VectorIndexes: [index] });
    for (const [p, N] of [["a", "1"], ["b", "2.5"]]) await client.putItem({ TableName, Item: { p: { S: p }, t: { S: "x" }, v: { L: [{ N }, { N }] } } });

    const [described] = (await client.describeTable({ TableName })).Table.VectorIndexes;
    assert.deepEqual(described, { ...described, ...index, IndexStatus: "ACTIVE", ItemCount: 2 });
    const search = {
      TableName, IndexName: "Near", SearchVector: [{ N: "1" }, { N: "0" }], TopK: 1, ReturnConsumedCapacity: "TOTAL",
      SearchConditionExpression: "t = :t", ExpressionAttributeValues: { ":t": { S: "x" } },
    };
    const { SearchResults, ConsumedCapacity } = await client.searchVectors(search);
    assert.deepEqual(SearchResults, [{ Item: { p: { S: "b" }, t: { S: "x" } }, Score: 2.5 }]);
    assert.ok(ConsumedCapacity.VectorSearchRequestBytes > 0);

    await client.updateTable({ TableName, VectorIndexUpdates: [{ Delete: { IndexName: "Near" } }] });
    await assert.rejects(client.searchVectors(search), { name: "ValidationException" });
  });
});
