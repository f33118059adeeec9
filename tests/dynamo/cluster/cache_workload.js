// SPDX-License-Identifier: MIT
// Clients that write Things in every way, at the cache and past it, and read them through the cache in every way.
import assert from "node:assert/strict";
import { setMaxListeners } from "node:events";
import { setTimeout } from "node:timers/promises";
import { isDeepStrictEqual } from "node:util";
import { post } from "../lib/check.js";
import { until } from "../lib/keys.js";
import { openLine } from "../lib/line.js";
import { askOnce, MAX_STALE_MS, pick } from "./cache_origin.js";

const KEYS = 32, READERS = 2, TableName = "Things";
export const INTERRUPTED = /ServiceUnavailable|NotLeader|may or may not|TransactionC|the connection ended|fetch failed|terminated|ECONN|EPIPE/;
const ARRIVAL_MS = 3000; // after this, the write of a trigger, of expiry or of another region counts as one with an unknown outcome

const all = Array.from({ length: KEYS }, (_, key) => key);
const keyOf = (key) => ({ P: `p${key % (KEYS / 2)}`, S: key });
const neighbour = (key) => (key + KEYS / 2) % KEYS; // has the same partition key, and another writer
const groupsOf = (key) => [`a${key}`, `b${key}`];
const json = JSON.stringify;
const mapValues = (object, change) => Object.fromEntries(Object.entries(object).map(([name, value]) => [name, change(value)]));
export const typed = (item) => mapValues(item, (value) => (typeof value === "string" ? { S: value } : { N: `${value}` }));
const plain = (item) => mapValues(item, (value) => value.S ?? Number(value.N));
export const keyIn = ({ P, S }) => ({ P, S });

/** One request at a time, over either protocol. An error is thrown. */
export class Client {
  #lines = new Map();

  /** The items of the reply. */
  async line({ line }, request) {
    if (!this.#lines.has(line)) this.#lines.set(line, await openLine(line));
    const reply = await this.#lines.get(line).askAll(request).catch((error) => {
      this.close();
      throw error;
    });
    if (reply.at(-1).startsWith("ERR")) throw new Error(`${request}: ${reply.at(-1)}`);
    if (reply.at(-1).includes('"unprocessed"')) throw new Error("ServiceUnavailable: a part is unprocessed");
    return reply.filter((text) => /^(ROW|OK) /.test(text)).map((text) => JSON.parse(text.slice(3))).map((row) => row.item ?? row);
  }

  /** The items of the reply. */
  async http({ endpoint }, call, input) {
    const { status, text, json: reply } = await post(endpoint, `DynamoDB_20120810.${call}`, json(input));
    if (status !== 200) throw new Error(`${call}: ${text}`);
    if ((reply.UnprocessedKeys ?? reply.UnprocessedItems)?.Things) throw new Error("ServiceUnavailable: a part is unprocessed");
    return (reply.Items ?? reply.Responses?.Things ?? (reply.Item ? [reply.Item] : [])).map(plain);
  }

  close() {
    for (const connection of this.#lines.values()) connection.close();
    this.#lines.clear();
  }
}

// Each read says which keys it covers.
const READS = {
  GET: (c, at, key) => [[key], c.line(at, `GET Things ${json(keyOf(key))}`)],
  "GET with SELECT": (c, at, key) => [[], c.line(at, `GET Things ${json(keyOf(key))} SELECT S`)],
  "BATCH GET": (c, at, key) => [[key, key ^ 1], c.line(at, `BATCH GET ${json({ Things: [key, key ^ 1].map(keyOf) })}`)],
  QUERY: (c, at, key) => [[key, neighbour(key)], c.line(at, `QUERY Things WHERE P = "${keyOf(key).P}"`)],
  SCAN: (c, at) => [all, c.line(at, "SCAN Things")],
  GetItem: (c, at, key) => [[key], c.http(at, "GetItem", { TableName, Key: typed(keyOf(key)) })],
  "GetItem with a projection": (c, at, key) => [[], c.http(at, "GetItem", { TableName, Key: typed(keyOf(key)), ProjectionExpression: "S" })],
  BatchGetItem: (c, at, key) =>
    [[key, key ^ 1], c.http(at, "BatchGetItem", { RequestItems: { Things: { Keys: [key, key ^ 1].map(keyOf).map(typed) } } })],
  Query: (c, at, key) => [[key, neighbour(key)],
    c.http(at, "Query", { TableName, KeyConditionExpression: "P = :p", ExpressionAttributeValues: typed({ ":p": keyOf(key).P }) })],
  Scan: (c, at) => [all, c.http(at, "Scan", { TableName })],
  "QUERY of the index": (c, at, key, group) => [[key], c.line(at, `QUERY Things/ByG WHERE G = "${group}"`)],
  "Query of the index": (c, at, key, group) => [[key],
    c.http(at, "Query", { TableName, IndexName: "ByG", KeyConditionExpression: "G = :g", ExpressionAttributeValues: typed({ ":g": group }) })],
};
const isOfIndex = (how) => how.endsWith("index");

