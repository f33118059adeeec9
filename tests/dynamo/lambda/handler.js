// SPDX-License-Identifier: MIT
// A handler as it would run at AWS. It fails once for some changes, and appends the others to a file.
import { appendFileSync } from "node:fs";
import { BatchProcessor, EventType, processPartialResponse } from "@aws-lambda-powertools/batch";
import { DynamoDBStreamSchema } from "@aws-lambda-powertools/parser/schemas/dynamodb";

const processor = new BatchProcessor(EventType.DynamoDBStreams), failed = new Set();

export function handler(event, context) {
  DynamoDBStreamSchema.parse(event);
  let hasFailed = false; // Powertools goes on after a failure, which would change the order
  return processPartialResponse(event, async ({ eventID, dynamodb, userIdentity }) => {
    const n = Number(dynamodb.NewImage?.n.N);
    if (n % 4 === 1 && !failed.has(eventID)) hasFailed = Boolean(failed.add(eventID));
    if (hasFailed) throw new Error("not now");
    appendFileSync(process.env.HANDLED, `${JSON.stringify([dynamodb.Keys.id.S, userIdentity?.principalId ?? n])}\n`);
  }, processor, { context, processInParallel: false });
}
