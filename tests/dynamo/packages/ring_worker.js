// SPDX-License-Identifier: MIT
// ring_worker.js NAME ENDPOINT...: 64 callers and four subscribers for ring.test.js. It prints a line for each acknowledged call,
// until its input ends.
import assert from "node:assert/strict";
import { setTimeout } from "node:timers/promises";
import { connect, PeriluneError, UnknownOutcome } from "../../../clients/javascript/src/client.js";

const [name, ...endpoints] = process.argv.slice(2), seen = [-1, -1, -1, -1];
const open = () => connect({ endpoints, key: { id: "app", secret: "secret-of-app" }, timeoutMs: 120_000 }), db = open();
let total = 0;
process.stdin.resume();

// Any error but an unknown outcome promises that nothing was done, so the next try has a new token.
async function add(args) {
  for (let token, timeoutMs = 500; ; timeoutMs = undefined) {
    try {
      return await db.call("add", args, { token, timeoutMs });
    } catch (error) {
      if (!(error instanceof PeriluneError) || !timeoutMs) throw error;
      if (error instanceof UnknownOutcome) token = error.token;
    }
  }
}

async function call(_, caller) {
  for (let count = 1; await setTimeout(Math.random() * 4000, true) && !process.stdin.readableEnded; count++) {
    assert.equal(await add({ name, caller }), count);
    console.log(++total);
  }
}

seen.forEach(async (_, i) => {
  for await (const sum of open().subscribe("sum", { name }, { onOutage() {} })) {
    assert.ok(sum > seen[i], `${sum} came after ${seen[i]}`);
    seen[i] = sum;
  }
});
await Promise.all(Array.from({ length: 64 }, call));
assert.equal(await db.read("sum", { name }), total);
while (seen.some((sum) => sum !== total)) await setTimeout(50);
process.exit(0);
