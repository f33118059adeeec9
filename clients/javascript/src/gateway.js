// SPDX-License-Identifier: MIT
// Sends single attempts over a gateway's WebSocket. A socket has no caller and
// no subscriptions, so a new one needs nothing from the one before it.
import {
  cancellation,
  connectionFailure,
  PeriluneError,
  timeoutFailure,
} from "./errors.js";
import { schedule } from "./timers.js";
import { outcomeOf, Transport } from "./transport.js";
import { parse } from "./values.js";

/** @typedef {import("./transport.js").Outcome} Outcome */
/** @typedef {import("./transport.js").Request} Request */
/**
 * @typedef {object} Open a request that has no reply yet
 * @property {Request} request
 * @property {string} message
 * @property {(outcome: Outcome) => void} [settle] unless it was given up
 */

/** The gateway refuses more on one socket. */
const OPEN_REQUESTS_MAX = 128;
const MESSAGE_TOO_BIG = 1009;
/** An open socket keeps a program from ending, but not a page. */
const IDLE_MS = "process" in globalThis ? 500 : 45_000;

/**
 * The ID comes first, so that the gateway can answer a malformed message.
 * @param {number} id
 * @param {Request} request
 */
function messageOf(id, { name, body, session, token, deadline, seen, waitMs }) {
  const head = {
    id,
    ...(token ? { call: name, key: token, deadline } : { read: name, seen }),
    session,
    wait: waitMs ? Math.ceil(waitMs / 1000) : undefined,
  };
  return `${JSON.stringify(head).slice(0, -1)},"args":${body}}`;
}

/** @param {Open} open */
const bytesOf = ({ message }) => new TextEncoder().encode(message).length;

class Socket {
  /** @type {Map<number, Open>} */
  #open = new Map();
  #lastId = 0;
  #replies = 0;
  #isConnected = false;
  #isEnded = false;
  #url;
  #socket;
  /** @type {ReturnType<typeof setTimeout> | undefined} */
  #idleTimer;

  /** @param {string} endpoint */
  constructor(endpoint) {
    this.endpoint = endpoint;
    this.#url = new URL(endpoint);
    this.#socket = new WebSocket(
      `${endpoint.replace("http", "ws")}/perilune/socket`,
    );
    this.#socket.onopen = () => {
      this.#isConnected = true;
      this.#open.forEach(({ message }) => this.#socket.send(message));
    };
    this.#socket.onmessage = ({ data }) => this.#receive(data);
    this.#socket.onclose = ({ code }) => this.#closed(code);
  }

  get isEnded() {
    return this.#isEnded || this.#socket.readyState > WebSocket.OPEN;
  }

  get hasRoom() {
    return this.#open.size < OPEN_REQUESTS_MAX;
  }

  /**
   * @param {Request} request
   * @param {number} limitMs
   * @param {boolean} provesSilence if nothing at all arrives within the limit, the socket is dead
   * @returns {Promise<Outcome>}
   */
  ask(request, limitMs, provesSilence) {
    const id = ++this.#lastId;
    const message = messageOf(id, request);
    const replies = this.#replies;
    clearTimeout(this.#idleTimer);
    if (this.#isConnected) {
      this.#socket.send(message);
    }
    return new Promise((resolve) => {
      const cancel = schedule(limitMs, request.signal, () => {
        const { signal } = request;
        const failure = signal?.aborted
          ? { error: cancellation(signal.reason) }
          : timeoutFailure(this.#url);
        this.#giveUp(id, { ...failure, mayHaveRun: this.#isConnected });
        if (!signal?.aborted && provesSilence && replies === this.#replies) {
          this.#end("the socket is silent");
        }
      });
      /** @param {Outcome} outcome */
      const settle = (outcome) => {
        cancel();
        resolve(outcome);
      };
      this.#open.set(id, { request, message, settle });
    });
  }

  /**
   * A request that was sent keeps its place on the socket until its reply.
   * @param {number} id
   * @param {Outcome} outcome
   */
  #giveUp(id, outcome) {
    const open = /** @type {Open} */ (this.#open.get(id));
    open.settle?.(outcome);
    open.settle = undefined;
    if (!this.#isConnected) {
      this.#open.delete(id);
    } else if (open.request.waitMs) {
      this.#socket.send(`{"cancel":${id}}`);
    }
    this.#endWhenIdle();
  }

  /** @param {string} text */
  #receive(text) {
    let reply;
    try {
      reply = parse(text);
    } catch {
      this.#end("the socket is not one of Perilune");
      return;
    }
    const open = this.#open.get(reply?.id);
    this.#replies++;
    this.#open.delete(reply?.id);
    if (open?.settle) {
      const outcome = outcomeOf(
        open.request,
        this.#url,
        reply.status,
        reply.body,
      );
      // The gateway looks for the token before it checks the session.
      open.settle(
        reply.status === 401 ? { ...outcome, lacksSession: true } : outcome,
      );
    }
    this.#endWhenIdle();
  }

  #endWhenIdle() {
    if (!this.#isEnded && !this.#open.values().some(({ settle }) => settle)) {
      clearTimeout(this.#idleTimer);
      this.#idleTimer = setTimeout(() => this.#end(""), IDLE_MS);
    }
  }

  /**
   * If any message was too long, the longest was. It would end the next socket too.
   * @param {number} code
   */
  #closed(code) {
    if (code === MESSAGE_TOO_BIG) {
      const [longest] = [...this.#open.values()].sort(
        (a, b) => bytesOf(b) - bytesOf(a),
      );
      const message = "the request is longer than the gateway allows";
      longest?.settle?.({
        error: new PeriluneError("LimitExceededException", message, {
          status: 413,
        }),
      });
    }
    this.#end(
      this.#isConnected
        ? `the socket was closed with ${code}`
        : "the socket does not open: is this the port of --gateway, and does it allow this page?",
    );
  }

  /** @param {string} reason */
  #end(reason) {
    const failure = connectionFailure(this.#url, new Error(reason));
    this.#isEnded = true;
    clearTimeout(this.#idleTimer);
    for (const { settle } of this.#open.values()) {
      settle?.({ ...failure, mayHaveRun: this.#isConnected });
    }
    this.#open.clear();
    this.#socket.close();
  }
}

export class GatewayTransport extends Transport {
  /** @type {Socket[]} */
  #sockets = [];

  /** @param {Omit<import("../index.js").GatewayOptions, "renew">} options */
  constructor({ gateway, ...others }) {
    for (const name of ["endpoints", "key", "fetch"]) {
      if (name in others) {
        throw new TypeError(`connect cannot have both gateway and ${name}`);
      }
    }
    super({ ...others, endpoints: gateway });
  }

  /**
   * @param {string} endpoint
   * @param {Request} request
   * @param {number} limitMs
   * @returns {Promise<Outcome>}
   */
  async send(endpoint, request, limitMs) {
    if (request.signal?.aborted) {
      return { error: cancellation(request.signal.reason) };
    }
    this.#sockets = this.#sockets.filter((each) => !each.isEnded);
    let socket = this.#sockets.find(
      (each) => each.endpoint === endpoint && each.hasRoom,
    );
    if (!socket) {
      socket = new Socket(endpoint);
      this.#sockets.push(socket);
    }
    const provesSilence =
      limitMs >= this.attemptTimeoutMs + (request.waitMs ?? 0);
    return socket.ask(request, limitMs, provesSilence);
  }
}
