// SPDX-License-Identifier: MIT
// The package's entry point. index.d.ts documents it.
import { newToken } from "./crypto.js";
import { Refusal, resultOrRefusal } from "./errors.js";
import { warnOfIgnoredOptions } from "./options.js";
import { Retries } from "./retries.js";
import { Poller, Subscription } from "./subscription.js";
import { Transport } from "./transport.js";
import { decode, encodeMap } from "./values.js";

export { PeriluneError, Refusal, UnknownOutcome } from "./errors.js";
export { ExactNumber } from "./values.js";

/** @param {import("../index.js").Options} options */
export function connect(options) {
  const transport = new Transport(options);
  /** @type {Map<string, Poller>} */
  const pollers = new Map();

  /**
   * @param {string} name
   * @param {string} body
   */
  function findPoller(name, body) {
    const key = `${name} ${body}`;
    const poller =
      pollers.get(key) ??
      new Poller(transport, { name, body }, () => pollers.delete(key));
    pollers.set(key, poller);
    return poller;
  }

  return {
    /**
     * @param {string} name
     * @param {object} args
     * @param {import("../index.js").CallOptions} options
     */
    async call(name, args = {}, options = {}) {
      warnOfIgnoredOptions("call", options);
      const { token: givenToken, waitMs, signal, timeoutMs } = options;
      const body = encodeMap(args);
      const mayBeRepeat = Boolean(givenToken);
      const token = givenToken ?? (await newToken());
      if (typeof token !== "string" || !/^[!-~]{1,36}$/.test(token)) {
        throw new TypeError("a token has 1 to 36 visible ASCII characters");
      }
      const request = { name, body, token, mayBeRepeat, waitMs, signal };
      return decode(await new Retries(transport, request, timeoutMs).run());
    },

    /**
     * @param {string} name
     * @param {object} args
     * @param {import("../index.js").ReadOptions} options
     */
    async read(name, args = {}, options = {}) {
      warnOfIgnoredOptions("read", options);
      const { signal, timeoutMs } = options;
      const request = { name, body: encodeMap(args), signal };
      const answer = await new Retries(transport, request, timeoutMs).run();
      const result = resultOrRefusal(answer);
      if (result instanceof Refusal) {
        throw result;
      }
      return result;
    },

    /**
     * @param {string} name
     * @param {object} args
     * @param {import("../index.js").SubscribeOptions} options
     */
    subscribe(name, args = {}, options = {}) {
      warnOfIgnoredOptions("subscribe", options);
      const body = encodeMap(args);
      return new Subscription(() => findPoller(name, body), options);
    },
  };
}
