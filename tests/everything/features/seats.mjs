// Puts and transactions across groups compete for the values of a unique index.
import { attempt, expect, insist, pick } from "../checks.mjs";

const ROOMS = ["room0", "room1", "room2"], GUESTS = [1, 2, 3, 4];
const REFUSED = { expected: /^TransactionCanceledException .*(TransactionConflict|WriteRejected)|the unique index BySeat/ };

export class Seats {
  clients = [() => this.#compete()];
  #seats = 0;

  /** @param {import("../world.mjs").World} world */
  constructor(world) {
    this.world = world;
  }

  async #compete() {
    const { world } = this, Seat = ++this.#seats;
    await Promise.all(GUESTS.map((Guest) => {
      const actions = ROOMS.map((P) => ({ put: "Seats", item: { P, Guest, Seat } }));
      const line = Math.random() < 0.3 ? `PUT Seats ${JSON.stringify(pick(actions).item)}` : `TRANSACT ${JSON.stringify(actions)}`;
      return attempt(world.clients.ask(world.anyNode(), line, REFUSED));
    }));
    await attempt(this.#read(pick(ROOMS)));
  }

  /** @param {string} room */
  async #read(room) {
    const { rows } = await this.world.clients.ask(this.world.anyNode(), `QUERY Seats WHERE P = "${room}" CONSISTENT`);
    expect("unique", new Set(rows.map(({ Seat }) => Seat)).size === rows.length, `two guests share a seat: ${JSON.stringify(rows)}`);
  }

  async audit() {
    for (const room of ROOMS) await insist(() => this.#read(room));
  }
}
