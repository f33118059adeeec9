// SPDX-License-Identifier: MIT
// Waits for states that are reached in the background. Never use them to repeat a check that must hold at once.
import assert from "node:assert/strict";
import { setTimeout } from "node:timers/promises";
import { inspect } from "node:util";
import { openLine } from "./line.js";

const DEADLINE_MS = 120_000 * Number(process.env.PL_TIME_FACTOR ?? 1); // even a very busy machine meets it
const SHOWN_LINES = 40;

/** @type {Set<string[]>} what each server has printed, unless it has ended without an error */
export const logs = new Set();

/**
 * Resolves to the first result of `look` for which `holds` is true. At the deadline it fails with the last result and the logs.
 * @template T
 * @param {() => T | Promise<T>} look
 * @param {(seen: T) => unknown} [holds]
 */
export async function eventually(look, holds = Boolean) {
  let seen;
  for (const deadline = performance.now() + DEADLINE_MS; performance.now() < deadline; await setTimeout(20))
    if (holds((seen = await look()))) return seen;
  const ends = [...logs].map((said) => said.join("").split("\n").slice(-SHOWN_LINES).join("\n"));
  assert.fail(`it never came true: ${holds === Boolean ? look : holds}\nlast seen: ${inspect(seen, { depth: 4 })}\n${ends.join("\n")}`);
}

/**
 * The JSON with which a node answers a request.
 * @param {{ line: string }} node
 * @param {string} request
 * @param {string[]} [key] its id and secret
 */
export async function askNode(node, request, key) {
  const line = await openLine(node.line);
  try {
    if (key) await line.authenticate(key[0], key[1]); // a port with --line-access open refuses this, and needs no key
    const reply = await line.ask(request);
    assert.match(reply, /^OK /);
    return JSON.parse(reply.slice(3));
  } finally {
    line.close();
  }
}

/**
 * Wait until the nodes of one group and its spares are admitted, have copied their replicas, and have applied what the leader had at
 * the call. Each node is asked about itself, because a successful read may have been forwarded.
 * @param {{ line: string }[]} nodes with the leader
 * @param {string[]} [key]
 */
export async function settled(nodes, key) {
  const askAll = (request) => () => Promise.all(nodes.map((node) => askNode(node, request, key)));
  const leaderIn = (all) => all.find(({ role }) => role === "leader");
  const target = leaderIn(await eventually(askAll("STATS"), leaderIn)).applied_entry;
  await eventually(askAll("NODES"), (lists) => lists.every((rows) => rows.some((row) => row.self && row.state === "up")));
  // A replica sends no Raft message until its node is admitted.
  await eventually(askAll("STATS"), (all) => all.every((own) => own.role !== "follower" || (own.raft_messages > 0 && own.applied_entry >= target)));
}
