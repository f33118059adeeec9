// SPDX-License-Identifier: MIT
// A server's process, and the requests that control it. Nothing here uses a timer or the date, because tests often replace them.
/* global __dirname, module, require */
const { spawn } = require("node:child_process");
const { closeSync, mkdtempSync, openSync, readFileSync, rmSync } = require("node:fs");
const { request } = require("node:http");
const { tmpdir } = require("node:os");
const { join } = require("node:path");

/** @typedef {import("./index.d.ts").Options} Options */
/** @typedef {import("./index.d.ts").Server} Server */

const STARTED = /DynamoDB API +(\S+)\n/;
const WORTH_PRINTING = /^\S+ (warn|error|info +script:) |"level":"(warn|error)"|":"script"/;
const LOG_CHARACTERS_MAX = 1 << 20;
const REPORTED_CHARACTERS_MAX = 8192;
const TIMEOUT_MS = 60_000;
const WAIT_MS_MAX = 600_000;
const POLL_MS = 2;

// A test runner can load this module several times, for example after jest.resetModules().
/** @type {Server[]} the newest is last */
const running = (/** @type {any} */ (globalThis)[Symbol.for("perilune.servers")] ??= []);

/** Keys and certificates in the environment are meant for a real server, and so are the addresses that they protect. */
function environment() {
  const variables = Object.entries(process.env);
  const protects = /^PERILUNE_(ACCESS_KEYS|KEYS_FILE|TLS_CERT|TLS_KEY)$/, opens = /^PERILUNE_(HTTP|DAX|ADMIN)$/;
  if (!variables.some(([name]) => protects.test(name))) return process.env;
  return Object.fromEntries(variables.filter(([name]) => !protects.test(name) && !opens.test(name)));
}

/**
 * It ends when the socket has closed. By then, what the server logged before its answer has been read too.
 * @param {string} url
 * @param {object} input
 * @param {{ mayWait?: boolean, token?: string, waitMs?: number }} [options] `mayWait`: the server may hold its answer back on purpose
 * @returns {Promise<{ status?: number, body: string }>}
 */
function post(url, input, { mayWait, token, waitMs } = {}) {
  return new Promise((resolve, reject) => {
    const json = JSON.stringify(input); // if this throws, no socket must be open
    const headers = { "Content-Type": "application/json", ...(token !== undefined && { "Idempotency-Key": token }),
      ...(waitMs !== undefined && { Prefer: `wait=${Math.ceil(waitMs / 1000)}` }) };
    const options = { method: "POST", agent: false, timeout: TIMEOUT_MS + (mayWait ? WAIT_MS_MAX : 0), headers };
    const sent = request(url, options, (response) => {
      let body = "";
      const closed = new Promise((done) => sent.once("close", done));
      response.setEncoding("utf8").on("data", (text) => (body += text));
      response.on("error", reject);
      response.on("end", () => closed.then(() => resolve({ status: response.statusCode, body })));
    });
    sent.on("timeout", () => sent.destroy(new Error(`the ${url.split("/").at(-1)} timed out`)));
    sent.on("error", reject).end(json);
  });
}

/** @param {{ status?: number, body: string }} response */
function resultOf({ status, body }) {
  const output = JSON.parse(body || "{}");
  if (status === 200) return output;
  const error = new Error(output.message ?? output.Message ?? `perilune answered with status ${status}`);
  throw Object.assign(error, { status, code: output.code ?? output.__type?.split("#")[1] });
}

/**
 * A misspelt or misplaced token would be ignored, and the repeat of a call would write again.
 * @param {import("./index.d.ts").CallOptions} [options]
 */
function callOptionsOf(options = {}) {
  if (typeof options !== "object" || options === null || Object.keys(options).some((name) => name !== "token" && name !== "waitMs"))
    throw new TypeError('the third argument of call() must be an object such as { token: "order-17" }');
  return options;
}

/**
 * As a hook, settle() gets the runner's context, so other members are no mistake.
 * @param {import("./index.d.ts").SettleOptions} [options]
 */
function settleOptionsOf(options = {}) {
  if (Object(options) !== options || Object.hasOwn(options, "timeout"))
    throw new TypeError("the argument of settle() must be an object such as { timeout_ms: 500 }");
  return { timeout_ms: options.timeout_ms, retries: options.retries };
}

class ServerProcess {
  log = "";
  #partialLine = "";
  #prints;

