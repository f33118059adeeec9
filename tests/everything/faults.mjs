// The faults. All that they draw comes from the seed.
import { execFile } from "node:child_process";
import { readdirSync, readFileSync, renameSync } from "node:fs";
import { promisify } from "node:util";
import { pause } from "../../bench/support/nodes.mjs";
import { attempt, eventually, pick } from "./checks.mjs";
import { MOST_NODES, PARTITIONS } from "./world.mjs";

/** @typedef {import("./world.mjs").Machine} Machine */
/**
 * @typedef {object} Scene
 * @property {import("./world.mjs").World} world
 * @property {import("./operator.mjs").Operator} operator
 * @property {() => number} random
 * @property {Machine[]} nodes in a random order
 * @property {(text: string) => void} say describes the fault
 * @property {(silent?: Machine) => Promise<void>} hold lets it last, and checks what the ring says meanwhile
 */

const STEPS_S = [2, -2, 8, -8, 3600, -3600, 86400, -86400, 365 * 86400];

/** @param {Machine} machine @param {(pid: number) => Promise<unknown>} meanwhile */
async function whilePaused(machine, meanwhile) {
  const { pid } = machine.process;
  process.kill(pid, "SIGSTOP");
  await meanwhile(pid);
  process.kill(pid, "SIGCONT");
}

/** @param {number} pid */
const isStopped = (pid) => readdirSync(`/proc/${pid}/task`).every((id) => /\) T /.test(readFileSync(`/proc/${pid}/task/${id}/stat`, "latin1")));

/** @param {Scene} scene @param {[Machine, Machine][]} pairs */
async function cut({ world, random, say, hold }, pairs) {
  const [kind, forth, back] = pick([["reset", "reset", "reset"], ["silent", "silent", "silent"],
    ["the first cannot dial", "reset", "up"], ["the first is not heard", "loses sent", "loses received"]], random);
  const set = (there, here) => pairs.forEach(([a, b]) => {
    world.setLink(a, b, there);
    world.setLink(b, a, here);
  });
  say(`${pairs.map(([a, b]) => `${a.name}-${b.name}`).join(" ")}: ${kind}`);
  for (const pair of pairs.filter((machines) => machines.every((machine) => world.nodes.includes(machine))))
    for (const node of pair) world.cutProcesses.add(node.process);
  set(forth, back);
  await hold();
  set("up", "up");
}

/** Each stall is long enough for an election, and too short for the node to count as missing. @param {Scene} scene */
async function stutter({ random, nodes: [node], say, hold }) {
  const [stallMs, runMs] = [600 + Math.round(random() * 400), 500 + Math.round(random() * 1500)];
  let isHeld = true;
  const stall = async () => {
    for (let count = 0; count < 3 || isHeld; count++) {
      await whilePaused(node, () => pause(stallMs));
      await pause(runMs);
    }
  };
  say(`${node.name} stalls for ${stallMs} ms, and runs for ${runMs} ms`);
  await Promise.all([stall(), hold(node).finally(() => { isHeld = false; })]);
}

/** @param {Scene} scene @param {"diskFull" | "diskHangs"} member */
async function troubleDisk({ world, random, nodes, say, hold }, member) {
  const machine = random() < 0.15 ? world.eu : nodes[0];
  say(machine.name);
  world.surround(machine, member, 1);
  await hold();
  world.surround(machine, member, 0);
}

/** @param {Scene} scene @param {Machine[]} machines @param {"syncUs" | "groupSyncUs" | "stallUs"} member @param {string} what */
async function slowDown({ world, random, say, hold }, machines, member, what) {
  const ms = 10 + Math.round(random() * 140);
  say(`${what} by ${ms} ms`);
  for (const machine of machines) world.surround(machine, member, ms * 1000);
  await hold();
  for (const machine of machines) world.surround(machine, member, 0);
}

/** @param {Scene} scene @param {"SIGKILL" | "SIGTERM"} signal */
async function restart({ world, operator, nodes: [node], say }, signal) {
  say(node.name);
  await operator.settle();
  await operator.stopSafely(node, signal);
  await world.start(node);
}

/** The node takes its name again, with an empty directory. @param {Scene} scene @param {Machine} node */
async function replace({ world, operator }, node) {
  world.erase(node);
  await world.start(node);
  await operator.settle();
}