// A write gets as many items as it has parameters for.
export const WRITES = {
  PUT: (c, at, item) => c.line(at, `PUT Things ${json(item)}`),
  UPDATE: (c, at, item) => c.line(at, `UPDATE Things ${json(keyIn(item))} SET V = ${item.V}, G = "${item.G}"`),
  DEL: (c, at, item) => c.line(at, `DEL Things ${json(keyIn(item))}`),
  "BATCH WRITE": (c, at, one, other) => c.line(at, `BATCH WRITE ${json({ Things: { put: [one, other] } })}`),
  TRANSACT: (c, at, one, other) => c.line(at, `TRANSACT ${json([one, other].map((item) => ({ put: "Things", item })))}`),
  CALL: (c, at, one, other) => c.line(at, `CALL put_both ${json({ one, other })}`),
  PutItem: (c, at, item) => c.http(at, "PutItem", { TableName, Item: typed(item) }),
  UpdateItem: (c, at, item) => c.http(at, "UpdateItem",
    { TableName, Key: typed(keyIn(item)), UpdateExpression: "SET V = :v, G = :g", ExpressionAttributeValues: typed({ ":v": item.V, ":g": item.G }) }),
  DeleteItem: (c, at, item) => c.http(at, "DeleteItem", { TableName, Key: typed(keyIn(item)) }),
  BatchWriteItem: (c, at, one, other) =>
    c.http(at, "BatchWriteItem", { RequestItems: { Things: [one, other].map((item) => ({ PutRequest: { Item: typed(item) } })) } }),
  TransactWriteItems: (c, at, one, other) =>
    c.http(at, "TransactWriteItems", { TransactItems: [one, other].map((item) => ({ Put: { TableName, Item: typed(item) } })) }),
  "PartiQL's UPDATE": (c, at, { P, S, V, G }) =>
    c.http(at, "ExecuteStatement", { Statement: `UPDATE Things SET V = ${V} SET G = '${G}' WHERE P = '${P}' AND S = ${S}` }),
  "PartiQL's CALL": (c, at, one, other) =>
    c.http(at, "ExecuteStatement", { Statement: "CALL put_both(?)", Parameters: [{ M: { one: { M: typed(one) }, other: { M: typed(other) } } }] }),
};

export class Workload {
  /** @type {import("./cache_history.js").Write[][]} */
  writes = all.map(() => []);
  /** @type {import("./cache_history.js").Read[]} */
  reads = [];
  /** The items of Counts, to each of which one request added 1, and whether that was acknowledged. */
  additions = new Map();
  #values = 0;
  #lastWritten = 0;
  #stop;

  constructor(origin, cache) {
    Object.assign(this, { origin, cache });
  }

