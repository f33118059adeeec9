// SPDX-License-Identifier: MIT
// A Poller follows one procedure with one set of arguments, for all
// Subscriptions to it.
// Versions have no order. Results are in order only because a poller has one
// request under way at a time.
import {
  cancellation,
  PeriluneError,
  Refusal,
  resultOrRefusal,
} from "./errors.js";
import { backoffMs, sleep, unlessAborted } from "./timers.js";

const WAIT_MS = 25_000;
const PAUSE_MS = 100;

export class Poller {
  /** @type {Set<Subscription>} */
  subscriptions = new Set();
  /**
   * The newest answer that had a result or a refusal.
   * @type {{ version: string } | undefined}
   */
  answer;
  /** @type {PeriluneError | undefined} */
  outage;
  refreshesAsked = 0;
  refreshesDone = 0;
  #isWaiting = false;
  #interrupt = new AbortController();

  /**
   * @param {import("./transport.js").Transport} transport
   * @param {import("./session.js").Session} session
   * @param {{ name: string, body: string }} request
   * @param {() => void} onEnd
   */
  constructor(transport, session, request, onEnd) {
    this.transport = transport;
    this.session = session;
    this.request = request;
    this.onEnd = onEnd;
  }

  /** @param {Subscription} subscription */
  add(subscription) {
    if (this.subscriptions.add(subscription).size > 1) {
      return;
    }
    this.#poll().catch((error) =>
      this.subscriptions.forEach((each) => each.fail(error)),
    );
  }

  /** @param {Subscription} subscription */
  remove(subscription) {
    if (
      !this.subscriptions.delete(subscription) ||
      this.subscriptions.size > 0
    ) {
      return;
    }
    this.#interrupt.abort();
    this.onEnd();
  }

  /**
   * A read that does not wait is left to finish, or frequent refreshes would
   * let none finish.
   */
  refresh() {
    if (this.#isWaiting) {
      this.#interrupt.abort();
    }
    this.refreshesAsked++;
    return this.refreshesAsked;
  }

  /** @param {number} refresh the number of one that the answer must include */
  hasAnswer(refresh) {
    return this.answer !== undefined && this.refreshesDone >= refresh;
  }

  /** The session has changed, so nobody may get the old one's result any more. */
  restart() {
    this.answer = undefined;
    this.#interrupt.abort();
  }

  async #poll() {
    let failures = 0;
    /** @type {import("./session.js").Term | undefined} since the last answer */
    let refused;
    let turn = this.transport.current;
    while (this.subscriptions.size > 0) {
      this.#interrupt = new AbortController();
      const { signal } = this.#interrupt;
      const { term } = this.session;
      const refreshes = this.refreshesAsked;
      const seen = this.answer?.version;
      this.#isWaiting =
        seen !== undefined &&
        failures === 0 &&
        refreshes === this.refreshesDone;
      if (this.#isWaiting) {
        await sleep(PAUSE_MS, signal);
      }
      const outcome = await this.transport.attempt(
        {
          ...this.request,
          session: term.session,
          seen,
          signal,
          waitMs: this.#isWaiting ? WAIT_MS : 0,
        },
        turn,
      );
      if (signal.aborted) {
        // Another request's 401 may have come first. Its renewal counts here too.
        refused = term.next ? term : refused;
        continue;
      }
      if ("json" in outcome) {
        if (outcome.json.version !== seen) {
          this.answer = outcome.json;
        }
        this.refreshesDone = refreshes;
        this.outage = undefined;
        failures = 0;
        refused = undefined;
      } else if (outcome.lacksSession && refused?.next !== term) {
        refused = term;
        const renewal = this.session.renew(term, outcome.error);
        if (!(await unlessAborted(renewal, signal).catch(() => true))) {
          throw outcome.error;
        }
      } else {
        if (!outcome.mayRetry) {
          throw outcome.error;
        }
        failures++;
        if (failures > this.transport.endpoints.length) {
          this.#beginOutage(outcome.error);
        }
        if (outcome.blamesNode) {
          turn++;
        }
      }
      for (const subscription of this.subscriptions) {
        subscription.wake();
      }
      if (failures > 0) {
        await sleep(backoffMs(failures), signal);
      }
    }
  }

  /** @param {PeriluneError} error */
  #beginOutage(error) {
    if (this.outage) {
      return;
    }
    this.outage = error;
    if ([...this.subscriptions].some(({ options }) => !options.onOutage)) {
      console.warn(
        `perilune: the subscription to ${this.request.name} is interrupted, and keeps trying: ${error.message}`,
      );
    }
  }
}

