// What a session in another group costs a write on six nodes: node bench/gateway/ring.mjs DIRECTORY [--quick]
// Both kinds of write go to the same items through the gateways of all nodes. A result is the CPU time of all nodes.
import { parseArgs } from "node:util";
import { CONNECTIONS } from "../support/contenders.mjs";
import { cpuSeconds, freePort, Nodes } from "../support/nodes.mjs";
import { cellsOf, measurePairs, printHead, printRow, verdict } from "../support/pairs.mjs";
import { layoutOf, startRing } from "../support/rings.mjs";
import { agent, call, repeat } from "./requests.mjs";

const { values: { quick }, positionals: [place] } = parseArgs({ allowPositionals: true, options: { quick: { type: "boolean" } } });
if (!place) throw new Error("usage: ring.mjs DIRECTORY [--quick]");
const [PAIRS, REQUESTS] = quick ? [1, 200] : [5, 5000];
const NODES = 6, NAMES = 16 * CONNECTIONS, GOAL = 3;

const nodes = new Nodes(`${place}/gateway-ring`, ["--log-level", "error", "--scripts", "bench/gateway/tables", "--gateway-rate", "0"]);
const ports = await Promise.all(Array.from({ length: NODES }, freePort));
await startRing(nodes, NODES, (i) => ({ options: ["--gateway", `127.0.0.1:${ports[i]}`] }));

const [{ partitions }] = (await layoutOf(nodes)).groups;
/** @type {[string[], string[]]} */
const [users, notes] = [[], []];
for (let i = 0; i < NAMES; i++) {
  const { partition } = await nodes.ask("n1", `RING WHERE Notes {"Id":"name ${i}"}`);
  (partitions.includes(partition) ? users : notes).push(`name ${i}`);
}
/** @type {string[]} */
const sessions = [];
await repeat(users.length, async (i) => (sessions[i] = await call(ports[0], "enter", "", { name: users[i] })));

const spent = () => [...nodes.running.values()].reduce((sum, { pid }) => sum + cpuSeconds(pid), 0);
const pairs = await measurePairs(PAIRS, async (which) => {
  const before = spent();
  await repeat(REQUESTS, (i) => call(ports[i % NODES], "write_to", which === 0 ? sessions[i % sessions.length] : "", { name: notes[i % notes.length] }));
  return 1e6 * (spent() - before) / REQUESTS;
});
printHead(`CPU time on ${NODES} nodes, ${PAIRS} pairs`, "with a session of another group", "without a session", "ratio", "goal");
printRow("a write with a key", ...cellsOf(pairs, " µs"), verdict(pairs.ratio <= GOAL, GOAL));
agent.destroy();
await nodes.remove();
