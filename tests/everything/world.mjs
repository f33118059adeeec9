// The processes: a ring, a server in a second region, a cache of the ring, and the links between them.
import { execFileSync } from "node:child_process";
import { appendFileSync, constants, cpSync, mkdirSync, readdirSync, rmSync, writeFileSync } from "node:fs";
import { freePort, PROGRAM } from "../../bench/support/nodes.mjs";
import { launch } from "../../bench/support/server.mjs";
import { surround } from "../disturbed/surrounded.mjs";
import { eventually, expect, Finding, insist, pick } from "./checks.mjs";
import { Clients, SECRET, USER } from "./clients.mjs";

/**
 * A place for a process, which keeps its ports when another node takes it.
 * @typedef {object} Machine
 * @property {string} name
 * @property {number} line
 * @property {number} http
 * @property {number} peer
 * @property {Buffer} cuts the content of its file for cuts.c
 * @property {ReturnType<typeof launch>} [process] while it runs
 * @property {boolean} [mayEnd]
 * @property {number | null} [exitCode] of its last process
 */

const HAS_DEFAULT_GROUPS = process.env.PL_GROUPS === "default";
const INDEX_WAIT_MS = process.env.PL_INDEX_WAIT_MS;
const FEWEST_NODES = HAS_DEFAULT_GROUPS ? 6 : 4; // so that there are several groups
export const MOST_NODES = FEWEST_NODES + 1;
export const PARTITIONS = 16;
const LINK_STATES = { up: 0, reset: 1, "loses sent": 2, "loses received": 4, silent: 6 }; // see cuts.c
const address = (/** @type {number} */ port) => `127.0.0.1:${port}`;

export class World {
  /** The members of the ring. @type {Machine[]} */
  nodes = [];
  /** @type {Machine[]} */
  #places = [];
  #named = 0;
  #turn = Promise.resolve();
  /** When a clock was last wrong. */
  wrongClockMs = 0;
  /** The processes of nodes whose link to another node has been cut. */
  cutProcesses = new Set();

  /** @param {string} folder @param {(error: Error) => void} fail is told of a process that ends by itself */
  constructor(folder, fail) {
    this.folder = folder;
    this.fail = fail;
  }

  async open() {
    const { folder } = this;
    mkdirSync(`${folder}/logs`);
    this.note("start");
    execFileSync("tests/certificates", [folder], { stdio: "ignore" });
    execFileSync(PROGRAM, ["secret", `${folder}/secret`], { stdio: "ignore" });
    writeFileSync(`${folder}/keys`, `${USER} ${SECRET} admin=*\nregion secret-of-the-regions replicate=*\n`, { mode: 0o600 });
    this.clients = new Clients(`${folder}/ca.pem`);
    const machine = async (name) => ({ name, line: await freePort(), http: await freePort(), peer: name ? 0 : await freePort(), cuts: Buffer.alloc(65536) });
    while (this.#places.length < MOST_NODES) this.#places.push(await machine(""));
    [this.eu, this.cache] = [await machine("eu"), await machine("cache")];
    while (this.nodes.length < FEWEST_NODES) this.addNode();
    for (const node of this.nodes) this.launch(node, "--bootstrap-expect", `${FEWEST_NODES}`);
    await Promise.all([this.eu, this.cache].map((other) => this.start(other)));
    await insist(() => this.clients.command(this.nodes[0], "ring", "wait", "--nodes", FEWEST_NODES, "--timeout", 60));
  }

  /** A new member, which does not run yet. */
  addNode() {
    const node = this.#places.find((place) => !this.nodes.includes(place));
    node.name = `n${++this.#named}`;
    this.nodes.push(node);
    return node;
  }

  /** @param {Machine} machine */
  #words(machine) {
    const { folder } = this, places = this.#places;
    const common = ["--listen", address(machine.line), "--http", address(machine.http), "--io-threads", "1", "--memory-mb", "16",
      "--keys-file", `${folder}/keys`, "--tls-cert", `${folder}/server.pem`, "--tls-key", `${folder}/server.key`];
    if (machine === this.cache)
      return ["cache", ...common, "--origin", places.map(({ http }) => `https://${address(http)}`).join(),
        "--origin-line", places.map(({ line }) => address(line)).join(), "--origin-ca", `${folder}/ca.pem`, "--origin-user", USER];
    const serve = ["serve", ...common, "--data", this.data(machine), "--scripts", "tests/everything/tables", "--partitions", `${PARTITIONS}`,
      "--region-user", "region", "--region-ca", `${folder}/ca.pem`, "--tombstone-round-ms", "5000", "--trigger-threads", "1",
      "--script-hosts", "127.0.0.1", "--compress", this.nodes.indexOf(machine) % 2 === 0 ? "on" : "off"];
    if (machine === this.eu)
      return [...serve, "--region", "eu-west-1", "--regions", places.map((to) => `us-east-1=${address(to.line)}`).join()];
    return [...serve, "--regions", `eu-west-1=${address(this.eu.line)}`, "--ring", "--name", machine.name,
      "--peer", address(machine.peer), "--join", this.nodes.map(({ peer }) => address(peer)).join(), "--cluster-secret", `${folder}/secret`,
      "--scrub-every-s", "120", ...HAS_DEFAULT_GROUPS ? [] : ["--groups", "1"], ...INDEX_WAIT_MS ? ["--index-wait-ms", INDEX_WAIT_MS] : []];
  }

