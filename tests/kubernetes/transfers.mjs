// transfers.mjs run|verify URL LOG: transfers between accounts, by an AWS SDK with its default retries.
// `run` appends "ok ID" or "failed ID ERROR" to LOG until SIGTERM. `verify` compares the database with LOG.
import assert from "node:assert/strict";
import { randomInt, randomUUID } from "node:crypto";
import { appendFileSync, readFileSync } from "node:fs";
import { createRequire } from "node:module";
import { setTimeout } from "node:timers/promises";

const { DynamoDB, paginateScan } = createRequire(new URL("../dynamo/", import.meta.url))("@aws-sdk/client-dynamodb");
const [command, endpoint, log] = process.argv.slice(2);
const WORKERS = 4, ACCOUNTS = 16, PAUSE_MS = 250;
let stopping = false;

const add = (id, amount) => ({
  Update: { TableName: "Accounts", Key: { Id: { S: id } }, UpdateExpression: "ADD Balance :n", ExpressionAttributeValues: { ":n": { N: `${amount}` } } },
});

// Each worker has its own accounts, because an SDK does not retry conflicts. Half of them let the Service choose a pod for each request.
async function work(worker) {
  const client = new DynamoDB({ endpoint, requestHandler: { httpsAgent: { keepAlive: worker % 2 === 0 } } });
  while (!stopping) {
    const id = randomUUID(), first = randomInt(ACCOUNTS), amount = randomInt(1, 100);
    const from = `${worker}-${first}`, to = `${worker}-${(first + randomInt(1, ACCOUNTS)) % ACCOUNTS}`;
    const receipt = { Put: { TableName: "Receipts", Item: { Id: { S: id }, From: { S: from }, To: { S: to }, Amount: { N: `${amount}` } } } };
    try {
      await client.transactWriteItems({ TransactItems: [add(from, -amount), add(to, amount), receipt] }, { abortSignal: AbortSignal.timeout(60_000) });
      appendFileSync(log, `ok ${id}\n`);
    } catch (error) {
      appendFileSync(log, `failed ${id} ${new Date().toISOString()} worker ${worker} ${error.name}: ${error.message}\n`);
    }
    await setTimeout(PAUSE_MS);
  }
  client.destroy();
}

async function scan(TableName) {
  const items = [];
  for await (const page of paginateScan({ client: new DynamoDB({ endpoint }) }, { TableName, ConsistentRead: true })) items.push(...page.Items);
  return items;
}

async function verify() {
  const receipts = await scan("Receipts"), stored = new Set(receipts.map(({ Id }) => Id.S)), balances = {};
  const acknowledged = readFileSync(log, "utf8").match(/(?<=^ok ).*/gm);
  assert.deepEqual(acknowledged.filter((id) => !stored.has(id)), [], "acknowledged transfers are lost");
  for (const { From, To, Amount } of receipts) {
    balances[From.S] = (balances[From.S] ?? 0) - Number(Amount.N);
    balances[To.S] = (balances[To.S] ?? 0) + Number(Amount.N);
  }
  assert.deepEqual(Object.fromEntries((await scan("Accounts")).map(({ Id, Balance }) => [Id.S, Number(Balance.N)])), balances);
}

if (command === "run") {
  process.on("SIGTERM", () => { stopping = true; });
  await Promise.all(Array.from({ length: WORKERS }, (_, worker) => work(worker)));
} else {
  await verify();
}
