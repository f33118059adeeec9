// The systems that cold.mjs compares. Each server has a control group, whose memory limit includes its page cache.
import { existsSync, mkdirSync, readdirSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { createCap } from "../support/cgroup.mjs";
import { generate, output } from "../support/contenders.mjs";
import { Nodes, until } from "../support/nodes.mjs";
import { startPostgres } from "../support/postgres.mjs";
import { startServer } from "../support/server.mjs";

/** @typedef {import("../support/cgroup.mjs").Cap} Cap */
/** @typedef {{ items: number, messages: number, limitMb: number }} Size */
/** @typedef {"items" | "messages"} Table */
/** @typedef {{ mix: string, table?: Table, options?: (string | number)[] }} Work `options` are the load generator's */
/** @typedef {Record<string, number>} Results by their titles */

const TABLES = "bench/cold/tables", CONNECTIONS = 32, LOAD_CONNECTIONS = 16;
const NODES = ["n1", "n2", "n3"];

/** @param {string} name @param {number} limitMb */
function limit(name, limitMb) {
  try {
    return createCap(Math.round(limitMb) * 2 ** 20, name);
  } catch (error) {
    throw new Error("this benchmark limits the servers' memory with control groups, and cannot create one. " +
      `Run it as root, on a machine or in a container where /sys/fs/cgroup is writable. ${error}`, { cause: error });
  }
}

/** A file of a process or a thread, which is empty if that has just ended. @param {string} path */
function readProc(path) {
  try {
    return readFileSync(`/proc/${path}`, "latin1");
  } catch {
    return "";
  }
}

/** @param {number} pid @returns {number} the major page faults of the threads that serve all clients */
function countSharedWaits(pid) {
  const faults = readdirSync(`/proc/${pid}/task`).map((thread) => /\(pl-(?:io|shard)\)(?: \S+){9} (\d+)/.exec(readProc(`${pid}/task/${thread}/stat`)));
  if (!faults.some(Boolean)) throw new Error("the server has no thread called pl-io or pl-shard");
  return faults.reduce((sum, match) => sum + Number(match?.[1] ?? 0), 0);
}

export class System {
  protocol = "line";
  /** @type {number[]} */
  ports = [];
  /** @type {Cap[]} */
  caps = [];

  /** @param {string} name @param {string} directory @param {Size} size */
  constructor(name, directory, size) {
    this.name = name;
    this.data = `${directory}/${name}`;
    this.size = size;
  }

  /** One run of the load generator. A failed request or a missing row is thrown. @param {Work} work @param {...(string | number)} more options */
  send({ mix, table = "items", options = [] }, ...more) {
    const [port, ...others] = this.ports;
    return generate({ protocol: this.protocol, port }, this.size[table], ...others.flatMap((other) => ["--port", other]),
      "--mix", mix, "--connections", CONNECTIONS, ...options, ...more);
  }

  /** Perilune's totals so far: the bytes that it has read from the disk, and how often an I/O thread or the shard has waited for them. */
  diskReads() {
    const pids = this.caps.flatMap((cap) => cap.pids());
    return {
      bytes: pids.reduce((sum, pid) => sum + Number(/^read_bytes: (\d+)/m.exec(readProc(`${pid}/io`))?.[1]), 0),
      sharedWaits: pids.reduce((sum, pid) => sum + countSharedWaits(pid), 0),
    };
  }

  /**
   * Lets the servers run only during `work`. So they cannot hide background work in another system's turn, or disturb that.
   * @template T
   * @param {() => Promise<T>} work
   */
  async takeTurn(work) {
    for (const cap of this.caps) cap.signal("SIGCONT");
    const result = await work();
    for (const cap of this.caps) cap.signal("SIGSTOP");
    return result;
  }

  removeData() {
    for (const path of [`${this.data}.loaded`, this.data]) rmSync(path, { recursive: true, force: true, maxRetries: 10 });
  }
}

/** A single server, whose data can be kept for later runs. The file NAME.loaded beside the data has its size. */
class Single extends System {
  /** @type {() => Promise<unknown>} */
  stop = () => Promise.resolve();

  /** @param {string} name @param {string} directory @param {Size} size */
  constructor(name, directory, size) {
    super(name, directory, size);
    this.caps = [limit(name, size.limitMb)];
  }

  /** Each subclass starts its server here, and sets `ports` and `stop`. */
  async start() {}
  /** @param {Table} _table @returns {Promise<void>} */
  async afterLoad(_table) {}
  async createTables() {}

  /** Whether an earlier run has left all its data. Throws if that has another size, because it took long to load. */
  isLoaded() {
    if (!existsSync(`${this.data}.loaded`)) return false;
    const { items, messages } = JSON.parse(readFileSync(`${this.data}.loaded`, "utf8"));
    if (items === this.size.items && messages === this.size.messages) return true;
    throw new Error(`${this.data} was kept with --items ${items} --messages ${messages}; give these options, or another directory`);
  }

  /** Replaces the data. The times end with the last reply, and leave out a vacuum or a checkpoint that follows. */
  async load() {
    this.removeData();
    await this.start();
    await this.createTables();
    /** @type {Results} */
    const results = {};
    for (const table of /** @type {Table[]} */ (["items", "messages"])) {
      const { seconds } = await this.send({ mix: `load-${table}=1`, table }, "--connections", LOAD_CONNECTIONS);
      results[`${table} a second`] = this.size[table] / seconds;
      await this.afterLoad(table);
    }
    await this.stop();
    results["GB on disk"] = parseInt(await output(["du", "--summarize", "--block-size=1", this.data])) / 1e9;
    writeFileSync(`${this.data}.loaded`, JSON.stringify({ items: this.size.items, messages: this.size.messages }));
    return results;
  }

  /** Starts the server on its loaded data. Pages that are still cached could count for another control group, so they are evicted. */
  async open() {
    await output(["find", this.data, "-type", "f", "-size", "+1M", "-exec", "dd", "if={}", "iflag=nocache", "count=0", "status=none", ";"]);
    await this.takeTurn(() => this.start());
  }

  async close() {
    await this.takeTurn(() => this.stop());
  }
}

export class Perilune extends Single {
  /** @param {string} name @param {string} directory @param {Size} size @param {string} program @param {string[]} options of `serve` */
  constructor(name, directory, size, program, options) {
    super(name, directory, size);
    this.program = program;
    this.options = options;
  }

  async start() {
    const server = await startServer([...this.caps[0].command, this.program], ["--data", this.data, "--scripts", TABLES, "--log-level", "error", ...this.options]);
    this.ports = [server.line];
    this.stop = server.stop;
  }
}

export class Postgres extends Single {
  protocol = "postgres";
  version = "";
  /** @type {(text: string) => Promise<string>} */
  sql = async () => "";

  /** It gets a quarter of the memory for its shared buffers, and the costs of an SSD. */
  async start() {
    const { limitMb } = this.size;
    const settings = [`shared_buffers=${limitMb >> 2}MB`, `effective_cache_size=${3 * limitMb >> 2}MB`, "random_page_cost=1.1", "max_wal_size=1GB"];
    mkdirSync(this.data, { recursive: true });
    const { port, stop, sql } = await startPostgres(this.data, { settings, before: this.caps[0].command, isKept: true });
    Object.assign(this, { ports: [port], stop, sql });
    this.version = (await sql("SHOW server_version")).split(/\s/)[0];
  }

  async createTables() {
    await this.sql(readFileSync("bench/cold/postgres.sql", "utf8"));
  }

  /** @param {Table} table */
  async afterLoad(table) {
    await this.sql(`VACUUM ANALYZE ${table}`);
  }
}

/** A cluster with clients at all its nodes. To load in less time, it has a third of the items, and each node a third of the memory. */
export class ThreeNodes extends System {
  /** @param {string} name @param {string} directory @param {Size} size @param {string} program @param {string[]} options of `serve` */
  constructor(name, directory, size, program, options) {
    super(name, directory, { ...size, items: 1000 * Math.ceil(size.items / 3000) });
    this.program = program;
    this.caps = NODES.map((node) => limit(`${name}-${node}`, size.limitMb / NODES.length));
    // The nodes share this machine's cores, and waiting for a core must not cause an election.
    this.nodes = new Nodes(this.data, ["--scripts", TABLES, "--log-level", "error", "--election-timeout-ms", "4000", ...options]);
  }

  async open() {
    for (const [i, name] of NODES.entries()) await this.nodes.start(name, { program: this.program, before: this.caps[i].command });
    this.ports = [this.nodes.get(await this.nodes.settled()).line];
    await this.send({ mix: "load-items-sorted=1" }, "--connections", LOAD_CONNECTIONS);
    this.ports = NODES.map((name) => this.nodes.get(name).line);
    const last = JSON.stringify({ P: this.size.items / 1000 - 1, I: this.size.items - 1 });
    for (const name of NODES) await until(`${name} has all items`, () => this.nodes.ask(name, `GET Items ${last}`));
  }

  /** A pause would cause elections, so these nodes keep running. @template T @param {() => Promise<T>} work */
  takeTurn(work) {
    return work();
  }

  close() {
    return this.nodes.remove();
  }
}