/** Each has its weight. @type {Record<string, [number, (scene: Scene) => Promise<void>]>} */
export const FAULTS = {
  kill: [10, (scene) => restart(scene, "SIGKILL")],
  stop: [6, (scene) => restart(scene, "SIGTERM")],
  "kill several": [8, async ({ world, random, nodes, say }) => {
    const victims = pick([[nodes[0]], nodes.slice(0, 2), nodes, [world.eu], [world.cache], [nodes[0], world.eu, world.cache]], random);
    say(victims.map(({ name }) => name).join(" "));
    await Promise.all(victims.map((machine) => world.stop(machine)));
    await pause(random() * 1000);
    await Promise.all(victims.map((machine) => world.start(machine)));
  }],
  pause: [10, async ({ world, random, nodes, say, hold }) => {
    const machine = pick([nodes[0], nodes[0], nodes[0], world.eu, world.cache], random);
    say(machine.name);
    await whilePaused(machine, () => hold(machine));
  }],
  stutter: [5, stutter],
  cut: [16, (scene) => cut(scene, [[scene.nodes[0], scene.nodes[1]]])],
  isolate: [6, (scene) => cut(scene, scene.nodes.slice(1).map((other) => [scene.nodes[0], other]))],
  "cut regions": [5, (scene) => cut(scene, scene.nodes.map((node) => [node, scene.world.eu]))],
  "cut cache": [3, (scene) => cut(scene, scene.nodes.slice(scene.random() < 0.5 ? 0 : 2).map((node) => [scene.world.cache, node]))],
  clock: [8, async ({ world, random, nodes, say, hold }) => {
    const machine = random() < 0.25 ? world.eu : nodes[0], stepS = pick(STEPS_S, random);
    say(`${machine.name} by ${stepS} s`);
    world.wrongClockMs = Infinity;
    world.surround(machine, "clockAheadMs", BigInt64Array.of(BigInt(stepS * 1000)));
    await hold();
    world.surround(machine, "clockAheadMs", BigInt64Array.of(0n));
    world.wrongClockMs = Date.now();
  }],
  "full disk": [7, (scene) => troubleDisk(scene, "diskFull")],
  "hung disk": [8, (scene) => troubleDisk(scene, "diskHangs")],
  "slow disk": [8, (scene) => slowDown(scene, [scene.nodes[0]], "syncUs", scene.nodes[0].name)],
  "slow group": [6, async (scene) => {
    const { group } = pick((await scene.operator.ring()).groups, scene.random);
    for (const node of scene.nodes) scene.world.surround(node, "slowGroups", 2 ** (Number(group.slice(1)) % 32));
    await slowDown(scene, scene.nodes, "groupSyncUs", group);
  }],
  "stalled thread": [6, (scene) => slowDown(scene, [scene.nodes[0]], "stallUs", scene.nodes[0].name)],
  "lost disk": [1, async (scene) => {
    const { operator, nodes: [node], say } = scene;
    say(node.name);
    await operator.settle();
    await operator.stopSafely(node, "SIGKILL");
    await replace(scene, node);
  }],
  // The others are running and have seen its later position, so they must reject the copy.
  "old copy": [3, async (scene) => {
    const { world, operator, nodes, say } = scene;
    await operator.settle();
    const { groups } = await operator.ring(), holds = ({ name }) => groups.some((group) => [group.leader, ...group.followers].includes(name));
    const node = nodes.find(holds), copy = `${world.folder}/old-copy`;
    say(node.name);
    await whilePaused(node, async (pid) => {
      await eventually("progress", async () => !isStopped(pid) && `${node.name} does not pause`);
      await promisify(execFile)("cp", ["-a", "--sparse=always", world.data(node), copy]);
    });
    await operator.writeEverywhere();
    await operator.settle();
    await world.stop(node);
    world.erase(node);
    renameSync(copy, world.data(node));
    world.launch(node);
    node.mayEnd = true;
    await world.awaitExit(node, 78, "old copy");
    await replace(scene, node);
  }],
  // The next fault meets the move.
  move: [10, async ({ operator, random, say }) => {
    const partition = 1 + Math.floor(random() * (PARTITIONS - 1)), { group } = pick((await operator.ring()).groups, random);
    say(`${partition} to ${group}`);
    await attempt(operator.move(partition, group));
  }],
  "grow or drain": [3, async ({ world, operator, nodes, say }) => {
    await operator.settle();
    if (nodes.length === MOST_NODES) {
      say(`${nodes[0].name} leaves`);
      return operator.remove(nodes[0]);
    }
    const node = world.addNode();
    say(`${node.name} joins`);
    await world.start(node);
  }],
};
