// SPDX-License-Identifier: MIT
// The fetch of Deno and Bun repeats a request when its connection drops. The client must still know of each attempt.
import assert from "node:assert/strict";
import { existsSync } from "node:fs";
import { after, describe, it } from "node:test";
import { execute } from "../lib/packages.js";
import { startStage } from "./stage.js";

const RUNTIMES = {
  node: [process.execPath],
  deno: ["build/deno/bin/deno", "run", "--no-config", "--allow-net=127.0.0.1"], // where ./dev installs them
  bun: ["build/bun/bin/bun", "run", "--no-install"],
};
const { server, proxy, stop } = await startStage();

describe("the JavaScript client, when replies are lost", () => {
  after(stop);

  for (const [name, command] of Object.entries(RUNTIMES))
    it(`reports what has happened on ${name}`, { skip: !existsSync(command[0]) && `it needs conda-forge's ${name}` }, async () => {
      const words = [...command, "tests/dynamo/packages/lost_replies.js", name, server.endpoint, proxy];
      assert.equal(await execute(words, { env: { DENO_NO_UPDATE_CHECK: "1", DO_NOT_TRACK: "1" } }), "passed\n");
    });
});
