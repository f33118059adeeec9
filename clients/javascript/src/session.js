// SPDX-License-Identifier: MIT
// The session of a gateway's client. A request keeps the one with which it has
// begun, and changes only to that one's renewal. So it never runs as somebody
// who has signed in meanwhile.
import { cancellation, PeriluneError, UnknownOutcome } from "./errors.js";
import { Retries } from "./retries.js";
import { schedule } from "./timers.js";

/**
 * @typedef {object} Term the time in which the client has one session
 * @property {string} [session]
 * @property {Promise<Term | undefined>} [renewal]
 * @property {Term} [next] the result of that
 * @property {unknown} [failure] that `renew` has thrown
 */

const DOUBTS_MAX = 1000;

/** @param {unknown} session */
function checkSession(session) {
  if (typeof (session ?? "") !== "string") {
    throw new TypeError("a session must be a string, or undefined");
  }
  return /** @type {string | undefined} */ (session || undefined);
}

export class Session {
  /** @type {Term} */
  term = {};
  #renew;
  #onChange;
  /**
   * A token belongs to its session, so a repeat must use the same one.
   * @type {Map<string, Term>}
   */
  #doubts = new Map();

  /**
   * @param {import("../index.js").GatewayOptions["renew"]} renew
   * @param {() => void} onChange
   */
  constructor(renew, onChange) {
    if (renew !== undefined && typeof renew !== "function") {
      throw new TypeError("renew must be a function");
    }
    this.#renew = renew;
    this.#onChange = onChange;
  }

  /** @param {unknown} value */
  set(value) {
    const session = checkSession(value);
    if (session !== this.term.session) {
      this.term = { session };
      this.#onChange();
    }
  }

  /**
   * All requests of a term share one renewal.
   * @param {Term} term in which a request got `error`
   * @param {PeriluneError} error gets the failure of `renew` as its cause
   */
  async renew(term, error) {
    if (this.#renew && term === this.term) {
      term.renewal ??= Promise.resolve().then(() => this.#ask(term));
    }
    const next = await term.renewal;
    if (term.failure !== undefined) {
      error.cause = term.failure;
    }
    return next;
  }

  /**
   * After a failure a new term begins, so that a later request asks again.
   * @param {Term} term
   */
  async #ask(term) {
    let session;
    try {
      session = checkSession(await this.#renew?.());
    } catch (error) {
      term.failure = error;
    }
    if (this.term === term) {
      this.term = { session: term.session };
      this.set(session ?? term.session);
    }
    term.next =
      session && session === this.term.session ? this.term : undefined;
    return term.next;
  }

  /**
   * Runs a call or a read, and once more if a renewal follows its 401.
   * @param {import("./transport.js").Transport} transport
   * @param {import("./transport.js").Request} request
   * @param {Term} term at its beginning
   */
  async run(transport, request, term, timeoutMs = transport.timeoutMs) {
    const endMs = performance.now() + timeoutMs;
    const first = this.#doubts.get(request.token ?? "") ?? term;
    try {
      return await this.#runIn(first, transport, request, timeoutMs);
    } catch (error) {
      if (!(error instanceof PeriluneError && error.status === 401)) {
        throw error;
      }
      const next = await this.#renewUntil(endMs, first, error, request.signal);
      const leftMs = endMs - performance.now();
      if (!next || leftMs <= 0) {
        throw error;
      }
      return this.#runIn(next, transport, request, leftMs);
    }
  }

  /**
   * @param {number} endMs
   * @param {Term} term
   * @param {PeriluneError} error
   * @param {AbortSignal} [signal]
   * @returns {Promise<Term | undefined>}
   */
  #renewUntil(endMs, term, error, signal) {
    return new Promise((resolve, reject) => {
      const cancel = schedule(endMs - performance.now(), signal, () => {
        cancel();
        reject(signal?.aborted ? cancellation(signal.reason) : error);
      });
      this.renew(term, error).then(resolve).finally(cancel);
    });
  }

  /**
   * @param {Term} term
   * @param {import("./transport.js").Transport} transport
   * @param {import("./transport.js").Request} request
   * @param {number} timeoutMs
   */
  async #runIn(term, transport, request, timeoutMs) {
    const { token = "" } = request;
    const inSession = { ...request, session: term.session };
    try {
      const answer = await new Retries(transport, inSession, timeoutMs).run();
      this.#doubts.delete(token);
      return answer;
    } catch (error) {
      if (error instanceof PeriluneError) {
        this.#doubts.delete(token);
      }
      if (error instanceof UnknownOutcome) {
        this.#doubts.set(token, term);
      }
      if (this.#doubts.size > DOUBTS_MAX) {
        const [oldest] = this.#doubts.keys();
        this.#doubts.delete(oldest);
      }
      throw error;
    }
  }
}
