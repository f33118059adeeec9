// SPDX-License-Identifier: MIT
// Processes that make calls with each client, when they are told to. A caller reads lines with these words:
//
//     METHOD ID TOKEN TIMEOUT_MS CLOCK_S STEP_S
//
// METHOD is "call", "wait" for a call that may wait, or "transact" for a pipeline in Lua. TOKEN is "-" for the client's own. The caller's
// time of day is CLOCK_S ahead, and steps by STEP_S during the call. It answers "done", "unknown TOKEN" or "failed CODE".
import assert from "node:assert/strict";
import { spawn } from "node:child_process";
import { createInterface } from "node:readline";
import { folderWith } from "../lib/local.js";
import { PYTHON, PYTHON_ENV } from "../lib/packages.js";

/** A call counts in one item, and is refused while another item exists. In a ring, the two are often in different groups. */
export const scripts = folderWith({ "counts.lua": `return { table = "Counts", partition_key = "Id:S", procedures = {
  add = function(db, args)
    if db:get("Counts", { Id = "closed " .. args.id }) then perilune.refuse { code = "closed", message = "it is closed" } end
    db:update("Counts", { Id = args.id }, { add = { N = 1 } })
  end,
  now = function() return perilune.now() end,
} }` });

const COMMANDS = {
  javascript: ["node", "tests/dynamo/packages/caller.js"],
  python: [PYTHON, "tests/dynamo/packages/caller.py", "blocking"],
  asyncio: [PYTHON, "tests/dynamo/packages/caller.py", "asyncio"],
  lua: ["lua5.4", "tests/dynamo/packages/caller.lua"],
};

/** Starts `count` callers of each client. They reach each node through the relay. */
export async function startCallers(t, relay, findNodes, count) {
  const ports = (protocol) => Promise.all(findNodes.map((findNode) => relay.listen(findNode, protocol)));
  const http = (await ports("http")).map((port) => `http://127.0.0.1:${port}`), line = (await ports("line")).map((port) => `127.0.0.1:${port}`);
  t.after(() => relay.close());
  return Object.entries(COMMANDS).flatMap(([client, [program, ...words]]) => Array.from({ length: count }, () => {
    const env = { ...process.env, ...PYTHON_ENV, LUA_PATH: "lua/?.lua;lua/?/init.lua;;" };
    const child = spawn(program, [...words, ...(client === "lua" ? line : http)], { env, stdio: ["pipe", "pipe", "inherit"] });
    const answers = createInterface(child.stdout)[Symbol.asyncIterator]();
    t.after(() => child.kill("SIGKILL"));
    async function call({ method, id, token = client === "lua" ? id : "-", timeoutMs, clockS = 0, stepS = 0 }) {
      child.stdin.write(`${method} ${id} ${token} ${timeoutMs} ${clockS} ${stepS}\n`);
      const { value } = await answers.next();
      assert.ok(value, `the caller with the ${client} client has ended`);
      return value.split(" ");
    }
    return { client, call, methods: ["call", "wait", ...(client === "lua" ? ["transact"] : [])] };
  }));
}
