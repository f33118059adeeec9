// Runs one workload on one database, and checks the data against the acknowledged requests.
import { generate } from "../support/contenders.mjs";
import { cpuSeconds } from "../support/nodes.mjs";

export class Driver {
  /** The requests of all runs that were acknowledged. */
  succeeded = 0;
  /** Those that ended with an error. */
  failed = 0;

  /** @param {import("./databases.mjs").Database} database @param {import("./workloads.mjs").Workload} workload */
  constructor(database, workload) {
    this.database = database;
    this.workload = workload;
  }

  get #template() {
    const [{ protocol }, { request, pipeline }] = [this.database, this.workload];
    if (typeof request === "string") return request;
    const { name, args } = request;
    if (protocol === "line") return `${pipeline ? "#<id> " : ""}CALL ${name} {${Object.entries(args).map(([key, value]) => `"${key}":${value}`)}}`;
    return [protocol === "resp" ? `FCALL ${name} 0` : name, ...Object.values(args)].join(" ");
  }

  /**
   * One run with clients on all nodes, without a check. It throws if its first error is not a conflict.
   * @param {...(string | number)} options of the load generator
   * @returns {Promise<import("../support/contenders.mjs").Result>}
   */
  async send(...options) {
    const { protocol, servers: [first, ...others] } = this.database;
    const words = ["--template", this.#template, "--pipeline", this.workload.pipeline ?? 1,
      ...others.flatMap(({ port }) => ["--port", port]), ...options];
    const result = await generate({ protocol, port: first.port }, 100, ...words).catch((error) => {
      if (!error.stderr?.includes("TransactionConflictException")) throw error;
      return JSON.parse(error.stdout);
    });
    this.succeeded += result.sent - result.failed;
    this.failed += result.failed;
    return result;
  }

  /** Throws unless each acknowledged request, and no other, has changed each total exactly once. */
  async check() {
    for (const { name, columns, rows } of this.workload.tables) {
      for (const [i, column] of columns.entries()) {
        const step = this.workload.totals[`${name}.${column}`];
        if (step === undefined) continue;
        const expected = rows.reduce((sum, row) => sum + Number(row[i]), step * this.succeeded);
        const found = await this.database.total(name, column);
        if (found !== expected)
          throw new Error(`wrong total (${this.database.protocol}): ${name}.${column} is ${found} instead of ${expected} after ${this.succeeded} requests`);
      }
    }
  }

  /** The successful requests per second of one checked run. @param {...(string | number)} options */
  async rate(...options) {
    const { per_second, sent, failed } = await this.send(...options);
    await this.check();
    return per_second * (1 - failed / sent);
  }

  /** The first server's CPU time for a request of a single client, in microseconds. @param {number} requests */
  async cost(requests) {
    const [{ pid }] = this.database.servers;
    const before = cpuSeconds(pid);
    await this.send("--connections", 1, "--requests", requests);
    const seconds = cpuSeconds(pid) - before;
    await this.check();
    return seconds * 1e6 / requests;
  }
}
