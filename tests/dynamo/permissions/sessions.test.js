// SPDX-License-Identifier: MIT
// Whoever writes a session signs in as anybody, so that needs `admin` on all.
import assert from "node:assert/strict";
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { it } from "node:test";
import { makeFolder, signIn, until } from "../lib/keys.js";
import { startCache, startFourthNode, startNode, startSpare } from "../lib/server.js";

const TableName = "Sessions";
const Key = { Caller: { S: "ann" }, Session: { S: "s" } };
const update = { TableName, Key, UpdateExpression: "REMOVE Ends" };
const WHERE = `WHERE "Caller" = 'ann' AND "Session" = 's'`;
const insert = { Statement: `INSERT INTO Sessions VALUE {'Caller': 'bob', 'Session': 's'}` };

/** @type {[string, object][]} */
const WRITES = [
  ["PutItem", { TableName, Item: Key }],
  ["UpdateItem", update],
  ["BatchWriteItem", { RequestItems: { Sessions: [{ DeleteRequest: { Key: { ...Key, Session: { S: "t" } } } }, { PutRequest: { Item: Key } }] } }],
  ["TransactWriteItems", { TransactItems: [{ Put: { TableName, Item: Key } }] }],
  ["TransactWriteItems", { TransactItems: [{ Update: update }] }],
  ["ExecuteStatement", insert],
  ["ExecuteTransaction", { TransactStatements: [{ Statement: `UPDATE Sessions REMOVE Ends ${WHERE}` }] }],
];

/** @type {[string, object][]} */
const DELETES = [
  ["DeleteItem", { TableName, Key }],
  ["BatchWriteItem", { RequestItems: { Sessions: [{ DeleteRequest: { Key } }] } }],
  ["TransactWriteItems", { TransactItems: [{ Delete: { TableName, Key } }] }],
  ["ExecuteStatement", { Statement: `DELETE FROM Sessions ${WHERE}` }],
];

/** @type {Record<string, (flags: string[]) => Promise<any>>} */
const PLACES = {
  "one node": (flags) => startNode(...flags),
  "a ring's node without data": startSpare,
  "a cluster's spare, which has no tables": startFourthNode,
  "a cache whose own key may do everything": async (flags) => {
    const origin = await startSpare(flags), cache = await startCache(origin, ...flags.toSpliced(flags.indexOf("--scripts"), 2));
    return { ...cache, stop: () => cache.stop().finally(() => origin.stop()) };
  },
};

for (const [place, start] of Object.entries(PLACES)) {
  it(`lets a writer only delete sessions, at ${place}`, async (t) => {
    const folder = makeFolder({ writer: "write=* admin=Sessions", admin: "admin=*" });
    writeFileSync(join(folder.path, "tables", "sessions.lua"), 'return { table = "Sessions", sessions = true }');
    writeFileSync(join(folder.path, "tables", "calls.lua"), 'return { table = "Calls", partition_key = "Owner:S", schedule = true }');
    const server = await start(folder.flags);
    const [writer, admin] = [await signIn(server, "writer"), await signIn(server, "admin")];
    t.after(async () => {
      writer.close();
      admin.close();
      await server.stop();
      folder.remove();
    });
    await until(async () => (await admin.ask("DESCRIBE Sessions")).startsWith("OK"));
    for (const [name, input] of WRITES) {
      await assert.rejects(writer.call(name, input), { name: "AccessDeniedException" }, name);
      await admin.call(name, input);
    }
    assert.match(await writer.ask('PUT Calls {"Owner":"ann","Call":"any/k"}'), /^ERR AccessDeniedException/);
    await assert.rejects(writer.call("PutItem", { TableName: "Calls", Item: { Owner: { S: "ann" }, Call: { S: "any/k" } } }), { name: "AccessDeniedException" });
    const put = 'PUT Sessions {"Caller":"ann","Session":"s"}';
    assert.match(await writer.ask(put), /^ERR AccessDeniedException/);
    assert.equal(await admin.ask(put), "OK");
    assert.equal(await writer.ask(put.replace("PUT", "DEL")), "OK");
    for (const [name, input] of DELETES) await writer.call(name, input);
  });
}
