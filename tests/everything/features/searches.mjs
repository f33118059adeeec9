// Searches of the vector index that each table of registers.mjs has. An item's vector follows from its name and version.
import { attempt, eventually, expect, insist, pick } from "../checks.mjs";
import { embeddingOf } from "./registers.mjs";

/** @typedef {{ vector: number[], limit: number, bucket?: number }} Search */
/** @typedef {{ score: number, item: any }} Hit */

/** @param {number[]} a @param {number[]} b */
const distance = (a, b) => Math.hypot(...a.map((element, i) => element - b[i]));
/** @param {number} a @param {number} b */
const isClose = (a, b) => Math.abs(a - b) <= 1e-6 * b;
/** @param {number[]} vector */
const around = (vector) => vector.map((element) => element + Math.round(16 * Math.random()) - 8);

/** @param {string} table @param {Search} search */
const lineOf = (table, { vector, limit, bucket }) => `SEARCH ${table}/Similar ${JSON.stringify(vector)} ` +
  (bucket === undefined ? `LIMIT ${limit}` : `WHERE #b = ${bucket} LIMIT ${limit} NAMES {"#b":"Bucket"}`);

/** What must hold even for stale items. @param {Search} search @param {Hit[]} hits @returns {string | false} */
function findWrongHit({ vector, bucket }, hits) {
  const place = hits.findIndex(({ score, item }, i) => !isClose(score, distance(vector, embeddingOf(item.P, item.V))) ||
    item.Bucket !== (bucket ?? item.Bucket) || score < hits[i - 1]?.score || hits.slice(0, i).some((other) => other.item.P === item.P));
  return place >= 0 && `has a wrong hit at position ${place} of ${JSON.stringify(hits)}`;
}

/**
 * Search near each item of a table that nobody writes to, and compare with brute force. A search may miss a neighbour on rare
 * occasions, so each attempt has other vectors.
 * @param {import("../clients.mjs").Clients} clients @param {import("../clients.mjs").Target} at @param {string} table @param {any[]} items
 * @returns {Promise<string | undefined>} the first difference
 */
export async function compareSearches(clients, at, table, items) {
  for (const { P, Embedding, Bucket } of items) {
    const search = { vector: around(Embedding), limit: pick([1, 3]), bucket: pick([Bucket, undefined]) };
    const nearest = items.filter((item) => item.Bucket === (search.bucket ?? item.Bucket))
      .map((item) => distance(search.vector, item.Embedding)).sort((a, b) => a - b).slice(0, search.limit);
    const { rows } = await clients.ask(at, lineOf(table, search)), wrong = findWrongHit(search, rows);
    expect("search", !wrong, `${lineOf(table, search)} at ${at.name} ${wrong}`);
    if (rows.length !== nearest.length || rows.some(({ score }, i) => !isClose(score, nearest[i])))
      return `a search of ${table} near ${P} at ${at.name} differs from brute force`;
  }
}

export class Searches {
  clients = [() => attempt(this.search()), () => attempt(this.search(pick([this.world.cache, this.world.anyNode()])))];

  /** @param {import("../world.mjs").World} world @param {import("./registers.mjs").Registers} items */
  constructor(world, items) {
    Object.assign(this, { world, items });
  }

  /** From now on every replica has every item, so the length of an answer is known. */
  async open() {
    for (const register of this.items.all) await insist(() => this.items.write(register, this.world.anyNode()));
    await this.audit();
  }

  /** @param {import("../clients.mjs").Target} at */
  async search(at = this.world.anyNode()) {
    const { all } = this.items, search = { vector: around(embeddingOf(pick(all).name, 0)), limit: pick([1, 5, 100]) };
    const line = lineOf("Items", search), { rows } = await this.world.clients.ask(at, line), wrong = findWrongHit(search, rows);
    expect("search", !wrong, `${line} at ${at.name} ${wrong}`);
    expect("search", rows.length === Math.min(search.limit, all.length), `${line} at ${at.name} finds ${rows.length} of ${all.length} items`);
    for (const { item } of rows) all.find(({ name }) => name === item.P).expect("search", `a search at ${at.name}`, item.V, 1);
  }

  /** Each node has its own copy of the index in memory. */
  async audit() {
    const { clients, nodes, eu } = this.world;
    for (const [at, table] of [...nodes.flatMap((node) => [[node, "Items"], [node, "Shared"]]), [eu, "Shared"]])
      await eventually("search", async () => compareSearches(clients, at, table, await clients.scan(at, table)));
  }
}