  /**
   * @param {Options} options
   * @param {"pipe" | number} stdout
   * @param {string} [cwd] where the paths in the options begin
   */
  constructor({ seed, scripts, quiet, flags = [], program = join(__dirname, "bin", "perilune") }, stdout, cwd) {
    const words = ["local", "-inMemory", "-sharedDb", "-port", "0", "--exit-with-stdin", "--io-threads", "1"];
    if (seed) words.push("--seed", seed);
    if (scripts) words.push("--scripts", scripts);
    this.#prints = !quiet;
    this.child = spawn(program, [...words, ...flags], { cwd, env: environment(), stdio: ["pipe", stdout, "pipe"] });
    this.child.stderr?.setEncoding("utf8").on("data", (text) => this.#addToLog(text));
    /** @type {Promise<Error>} what to report if it ends before it serves */
    this.ended = new Promise((resolve) => {
      this.child.once("error", resolve);
      this.child.once("close", (code, signal) =>
        resolve(new Error(`perilune did not start (${signal ?? code}):\n${this.log.slice(-REPORTED_CHARACTERS_MAX)}`)));
    });
  }

  /** @param {string} text */
  #addToLog(text) {
    const lines = (this.#partialLine + text).split("\n");
    this.#partialLine = lines.pop() ?? "";
    this.log = (this.log + text).slice(-LOG_CHARACTERS_MAX);
    for (const line of lines) if (this.#prints && WORTH_PRINTING.test(line)) process.stderr.write(`perilune: ${line}\n`);
  }

  /** @param {"ref" | "unref"} method whether the server keeps this program alive */
  #hold(method) {
    for (const handle of [this.child, ...this.child.stdio]) /** @type {any} */ (handle)?.[method]();
  }

  /** This needs no event loop: until that runs again, a child that has ended is a zombie. */
  isAlive() {
    return this.child.pid !== undefined && !/^State:\s+Z/m.test(readFileSync(`/proc/${this.child.pid}/status`, "utf8"));
  }

  /**
   * @param {string} endpoint at which it has begun to serve
   * @returns {Server}
   */
  serve(endpoint) {
    /** @type {Server} */
    const server = {
      endpoint,
      config: { endpoint, region: "us-east-1", credentials: { accessKeyId: "local", secretAccessKey: "local" } },
      log: () => this.log,
      call: async (name, args = {}, options) =>
        resultOf(await post(`${endpoint}/call/${encodeURIComponent(name)}`, args, { mayWait: true, ...callOptionsOf(options) })),
      failNext: async (failure) => void resultOf(await post(`${endpoint}/fail`, failure)),
      settle: async (options) => void resultOf(await post(`${endpoint}/settle`, settleOptionsOf(options), { mayWait: true })),
      advance: async (seconds) => resultOf(await post(`${endpoint}/advance`, { seconds }, { mayWait: true })).now,
      reset: async () => {
        const { status, body } = await post(`${endpoint}/reset`, {});
        if (status !== 200) throw new Error(`the reset failed: ${body}`);
        this.log = "";
      },
      stop: async () => {
        if (running.includes(server)) running.splice(running.indexOf(server), 1);
        this.#hold("ref");
        this.child.kill("SIGKILL"); // it has nothing to save
        await this.ended;
      },
    };
    this.#hold("unref");
    running.push(server);
    return server;
  }
}

/**
 * @param {Options} options
 * @param {string} [cwd]
 * @returns {Promise<Server>}
 */
async function startServer(options, cwd) {
  const started = new ServerProcess(options, "pipe", cwd);
  return started.serve(await new Promise((resolve, reject) => {
    let output = "";
    started.child.stdout?.setEncoding("utf8").on("data", (text) => {
      const match = STARTED.exec((output += text));
      if (match) resolve(match[1]);
    });
    started.ended.then(reject);
  }));
}

/**
 * The same, but it blocks. The start lines go to a file, because only the event loop can read a pipe.
 * @param {Options} options
 * @param {string} cwd
 * @returns {{ server?: Server, failure?: Promise<Error> }}
 */
function startServerSync(options, cwd) {
  const folder = mkdtempSync(join(tmpdir(), "perilune-")), path = join(folder, "output");
  const output = openSync(path, "w"), never = new Int32Array(new SharedArrayBuffer(4));
  try {
    const started = new ServerProcess(options, output, cwd);
    for (let waitedMs = 0; waitedMs < TIMEOUT_MS && started.isAlive(); waitedMs += POLL_MS) {
      const match = STARTED.exec(readFileSync(path, "utf8"));
      if (match) return { server: started.serve(match[1]) };
      Atomics.wait(never, 0, 0, POLL_MS);
    }
    if (started.isAlive()) started.child.kill("SIGKILL");
    return { failure: started.ended };
  } finally {
    closeSync(output);
    rmSync(folder, { recursive: true });
  }
}

module.exports = { running, startServer, startServerSync };
