// Items that expire, in a local and a global table. Both regions also put and delete the same items of the global one.
import { attempt, difference, eventually, expect, insist, pick } from "../checks.mjs";

const TABLES = ["Leases", "SharedLeases"];
const nowS = () => Math.floor(Date.now() / 1000);

export class Leases {
  clients = [() => attempt(this.lease()), () => attempt(this.contest(this.world.anyNode())), () => attempt(this.contest(this.world.eu))];
  #count = 0;

  /** @param {import("../world.mjs").World} world */
  constructor(world) {
    this.world = world;
  }

  /** These outlast the campaign, but not a large step of a clock. */
  async open() {
    for (const table of TABLES)
      await insist(() => this.world.clients.ask(this.world.anyNode(), `PUT ${table} {"P":"lasting","ExpiresAt":${nowS() + 23 * 3600}}`));
  }

  lease(table = pick(TABLES)) {
    const at = table === "SharedLeases" && Math.random() < 0.5 ? this.world.eu : this.world.anyNode();
    return this.world.clients.ask(at, `PUT ${table} {"P":"brief${++this.#count}","ExpiresAt":${nowS() + 1}}`);
  }

  /** @param {import("../clients.mjs").Target} at */
  contest(at) {
    const key = `"P":"contested${pick([1, 2, 3])}"`;
    return this.world.clients.ask(at, Math.random() < 0.3 ? `DEL SharedLeases {${key}}` : `PUT SharedLeases {${key},"N":${++this.#count}}`);
  }

  async audit() {
    const { world } = this, scan = (at, table) => world.clients.scan(at ?? world.anyNode(), table);
    for (const [at, table] of [[undefined, "Leases"], [undefined, "SharedLeases"], [world.eu, "SharedLeases"]])
      await eventually("expiry", async () => {
        const items = await scan(at, table), due = items.filter(({ P }) => P.startsWith("brief")), source = `${table} in ${at ? "eu" : "us"}`;
        expect("expiry", at || items.some(({ P }) => P === "lasting"), `${source} has lost an item that is not due`);
        return due.length > 0 && `${source} has ${due.length} items that are due, such as ${JSON.stringify(due[0])}`;
      });
    for (const table of ["SharedLeases", "Shared"])
      await eventually("regions", async () => {
        const problem = difference(await scan(world.eu, table), await scan(undefined, table));
        return problem && `unlike us, ${table} in eu ${problem}`;
      });
  }
}
