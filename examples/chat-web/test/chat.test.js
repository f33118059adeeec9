// Each test has its own web server, and its own database in memory. The program
// `perilune` must be on the PATH.
import assert from "node:assert/strict";
import { spawn } from "node:child_process";
import { once } from "node:events";
import { createInterface } from "node:readline";
import { test } from "node:test";
import { connect } from "perilune-client";
import { createChatServer } from "../server.js";

const HELLO = { room: "lobby", name: "Ada", text: "Hello", token: "draft-1" };
const LIMITS = { timeout: 60_000 };

/** @param {import("node:test").TestContext} t */
async function startDatabase(t) {
  const flags = [
    "-port",
    "0",
    "-inMemory",
    "-sharedDb",
    "--scripts",
    "tables",
    "--log-level",
    "warn",
  ];
  const child = spawn("perilune", ["local", ...flags], {
    stdio: ["ignore", "pipe", "inherit"],
  });
  t.after(() => child.kill());
  await once(child, "spawn");
  for await (const line of createInterface(child.stdout)) {
    const endpoints = line.match(/http:\/\/[\d.:]+/)?.[0];
    if (endpoints) {
      return connect({ endpoints });
    }
  }
  throw new Error("perilune did not start");
}

/** @param {import("node:test").TestContext} t */
async function startChat(t) {
  const db = await startDatabase(t);
  const server = createChatServer(db).listen(0, "127.0.0.1");
  t.after(() => {
    server.close();
    server.closeAllConnections();
  });
  await once(server, "listening");
  const { port } = /** @type {import("node:net").AddressInfo} */ (
    server.address()
  );
  /** @param {object} message */
  const post = (message) =>
    fetch(`http://127.0.0.1:${port}/messages`, {
      method: "POST",
      headers: { "Content-Type": "application/json" },
      body: JSON.stringify(message),
    });
  return { db, post };
}

test("a subscriber gets a new message", LIMITS, async (t) => {
  const { db, post } = await startChat(t);
  const conversation = db.subscribe("conversation", { room: "lobby" });
  t.after(() => conversation.close());
  assert.deepEqual((await conversation.next()).value, []);
  assert.equal((await post(HELLO)).status, 200);
  assert.equal((await conversation.next()).value[0].Text, "Hello");
});

test("a draft that is sent twice is stored once", LIMITS, async (t) => {
  const { db, post } = await startChat(t);
  await post(HELLO);
  await post(HELLO);
  assert.equal((await db.read("conversation", { room: "lobby" })).length, 1);
});

test("a blank message is refused", LIMITS, async (t) => {
  const { post } = await startChat(t);
  assert.equal((await post({ ...HELLO, text: " " })).status, 422);
});
