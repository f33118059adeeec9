// Each test has its own database in memory, and uses it as a browser does. The
// program `perilune` must be on the PATH.
import assert from "node:assert/strict";
import { spawn } from "node:child_process";
import { once } from "node:events";
import { createInterface } from "node:readline";
import { test } from "node:test";
import { connect } from "perilune-client";

const HELLO = { room: "lobby", name: "Ada", text: "Hello" };
const LIMITS = { timeout: 60_000 };

/** @param {import("node:test").TestContext} t */
async function startChat(t) {
  const command =
    "local -port 0 -inMemory -sharedDb --scripts tables --gateway 127.0.0.1:0 --log-level warn";
  const child = spawn("perilune", command.split(" "), {
    stdio: ["ignore", "pipe", "inherit"],
  });
  t.after(() => child.kill());
  await once(child, "spawn");
  for await (const line of createInterface(child.stdout)) {
    const gateway = line.match(/gateway +(http:\S+)/)?.[1];
    if (gateway) {
      return connect({ gateway });
    }
  }
  throw new Error("perilune did not start");
}

test("a subscriber gets a new message", LIMITS, async (t) => {
  const db = await startChat(t);
  const conversation = db.subscribe("conversation", { room: "lobby" });
  t.after(() => conversation.close());
  assert.deepEqual((await conversation.next()).value, []);
  await db.call("say", HELLO);
  assert.equal((await conversation.next()).value[0].Text, "Hello");
});

test("a draft that is sent twice is stored once", LIMITS, async (t) => {
  const db = await startChat(t);
  const token = crypto.randomUUID();
  await db.call("say", HELLO, { token });
  await db.call("say", HELLO, { token });
  assert.equal((await db.read("conversation", { room: "lobby" })).length, 1);
});

test("a blank message is refused", LIMITS, async (t) => {
  const db = await startChat(t);
  await assert.rejects(db.call("say", { ...HELLO, text: " " }), {
    code: "blank",
  });
});
