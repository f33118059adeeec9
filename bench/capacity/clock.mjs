// The time of some nodes, which can pass slowly or stand still. slow_clock.c is the nodes' side.
import { execFileSync } from "node:child_process";
import { readdirSync, readFileSync, writeFileSync } from "node:fs";
import { dirname, resolve } from "node:path";
import { PROGRAM, until } from "../support/nodes.mjs";

/** @param {number} pid */
const isStopped = (pid) => readdirSync(`/proc/${pid}/task`).every((thread) => /\) T /.test(readFileSync(`/proc/${pid}/task/${thread}/stat`, "latin1")));

export class Clock {
  #path;
  #pids;
  #realNs = 0n;
  #seenNs = 0n;
  #factor = 1n;

  /** @param {string} path of a file that it may create @param {() => number[]} pids of the nodes */
  constructor(path, pids) {
    this.#path = resolve(path);
    this.#pids = pids;
    this.#prove();
    this.#write();
  }

  /** Nothing else would tell that the library has no effect. */
  #prove() {
    writeFileSync(this.#path, new BigInt64Array([0n, 0n, 1000n]));
    const seenNs = BigInt(execFileSync(process.execPath, ["-p", "String(process.hrtime.bigint())"], { env: this.environment, encoding: "utf8" }));
    if (seenNs > process.hrtime.bigint() / 1000n) throw new Error(`${this.environment.LD_PRELOAD} does not slow the clock`);
  }

  /** The environment in which a node has this clock. */
  get environment() {
    return { LD_PRELOAD: resolve(dirname(PROGRAM), "bench/libslow_clock.so"), SLOW_CLOCK: this.#path };
  }

  /** The nodes have mapped the file, so it must not be truncated. */
  #write() {
    writeFileSync(this.#path, new BigInt64Array([this.#realNs, this.#seenNs, this.#factor]), { flag: "r+" });
  }

  /** Stops the nodes. They will not notice that. */
  async stop() {
    for (const pid of this.#pids()) process.kill(pid, "SIGSTOP");
    await until("all nodes have stopped", async () => this.#pids().every(isStopped));
    this.#seenNs += (process.hrtime.bigint() - this.#realNs) / this.#factor;
  }

  /** Lets the stopped nodes go on. @param {number} factor the real seconds in one of theirs */
  resume(factor) {
    this.#realNs = process.hrtime.bigint();
    this.#factor = BigInt(factor);
    this.#write();
    for (const pid of this.#pids()) process.kill(pid, "SIGCONT");
  }
}
