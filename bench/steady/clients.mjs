// The clients of steady.mjs. They use tagged lines, so that a slow reply delays no other.
import { connect } from "node:net";
import { createInterface } from "node:readline";
import { pause } from "../support/nodes.mjs";
import { smallRequest } from "./tenants.mjs";

/** The errors after which a subscription of each of the three clients goes on. */
const TRANSIENT = /^ERR (NotLeaderException|ServiceUnavailable|InternalServerError|TransactionConflictException|RequestLimitExceeded)/;
const CLOSED = "ERR ConnectionException", WAIT_MS = 25000, PAUSE_MS = 100;

/** A connection whose requests always resolve, each with the last line of its reply. */
export class Connection {
  /** @type {Map<string, (reply: string) => void>} */
  #waiting = new Map();
  #serial = 0;
  #socket;

  /** @param {number} port */
  constructor(port) {
    this.#socket = connect(port, "127.0.0.1").setNoDelay(true).on("error", () => {});
    this.#socket.on("close", () => this.#waiting.forEach((resolve) => resolve(CLOSED)));
    createInterface({ input: this.#socket }).on("error", () => {}).on("line", (line) => {
      const [, tag, reply] = line.match(/^#(\d+) (?!ROW )(.*)/) ?? [];
      this.#waiting.get(tag)?.(reply);
      this.#waiting.delete(tag);
    });
  }

  /** @param {string} line @returns {Promise<string>} */
  ask(line) {
    return new Promise((resolve) => {
      if (this.#socket.destroyed) return resolve(CLOSED);
      this.#waiting.set(String(++this.#serial), resolve);
      this.#socket.write(`#${this.#serial} ${line}\n`);
    });
  }

  /** The JSON after OK. Any other reply is thrown. @param {string} line */
  async must(line) {
    const reply = await this.ask(line);
    if (!reply.startsWith("OK")) throw new Error(`${line}: ${reply}`);
    return JSON.parse(reply.slice(3) || "null");
  }

  close() {
    this.#socket.destroy();
  }
}

/** Each follows one live read as the clients do, on its own connection. */
export class Subscribers {
  /** The errors that have ended a subscription. @type {string[]} */
  endings = [];
  updates = 0;
  #isClosed = false;
  #connections;

  /** @param {number[]} ports @param {number} count @param {(number: number) => string} callOf */
  constructor(ports, count, callOf) {
    this.#connections = Array.from({ length: count }, (_, i) => new Connection(ports[i % ports.length]));
    this.#connections.forEach((connection, i) => this.#follow(connection, callOf(i)));
  }

  /** @param {Connection} connection @param {string} call */
  async #follow(connection, call) {
    for (let seen = ""; ; await pause(PAUSE_MS)) {
      const reply = await connection.ask(`${call} SEEN "${seen}" WAIT ${WAIT_MS}`);
      if (this.#isClosed) return;
      if (TRANSIENT.test(reply)) continue;
      if (!reply.startsWith("OK")) return void this.endings.push(reply);
      const { version } = JSON.parse(reply.slice(3));
      if (version !== seen) this.updates++;
      seen = version;
    }
  }

  close() {
    this.#isClosed = true;
    for (const connection of this.#connections) connection.close();
  }
}

/**
 * Sends the small tenants' requests at a fixed rate while `work` runs. A time counts from when its request was due.
 * @param {number[]} ports
 * @param {number} perSecond
 * @param {() => Promise<unknown>} work
 */
export async function besideSmallTenants(ports, perSecond, work) {
  const connections = Array.from({ length: 25 }, (_, i) => new Connection(ports[i % ports.length])), begun = performance.now();
  /** @type {Promise<{ ms: number, reply: string }>[]} */
  const sent = [];
  const timer = setInterval(() => {
    for (let due; (due = begun + 1000 * sent.length / perSecond) <= performance.now();) {
      const dueMs = due;
      sent.push(connections[sent.length % connections.length].ask(smallRequest(sent.length))
        .then((reply) => ({ ms: performance.now() - dueMs, reply })));
    }
  }, 1);
  await work().finally(() => clearInterval(timer));
  const seconds = (performance.now() - begun) / 1000;
  const answers = await Promise.all(sent), times = answers.map(({ ms }) => ms).sort((a, b) => a - b);
  for (const connection of connections) connection.close();
  return { seconds, median: times[times.length >> 1], p99: times[Math.floor(0.99 * times.length)],
    longest: times[times.length - 1], errors: answers.map(({ reply }) => reply).filter((reply) => !reply.startsWith("OK")) };
}
