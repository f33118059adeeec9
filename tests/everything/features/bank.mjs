// Transfers by transactions and procedures. Each is repeated with its token until it succeeds, so it must count exactly once.
import { attempt, difference, expect, insist, pick } from "../checks.mjs";

const ACCOUNTS = Array.from({ length: 8 }, (_, i) => `account${i}`), OPENING = 1000;
const CONFLICT = { expected: /^TransactionCanceledException .*TransactionConflict/ };

export class Bank {
  #balances = new Map(ACCOUNTS.map((name) => [name, OPENING]));
  #transfers = 0;
  clients = [() => this.transfer(), () => this.transfer(), () => attempt(this.read())];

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

  async transfer() {
    const from = pick(ACCOUNTS), to = pick(ACCOUNTS.filter((name) => name !== from)), amount = ++this.#transfers;
    const changes = [[from, -amount], [to, amount]], token = `TOKEN "transfer${amount}"`;
    const actions = changes.map(([P, change]) => ({ update: "Accounts", key: { P }, set: `ADD Balance ${change}` }));
    await insist(() => this.#ask(amount % 2 ? `TRANSACT ${token} ${JSON.stringify(actions)}` : `CALL transfer ${JSON.stringify({ from, to, amount })} ${token}`));
    for (const [name, change] of changes) this.#balances.set(name, this.#balances.get(name) + change);
  }

  async read() {
    const { rows } = await this.#ask(`TRANSACT ${JSON.stringify(ACCOUNTS.map((P) => ({ get: "Accounts", key: { P } })))}`);
    this.expectCopy("transactions", "a transaction's read", rows);
    return rows;
  }

  /** A copy of the table must show one moment. @param {string} check @param {string} source @param {any[]} items */
  expectCopy(check, source, items) {
    expect(check, items.length === ACCOUNTS.length && items.reduce((sum, item) => sum + item?.Balance, 0) === ACCOUNTS.length * OPENING,
      `${source} has the wrong total: ${JSON.stringify(items)}`);
  }

  async audit() {
    const problem = difference(await insist(() => this.read()), [...this.#balances].map(([P, Balance]) => ({ P, Balance })));
    expect("tokens", !problem, `Accounts ${problem}`);
  }
}
