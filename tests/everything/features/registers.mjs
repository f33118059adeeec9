// Items that each have one writer, whose versions only grow. So each read, index, trigger, stream and copy has known bounds.
import { createHash } from "node:crypto";
import { attempt, difference, eventually, expect, Failure, insist, pick } from "../checks.mjs";

const MAX_STALE_MS = 1000; // the cache's default
const LIFETIME_S = 6 * 3600; // shorter than the large steps of clocks
const GLANCES_MAX = 50;
const NOT_DONE = ["NotLeaderException", "StorageFullException"];

/** The vector of an item, which each write changes. @param {string} name @param {number} version */
export const embeddingOf = (name, version) => [...createHash("sha256").update(`${name} ${version}`).digest().subarray(0, 8)].map((byte) => byte - 128);
/** @param {number | number[]} value @returns {object} in DynamoDB's JSON */
const typed = (value) => Array.isArray(value) ? { L: value.map(typed) } : { N: `${value}` };

class Register {
  /** By version, from 1. `knownMs` is when a reply first showed that it was stored. */
  writes = [{ sentMs: 0, knownMs: 0, isRefused: false }];
  /** The newest versions that the cache has acknowledged, and that the other region has shown. */
  cached = 0;
  abroad = 0;
  /** By node, the newest write that it has acknowledged. @type {Map<object, { version: number, life: object }>} */
  acknowledged = new Map();

  /** @param {string} name */
  constructor(name) {
    this.name = name;
    this.key = JSON.stringify({ P: name, S: 1 });
  }

  /** A reply has shown this version. @param {number} version */
  show(version) {
    const write = this.writes[version];
    if (write) write.knownMs = Math.min(write.knownMs, Date.now());
  }

  /** The newest version that was surely stored before a time. */
  floor(ms = Infinity) {
    return this.writes.findLastIndex(({ knownMs }) => knownMs < ms);
  }

  /** @param {string} check @param {string} source @param {number} version @param {number} least @param {number} untilMs */
  expect(check, source, version, least, untilMs = Infinity) {
    const write = this.writes[version];
    expect(check, version >= least, `${source} has version ${version} of ${this.name}, but must have ${least} or later`);
    expect(check, write && write.sentMs <= untilMs && !write.isRefused,
      `${source} has version ${version} of ${this.name}, which was refused or not yet sent`);
  }
}

export class Registers {
  /** @param {import("../world.mjs").World} world @param {"Items" | "Shared"} table @param {"us" | "eu"} region @param {number} count */
  constructor(world, table, region, count) {
    Object.assign(this, { world, table, region });
    this.all = Array.from({ length: count }, (_, i) => new Register(`${region}${i}`));
    this.clients = this.all.map((register) => async () => {
      await attempt(pick([this.write, this.writeAndRead, this.readDuringWrite]).call(this, register));
      await attempt(pick([this.read, this.readOwn, this.readCached, this.readAbroad]).call(this, register));
    });
  }

  /** The first list of index entries enables a feature, which needs all nodes. So it comes before the faults. */
  async open() {
    if (this.table === "Items") await insist(() => this.write(this.all[0], this.home()));
  }

  home() {
    return this.region === "eu" ? this.world.eu : this.world.anyNode();
  }

  abroad() {
    return this.region === "eu" ? this.world.anyNode() : this.world.eu;
  }

  /** The condition keeps a write that was given up from replacing a later one. @param {Register} register */
  async write(register, at = this.region === "us" && Math.random() < 0.25 ? this.world.cache : this.home()) {
    const write = { sentMs: Date.now(), knownMs: Infinity, isRefused: false }, version = register.writes.push(write) - 1;
    const values = { ":v": version, ":bucket": version % 7, ":expires": Math.floor(Date.now() / 1000) + LIFETIME_S, ":one": 1,
      ":embedding": embeddingOf(register.name, version) };
    const changes = "SET V = :v, #b = :bucket, Embedding = :embedding, ExpiresAt = :expires ADD Writes :one";
    const condition = "attribute_not_exists(V) OR V < :v";
    const { clients } = this.world, life = at.process, names = { "#b": "Bucket" };
    const reply = await attempt(this.region === "us" && version % 4 === 0
      ? clients.call(at, "UpdateItem", { TableName: this.table, Key: { P: { S: register.name }, S: { N: "1" } }, UpdateExpression: changes,
        ConditionExpression: condition, ExpressionAttributeNames: names,
        ExpressionAttributeValues: Object.fromEntries(Object.entries(values).map(([name, value]) => [name, typed(value)])) })
      : clients.ask(at, `UPDATE ${this.table} ${register.key} ${changes} IF ${condition} NAMES ${JSON.stringify(names)} VALUES ${JSON.stringify(values)}`));
    if (reply instanceof Failure) {
      write.isRefused = NOT_DONE.includes(reply.code);
      throw reply;
    }
    register.show(version);
    register.acknowledged.set(at, { version, life });
    if (at === this.world.cache) register.cached = version;
  }