export class Subscription {
  /**
   * It is found at the first use, so that an unused subscription sends nothing.
   * @type {Poller | undefined}
   */
  #poller;
  /** @type {string | undefined} */
  #yieldedVersion;
  /** @type {PeriluneError | undefined} */
  #reportedOutage;
  /** @type {unknown} */
  #error;
  /** @type {((value?: unknown) => void)[]} */
  #waiters = [];
  #lastRefresh = 0;
  #isClosed = false;

  /**
   * @param {() => Poller} findPoller
   * @param {import("../index.js").SubscribeOptions} options
   */
  constructor(findPoller, options) {
    this.findPoller = findPoller;
    this.options = options;
  }

  [Symbol.asyncIterator]() {
    return this;
  }

  async next() {
    const poller = this.#start();
    const refresh = this.#lastRefresh;
    while (poller && !this.#isClosed) {
      if (
        !poller.hasAnswer(refresh) ||
        poller.answer?.version === this.#yieldedVersion
      ) {
        await this.#woken();
        continue;
      }
      this.#yieldedVersion = poller.answer?.version;
      const value = resultOrRefusal(poller.answer);
      if (!(value instanceof Refusal)) {
        return { done: false, value };
      }
      await this.#handleRefusal(value);
    }
    if (this.#error) {
      throw this.#error;
    }
    return { done: true, value: undefined };
  }

  async refresh() {
    const poller = this.#start();
    if (!poller) {
      throw cancellation();
    }
    const refresh = poller.refresh();
    this.#lastRefresh = refresh;
    let isLate = false;
    const timer = setTimeout(() => {
      isLate = true;
      this.wake();
    }, poller.transport.timeoutMs);
    while (!poller.hasAnswer(refresh) && !this.#isClosed && !isLate) {
      await this.#woken();
    }
    clearTimeout(timer);
    if (poller.hasAnswer(refresh)) {
      const result = resultOrRefusal(poller.answer);
      if (result instanceof Refusal) {
        throw result;
      }
      return result;
    }
    if (isLate) {
      throw new PeriluneError(
        "TimeoutException",
        "the refresh got no answer in time",
        { cause: poller.outage },
      );
    }
    throw this.#error ?? cancellation();
  }

  async return() {
    this.close();
    return { done: true, value: undefined };
  }

  close = () => {
    this.#isClosed = true;
    this.options.signal?.removeEventListener("abort", this.close);
    this.#poller?.remove(this);
    this.wake();
  };

  /** @param {unknown} error */
  fail(error) {
    this.#error = error;
    this.close();
  }

  wake() {
    for (const resolve of this.#waiters.splice(0)) {
      resolve();
    }
    if (this.#isClosed || this.#reportedOutage === this.#poller?.outage) {
      return;
    }
    this.#reportedOutage = this.#poller?.outage;
    try {
      this.options.onOutage?.(this.#reportedOutage);
    } catch (error) {
      this.fail(error);
    }
  }

  /** @param {Refusal} refusal */
  async #handleRefusal(refusal) {
    if (!this.options.onRefusal) {
      this.fail(refusal);
      return;
    }
    try {
      await this.options.onRefusal(refusal);
    } catch (error) {
      this.fail(error);
    }
  }

  #woken() {
    return new Promise((resolve) => this.#waiters.push(resolve));
  }

  #start() {
    if (!this.#poller && !this.#isClosed && !this.options.signal?.aborted) {
      this.options.signal?.addEventListener("abort", this.close);
      this.#poller = this.findPoller();
      this.#poller.add(this);
      this.wake();
    }
    return this.#poller;
  }
}