  /** @param {Machine} machine */
  data(machine) {
    return `${this.folder}/${machine.name}`;
  }

  /** @param {Machine} machine @param {Parameters<typeof surround>[1]} member @param {Parameters<typeof surround>[2]} value */
  surround(machine, member, value) {
    surround(`${this.data(machine)}.surroundings`, member, value);
  }

  /** @param {Machine} machine @param {...string} flags for this start only */
  launch(machine, ...flags) {
    this.surround(machine, "syncUs", 0);
    this.#writeCuts(machine);
    const tests = `${process.env.PL_BUILD}/tests`, data = this.data(machine);
    const started = launch(["sh", "-c", 'exec "$@" >>"$0" 2>&1', `${this.folder}/logs/${machine.name}.log`, "env",
      `LD_PRELOAD=${tests}/everything/cuts.so ${tests}/cluster/surroundings.so`, `PL_CUTS=${data}.cuts`, `PL_SURROUNDINGS=${data}.surroundings`,
      PROGRAM, ...this.#words(machine), ...flags]);
    Object.assign(machine, { process: started, mayEnd: false });
    started.ended.then((exitCode) => {
      Object.assign(machine, { process: undefined, exitCode });
      if (!machine.mayEnd) this.fail(new Finding("exits", `${machine.name} has ended with ${exitCode ?? "a signal"}`));
    });
  }

  /** Resolves when it answers. @param {Machine} machine */
  async start(machine) {
    this.launch(machine);
    await this.awaitAnswer(machine);
  }

  /** @param {Machine} machine */
  async awaitAnswer(machine) {
    await insist(() => this.clients.ask(machine, "PING"));
  }

  /** Resolves when it has ended. @param {Machine} machine @param {"SIGKILL" | "SIGTERM"} signal */
  async stop(machine, signal = "SIGKILL") {
    const { pid, ended } = machine.process;
    machine.mayEnd = true;
    process.kill(pid, signal);
    if (signal === "SIGKILL") await ended;
    else await this.awaitExit(machine, 0, "exits");
  }

  /** @param {Machine} machine @param {number} code @param {string} check */
  async awaitExit(machine, code, check) {
    await eventually(check, async () => machine.process && `${machine.name} still runs`);
    expect(check, machine.exitCode === code, `${machine.name} has ended with ${machine.exitCode}, not ${code}`);
  }

  /** @param {Machine} machine */
  erase(machine) {
    rmSync(this.data(machine), { recursive: true, force: true });
  }

  /** Of the connections that `from` dials. @param {Machine} from @param {Machine} to @param {keyof LINK_STATES} state */
  setLink(from, to, state) {
    for (const port of [to.line, to.http, to.peer]) from.cuts[port] = LINK_STATES[state];
    from.cuts[0] = 0;
    from.cuts[0] = Number(from.cuts.some(Boolean));
    this.#writeCuts(from);
  }

  /** The process has mapped the file, so it must never be truncated. @param {Machine} machine */
  #writeCuts(machine) {
    writeFileSync(`${this.data(machine)}.cuts`, machine.cuts, { flag: constants.O_WRONLY | constants.O_CREAT });
  }

  /** A node that runs, although it may be paused or cut off. */
  anyNode() {
    return pick(this.nodes.filter((node) => node.process && !node.mayEnd)) ?? this.nodes[0];
  }

  /** Backups and exports of a ring starve each other, so they take turns. @template T @param {() => Promise<T>} work */
  inTurn(work) {
    const result = this.#turn.then(work);
    this.#turn = result.catch(() => {});
    return result;
  }

  /** @param {string} text for the log of the campaign itself */
  note(text) {
    appendFileSync(`${this.folder}/logs/campaign.log`, `${new Date().toISOString()} ${text}\n`);
  }

  /** @param {string} path */
  keepLogs(path) {
    for (const name of readdirSync(`${this.folder}/logs`)) cpSync(`${this.folder}/logs/${name}`, `${path}/${name}`);
  }
}
