// SPDX-License-Identifier: MIT
// index.d.ts describes these functions. They use no timer, because tests often replace the timers.
/* global __dirname, module, require */
const { spawn } = require("node:child_process");
const { request } = require("node:http");
const { join } = require("node:path");

/** @typedef {import("./index.d.ts").Server} Server */
/** @typedef {import("node:child_process").ChildProcessWithoutNullStreams} Child */

const LOG_CHARACTERS_MAX = 8192;
const RESET_TIMEOUT_MS = 60_000;

// A test runner can load this module several times, for example after jest.resetModules().
/** @type {Server[]} */
const running = (/** @type {any} */ (globalThis)[Symbol.for("perilune.servers")] ??= []);

/**
 * @param {Child} child
 * @returns {Promise<string>} its endpoint
 */
function whenReady(child) {
  return new Promise((resolve, reject) => {
    let output = "";
    let log = "";
    child.stdout.setEncoding("utf8").on("data", (text) => {
      output += text;
      const match = /DynamoDB API +(\S+)\n/.exec(output);
      if (match) resolve(match[1]);
    });
    child.stderr.setEncoding("utf8").on("data", (text) => (log = (log + text).slice(-LOG_CHARACTERS_MAX)));
    child.once("error", reject);
    child.once("close", (code, signal) => reject(new Error(`perilune did not start (${signal ?? code}):\n${log}`)));
  });
}

/**
 * @param {string} url
 * @returns {Promise<void>}
 */
function post(url) {
  return new Promise((resolve, reject) => {
    const sent = request(url, { method: "POST", agent: false, timeout: RESET_TIMEOUT_MS }, (response) => {
      let body = "";
      response.setEncoding("utf8").on("data", (text) => (body += text));
      response.on("error", reject);
      response.on("end", () => (response.statusCode === 200 ? resolve() : reject(new Error(`the reset failed: ${body}`))));
    });
    sent.on("timeout", () => sent.destroy(new Error("the reset timed out")));
    sent.on("error", reject).end();
  });
}

/** @type {import("./index.d.ts").start} */
async function start({ seed, scripts, flags = [], program = join(__dirname, "bin", "perilune") } = {}) {
  const words = ["local", "-inMemory", "-sharedDb", "-port", "0", "--exit-with-stdin", "--io-threads", "1"];
  if (seed) words.push("--seed", seed);
  if (scripts) words.push("--scripts", scripts);
  const child = spawn(program, [...words, ...flags]);
  const ended = new Promise((resolve) => child.once("exit", resolve));
  const endpoint = await whenReady(child);
  for (const handle of [child, ...child.stdio]) /** @type {any} */ (handle).unref();

  /** @type {Server} */
  const server = {
    endpoint,
    config: { endpoint, region: "us-east-1", credentials: { accessKeyId: "local", secretAccessKey: "local" } },
    reset: () => post(`${endpoint}/reset`),
    async stop() {
      if (running.includes(server)) running.splice(running.indexOf(server), 1);
      child.ref();
      child.kill("SIGKILL"); // it has nothing to save
      await ended;
    },
  };
  running.push(server);
  return server;
}

/** @type {import("./index.d.ts").reset} */
async function reset() {
  const server = running.at(-1);
  if (!server) throw new Error("no server is running: call start(), or use perilune/jest or perilune/vitest");
  await server.reset();
}

/** @type {import("./index.d.ts").stop} */
async function stop() {
  await running.at(-1)?.stop();
}

module.exports = { start, reset, stop };
