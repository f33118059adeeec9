// SPDX-License-Identifier: MIT
// The package's entry point. index.d.ts documents it.
import { newToken } from "./crypto.js";
import { Refusal, resultOrRefusal } from "./errors.js";
import { GatewayTransport } from "./gateway.js";
import { checkOptions } from "./options.js";
import { Session } from "./session.js";
import { Poller, Subscription } from "./subscription.js";
import { Transport } from "./transport.js";
import { decode, encodeMap } from "./values.js";

export { PeriluneError, Refusal, UnknownOutcome } from "./errors.js";
export { ExactNumber } from "./values.js";

/** @param {import("../index.js").Options | import("../index.js").GatewayOptions} options */
function chooseTransport(options) {
  if (!("gateway" in options)) {
    return { transport: new Transport(options) };
  }
  const { renew, ...others } = options;
  return { transport: new GatewayTransport(others), renew };
}

/** @param {import("../index.js").Options | import("../index.js").GatewayOptions} options */
export function connect(options) {
  const { transport, renew } = chooseTransport(options);
  /** @type {Map<string, Poller>} */
  const pollers = new Map();
  const session = new Session(renew, () =>
    pollers.forEach((poller) => poller.restart()),
  );

  /**
   * @param {string} name
   * @param {string} body
   */
  function findPoller(name, body) {
    const key = `${name} ${body}`;
    const poller =
      pollers.get(key) ??
      new Poller(transport, session, { name, body }, () => pollers.delete(key));
    pollers.set(key, poller);
    return poller;
  }

  return {
    get session() {
      return session.term.session;
    },

    set session(value) {
      if (!(transport instanceof GatewayTransport)) {
        throw new TypeError("only the client of a gateway has a session");
      }
      session.set(value);
    },

    /**
     * @param {string} name
     * @param {object} args
     * @param {import("../index.js").CallOptions} options
     */
    async call(name, args = {}, options = {}) {
      checkOptions("call", options);
      const { token: givenToken, waitMs, signal, timeoutMs } = options;
      const body = encodeMap(args);
      const { term } = session;
      const mayBeRepeat = Boolean(givenToken);
      const token = givenToken ?? (await newToken());
      if (typeof token !== "string" || !/^[!-~]{1,36}$/.test(token)) {
        throw new TypeError("a token has 1 to 36 visible ASCII characters");
      }
      const request = { name, body, token, mayBeRepeat, waitMs, signal };
      return decode(await session.run(transport, request, term, timeoutMs));
    },

    /**
     * @param {string} name
     * @param {object} args
     * @param {import("../index.js").ReadOptions} options
     */
    async read(name, args = {}, options = {}) {
      checkOptions("read", options);
      const { signal, timeoutMs } = options;
      const request = { name, body: encodeMap(args), signal };
      const answer = await session.run(
        transport,
        request,
        session.term,
        timeoutMs,
      );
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
      checkOptions("subscribe", options);
      const body = encodeMap(args);
      return new Subscription(() => findPoller(name, body), options);
    },
  };
}
