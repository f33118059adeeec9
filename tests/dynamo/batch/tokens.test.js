// SPDX-License-Identifier: MIT
// What makes a transaction the repetition of an earlier one with the same token.
import assert from "node:assert/strict";
import { describe, it } from "node:test";
import { ask, makeTable, refuses } from "../lib/check.js";
import { folderWith } from "../lib/local.js";
import { execute } from "../lib/packages.js";
import { BINARY, run } from "../lib/server.js";
import { arn, useThings } from "../lib/suite.js";
import { M, N, S } from "../lib/values.js";

const MISMATCH = ["IdempotentParameterMismatchException", "Specified idempotent token was used with different request parameters within the idempotency window"];
const PAY = "UPDATE Things SET n = n + ?, payer = ? WHERE p = 'a' AND n >= 0";
const statements = (ClientRequestToken, Statement = PAY, amount = "5", payer = { name: S("Ida"), town: S("Ulm") }) =>
  ({ ClientRequestToken, TransactStatements: [{ Statement, Parameters: [N(amount), M(payer)] }] });
const actions = (ClientRequestToken, TableName = "Things") =>
  ({ ClientRequestToken, TransactItems: [{ Update: { TableName, Key: { p: S("a") }, UpdateExpression: "ADD n :n", ExpressionAttributeValues: { ":n": N(1) } } }] });

describe("a repeated transaction", () => {
  const db = useThings();

  it("is compared by the meaning of its statements", async () => {
    await db.put("a", { n: N(0) });
    await db.ask("ExecuteTransaction", statements("meaning"));
    await db.ask("ExecuteTransaction", statements("meaning", `update "Things" set n=n+?,payer=? /* again */ where p='a' and n>=0.0;`, "5.00", { town: S("Ulm"), name: S("Ida") }));
    for (const other of [[PAY.replace("+", "-")], [PAY.replace(">=", ">")], [PAY.replace("payer", "payee")], [PAY.replace("'a'", "'b'")], [PAY, "6"], [PAY, "5", {}]])
      await db.refuses("ExecuteTransaction", statements("meaning", ...other), ...MISMATCH);
    assert.deepEqual((await db.get("a")).n, N(5));
  });

  it("must ask for the same answer", async () => {
    await db.put("a", { n: N(0) });
    for (const [call, input, ...others] of [
      ["TransactWriteItems", actions("plain"), { ReturnConsumedCapacity: "TOTAL" }, { ReturnItemCollectionMetrics: "SIZE" }],
      ["TransactWriteItems", { ...actions("total"), ReturnConsumedCapacity: "TOTAL" }, { ReturnConsumedCapacity: "INDEXES" }, { ReturnConsumedCapacity: undefined }],
      ["ExecuteTransaction", statements("statements"), { ReturnConsumedCapacity: "TOTAL" }],
    ]) {
      await db.ask(call, input);
      for (const other of others) await db.refuses(call, { ...input, ...other }, ...MISMATCH);
      await db.ask(call, input);
    }
    await db.ask("TransactWriteItems", { ...actions("plain", arn("Things")), ReturnConsumedCapacity: "NONE", ReturnItemCollectionMetrics: "NONE" });
    assert.deepEqual((await db.get("a")).n, N(7));
  });
});

it("a token of the previous release matches its repetition after the upgrade", { skip: !process.env.PL_PREVIOUS }, async () => {
  const words = ["serve", "--data", `${folderWith({})}/data`, "--listen", "127.0.0.1:0", "--http", "127.0.0.1:0"];
  const send = async ({ client }, token) => {
    await ask(client, "ExecuteTransaction", statements(`${token} statements`));
    await ask(client, "TransactWriteItems", { ...actions(`${token} actions`), ReturnConsumedCapacity: "TOTAL" });
    return (await ask(client, "GetItem", { TableName: "Things", Key: { p: S("a") }, ConsistentRead: true })).Item.n;
  };
  async function serve(program, use) {
    const server = await run(program, words);
    await use(server).finally(() => server.stop());
  }

  await serve(process.env.PL_PREVIOUS, async (server) => {
    await makeTable(server.client, "Things");
    await ask(server.client, "PutItem", { TableName: "Things", Item: { p: S("a"), n: N(0) } });
    assert.deepEqual(await send(server, "old"), N(6));
  });
  await serve(BINARY, async (server) => assert.deepEqual([await send(server, "old"), await send(server, "new")], [N(6), N(12)]));
  await serve(process.env.PL_PREVIOUS, async (server) => assert.deepEqual(await send(server, "new"), N(12)));
  await serve(BINARY, async (server) => {
    await execute(["perilune", "upgrade", "--connect", server.line]);
    assert.deepEqual([await send(server, "old"), await send(server, "new")], [N(12), N(12)]);
    await refuses(server.client, "ExecuteTransaction", statements("old statements", PAY, "6"), ...MISMATCH);
  });
});
