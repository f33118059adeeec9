// Perilune's ways of moving many items. Each returns its seconds, after it has checked that all items have arrived.
import { existsSync, mkdirSync, renameSync, writeFileSync } from "node:fs";
import { generate } from "../support/contenders.mjs";
import { client, freePort, Nodes, until } from "../support/nodes.mjs";
import { startRing } from "../support/rings.mjs";
import { startServer } from "../support/server.mjs";
import { PATIENCE_MS } from "./workplace.mjs";

/** @typedef {{ line: number, http: number }} Ports */
/** @typedef {{ program: string, count: number, format: string, isScattered: boolean }} Options */

const BY_USER = 'indexes = { ByUser = { partition_key = "User:N", sort_key = "Seq:N", project = "keys_only" } }';
const BY_MAIL = 'indexes = { ByMail = { partition_key = "Mail:S", project = "keys_only", unique = true } }';
const DOUBLING = `migrations = { { name = "doubling", run = function(item)
  local changed = perilune.copy(item)
  changed.Seq = 2 * item.Seq
  return changed
end } }`;
const KEEPS_ORDER = "before_write = function(_, new) return new end";

/** @param {Ports} server @param {string} request */
async function ask({ line }, request) {
  const { ask: send, close } = client(line), reply = await send(request).finally(close);
  if (!reply.startsWith("OK")) throw new Error(`${request}: ${reply}`);
  return JSON.parse(reply.slice(3) || "null");
}

/** @param {Ports} server */
const connect = ({ line }) => `--connect=127.0.0.1:${line}`;

export class Ways {
  /** @type {(() => Promise<unknown>)[]} */
  #stops = [];

  /** @param {import("./workplace.mjs").Workplace} place @param {Options} options */
  constructor(place, options) {
    this.place = place;
    this.options = options;
    this.tables = `${place.work}/tables`;
    this.data = `${place.work}/target`;
    this.loaded = `${place.inputs}/${options.isScattered ? "scattered" : "loaded"}`;
  }

