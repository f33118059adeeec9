// The features, and the loops of their clients. A new feature needs a file in features/ and a line here.
import { pause } from "../../bench/support/nodes.mjs";
import { insist } from "./checks.mjs";
import { Archive } from "./features/archive.mjs";
import { Bank } from "./features/bank.mjs";
import { Commands } from "./features/commands.mjs";
import { Hooks } from "./features/hooks.mjs";
import { Leases } from "./features/leases.mjs";
import { Registers } from "./features/registers.mjs";
import { Searches } from "./features/searches.mjs";
import { Seats } from "./features/seats.mjs";
import { Stream } from "./features/stream.mjs";
import { Waits } from "./features/waits.mjs";

const PACE_MS = 1000; // the mean pause of each client

export class Load {
  #isOn = false;
  #loops = [];

  /** @param {import("./world.mjs").World} world */
  constructor(world) {
    const items = new Registers(world, "Items", "us", 12), bank = new Bank(world);
    const us = new Registers(world, "Shared", "us", 4), eu = new Registers(world, "Shared", "eu", 3);
    this.world = world;
    /** Each has `clients`, which do one step, and `audit()`, which runs while they are stopped. */
    this.features = {
      items, us, eu, bank,
      leases: new Leases(world),
      seats: new Seats(world),
      hooks: new Hooks(world),
      searches: new Searches(world, items),
      stream: new Stream(world, items),
      waits: new Waits(world),
      commands: new Commands(world, { Items: items, Shared: us, Accounts: bank }, [us, eu]),
      archive: new Archive(world, { Items: items, Shared: us, Accounts: bank }),
    };
  }

  async open() {
    const { world } = this;
    for (const at of [...world.nodes, world.eu])
      for (const table of ["Shared", "SharedLeases"])
        await insist(() => world.clients.ask(at, `COUNT ${table}`, { expected: /^ResourceNotFound/ }));
    for (const feature of Object.values(this.features)) await feature.open?.();
  }

  start() {
    this.#isOn = true;
    this.#loops = Object.values(this.features).flatMap(({ clients }) => clients).map(async (step) => {
      for (await pause(Math.random() * PACE_MS); this.#isOn; await pause(Math.random() * 2 * PACE_MS)) await step();
    }).map((loop) => loop.catch(this.world.fail));
  }

  /** Stop the clients, and compare what is stored with what they were told. */
  async audit() {
    this.#isOn = false;
    await Promise.all(this.#loops);
    for (const [name, feature] of Object.entries(this.features)) {
      this.world.note(`  auditing ${name}`);
      await feature.audit();
    }
  }
}
