// A ring whose nodes reach each other through links with a delay. It checks all results and totals.
import { spawn } from "node:child_process";
import { once } from "node:events";
import { client, Nodes, until } from "../support/nodes.mjs";
import { any, PLACED_KEYS, range, ROWS, TABLES } from "./workloads.mjs";

/** @typedef {ReturnType<typeof client>} Client */

const PARTITIONS = 64;
const SUM_OF_PAGE = JSON.stringify(`local page, sum = db:scan_page(args.name, { after = args.after, consistent = true, limit = 3000 }), 0
  for _, item in ipairs(page.items) do sum = sum + item.N end
  return { sum = sum, after = page.last_key }`);

/** By the XXH3 hash of a token of eight bytes. @param {string} token */
function partitionOf(token) {
  const bytes = Buffer.from(token), prime = 0x9fb21c651e98df25n;
  /** @param {bigint} n @param {bigint} bits */
  const rotate = (n, bits) => BigInt.asUintN(64, n << bits) | n >> 64n - bits;
  let hash = (BigInt(bytes.readUInt32LE(0)) << 32n | BigInt(bytes.readUInt32LE(4))) ^ 0xc73ab174c5ecd5a2n;
  hash = BigInt.asUintN(64, (hash ^ rotate(hash, 49n) ^ rotate(hash, 24n)) * prime);
  hash = BigInt.asUintN(64, (hash ^ (hash >> 35n) + 8n) * prime);
  return Number((hash ^ hash >> 28n) * BigInt(PARTITIONS) >> 64n);
}

export class Ring {
  /** The name of a node that leads no group. */
  follower = "";
  /** The requests that were refused for a conflict or an overload. */
  refused = 0;
  /** @type {string[]} */
  #linkPorts = [];
  /** By key. @type {{ partition: number, group: string }[]} */
  #places = [];
  /** By table. @type {Record<string, number>} */
  #totals = {};
  #tokens = 1e6;

  /** @param {string} directory @param {Client} links the control connection of wan.mjs */
  constructor(directory, links) {
    this.links = links;
    this.nodes = new Nodes(directory, ["--ring", "--partitions", `${PARTITIONS}`, "--scripts", "bench/trips/tables", "--log-level", "error",
      "--io-threads", "1", "--trigger-threads", "2", "--election-timeout-ms", "3000", "--balance-window-s", "3600"]);
  }

  /** @param {string} directory @param {number} size @param {number} groups */
  static async open(directory, size, groups) {
    const proxy = spawn(process.execPath, ["tests/disturbed/wan.mjs"], { stdio: ["ignore", "pipe", "inherit"] });
    const ring = new Ring(directory, client(Number((await once(proxy.stdout, "data"))[0])));
    for (const i of range(size)) await ring.#start(`n${i}`, "abc"[i % 3]);
    await ring.#regroup(size, groups);
    await ring.#fill();
    return ring;
  }

  /** @param {string} name @param {string} zone */
  async #start(name, zone) {
    const port = await this.links.ask("OPEN");
    this.#linkPorts.push(port);
    await this.links.ask(`TARGET ${port} ${await this.nodes.peerPort(name)}`);
    await this.nodes.start(name, { options: ["--name", name, "--zone", zone, "--advertise-peer", `127.0.0.1:${port}`],
      join: Number(this.#linkPorts[0]) });
  }

  /** @param {number} size @param {number} count */
  async #regroup(size, count) {
    await until("all nodes have joined", async () => (await this.nodes.ask("n1", "RING")).nodes.length === size);
    await until("the ring takes its order", () => this.nodes.ask("n1", `RING GROUPS ${count}`).then(() => true));
    await until(`the ring has ${count} groups`, async () => {
      /** @type {{ balanced: boolean, groups: { leader: string, followers: string[] }[] }} */
      const { balanced, groups } = await this.nodes.ask("n1", "RING");
      const leaders = new Set(groups.map(({ leader }) => leader));
      this.follower = [...this.nodes.running.keys()].find((name) => !leaders.has(name)) ?? "";
      return balanced && groups.length === count && leaders.size === count && groups.every(({ followers }) => followers.length === 2);
    });
  }

  async #fill() {
    const link = this.connect("n1"), lines = [...ROWS];
    for (const line of [...TABLES, "ORDER ITEM"]) await this.send(link, { line });
    while (lines.length > 0) await Promise.all(lines.splice(0, 1000).map(async (line) => await this.send(link, { line }) || lines.push(line)));
    this.#places = await Promise.all(range(PLACED_KEYS + 1, 0)
      .map(async (id) => JSON.parse((await link.ask(`RING WHERE Plain {"Id":${id}}`)).slice(3))));
    link.close();
  }

  /** @param {string} name */
  connect(name) {
    return client(this.nodes.get(name).line);
  }

  /** @param {number} ms in each direction */
  async delay(ms) {
    for (const port of this.#linkPorts) await this.links.ask(`DELAY ${port} ${ms}`);
  }

  /** A key of another group than that of `id`. @param {number} id @returns {number} */
  keyApart(id) {
    const other = any(PLACED_KEYS);
    return this.#places[other].group !== this.#places[id].group ? other : this.keyApart(id);
  }

  /** A new token of another group than that of `id`. @param {number} id @returns {string} */
  tokenApart(id) {
    const token = `a${++this.#tokens}`, wanted = partitionOf(token);
    return this.#places.some(({ partition, group }) => partition === wanted && group !== this.#places[id].group) ? token : this.tokenApart(id);
  }

  /**
   * False: the request was refused, and has done nothing. Any other error, and a wrong result, is thrown.
   * @param {Client} link
   * @param {import("./workloads.mjs").Request} request
   */
  async send(link, { line, result, adds = {} }) {
    const reply = await link.ask(line);
    if (/^ERR (TransactionConflict|ServiceUnavailable|RequestLimit|.*ran longer than)/.test(reply)) {
      this.refused++;
      return false;
    }
    if (result === undefined ? !reply.startsWith("OK") : reply !== `OK ${result}`) throw new Error(`${line}: ${reply}`);
    for (const [table, amount] of Object.entries(adds)) this.#totals[table] = (this.#totals[table] ?? 0) + amount;
    return true;
  }

  /** Throws unless each acknowledged request has changed each total exactly once. */
  async checkAndClose() {
    await this.delay(0);
    for (const [name, expected] of Object.entries(this.#totals)) {
      let found = 0, page = { sum: 0, after: undefined };
      do {
        page = await this.nodes.ask("n1", `EVAL ${SUM_OF_PAGE} ${JSON.stringify({ name, after: page.after })}`);
        found += page.sum;
      } while (page.after);
      if (found !== expected) throw new Error(`${name} adds up to ${found} instead of ${expected}`);
    }
    await this.nodes.remove();
    this.links.close();
  }
}
