// SPDX-License-Identifier: MIT
// POST /call/NAME where it must be forwarded.
import { describe } from "node:test";
import { itCallsProcedures } from "../lib/procedures.js";
import { startFollower, startGroups, startSpare } from "../lib/server.js";

for (const [what, start] of Object.entries({ "a follower": startFollower, "a spare": startSpare, "a ring of several groups": startGroups }))
  describe(`POST /call/NAME at ${what}`, () => void itCallsProcedures(start));