  /** Write and read while `meanwhile` runs. */
  async run(meanwhile) {
    this.#stop = new AbortController();
    setMaxListeners(KEYS, this.#stop.signal);
    const repeat = async (step) => {
      const client = new Client();
      try {
        while (!this.#stop.signal.aborted) await step(client);
      } finally {
        client.close();
      }
    };
    const results = await Promise.allSettled([
      meanwhile().finally(() => this.#stop.abort()),
      repeat((client) => this.#add(client)),
      ...all.filter((key) => key % 2 === 0).map((key) => repeat((client) => this.#writeAndRest(client, key))),
      repeat((client) => this.#read(client, pick(all), "GetItem")), // the others soon wait if the link for lines is silent
      ...all.slice(0, READERS).map(() => repeat((client) => this.#readTwice(client, pick([this.#lastWritten, pick(all)])))),
    ]);
    for (const { reason } of results) if (reason) throw reason;
  }

  #rest = (ms) => setTimeout(ms, undefined, { signal: this.#stop.signal }).catch(() => {});

  /** The result, or undefined if a fault has interrupted the request. */
  #unlessInterrupted(request) {
    return request.catch(async (error) => {
      if (!INTERRUPTED.test(`${error.code} ${error.message}`)) throw error;
      await setTimeout(20);
    });
  }

  // A lost invalidation shows only if no later write makes up for it, so a writer often rests longer than the bound.
  async #writeAndRest(client, first) {
    await this.#rest(Math.random() * 3 * MAX_STALE_MS);
    const key = first + pick([0, 1]);
    for (let left = pick([1, 1, 3]); left > 0; left--) {
      this.#lastWritten = key;
      await (Math.random() < 0.25 ? this.#writeIndirectly(client, key) : this.#write(client, key));
      await this.#read(client, key);
    }
  }

  #newItem = (key) => ({ ...keyOf(key), V: ++this.#values, G: pick(groupsOf(key)) });

  #note({ S, V, G }, how, deletes, isThroughCache) {
    const write = { value: deletes ? null : V, group: deletes ? undefined : G, how, isThroughCache, sentMs: performance.now() };
    this.writes[S].push(write);
    return write;
  }

  #anyNode = () => pick(this.origin.running()) ?? this.cache;

  async #write(client, key) {
    const last = this.writes[key].at(-1), exists = last?.value && this.writes[key].every((write) => write.ackedMs);
    const how = pick(Object.keys(WRITES).filter((name) => exists || name !== "PartiQL's UPDATE"));
    const at = pick([this.cache, this.#anyNode()]);
    const items = [key, key ^ 1].slice(0, WRITES[how].length - 2).map(this.#newItem);
    const writes = items.map((item) => this.#note(item, how, /^del/i.test(how), at === this.cache));
    if (await this.#unlessInterrupted(WRITES[how](client, at, ...items))) for (const write of writes) write.ackedMs = performance.now();
  }

  // These count as acknowledged when a consistent read at the origin has shown them.
  async #writeIndirectly(client, key) {
    const how = pick(["a trigger", "expiry", ...(this.origin.region ? ["another region"] : [])]);
    const item = { ...this.#newItem(key), ...(how === "expiry" && { ExpiresAt: Math.floor(Date.now() / 1000) - 60 }) };
    const put = this.#note(item, how), last = how === "expiry" ? this.#note(item, how, true) : put;
    const at = how === "another region" ? this.origin.region : this.#anyNode();
    if (!(await this.#unlessInterrupted(client.line(at, `PUT ${how === "a trigger" ? "Orders" : "Things"} ${json(item)}`)))) return;
    if (how === "expiry") put.ackedMs = performance.now();
    for (const deadline = performance.now() + ARRIVAL_MS; performance.now() < deadline && !last.ackedMs; await setTimeout(10)) {
      const items = await this.#unlessInterrupted(client.line(this.#anyNode(), `GET Things ${json(keyOf(key))} CONSISTENT`));
      if (items && (items[0]?.V ?? null) === last.value) last.ackedMs = performance.now();
    }
  }

  async #add(client) {
    const P = `c${this.additions.size}`;
    this.additions.set(P, false);
    const request = pick([true, false]) ? client.line(this.cache, `UPDATE Counts ${json({ P })} ADD N 1`) : client.http(this.cache, "UpdateItem",
      { TableName: "Counts", Key: typed({ P }), UpdateExpression: "ADD N :n", ExpressionAttributeValues: typed({ ":n": 1 }) });
    if (await this.#unlessInterrupted(request)) this.additions.set(P, true);
    await this.#rest(10);
  }

  // A ring's global index lags by any time, so its reads are recorded only when it is known to have caught up.
  async #read(client, key, how = pick(Object.keys(READS)), group = pick(groupsOf(key)), isIndexCurrent = !this.origin.isRing) {
    const beganMs = performance.now();
    const [keys, request] = READS[how](client, this.cache, key, group);
    const items = await this.#unlessInterrupted(request), endedMs = performance.now();
    if (!items || (isOfIndex(how) && !isIndexCurrent)) return Boolean(items);
    for (const each of keys) {
      const item = items.find(({ S }) => S === each);
      this.reads.push({ key: each, value: item ? item.V : null, group: isOfIndex(how) ? group : undefined, how, beganMs, endedMs });
    }
    return true;
  }

  // On a busy machine, a write invalidates most entries before chance reads them again.
  async #readTwice(client, key) {
    const how = pick(Object.keys(READS)), group = pick(groupsOf(key));
    for (let i = 0; i < 2; i++) await this.#read(client, key, how, group);
  }

  /** Once the bound has passed for all writes, read each key in each way. */
  async readEverything() {
    const client = new Client();
    const scan = async (what) => (await this.#unlessInterrupted(client.line(this.#anyNode(), `SCAN ${what}`)))?.sort((a, b) => a.S - b.S);
    await until(async () => {
      const items = await scan("Things CONSISTENT");
      return items && isDeepStrictEqual(items, await scan("Things/ByG FILL"));
    });
    // A write with an unknown outcome may still arrive, and its index entry later.
    const isSettled = this.writes.map((writes) => !this.origin.isRing || writes.every((write) => write.ackedMs));
    await setTimeout(MAX_STALE_MS);
    client.close();
    await Promise.all(Object.keys(READS).filter((how) => !/SELECT|projection/.test(how)).map(async (how) => {
      const reader = new Client();
      for (const key of /scan/i.test(how) ? [0] : all)
        for (const group of groupsOf(key).slice(isOfIndex(how) ? 0 : 1)) await until(() => this.#read(reader, key, how, group, isSettled[key]));
      reader.close();
    }));
  }

  /** Each acknowledged addition was made, and none was made twice. */
  async checkAdditions() {
    let reply;
    await until(async () => (reply = await askOnce(this.#anyNode(), "SCAN Counts CONSISTENT")).pop().startsWith("END"));
    const counts = new Map(reply.map((row) => JSON.parse(row.slice(4))).map(({ P, N }) => [P, N]));
    assert.deepEqual([...this.additions].filter(([P, isAcked]) => (counts.get(P) ?? (isAcked ? 0 : 1)) !== 1), []);
  }
}
