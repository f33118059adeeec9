// A worker waits at any node or the cache, and then its job is pushed. The wait is too long to run out.
import { pause } from "../../../bench/support/nodes.mjs";
import { expect, insist } from "../checks.mjs";

export class Waits {
  clients = [() => this.handOver()];
  #count = 0;

  /** @param {import("../world.mjs").World} world */
  constructor(world) {
    this.world = world;
  }

  /** Returns how many tries the worker has needed. */
  async handOver() {
    const { world } = this, n = ++this.#count, args = JSON.stringify({ queue: `queue${n % 5}`, n });
    let tries = 0;
    const take = () => (tries++, world.clients.ask(n % 4 ? world.anyNode() : world.cache, `CALL take ${args} TOKEN "take${n}" WAIT 600000`));
    const push = () => world.clients.ask(world.anyNode(), `CALL push ${args} TOKEN "push${n}"`);
    const [{ value }] = await Promise.all([insist(take), pause(Math.random() * 1000).then(() => insist(push))]);
    expect("waits", value === n, `a waiting worker got ${value} instead of job ${n}`);
    return tries;
  }

  /** A worker that is never woken gets its job too, but only when it gives up and calls again. */
  async audit() {
    for (let i = 1; await this.handOver() > 1; i++) expect("waits", i < 5, "five workers in a row were not woken");
  }
}