  #define(fields = "") {
    mkdirSync(this.tables, { recursive: true });
    writeFileSync(`${this.tables}/rows.lua`, `return { table = "Rows", partition_key = "Id:N", ${fields} }`);
  }

  /** @param {string[]} cap @param {string} data @param {...string} flags */
  async #serve(cap, data, ...flags) {
    const server = await startServer([...cap, this.options.program], ["--data", data, "--scripts", this.tables, "--log-level", "error", ...flags]);
    this.#stops.push(server.stop);
    return server;
  }

  /** A server with all items, none of which is cached. @param {string[]} cap @param {string} data @param {...string} flags */
  async #serveLoaded(cap, data, ...flags) {
    await this.place.run("cp", "--archive", this.loaded, data);
    await this.place.evict(data);
    return this.#serve(cap, data, ...flags);
  }

  async #stopAll() {
    for (const stop of this.#stops.splice(0).reverse()) await stop();
  }

  /** @param {...string} words */
  #timeCommand(...words) {
    return this.place.seconds(() => this.place.run(...this.place.cap, this.options.program, ...words));
  }

  async #importWords() {
    return ["import", `--progress=${this.place.work}/progress`, "Rows", await this.place.cachedInput(`rows.${this.options.format}`)];
  }

  /** @param {number} seconds @param {Ports} server */
  async #checked(seconds, server, table = "Rows") {
    const { items } = await ask(server, `DESCRIBE ${table}`);
    if (items !== this.options.count) throw new Error(`${table} has ${items} of ${this.options.count} items`);
    return seconds;
  }

  /** @param {Ports} server @param {string} fields */
  async #reload(server, fields) {
    this.#define(fields);
    await ask(server, "RELOAD");
    await until("the table is changed", async () => {
      const { index_state = {}, migration_state = {} } = await ask(server, "DESCRIBE Rows");
      return Object.values(index_state).every(({ state, items }) => state === "active" && items === this.options.count) &&
        Object.values(migration_state).every(({ state }) => state === "finished");
    }, PATIENCE_MS);
  }

  /** Make the backups and the loaded directory, without a cap, unless they are there. */
  async prepare() {
    const { place, options: { program, isScattered } } = this;
    if (existsSync(this.loaded)) return;
    place.empty();
    this.#define(isScattered ? KEEPS_ORDER : "");
    const server = await this.#serve([], this.data);
    await place.run(program, ...await this.#importWords(), connect(server));
    await this.#reload(server, "");
    if (!existsSync(`${place.inputs}/backup-indexed`)) {
      await place.run(program, "backup", connect(server), `${place.inputs}/backup`);
      await this.#reload(server, BY_USER);
      await place.run(program, "backup", connect(server), `${place.inputs}/backup-indexed`);
      await this.#reload(server, "");
    }
    await this.#stopAll();
    if (isScattered) renameSync(this.data, this.loaded);
    else await place.run(program, "restore", `${place.inputs}/backup`, this.loaded);
  }

  /** @param {(ways: Ways) => Promise<number>} way */
  measure(way) {
    this.place.empty();
    this.#define();
    return way(this).finally(() => this.#stopAll());
  }

  async import() {
    const server = await this.#serve(this.place.cap, this.data);
    return this.#checked(await this.#timeCommand(...await this.#importWords(), connect(server)), server);
  }

  /** @param {boolean} hasIndex */
  async importAtRest(hasIndex) {
    this.#define(hasIndex ? BY_USER : "");
    const seconds = await this.#timeCommand(...await this.#importWords(), "--data", this.data, "--scripts", this.tables);
    return this.#checked(seconds, await this.#serve([], this.data));
  }

  /** @param {boolean} hasIndex */
  async restore(hasIndex) {
    this.#define(hasIndex ? BY_USER : "");
    const seconds = await this.#timeCommand("restore", await this.place.cachedInput(hasIndex ? "backup-indexed" : "backup"), this.data);
    return this.#checked(seconds, await this.#serve([], this.data));
  }

  async restoreTable() {
    const server = await this.#serve(this.place.cap, this.data), backup = await this.place.cachedInput("backup");
    return this.#checked(await this.#timeCommand("restore", connect(server), "--table", "Rows", "--as", "Restored", backup), server, "Restored");
  }

  /** @param {"index" | "unique" | "migration"} kind */
  async change(kind) {
    const server = await this.#serveLoaded(this.place.cap, this.data);
    return this.place.seconds(() => this.#reload(server, { index: BY_USER, unique: BY_MAIL, migration: DOUBLING }[kind]));
  }

  async join() {
    const [own, other] = [`127.0.0.1:${await freePort()}`, `127.0.0.1:${await freePort()}`];
    const founder = await this.#serveLoaded(this.place.sourceCap, `${this.place.work}/source`, "--peer", other, "--found", "yes");
    await until("the founder leads", () => ask(founder, 'GET Rows {"Id":0} CONSISTENT').catch(() => false));
    return this.place.seconds(async () => {
      await this.#serve(this.place.cap, this.data, "--peer", own, "--join", other);
      await until("the new node has its copy", async () => {
        const nodes = await ask(founder, "NODES");
        // A node is also up before it has been given a replica.
        return nodes.length === 2 && nodes.every((/** @type {{ state: string, applied: number }} */ { state, applied }) => state === "up" && applied > 0);
      }, PATIENCE_MS);
    });
  }

  async copy() {
    const source = await this.#serveLoaded(this.place.sourceCap, `${this.place.work}/source`), target = await this.#serve(this.place.cap, this.data);
    const [from, to] = [source, target].map(({ http }) => `http://127.0.0.1:${http}`);
    return this.#checked(await this.#timeCommand("copy", "--from", from, "--to", to, `--progress=${this.place.work}/progress`, "Rows"), target);
  }

  /** Six nodes, without a cap. @param {boolean} timesIndex instead of the import before it */
  async inRing(timesIndex) {
    const nodes = new Nodes(`${this.place.work}/ring`, ["--scripts", this.tables, "--log-level", "error", "--memory-mb", "128", "--election-timeout-ms", "3000"]);
    this.#stops.push(() => Promise.all([...nodes.running.values()].map(({ stop }) => stop())));
    await startRing(nodes, 6, () => ({ program: this.options.program }));
    const node = nodes.get("n1"), words = await this.#importWords();
    const seconds = await this.#checked(await this.place.seconds(() => this.place.run(this.options.program, ...words, connect(node))), node);
    return timesIndex ? this.place.seconds(() => this.#reload(node, BY_USER)) : seconds;
  }

  /** The 99th percentile, in ms, of four clients' puts into another table, in the first seconds of a fill. @param {number} seconds */
  async besideFill(seconds) {
    const server = await this.#serveLoaded(this.place.cap, this.data);
    await ask(server, 'CREATE Bench {"partition_key":"K:S"}');
    this.#define(BY_USER);
    await ask(server, "RELOAD");
    const { p99_us } = await generate({ protocol: "line", port: server.line }, 1000, "--connections", 4, "--warmup", 0, "--seconds", seconds,
      "--template", 'PUT Bench {"K":"<1000>","V":<1000000>}');
    return p99_us / 1000;
  }
}
