// Transfers by transactions and procedures. Each is repeated with its token until it succeeds, so it must count exactly once.
// Bursts of transactions also add to the same counters, so that the ring uses shared locks.
// Some calls get all accounts in a loop, so they scout. Bursts of long calls keep the workers busy, so that the short thread abandons runs.
import { attempt, difference, eventually, expect, insist, pick } from "../checks.mjs";

const ACCOUNTS = Array.from({ length: 8 }, (_, i) => `account${i}`), OPENING = 1000;
const COUNTERS = ["counter0", "counter1", "counter2"], BURST = 24, STEPS_PER_BURST = 20, STEPS_PER_LONG_BURST = 5;
const CONFLICT = { expected: /^TransactionCanceledException .*TransactionConflict/ };

export class Bank {
  #balances = new Map(ACCOUNTS.map((name) => [name, OPENING]));
  #transfers = 0;
  #additions = 0;
  #steps = 0;
  #longSteps = 0;
  /** The last metrics of procedures, by process. */
  #metrics = new Map();
  clients = [() => this.transfer(), () => this.transfer(), () => attempt(this.read()), () => this.#count(), () => attempt(this.#readByCall()),
    () => attempt(this.#readMetrics()), async () => this.#longSteps++ % STEPS_PER_LONG_BURST === 0 && this.#callLong()];

  /** @param {import("../world.mjs").World} world */
  constructor(world) {
    this.world = world;
  }

  /** @param {string} line */
  #ask(line) {
    return this.world.clients.ask(Math.random() < 0.2 ? this.world.cache : this.world.anyNode(), line, CONFLICT);
  }

  async open() {
    const actions = ACCOUNTS.map((P) => ({ put: "Accounts", item: { P, Balance: OPENING } }));
    await insist(() => this.#ask(`TRANSACT TOKEN "opening" ${JSON.stringify(actions)}`));
  }

  async transfer(isLong = false) {
    const from = pick(ACCOUNTS), to = pick(ACCOUNTS.filter((name) => name !== from)), amount = ++this.#transfers;
    const changes = [[from, -amount], [to, amount]], token = `TOKEN "transfer${amount}"`;
    const actions = changes.map(([P, change]) => ({ update: "Accounts", key: { P }, set: `ADD Balance ${change}` }));
    const args = { from, to, amount, names: amount % 4 === 0 ? ACCOUNTS : undefined, is_long: isLong || undefined };
    const line = amount % 2 && !isLong ? `TRANSACT ${token} ${JSON.stringify(actions)}` : `CALL transfer ${JSON.stringify(args)} ${token}`;
    const { value } = await insist(() => this.#ask(line));
    if (args.names) this.expectCopy("transactions", "a transfer's read", value);
    for (const [name, change] of changes) this.#balances.set(name, this.#balances.get(name) + change);
    if (amount % 5 === 0) await this.#reuse(token, to, from);
  }

  /** Other arguments propose another home for the token. @param {string} token @param {string} from @param {string} to */
  async #reuse(token, from, to) {
    const line = `CALL transfer ${JSON.stringify({ from, to, amount: 0 })} ${token}`;
    const reply = await attempt(this.world.clients.ask(this.world.anyNode(), line, { expected: /^IdempotentParameterMismatchException/ }));
    expect("tokens", reply instanceof Error, `${token} was accepted with other arguments`);
  }

  async #count() {
    if (this.#steps++ % STEPS_PER_BURST !== 0) return;
    const actions = JSON.stringify(COUNTERS.map((P) => ({ update: "Counters", key: { P }, set: "ADD Total 1" })));
    const lines = Array.from({ length: BURST }, () => `TRANSACT TOKEN "addition${++this.#additions}" ${actions}`);
    await Promise.all([...lines.map((line) => insist(() => this.#ask(line))), attempt(this.#readTotal())]);
  }

  async #readTotal() {
    const { rows } = await this.#ask(`TRANSACT ${JSON.stringify(COUNTERS.map((P) => ({ get: "Counters", key: { P } })))}`);
    const totals = rows.map((item) => item?.Total ?? 0);
    expect("transactions", totals.length === COUNTERS.length && new Set(totals).size === 1, `the counters differ: ${JSON.stringify(rows)}`);
    return totals[0];
  }

  async read() {
    const { rows } = await this.#ask(`TRANSACT ${JSON.stringify(ACCOUNTS.map((P) => ({ get: "Accounts", key: { P } })))}`);
    this.expectCopy("transactions", "a transaction's read", rows);
    return rows;
  }

  /** With a note, the call writes in one group and only reads the others. */
  async #readByCall(isLong = false) {
    const { value } = await this.#ask(`CALL read ${JSON.stringify({ names: ACCOUNTS, note: pick([undefined, "note0", "note1"]), is_long: isLong || undefined })}`);
    this.expectCopy("transactions", "a procedure's read", value);
  }

  #callLong() {
    return Promise.all([this.transfer(true), this.transfer(true), attempt(this.#readByCall(true)), attempt(this.#readByCall(true))]);
  }

  /** The counts are lower bounds, because a node's metrics end with its process. */
  async #readMetrics() {
    const { clients } = this.world, node = this.world.anyNode(), asked = node.process;
    const { value } = await clients.ask(node, "STATS");
    if (asked === node.process) this.#metrics.set(asked, value.procedures ?? {});
    const total = (name) => [...this.#metrics.values()].reduce((sum, metrics) => sum + (metrics[name] ?? 0), 0);
    return Object.assign(clients.counts, { fetched: total("fetched_reads"), abandoned: total("long_calls") });
  }

  async expectScouting() {
    await eventually("scouting", async () => {
      await this.#readByCall();
      return (await this.#readMetrics()).fetched === 0 && "no call has used a fetched read";
    });
  }

  async expectAbandonedRuns() {
    await eventually("long calls", async () => {
      await this.#callLong();
      return (await this.#readMetrics()).abandoned === 0 && "the short thread has abandoned no run";
    });
  }

  /** While no transfer runs, each must have counted once. @param {string} check @param {string} source @param {any[]} items */
  expectBalances(check, source, items) {
    const problem = difference(items, [...this.#balances].map(([P, Balance]) => ({ P, Balance })));
    expect(check, !problem, `${source} ${problem}`);
  }

  /** A copy of the table must show one moment. @param {string} check @param {string} source @param {any[]} items */
  expectCopy(check, source, items) {
    expect(check, items.length === ACCOUNTS.length && items.reduce((sum, item) => sum + item?.Balance, 0) === ACCOUNTS.length * OPENING,
      `${source} has the wrong total: ${JSON.stringify(items)}`);
  }

  async audit() {
    await this.expectAbandonedRuns();
    this.expectBalances("tokens", "Accounts", await insist(() => this.read()));
    const total = await insist(() => this.#readTotal());
    expect("tokens", total === this.#additions, `the counters are at ${total} after ${this.#additions} additions`);
    await this.expectScouting();
  }
}
