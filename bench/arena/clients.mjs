// The clients through which a program can call the game's procedures. Each makes the given calls one after the other, and returns their times.
import assert from "node:assert/strict";
import { connect } from "../../clients/javascript/src/client.js";
import { run } from "../support/nodes.mjs";

/** @typedef {{ name: string, args: Record<string, string | number>, isRead: boolean, caller?: string, session?: string }} Call */
/** @typedef {{ name: string, hasCallers: boolean, timeCalls: (calls: Call[]) => Promise<number[]> }} Client the times are in milliseconds */

/** @param {Call[]} calls @param {(call: Call) => Promise<unknown>} send */
async function timeEach(calls, send) {
  const times = [];
  for (const call of calls) {
    const began = performance.now();
    await send(call);
    times.push(performance.now() - began);
  }
  return times;
}

/** @param {Parameters<typeof connect>[0]} options @returns {Client["timeCalls"]} */
function inJavaScript(options) {
  const db = connect(options);
  return (calls) => timeEach(calls, ({ name, args, isRead, session }) => {
    if (session) db.session = session;
    return isRead ? db.read(name, args) : db.call(name, args);
  });
}

/** @param {string} gateway @returns {Client["timeCalls"]} */
const withFetch = (gateway) => (calls) => timeEach(calls, async ({ name, args, session }) => {
  const headers = { "content-type": "application/json", ...(session && { authorization: `Bearer ${session}` }) };
  const response = await fetch(`${gateway}/perilune/call/${name}`, { method: "POST", headers, body: JSON.stringify(args) });
  assert.equal(response.status, 200, await response.text());
});

/** The program gets the calls as its last argument, and prints a line for each. @param {string[]} command @returns {Client["timeCalls"]} */
const inProgram = (...command) => async (calls) => (await run("env", [...command, JSON.stringify(calls)])).stdout.trim().split("\n").map(Number);

/**
 * @param {import("../support/server.mjs").Server} server
 * @param {string} gateway its URL
 * @returns {Client[]}
 */
export function clientsOf(server, gateway) {
  const endpoint = `http://127.0.0.1:${server.http}`;
  const python = ["PYTHONPATH=clients/python", "/usr/bin/python3", "-B", "bench/arena/client.py"];
  const lua = ["LUA_PATH=lua/?.lua;lua/?/init.lua;;", "LUA_CPATH=build/release/?.so;;", "lua5.4", "bench/arena/client.lua"];
  return [
    { name: "JavaScript at the gateway", hasCallers: true, timeCalls: inJavaScript({ gateway }) },
    { name: "fetch at the gateway", hasCallers: true, timeCalls: withFetch(gateway) },
    { name: "Lua", hasCallers: true, timeCalls: inProgram(...lua, `127.0.0.1:${server.line}`) },
    { name: "JavaScript", hasCallers: false, timeCalls: inJavaScript({ endpoints: endpoint }) },
    { name: "Python", hasCallers: false, timeCalls: inProgram(...python, "perilune", endpoint) },
    { name: "boto3", hasCallers: false, timeCalls: inProgram(...python, "boto3", endpoint) },
  ];
}
