// Nodes of a cluster on this machine: what the benchmarks of clusters and tests/disturbed/ share.
import { execFile } from "node:child_process";
import { existsSync, mkdirSync, readdirSync, readFileSync, rmSync } from "node:fs";
import { connect, createServer } from "node:net";
import { createInterface } from "node:readline";
import { promisify } from "node:util";
import { startServer } from "./server.mjs";

/** @typedef {import("./server.mjs").Server} Server */
/** @typedef {Record<string, any>} Row of `NODES` */
/**
 * @typedef {object} Start
 * @property {string[]} [before] a command that runs the server
 * @property {string} [program] the server, if it is not this build's
 * @property {string[]} [options] of `serve`
 * @property {Record<string, string>} [environment] besides this program's own
 * @property {number} [join] the port at which it reaches n1, if that is not n1's own
 */

export const PROGRAM = `${process.env.PL_BUILD ?? "build/release"}/perilune`;
export const run = promisify(execFile);
/** @param {number} ms */
export const pause = (ms) => new Promise((resolve) => setTimeout(resolve, ms));

/**
 * Wait until something is so, and throw when it never is.
 * @param {string} what
 * @param {() => Promise<unknown>} holds
 */
export async function until(what, holds, patienceMs = 120000) {
  for (const end = performance.now() + patienceMs; !(await holds()); await pause(40))
    if (performance.now() > end) throw new Error(`waited in vain until ${what}`);
}

/** Below the ports of outgoing connections, so that none of those takes the place of a node that is down. Above 10080, which `fetch` and WebSockets refuse. */
let nextPort = 10100 + process.pid % 100 * 20;

/** @returns {Promise<number>} */
export function freePort() {
  const [port, server] = [nextPort++, createServer()];
  return new Promise((resolve) =>
    server.on("error", () => resolve(freePort())).listen(port, "127.0.0.1", () => server.close(() => resolve(port))));
}

/**
 * A figure of /proc/PID/status, in bytes.
 * @param {number} pid
 * @param {string} name
 */
export const memory = (pid, name) =>
  1024 * Number(readFileSync(`/proc/${pid}/status`, "latin1").match(new RegExp(`${name}:\\s*(\\d+)`))?.[1]);

/**
 * Seconds of the processor that all threads of a process have used. What /proc/PID/stat has is too coarse for one at rest.
 * @param {number} pid
 * @param {RegExp} [except] matches the names of threads that do not count
 */
export const cpuSeconds = (pid, except) => readdirSync(`/proc/${pid}/task`).reduce((sum, thread) => {
  try {
    if (except?.test(readFileSync(`/proc/${pid}/task/${thread}/comm`, "latin1"))) return sum;
    return sum + parseInt(readFileSync(`/proc/${pid}/task/${thread}/schedstat`, "latin1")) / 1e9;
  } catch {
    return sum; // the thread has just ended
  }
}, 0);

/**
 * Sends lines to a server, and resolves each with its reply. Replies come in the order of the requests.
 * @param {number} port
 */
export function client(port) {
  const socket = connect(port, "127.0.0.1");
  /** @type {{ resolve: (line: string) => void, reject: (error: Error) => void }[]} */
  const waiting = [];
  const end = () => {
    for (const { reject } of waiting.splice(0)) reject(new Error("the connection is closed"));
  };
  socket.setNoDelay(true);
  socket.on("error", () => socket.destroy());
  socket.on("close", end);
  createInterface({ input: socket }).on("line", (line) => waiting.shift()?.resolve(line)).on("error", () => {});
  return {
    /** @param {string} line @returns {Promise<string>} */
    ask: (line) => new Promise((resolve, reject) => {
      if (socket.destroyed) return reject(new Error("the connection is closed"));
      waiting.push({ resolve, reject });
      socket.write(`${line}\n`);
    }),
    close: () => socket.destroy(),
  };
}

/** The nodes of one cluster, each with a folder of its own in `directory`, which is emptied. n1 founds it. */
export class Nodes {
  /** Those that run. @type {Map<string, Server>} */
  running = new Map();
  /** @type {Map<string, Promise<number>>} */
  #peerPorts = new Map();
  removed = false;

  /**
   * @param {string} directory
   * @param {string[]} options of `serve`, for all
   */
  constructor(directory, options) {
    this.directory = directory;
    this.options = options;
    rmSync(directory, { recursive: true, force: true });
    mkdirSync(directory, { recursive: true });
  }

  /** Where a node is met by the others, in all its lives. @param {string} name */
  peerPort(name) {
    if (!this.#peerPorts.has(name)) this.#peerPorts.set(name, freePort());
    return /** @type {Promise<number>} */ (this.#peerPorts.get(name));
  }

  /** @param {string} name @param {Start} [how] */
  async start(name, { before = [], program = PROGRAM, options = [], environment, join } = {}) {
    const words = ["--data", `${this.directory}/${name}`, "--peer", `127.0.0.1:${await this.peerPort(name)}`, ...this.options, ...options];
    if (name !== "n1") words.push("--join", `127.0.0.1:${join ?? await this.peerPort("n1")}`);
    else if (words[words.lastIndexOf("--peer") + 1] !== "off" && !existsSync(`${this.directory}/n1/format`))
      words.push("--bootstrap-expect", "1", "--name", name);
    const node = await startServer([...before, program], words, environment);
    this.running.set(name, node);
    return node;
  }

  /** @param {string} name */
  async kill(name) {
    const node = this.get(name);
    this.running.delete(name);
    process.kill(node.pid, "SIGKILL");
    await node.ended;
  }

  /** @param {string} name */
  get(name) {
    const node = this.running.get(name);
    if (!node) throw new Error(`${name} does not run`);
    return node;
  }

  /**
   * One request: what follows the OK of its reply. Any other reply is thrown.
   * @param {string} name
   * @param {string} line
   */
  async ask(name, line) {
    const { ask, close } = client(this.get(name).line);
    const reply = await ask(line).finally(close);
    if (!reply.startsWith("OK")) throw new Error(`${name}: ${reply}`);
    return JSON.parse(reply.slice(3) || "null");
  }

  /** What a node says of itself. @param {string} name @returns {Promise<Row>} */
  async row(name) {
    return (await this.ask(name, "NODES"))[0];
  }

  /** `perilune node list`. */
  async show() {
    return (await run(PROGRAM, ["node", "list", "--connect", `127.0.0.1:${[...this.running.values()][0].line}`])).stdout;
  }

  /** The name of the leader, once each node that runs knows it, and sees three voters that are up. */
  async settled() {
    let leaders = [];
    await until("three nodes vote", async () => {
      /** @type {Row[][]} */
      const views = await Promise.all([...this.running.keys()].map((name) => this.ask(name, "NODES")));
      leaders = views.map((rows) => rows.find((row) => row.role === "leader")?.node);
      return leaders.every((leader) => leader && leader === leaders[0]) &&
        views.every((rows) => rows.filter((row) => row.votes && row.state === "up").length === 3);
    });
    return /** @type {string} */ (leaders[0]);
  }

  /** Kill all, and remove their data. */
  async remove() {
    this.removed = true;
    await Promise.allSettled([...this.running.keys()].map((name) => this.kill(name)));
    rmSync(this.directory, { recursive: true, force: true });
  }
}
