// An unordered webhook. Its receiver always refuses the first record of each tenant, and every other record twice.
import { once } from "node:events";
import { createServer } from "node:http";
import { attempt, eventually, insist, pick } from "../checks.mjs";

const TENANTS = ["tenant0", "tenant1", "tenant2"], REFUSALS = 2;

export class Hooks {
  clients = [() => attempt(this.send())];
  /** How often each record has arrived, by its number. */
  #arrivals = [0];
  #acknowledged = [];
  #receiver = createServer(async (request, response) => {
    const no = Number((await request.toArray().catch(() => [])).join(""));
    response.writeHead(no > 0 && ++this.#arrivals[no] > REFUSALS ? 200 : 503).end();
  });

  /** @param {import("../world.mjs").World} world */
  constructor(world) {
    this.world = world;
  }

  async open() {
    await once(this.#receiver.listen(0, "127.0.0.1"), "listening");
    for (const tenant of TENANTS) await insist(() => this.#put(tenant, 0));
  }

  /** @param {string} P @param {number} No */
  #put(P, No) {
    const Url = `http://127.0.0.1:${this.#receiver.address().port}/`;
    return this.world.clients.ask(this.world.anyNode(), `PUT Hooks ${JSON.stringify({ P, No, Url })}`);
  }

  async send() {
    const no = this.#arrivals.push(0) - 1;
    await this.#put(pick(TENANTS), no);
    this.#acknowledged.push(no);
  }

  async audit() {
    const expected = this.#acknowledged.splice(0);
    await eventually("webhooks", async () => {
      const missing = expected.filter((no) => this.#arrivals[no] <= REFUSALS);
      return missing.length > 0 && `the records ${missing} were not delivered`;
    });
  }
}
