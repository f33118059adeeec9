// SPDX-License-Identifier: MIT
// The functions of web.js, from the modules of Node.js. Its own fetch and Web
// Crypto need several times as much processor time.
import { createHash, createHmac } from "node:crypto";
import http from "node:http";
import https from "node:https";
import { promisify } from "node:util";
import zlib from "node:zlib";

export { randomBytes } from "node:crypto";

/** Limits the time for connecting, and how long an idle connection is kept. */
const SILENCE_MS = 10_000;
/** After this silence, the kernel begins to probe a connection. */
const PROBE_MS = 60_000;
/** Some firewalls refuse a request without a User-Agent. */
const HEADERS = { "accept-encoding": "gzip", "user-agent": "node" };

const gunzip = promisify(zlib.gunzip);
const decoder = new TextDecoder();

/** @type {WeakMap<object, http.Agent>} */
const agents = new WeakMap();

/**
 * An agent with the proxy of the global one. Node.js replaces that when a
 * program sets another proxy.
 * @param {typeof http | typeof https} module
 */
function agentOf({ Agent, globalAgent }) {
  let agent = agents.get(globalAgent);
  if (!agent) {
    agent = new Agent({
      keepAlive: true,
      keepAliveMsecs: PROBE_MS,
      maxFreeSockets: Infinity,
      timeout: SILENCE_MS,
      proxyEnv: /** @type {https.Agent} */ (globalAgent).options?.proxyEnv,
    });
    agents.set(globalAgent, agent);
  }
  return agent;
}

/**
 * @param {http.IncomingMessage} response
 * @returns {Promise<import("../index.js").FetchResponse>}
 */
function readResponse(response) {
  /** @type {Buffer[]} */
  const chunks = [];
  async function text() {
    const body = Buffer.concat(chunks);
    const isPacked = /gzip/i.test(response.headers["content-encoding"] ?? "");
    return decoder.decode(isPacked ? await gunzip(body) : body);
  }
  return new Promise((resolve, reject) => {
    response.on("data", (chunk) => chunks.push(chunk));
    response.on("error", reject);
    response.on("end", () =>
      resolve({
        status: response.statusCode ?? 0,
        headers: { get: (name) => response.headers[name]?.toString() ?? null },
        text,
      }),
    );
  });
}

/**
 * Until the connection stands, with its tunnel and its handshake, an error gets
 * the field `isUnsent`. So does the reason of the signal.
 * @type {typeof import("./web.js").fetch}
 */
export function fetch(url, { method, headers, body, signal }) {
  const module = url.startsWith("https:") ? https : http;
  return new Promise((resolve, reject) => {
    signal.throwIfAborted();
    const request = module.request(url, {
      method,
      headers: { ...HEADERS, ...headers },
      agent: agentOf(module),
    });
    let isConnected = false;
    /** @param {Error} error */
    function fail(error) {
      reject(isConnected ? error : Object.assign(error, { isUnsent: true }));
      request.destroy();
    }
    request.on("socket", (socket) => {
      isConnected = !socket.connecting;
      if (!isConnected) {
        const event = module === https ? "secureConnect" : "connect";
        socket.once(event, () => {
          isConnected = true;
        });
      }
    });
    signal.addEventListener("abort", () => fail(signal.reason));
    request.on("response", (response) => resolve(readResponse(response)));
    request.on("error", fail);
    // A request that has been sent may wait for longer, until its signal aborts.
    request.on("timeout", () => {
      if (!isConnected) {
        const error = new Error("the connection was not accepted in time");
        fail(Object.assign(error, { syscall: "connect" }));
      }
    });
    request.end(body);
  });
}

/** @type {typeof import("./web.js").sha256} */
export const sha256 = async (text) =>
  createHash("sha256").update(text).digest();

/** @type {typeof import("./web.js").hmac} */
export const hmac = async (key, text) =>
  createHmac("sha256", key).update(text).digest();
