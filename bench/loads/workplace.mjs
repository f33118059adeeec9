// Where bench/loads runs its programs: a folder, and caps on their memory.
import { mkdirSync, rmSync } from "node:fs";
import { createCap } from "../support/cgroup.mjs";
import { run } from "../support/nodes.mjs";

export const PATIENCE_MS = 1800000;

export class Workplace {
  /** @param {string} folder @param {number} capBytes for each system, with its page cache and its client */
  constructor(folder, capBytes) {
    this.inputs = `${folder}/inputs`;
    this.work = `${folder}/work`;
    this.cap = createCap(capBytes, "target").command;
    this.sourceCap = createCap(capBytes, "source").command;
    mkdirSync(this.inputs, { recursive: true });
  }

  empty() {
    rmSync(this.work, { recursive: true, force: true, maxRetries: 10 });
    mkdirSync(this.work);
  }

  /** @param {...(string | number)} command */
  async run(...command) {
    const env = { ...process.env, TMPDIR: this.work, AWS_ACCESS_KEY_ID: "bench", AWS_SECRET_ACCESS_KEY: "bench", AWS_EC2_METADATA_DISABLED: "true" };
    await run(`${command[0]}`, command.slice(1).map(String), { env, timeout: PATIENCE_MS });
  }

  /** Both systems read their input from the page cache, outside of their cap. @param {string} name */
  async cachedInput(name) {
    const path = `${this.inputs}/${name}`;
    await this.run("sh", "-c", 'find "$0" -type f -exec cat {} + >/dev/null', path);
    return path;
  }

  /** @param {string} folder */
  async evict(folder) {
    await this.run("sync");
    await this.run("find", folder, "-type", "f", "-exec", "dd", "if={}", "iflag=nocache", "count=0", "status=none", ";");
  }

  /** @param {() => Promise<unknown>} work */
  async seconds(work) {
    await this.run("sync");
    const began = performance.now();
    await work();
    return (performance.now() - began) / 1000;
  }
}
