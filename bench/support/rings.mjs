// Rings of any size on this machine, and the load generator's ways to their nodes.
import { dirname } from "node:path";
import { PROGRAM, run, until } from "./nodes.mjs";

/** @typedef {import("./nodes.mjs").Nodes} Nodes */
/** @typedef {{ partitions: number, groups: { group: string, leader: string, followers: string[], partitions: number[] }[] }} Layout */

export const GROUP_NODES = 3;

/**
 * Resolves when the ring is balanced. No partition moves after that.
 * @param {Nodes} nodes
 * @param {number} size
 * @param {(i: number) => import("./nodes.mjs").Start} [howOf] for each node, from 0
 */
export async function startRing(nodes, size, howOf = () => ({})) {
  for (let i = 0; i < size; i++) {
    const how = howOf(i);
    await nodes.start(`n${i + 1}`, { ...how, options: ["--ring", "--name", `n${i + 1}`, "--zone", "abc"[i % 3], ...how.options ?? []] });
  }
  await until(`${size} nodes are balanced`, async () => {
    const ring = await nodes.ask("n1", "RING").catch(() => ({}));
    return ring.balanced && ring.nodes.length === size && ring.voters.length >= GROUP_NODES && ring.groups.length >= size / GROUP_NODES;
  }, 300000);
  await nodes.ask("n1", "RING PAUSE");
}

/** @param {Nodes} nodes @returns {Promise<Layout>} */
export const layoutOf = (nodes) => nodes.ask("n1", "RING LEADERS");

/** The load generator's options for clients that connect to any node. @param {Nodes} nodes */
export const anyPorts = (nodes) => [...nodes.running.values()].flatMap(({ line }) => ["--port", line]);

/**
 * The same for clients that know the groups: each node is asked only for the keys that it holds, or only for those that it leads.
 * @param {Nodes} nodes
 * @param {"members" | "leaders"} to
 */
export async function routedPorts(nodes, to) {
  const ring = await layoutOf(nodes);
  return [...nodes.running].flatMap(([name, { line }]) => {
    const held = ring.groups.flatMap((group) => [group.leader, ...to === "members" ? group.followers : []].includes(name) ? group.partitions : []);
    const flags = Array.from({ length: ring.partitions }, (_, partition) => Number(held.includes(partition))).join("");
    return held.length > 0 ? ["--port", line, "--holds", flags] : [];
  });
}

/**
 * One run of the load generator, with the line protocol.
 * @param {...(string | number)} options
 * @returns {Promise<import("./contenders.mjs").Result>}
 */
export async function loadRing(...options) {
  const { stdout } = await run(`${dirname(PROGRAM)}/bench/load`, ["--protocol", "line", ...options].map(String));
  const result = JSON.parse(stdout);
  if (result.empty > 0) throw new Error(`items are missing: ${stdout}`);
  return result;
}
