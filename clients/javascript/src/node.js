// SPDX-License-Identifier: MIT
// The functions of web.js, from the modules of Node.js. Its own fetch and Web
// Crypto need several times as much processor time.
import { createHash, createHmac } from "node:crypto";
import http from "node:http";
import https from "node:https";

export { randomBytes } from "node:crypto";

/** Limits the time for connecting, and how long an idle connection is kept. */
const SILENCE_MS = 10_000;

const options = { keepAlive: true, timeout: SILENCE_MS };
const agents = {
  http: new http.Agent(options),
  https: new https.Agent(options),
};

/**
 * @param {http.IncomingMessage} response
 * @returns {Promise<import("../index.js").FetchResponse>}
 */
function readResponse(response) {
  return new Promise((resolve, reject) => {
    let text = "";
    response.setEncoding("utf8");
    response.on("data", (chunk) => {
      text += chunk;
    });
    response.on("error", reject);
    response.on("end", () =>
      resolve({
        status: response.statusCode ?? 0,
        headers: { get: (name) => response.headers[name]?.toString() ?? null },
        text: async () => text,
      }),
    );
  });
}

/** @type {typeof import("./web.js").fetch} */
export function fetch(url, { method, headers, body, signal }) {
  const [module, agent] = url.startsWith("https:")
    ? [https, agents.https]
    : [http, agents.http];
  return new Promise((resolve, reject) => {
    const request = module.request(url, { method, headers, agent });
    signal.addEventListener("abort", () => request.destroy(signal.reason));
    request.on("response", (response) => resolve(readResponse(response)));
    request.on("error", reject);
    // A request that has been sent may wait for longer, until its signal aborts.
    request.on("timeout", () => {
      if (request.socket?.connecting) {
        const error = new Error("the connection was not accepted in time");
        request.destroy(Object.assign(error, { syscall: "connect" }));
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
