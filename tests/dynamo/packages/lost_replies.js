// SPDX-License-Identifier: MIT
// lost_replies.js RUNTIME SERVER PROXY: the checks of runtimes.test.js, for any runtime. PROXY is that of stage.js.
import assert from "node:assert/strict";
import process from "node:process";
import { connect, Refusal, UnknownOutcome } from "../../../clients/javascript/src/client.js";

const [runtime, server, proxy] = process.argv.slice(2), db = connect({ endpoints: server });
const faulty = (id, faults) => connect({ endpoints: `${proxy}/${id}/${faults}`, attemptTimeoutMs: 2000 });
const requests = async (id) => Number(await (await fetch(`${proxy}/${id}/none`)).text());

const once = `${runtime}-once`;
assert.equal(await faulty(once, "none,drop,lose,down,full,hang").call("add", { id: once }), 1);

// The first request of each client only learns the database's time, and leaves a connection that the runtime can use again.
const lost = `${runtime}-lost`, error = await faulty(lost, "none,lose,deny").call("add", { id: lost }).catch((thrown) => thrown);
assert.ok(error instanceof UnknownOutcome, `${error}`);
assert.equal(await db.call("add", { id: lost }, { token: error.token }), 1);

const refused = `${runtime}-refused`;
await assert.rejects(faulty(refused, "none,drop").call("even", { id: lost }), Refusal);
assert.equal(await requests(refused), 4, "the client confirms that the dropped attempt has not committed");

const text = "é😀".repeat(50_000);
assert.equal(await db.call("echo", { text }).then((echo) => echo.text), text);
console.log("passed");
process.exit(0);
