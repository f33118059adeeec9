// A TAIL of the table Items, which goes from node to node. It must have each write of an item once, and in order.
import { pause } from "../../../bench/support/nodes.mjs";
import { attempt, difference, eventually, expect } from "../checks.mjs";

const STAY_MS = 8000;

export class Stream {
  clients = [];
  #position = "oldest";
  /** The items as of that position. */
  #items = new Map();

  /** @param {import("../world.mjs").World} world @param {import("./registers.mjs").Registers} registers */
  constructor(world, registers) {
    this.world = world;
    this.registers = registers;
  }

  /** Never resolves. */
  async follow() {
    for (;; await pause(200)) await attempt(this.#tail(this.world.anyNode()));
  }

  /** @param {import("../clients.mjs").Target} at */
  async #tail(at) {
    const { clients } = this.world, { socket, next } = await clients.open(at), items = new Map(this.#items);
    const timer = setTimeout(() => socket.destroy(), STAY_MS);
    try {
      socket.write(`TAIL Items FROM ${this.#position}\n`);
      for (;;) {
        const line = await next();
        if (socket.destroyed || /^ERR (ServiceUnavailable|NotLeader|InternalServerError)|^END/.test(line)) return;
        expect("stream", line.startsWith("ROW "), `the TAIL at ${at.name} says ${line}`);
        const row = JSON.parse(line.slice(4));
        if (row.position) [this.#position, this.#items] = [row.position, new Map(items)];
        else if (await clients.between("TAIL", () => row)) {
          const before = items.get(row.keys.P);
          expect("stream", row.new?.Writes === (before?.Writes ?? 0) + 1 && row.old?.V === before?.V,
            `the TAIL at ${at.name} has ${line} after ${JSON.stringify(before)}`);
          items.set(row.keys.P, row.new);
          this.registers.all.find(({ name }) => name === row.keys.P)?.show(row.new.V);
        }
      }
    } finally {
      clearTimeout(timer);
      socket.destroy();
    }
  }

  audit() {
    return eventually("stream", async () => {
      const items = await this.world.clients.scan(this.world.anyNode(), "Items"), problem = difference([...this.#items.values()], items);
      return problem && `the replayed stream ${problem}`;
    });
  }
}
