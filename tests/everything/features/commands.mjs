// An operator's commands, one after the other, during the faults. Each may fail. What it reports as complete must be complete.
import { rmSync } from "node:fs";
import { pause } from "../../../bench/support/nodes.mjs";
import { attempt, difference, eventually, expect, Failure, insist, pick } from "../checks.mjs";
import { compareSearches } from "./searches.mjs";

const CLOCK_ERROR_MS = 11000; // a larger step is not believed
const parseLines = (/** @type {string} */ text) => text.split("\n").filter(Boolean).map((line) => JSON.parse(line));

export class Commands {
  /** How often each has succeeded. */
  completed = { backup: 0, export: 0, restoreTime: 0, restoreBackup: 0, regionWait: 0, check: 0 };
  #turns = 0;
  #copies = 0;
  clients = [async () => {
    const names = Object.keys(this.completed), name = names[this.#turns++ % names.length];
    const failure = await attempt(this[name]());
    this.world.note(`  ${name}: ${failure ?? "complete"}`);
    if (!failure) this.completed[name]++;
    await pause(1500);
  }];

  /**
   * @param {import("../world.mjs").World} world
   * @param {Record<string, import("./registers.mjs").Registers | import("./bank.mjs").Bank>} owners of the ring's writes, by table
   * @param {import("./registers.mjs").Registers[]} shared those of both regions
   */
  constructor(world, owners, shared) {
    Object.assign(this, { world, owners, shared });
  }

  /** @param {string} line @param {RegExp} [expected] */
  async #ask(line, expected) {
    return (await this.world.clients.ask(this.world.anyNode(), line, { expected })).value;
  }

  async backup() {
    const { world } = this, { clients } = world, [saved, restored] = [`${world.folder}/backup`, `${world.folder}/restored`];
    for (const path of [saved, restored]) rmSync(path, { recursive: true, force: true });
    const begunMs = Date.now();
    await world.inTurn(() => clients.command(world.anyNode(), "backup", saved));
    const offline = async (...words) => {
      const said = await attempt(clients.command(undefined, ...words));
      expect("backup", !(said instanceof Failure), `${said}`);
      return said;
    };
    await offline("restore", saved, restored);
    for (const [table, owner] of Object.entries(this.owners))
      owner.expectCopy("backup", `${table} in a backup`, parseLines(await offline("export", "--data", restored, table)), begunMs);
  }

  async export(table = pick(Object.keys(this.owners))) {
    const { world } = this, begunMs = Date.now();
    const said = await world.inTurn(() => world.clients.command(world.anyNode(), "export", table));
    this.owners[table].expectCopy("export", `an export of ${table}`, parseLines(said), begunMs);
  }

  async restoreTime(table = pick(Object.keys(this.owners))) {
    const ms = Date.now();
    await pause(500);
    const slackMs = ms - this.world.wrongClockMs < 2 * CLOCK_ERROR_MS ? CLOCK_ERROR_MS : 2;
    await this.#restore(table, `AT ${ms}`, ms - slackMs, ms + slackMs);
  }

  async restoreBackup(table = pick(Object.keys(this.owners))) {
    for (const { id } of (await this.#ask(`RECOVERY LIST ${table}`)).backups)
      await this.#ask(`RECOVERY DELETE ${table} ${id}`, /^Backup(InUse|NotFound)/);
    const begunMs = Date.now(), { backup } = await this.#ask(`RECOVERY BACKUP ${table} campaign`);
    await insist(() => this.#ask(`RECOVERY LIST ${table}`).then(({ backups }) => {
      const found = backups.find(({ id }) => id === backup);
      if (found?.state !== "available") throw new Failure("Waiting", `the table's backup is ${JSON.stringify(found)}`);
    }));
    await this.#restore(table, `BACKUP ${backup}`, begunMs, Infinity);
  }

  /** The new table also gets a new index. @param {string} table @param {string} clause @param {number} fromMs @param {number} untilMs */
  async #restore(table, clause, fromMs, untilMs) {
    const { world } = this, copy = `Copy${++this.#copies}`, scan = (...what) => insist(() => world.clients.scan(world.anyNode(), ...what));
    const awaitActive = (stateOf) => eventually("progress", async () => {
      const described = await this.#ask(`DESCRIBE ${copy}`);
      return stateOf(described) !== "active" && `${copy} is ${JSON.stringify(described)}`;
    });
    const { rows, value } = await world.clients.ask(world.anyNode(), "TABLES");
    for (const name of JSON.stringify([rows, value]).match(/Copy\d+/g) ?? []) await this.#ask(`DROP ${name}`, /^Resource(NotFound|InUse)/);
    await this.#ask(`RECOVERY RESTORE ${table} AS ${copy} ${clause}`, world.wrongClockMs ? /^InvalidRestoreTime/ : undefined);
    await awaitActive(({ state }) => state);
    const items = await scan(copy);
    this.owners[table].expectCopy("restore", `${copy}, a restore of ${table} ${clause},`, items, fromMs, untilMs);
    await this.#ask(`ALTER ${copy} {"indexes":{"Added":{"partition_key":"${table === "Accounts" ? "Balance" : "Writes"}:N"}}}`);
    await awaitActive(({ index_state }) => index_state?.Added?.state);
    const problem = difference(await scan(`${copy}/Added`, ""), items);
    expect("backfill", !problem, `the new index of ${copy} ${problem}`);
    if (table === "Accounts") return;
    await awaitActive(({ index_state }) => index_state?.Similar?.state);
    await eventually("search", () => compareSearches(world.clients, world.anyNode(), copy, items));
  }

  async regionWait(registers = pick(this.shared)) {
    const { clients } = this.world, begunMs = Date.now();
    await clients.command(registers.home(), "region", "wait", "Shared", "--timeout", 10);
    registers.expectCopy("region wait", "the other region", await clients.scan(registers.abroad(), "Shared"), begunMs);
  }

  async check() {
    const report = await this.#ask("CHECK");
    expect("replicas", report.fault_count === 0, `CHECK says ${JSON.stringify(report)}`);
    if (!report.ok) throw new Failure("Check", JSON.stringify(report));
  }

  async audit() {
    await insist(() => this.check(), "replicas");
    await insist(() => this.world.clients.command(this.world.anyNode(), "region", "verify", "Shared"), "regions");
  }
}
