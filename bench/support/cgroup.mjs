// A memory cap or a CPU quota for one program, as a container has: a control group that lasts until this program exits.
import { existsSync, mkdirSync, readFileSync, rmdirSync, writeFileSync } from "node:fs";
import { dirname } from "node:path";

const MOUNT = "/sys/fs/cgroup";

/**
 * @typedef {object} Cap
 * @property {1 | 2} version of the control groups
 * @property {string[]} command runs the command that follows it under the cap
 * @property {() => number[]} pids of the processes under the cap
 * @property {(name: NodeJS.Signals) => void} signal sends it to all of them
 * @property {() => { all: number, sockets: number }} usedBytes now. The kernel's socket buffers are part of `all`
 */

/** @param {string} path */
const read = (path) => readFileSync(path, "latin1");

/**
 * In version 2, a group with processes cannot limit its children, so the parent is the nearest group that does.
 * @param {"memory" | "cpu"} controller
 * @returns {[1 | 2, string]}
 */
function findParent(controller) {
  const membership = read("/proc/self/cgroup");
  const own = new RegExp(`^\\d+:(?:\\w+,)*${controller}(?:,\\w+)*:(.*)$`, "m").exec(membership)?.[1];
  if (own !== undefined) return [1, `${MOUNT}/${controller}${own}`];
  for (let group = MOUNT + (/^0::(.*)$/m.exec(membership)?.[1] ?? ""); group.startsWith(MOUNT); group = dirname(group)) {
    if (read(`${group}/cgroup.subtree_control`).split(/\s/).includes(controller)) return [2, group];
  }
  throw new Error(`no control group has the ${controller} controller`);
}

/** @param {string} group */
const commandIn = (group) => ["sh", "-c", 'echo $$ >"$0/cgroup.procs" && exec "$@"', group];

/** @param {string} group */
const pidsIn = (group) => (read(`${group}/cgroup.procs`).match(/\d+/g) ?? []).map(Number);

/** @param {string} group @param {NodeJS.Signals} name */
function signal(group, name) {
  for (const pid of pidsIn(group)) {
    try {
      process.kill(pid, name);
    } catch (error) {
      if (/** @type {NodeJS.ErrnoException} */ (error).code !== "ESRCH") throw error; // otherwise it has just ended
    }
  }
}

/** A process that was just killed keeps its group for a moment. @param {string} group */
function remove(group) {
  for (let tries = 0; tries < 600 && pidsIn(group).length > 0; tries++) {
    signal(group, "SIGKILL");
    Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, 50);
  }
  rmdirSync(group);
}

/**
 * Throws if this user cannot create a control group.
 * @param {number} bytes
 * @param {string} [groupName] unique in this process
 * @returns {Cap}
 */
export function createCap(bytes, groupName = "cap") {
  const [version, parent] = findParent("memory"), group = `${parent}/perilune-bench-${process.pid}-${groupName}`;
  mkdirSync(group);
  process.on("exit", () => remove(group));
  // Version 1 counts and limits socket buffers apart from other memory. The files for swap exist only if the kernel counts it.
  const limits = version === 1 ? { "limit_in_bytes": bytes, "memsw.limit_in_bytes": bytes, "kmem.tcp.limit_in_bytes": bytes }
    : { "max": bytes, "swap.max": 0 };
  for (const [name, limit] of Object.entries(limits)) {
    if (!name.includes("sw") || existsSync(`${group}/memory.${name}`)) writeFileSync(`${group}/memory.${name}`, String(limit));
  }
  const number = (/** @type {string} */ name) => Number(read(`${group}/memory.${name}`));
  return {
    version,
    command: commandIn(group),
    pids: () => pidsIn(group),
    signal: (name) => signal(group, name),
    usedBytes() {
      if (version === 2) return { all: number("current"), sockets: Number(/^sock (\d+)/m.exec(read(`${group}/memory.stat`))?.[1]) };
      const sockets = number("kmem.tcp.usage_in_bytes");
      return { all: number("usage_in_bytes") + sockets, sockets };
    },
  };
}

/** @param {string | number} name @param {number} quotaUs @param {number} periodUs */
function createCpuGroup(name, quotaUs, periodUs) {
  const [version, parent] = findParent("cpu"), group = `${parent}/perilune-bench-${process.pid}-${name}`;
  mkdirSync(group);
  process.on("exit", () => remove(group));
  const limits = version === 1 ? { cfs_period_us: periodUs, cfs_quota_us: quotaUs } : { max: `${quotaUs} ${periodUs}` };
  for (const [file, limit] of Object.entries(limits)) writeFileSync(`${group}/cpu.${file}`, String(limit));
  return group;
}

/**
 * Gives a running process `quotaUs` of CPU time in every `periodUs`. Throws if this user cannot create a control group.
 * @param {number} pid
 * @param {number} quotaUs
 * @param {number} periodUs
 */
export function limitCpu(pid, quotaUs, periodUs) {
  writeFileSync(`${createCpuGroup(pid, quotaUs, periodUs)}/cgroup.procs`, String(pid));
}

/**
 * The same for programs that have yet to start.
 * @param {string} name of the group, unique in this process
 * @param {number} quotaUs
 * @param {number} periodUs
 * @returns {string[]} runs the command that follows it under the quota
 */
export function createQuota(name, quotaUs, periodUs) {
  return commandIn(createCpuGroup(name, quotaUs, periodUs));
}
