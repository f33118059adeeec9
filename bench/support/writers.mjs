// Clients that write to the nodes of a cluster until they are told to end, and what they notice.
import { client, pause } from "./nodes.mjs";

/**
 * @typedef {object} Load
 * @property {string[]} at the nodes over which the connections are spread
 * @property {number} count of connections
 * @property {number} [inFlight] requests that each sends at once; 1
 * @property {number} [restMs] between two of those, on average; none
 * @property {(i: number) => string} request no number comes twice
 */

export class Writers {
  /** How long each write has taken since the last look, in ms. @type {number[]} */
  #times = [];
  /** @type {Set<string>} */
  #errors = new Set();
  #longestPauseMs = 0;
  #writtenAt = performance.now();
  /** Writes that began earlier are not measured. */
  #measuredFrom = 0;
  #next = 0;
  #ended = false;
  #all;

  /** @param {import("./nodes.mjs").Nodes} nodes @param {Load} load */
  constructor(nodes, load) {
    this.nodes = nodes;
    this.load = load;
    this.#all = Array.from({ length: load.count }, (_, i) => this.#keepWriting(load.at[i % load.at.length]));
  }

  /** @param {string} name */
  async #keepWriting(name) {
    const { inFlight = 1, restMs } = this.load;
    let connection;
    while (!this.#ended && !this.nodes.removed) {
      try {
        const { ask } = connection ??= client(this.nodes.get(name).line);
        await Promise.all(Array.from({ length: inFlight }, () => this.#write(ask)));
        if (restMs) await pause(2 * restMs * Math.random());
      } catch (error) {
        if (this.#measuredFrom !== Infinity) this.#errors.add(String(error));
        connection?.close();
        connection = undefined;
        await pause(20);
      }
    }
    connection?.close();
  }

  /** @param {(line: string) => Promise<string>} ask */
  async #write(ask) {
    const begun = performance.now();
    const reply = await ask(this.load.request(this.#next++));
    if (!reply.startsWith("OK")) throw new Error(reply);
    if (begun < this.#measuredFrom) return;
    this.#endPause();
    this.#times.push(this.#writtenAt - begun);
  }

  #endPause() {
    const now = performance.now();
    this.#longestPauseMs = Math.max(this.#longestPauseMs, now - this.#writtenAt);
    this.#writtenAt = now;
  }

  /** They go on meanwhile, but what they notice does not count. @param {() => Promise<unknown>} outage */
  async excuse(outage) {
    this.#endPause();
    this.#measuredFrom = Infinity;
    await outage();
    this.#measuredFrom = this.#writtenAt = performance.now();
  }

  /** Since the last look. A pause is a time without any acknowledged write. */
  look() {
    this.#endPause();
    const times = this.#times.splice(0).sort((a, b) => a - b);
    const seen = { count: times.length, p99Ms: times[Math.floor(0.99 * times.length)], longestPauseMs: this.#longestPauseMs, errors: [...this.#errors] };
    this.#longestPauseMs = 0;
    this.#errors.clear();
    return seen;
  }

  /** The last look, when all have their replies. */
  async end() {
    this.#ended = true;
    await Promise.all(this.#all);
    return this.look();
  }
}