  /** @param {import("../clients.mjs").Target} at @param {Register} register */
  async #get(at, register, clause = " CONSISTENT") {
    return (await this.world.clients.ask(at, `GET ${this.table} ${register.key}${clause}`)).value?.V ?? 0;
  }

  /** @param {Register} register */
  async read(register) {
    const at = this.home(), least = register.floor(), version = await this.#get(at, register);
    register.expect("reads", `${this.table} at ${at.name}`, version, least);
    register.show(version);
  }

  /** As soon as any replica shows the new version, a consistent read must have it. @param {Register} register */
  async readDuringWrite(register) {
    let isWritten = false;
    const written = attempt(this.write(register)).finally(() => { isWritten = true; });
    const watch = async () => {
      for (let turn = 0; turn < GLANCES_MAX && !isWritten && register.writes.at(-1).knownMs === Infinity; turn++)
        register.show(await this.#get(this.home(), register, ""));
      await this.read(register);
    };
    await Promise.all([written, attempt(watch())]);
  }

  /** A node keeps its promise through a restart, unless it is also cut off. @param {Register} register */
  async readOwn(register, at = this.home()) {
    const { table, world } = this, where = `P = "${register.name}"`, own = register.acknowledged.get(at);
    const line = pick([`GET ${table} ${register.key}`, `QUERY ${table} WHERE ${where}`, `QUERY ${table}/Local WHERE ${where}`, `SCAN ${table} FILTER ${where}`]);
    const { value, rows } = await world.clients.ask(at, line), version = (rows[0] ?? value)?.V ?? 0;
    if (own && (at.process === own.life || !world.cutProcesses.has(at.process))) register.expect("own writes", `${line} at ${at.name}`, version, own.version);
    register.show(version);
  }

  /** @param {Register} register */
  async writeAndRead(register) {
    const at = this.home();
    await this.write(register, at);
    await this.readOwn(register, at);
  }

  /** @param {Register} register */
  async readCached(register) {
    if (this.region !== "us") return;
    const least = Math.max(register.cached, register.floor(Date.now() - MAX_STALE_MS));
    register.expect("cache", `${this.table} at the cache`, await this.#get(this.world.cache, register, ""), least);
  }

  /** @param {Register} register */
  async readAbroad(register) {
    if (this.table !== "Shared") return this.readCached(register);
    const at = this.abroad(), version = await this.#get(at, register);
    register.expect("regions", `${this.table} at ${at.name}`, version, register.abroad);
    register.abroad = version;
  }

  /**
   * A copy of the table must show a moment between two times.
   * @param {string} check @param {string} source @param {any[]} items @param {number} fromMs @param {number} untilMs
   */
  expectCopy(check, source, items, fromMs, untilMs = Infinity) {
    for (const register of this.all)
      register.expect(check, source, items.find(({ P }) => P === register.name)?.V ?? 0, register.floor(fromMs), untilMs);
  }

  async audit() {
    const { world: { clients }, table } = this, begunMs = Date.now();
    const scan = (source, clause) => clients.scan(this.home(), source, clause);
    this.expectCopy("reads", `a scan of ${table}`, await insist(() => scan(table)), begunMs);
    const itself = (item) => [item], recent = ({ P, S, V }) => [0, 1, 2].map((age) => ({ P, S, Version: V - age }));
    for (const [index, clause, entriesOf] of [["Local", "CONSISTENT", itself], ["Global", "", itself], ["Recent", "", recent]])
      await eventually("indexes", async () => {
        const problem = difference(await scan(`${table}/${index}`, clause), (await scan(table)).flatMap(entriesOf));
        return problem && `${table}/${index} in ${this.region} ${problem}`;
      });
    await eventually("triggers", async () => {
      const own = (await scan(table)).filter(({ P }) => P.startsWith(this.region));
      const problem = difference((await scan("Tallies")).filter(({ P }) => P.startsWith(`${table}/`)),
        own.map(({ P, Writes }) => ({ P: `${table}/${P}`, Writes })));
      return problem && `Tallies in ${this.region} ${problem}`;
    });
  }
}
