// SPDX-License-Identifier: MIT
// AWS's two DAX clients for Node.js, unmodified, and servers with a DAX port.
import { mkdtempSync, rmSync } from "node:fs";
import { createRequire } from "node:module";
import { tmpdir } from "node:os";
import { join } from "node:path";
import * as dynamodb from "@aws-sdk/client-dynamodb";
import { BINARY, run, startCache } from "../lib/server.js";

// Every client below gets an endpoint and credentials. Should that ever be lost, it still must not look elsewhere.
process.env.AWS_EC2_METADATA_DISABLED = "true";
process.env.AWS_SDK_JS_SUPPRESS_MAINTENANCE_MODE_MESSAGE = "1";
const require = createRequire(import.meta.url);

export const CLIENTS = ["@amazon-dax-sdk/client-dax", "amazon-dax-client"];
export const ANY_DAX_PORT = ["--dax", "127.0.0.1:0"];

/** @typedef {(name: string, input: any) => Promise<any>} Call runs an operation, such as "GetItem" */

/** @param {{ said: string[] }} server */
export const daxUrl = (server) => String(/daxs?:\/\/[^\s,]+/.exec(server.said.join("")));

/** The clients change what they are given. @param {any} value @returns {any} */
function copy(value) {
  if (value instanceof Uint8Array) return Buffer.from(value);
  if (Array.isArray(value)) return value.map(copy);
  return value && typeof value === "object" ? Object.fromEntries(Object.entries(value).map(([name, inner]) => [name, copy(inner)])) : value;
}

/**
 * @param {string} name one of CLIENTS
 * @param {string} url
 * @param {object} [settings] of the client
 * @returns {{ call: Call, close: () => void }}
 */
export function openDax(name, url, settings = {}) {
  const credentials = { accessKeyId: "AKIDEXAMPLE", secretAccessKey: "secret" };
  const Client = require(name).Dax ?? require(name);
  const client = new Client({ endpoints: [url], region: "us-east-1", credentials, maxRetries: 0, healthCheckTimeout: 60_000, ...settings });
  return {
    async call(operation, input) {
      const sent = client[operation[0].toLowerCase() + operation.slice(1)](copy(input));
      return sent.promise ? sent.promise() : sent;
    },
    close: () => client.shutdown(),
  };
}

/** @param {{ client: any }} server @returns {Call} */
export const httpOf = (server) => (name, input) => server.client.send(new /** @type {any} */ (dynamodb)[`${name}Command`](input));

/** @param {string} TableName @param {string[]} keys such as "p:S" @param {object} [more] */
export const tableInput = (TableName, keys, more = {}) => ({
  TableName,
  BillingMode: "PAY_PER_REQUEST",
  KeySchema: keys.map((key, i) => ({ AttributeName: key.split(":")[0], KeyType: i === 0 ? "HASH" : "RANGE" })),
  AttributeDefinitions: keys.map((key) => ({ AttributeName: key.split(":")[0], AttributeType: key.split(":")[1] })),
  ...more,
});

/**
 * A server or a cache that can be started again with the same files and the same DAX port.
 * @param {"serve" | "cache"} kind
 * @param {...string} flags of the process with the DAX port
 */
export async function startDax(kind, ...flags) {
  const folder = mkdtempSync(join(tmpdir(), "perilune-dax-"));
  const serve = ["serve", "--data", join(folder, "data"), "--listen", "127.0.0.1:0", "--http", "127.0.0.1:0"];
  const origin = kind === "cache" ? await run(BINARY, serve) : undefined;
  const namesFile = origin ? join(folder, "dax.names") : join(folder, "data", "dax.names");
  const start = (/** @type {string[]} */ port) =>
    origin ? startCache(origin, "--dax-names", namesFile, ...port, ...flags) : run(BINARY, [...serve, ...port, ...flags]);
  const dax = {
    folder,
    namesFile,
    process: await start(ANY_DAX_PORT).catch(async (error) => (await origin?.stop(), Promise.reject(error))),
    url: "",
    /** @type {Call} at the database itself */
    http: (name, input) => httpOf(origin ?? dax.process)(name, input),
    /** @param {() => void} [meanwhile] */
    async killAndStart(meanwhile) {
      process.kill(Number(dax.process.pid), "SIGKILL");
      await dax.process.ended;
      dax.process.client.destroy();
      meanwhile?.();
      dax.process = await start(["--dax", new URL(dax.url).host]);
    },
    async stop() {
      await dax.process.stop();
      await origin?.stop();
      rmSync(folder, { recursive: true });
    },
  };
  dax.url = daxUrl(dax.process);
  return dax;
}
