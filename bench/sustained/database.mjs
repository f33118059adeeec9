// A large table on one node or three, which the parts of bench/sustained/sustained.mjs use in turn.
import { readdirSync, readFileSync, statSync } from "node:fs";
import { generate } from "../support/contenders.mjs";
import { client, Nodes, pause, PROGRAM, run, until } from "../support/nodes.mjs";
import { startServer } from "../support/server.mjs";

/**
 * @typedef {object} Size
 * @property {number} items
 * @property {number} nodes 1 or 3
 * @property {number} seconds of a run of puts. Other runs are shorter or longer in proportion
 * @property {number} pairs
 * @property {number} [checkpoints] that each run for a target must include
 * @property {string} [latencyMemoryMb] the server's --memory-mb from the part `latency` on
 */

const OPTIONS = ["--scripts", "bench/tables", "--sync", "always"];

/** @param {number} number */
export const whole = (number) => Math.round(number).toLocaleString("en-US");
/** @param {number} us */
export const ms = (us) => `${(us / 1000).toFixed(us < 10000 ? 1 : 0)} ms`;

/** @param {string[]} head @param {(string | number)[][]} rows */
export function printTable(head, rows) {
  console.log(`${[head, head.map(() => "---"), ...rows].map((row) => `| ${row.join(" | ")} |`).join("\n")}\n`);
}

/**
 * What the device of a directory has written since the machine started, for all processes.
 * @param {string} directory
 * @returns {number} NaN if the file system has no block device of its own
 */
export function writtenBytes(directory) {
  const { dev } = statSync(directory);
  try {
    const fields = readFileSync(`/sys/dev/block/${(dev >> 8) & 0xfff}:${(dev & 0xff) | ((dev >> 12) & 0xfff00)}/stat`, "latin1");
    return 512 * Number(fields.trim().split(/ +/)[6]);
  } catch {
    return NaN;
  }
}

export class Database {
  protocol = "line";
  /** Of the leader. */
  port = 0;
  /** Of a single node. */
  program = PROGRAM;
  /** @type {import("../support/server.mjs").Server[]} */
  servers = [];

  /** @param {string} directory which is emptied @param {Size} size @param {boolean} usesRuns once the store is large */
  constructor(directory, size, usesRuns) {
    this.directory = directory;
    this.size = size;
    this.options = [...OPTIONS, "--runs", usesRuns ? "on" : "off"];
    this.nodes = new Nodes(directory, this.options);
  }

  /** @param {...string} options of `serve` */
  async start(...options) {
    if (this.size.nodes === 1) {
      this.servers = [await startServer([this.program], ["--data", `${this.directory}/n1`, ...this.options, ...options])];
      this.port = this.servers[0].line;
      return;
    }
    for (const name of ["n1", "n2", "n3"]) this.servers.push(await this.nodes.start(name, { options }));
    this.port = this.nodes.get(await this.nodes.settled()).line;
  }

  /** @param {NodeJS.Signals} signal */
  async stop(signal = "SIGTERM") {
    this.nodes.running.clear();
    for (const server of this.servers) process.kill(server.pid, signal);
    await Promise.all(this.servers.splice(0).map((server) => server.ended));
  }

  /** @param {string} line @param {number} port @returns {Promise<Record<string, number>>} */
  async ask(line, port = this.port) {
    const { ask, close } = client(port);
    const reply = await ask(line).finally(close);
    if (reply.startsWith("ERR")) throw new Error(`${line}: ${reply}`);
    return JSON.parse(reply.replace(/^(OK|END) ?/, "") || "{}");
  }

  /** @param {...(string | number)} options of the load generator */
  load(...options) {
    return generate(this, this.size.items, ...options);
  }

  /** Waits until all that was written is in the stores and no merge goes on, so that nothing disturbs the next run. */
  async settle() {
    for (const { line } of this.servers) {
      await until("the checkpoints and merges have ended", async () => {
        const before = await this.ask("STATS", line);
        await pause(before.sorted_runs > 0 ? 1000 : 0);
        return before.unflushed_bytes === 0 && (await this.ask("STATS", line)).run_bytes_written === before.run_bytes_written;
      }, 1800000);
    }
  }

  /** Samples the store's size every second. The returned function ends that, and gives the largest size as text. */
  watchStore() {
    let largest = 0;
    const sampler = setInterval(() => this.ask("STATS").then((stats) => (largest = Math.max(largest, stats.store_bytes))), 1000);
    return () => {
      clearInterval(sampler);
      return `${whole(largest / 1e6)} MB`;
    };
  }

  /** Reads the whole table, because some machines drop pages from their cache that nobody has used for a while. */
  async warm() {
    await this.ask("COUNT Bench");
  }

  /** @param {string} node */
  storeFiles(node = "n1") {
    const directory = `${this.directory}/${node}/data`;
    return readdirSync(directory).filter((name) => /\.mdb(-piece-\d+)?$/.test(name)).map((name) => `${directory}/${name}`);
  }

  /** Restarts with nothing of the stores in the page cache. `dd` calls posix_fadvise(), which leaves mapped pages alone. */
  async evict() {
    await this.stop();
    for (const file of ["n1", "n2", "n3"].slice(0, this.size.nodes).flatMap((node) => this.storeFiles(node))) {
      await run("dd", [`if=${file}`, "iflag=nocache", "count=0"]);
    }
    await this.start();
  }
}
