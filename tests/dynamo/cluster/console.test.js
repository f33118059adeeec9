// SPDX-License-Identifier: MIT
// The console's route for lines at nodes that must forward them.
import assert from "node:assert/strict";
import { execFileSync } from "node:child_process";
import { describe, it } from "node:test";
import { ask, itRunsLines, jsonOf } from "../lib/console.js";
import { secretOf, until } from "../lib/keys.js";
import { BINARY, startFollower, startGroups, startSpare } from "../lib/server.js";

for (const [what, start] of Object.entries({ "a follower": startFollower, "a spare": startSpare, "a ring of several groups": startGroups })) {
  describe(`the console's lines at ${what}`, () => {
    const server = itRunsLines(start);

    it("gives the verdict of perilune node list", () => until(async () => {
      const env = { ...process.env, PERILUNE_ACCESS_KEYS: `root:${secretOf("root")}` };
      const listed = JSON.parse(execFileSync(BINARY, ["node", "list", "--json", "--user", "root", "--connect", server().line], { env }));
      const health = jsonOf((await ask(server(), "HEALTH", { id: "reader" }))[0]);
      assert.deepEqual(health.nodes.map((row) => row.node), listed.nodes.map((row) => row.node));
      return health.writes === listed.writes;
    }));
  });
}
