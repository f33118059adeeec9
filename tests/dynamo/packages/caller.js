// SPDX-License-Identifier: MIT
// caller.js ENDPOINT...: see callers.js.
import { createInterface } from "node:readline";
import { connect, PeriluneError, UnknownOutcome } from "../../../clients/javascript/src/client.js";

const db = connect({ endpoints: process.argv.slice(2), attemptTimeoutMs: 1000 }), trueNow = Date.now;

for await (const line of createInterface(process.stdin)) {
  const [method, id, token, timeoutMs, clockS, stepS] = line.split(" "), stepsAt = trueNow() + 200;
  Date.now = () => trueNow() + 1000 * clockS + (trueNow() > stepsAt ? 1000 * stepS : 0);
  try {
    await db.call("add", { id }, { token: token === "-" ? undefined : token, timeoutMs: Number(timeoutMs), waitMs: method === "wait" ? 1000 : 0 });
    console.log("done");
  } catch (error) {
    if (!(error instanceof PeriluneError)) throw error;
    console.log(error instanceof UnknownOutcome ? `unknown ${error.token}` : `failed ${error.code}`);
  }
}
