// The ways to ask a server: both protocols and the commands, all with TLS and a key.
import { execFile } from "node:child_process";
import { createHash, createHmac } from "node:crypto";
import { readFileSync } from "node:fs";
import { Agent, request } from "node:https";
import { createInterface } from "node:readline";
import { connect, createSecureContext } from "node:tls";
import { PROGRAM } from "../../bench/support/nodes.mjs";
import { Failure, Finding } from "./checks.mjs";

/** @typedef {{ name: string, line: number, http: number }} Target */
/** @typedef {{ value: any, rows: any[] }} Reply the JSON after OK or END, and that of each ROW */

export const USER = "tester", SECRET = "the-secret-of-the-campaign";
const REPLY_MS = 20000;
/** What a fault can explain. A procedure reaches its time limit if it reads over a silent link. */
const EXCUSED = new RegExp("^(ServiceUnavailable|NotLeader|InternalServerError|StorageFull|RequestLimitExceeded|" +
  "Transaction(Conflict|InProgress)|ScriptErrorException .*(time|longer than))");

/** @param {Target} at @param {string} asked @param {string} error its code and message @param {RegExp} [expected] */
function toError(at, asked, error, expected) {
  const message = `${at.name} answers ${asked.slice(0, 200)} with ${error}`;
  return EXCUSED.test(error) || expected?.test(error) ? new Failure(error.split(" ")[0], message) : new Finding("errors", message);
}

/** @param {string | Buffer} key @param {string} text */
const hmac = (key, text) => createHmac("sha256", key).update(text).digest();
/** @param {string} text */
const sha256 = (text) => createHash("sha256").update(text).digest("hex");

/** @param {string} host @param {string} call @param {string} body */
function signedHeaders(host, call, body) {
  const time = new Date().toISOString().replace(/[-:]|\.\d+/g, ""), scope = [time.slice(0, 8), "us-east-1", "dynamodb", "aws4_request"];
  const headers = { "content-type": "application/x-amz-json-1.0", host, "x-amz-date": time, "x-amz-target": `DynamoDB_20120810.${call}` };
  const names = Object.keys(headers).join(";");
  const canonical = ["POST", "/", "", ...Object.entries(headers).map((pair) => pair.join(":")), "", names, sha256(body)].join("\n");
  const signature = hmac(scope.reduce(hmac, `AWS4${SECRET}`), ["AWS4-HMAC-SHA256", time, scope.join("/"), sha256(canonical)].join("\n"));
  return { ...headers,
    authorization: `AWS4-HMAC-SHA256 Credential=${USER}/${scope.join("/")}, SignedHeaders=${names}, Signature=${signature.toString("hex")}` };
}

export class Clients {
  /** Stands between the campaign and the product: planted.mjs replaces it. `what` is a request, a command, or "TAIL" for a record. */
  between = (/** @type {string} */ what, /** @type {(what: string) => any} */ pass, /** @type {Target=} */ _at) => pass(what);
  counts = { answered: 0, failed: 0, fetched: 0 };
  /** Idle connections, by port. */
  #idle = new Map();

  /** @param {string} authority the path of its certificate */
  constructor(authority) {
    this.authority = authority;
    this.secureContext = createSecureContext({ ca: readFileSync(authority) });
    this.agent = new Agent({ keepAlive: true, secureContext: this.secureContext });
  }

  /** An authenticated connection of the line protocol. @param {Target} at */
  async open(at) {
    const socket = connect({ host: "127.0.0.1", port: at.line, secureContext: this.secureContext }).setNoDelay(true);
    const reader = createInterface({ input: socket }).on("error", () => {}), lines = reader[Symbol.asyncIterator]();
    socket.on("error", () => {}).on("close", () => reader.close());
    const next = async (withinMs = REPLY_MS) => {
      const timer = setTimeout(() => socket.destroy(), withinMs);
      const { value } = await lines.next().catch(() => ({}));
      clearTimeout(timer);
      if (value === undefined) throw new Failure("Broken", `${at.name} does not answer`);
      return value;
    };
    const exchange = async (line, withinMs) => {
      const reply = [];
      socket.write(`${line}\n`);
      do reply.push(await next(withinMs)); while (reply.at(-1).startsWith("ROW "));
      return reply;
    };
    const nonce = (await exchange(`AUTH ${USER}`))[0].match(/"nonce":"(.*?)"/)?.[1];
    const [said] = await exchange(`AUTH ${USER} ${hmac(SECRET, nonce ?? "").toString("hex")}`);
    if (said === "OK") return { socket, next, exchange };
    socket.destroy();
    throw toError(at, "AUTH", said.slice(4));
  }

  /**
   * @param {Target} at
   * @param {string} line
   * @param {{ expected?: RegExp, withinMs?: number }} [options] `expected` matches more errors that are only a Failure
   * @returns {Promise<Reply>}
   */
  ask(at, line, { expected, withinMs } = {}) {
    return this.#count(this.between(line, async (sent) => {
      const idle = (this.#idle.get(at.line) ?? []).filter(({ socket }) => !socket.destroyed);
      this.#idle.set(at.line, idle);
      const connection = idle.pop() ?? await this.open(at), reply = await connection.exchange(sent, withinMs);
      this.#idle.get(at.line).push(connection);
      const [, word, rest] = reply.pop().match(/^(\S+) ?(.*)/);
      if (word === "ERR") throw toError(at, sent, rest, expected);
      return { value: JSON.parse(rest || "null"), rows: reply.map((row) => JSON.parse(row.slice(4))) };
    }, at));
  }

  /** All items of a table or index. @param {Target} at @param {string} source */
  async scan(at, source, clause = "CONSISTENT") {
    const items = [];
    for (let after = ""; ;) {
      const { value, rows } = await this.ask(at, `SCAN ${source} ${clause} ${after}`.trim());
      items.push(...rows);
      if (!value.next) return items;
      after = `AFTER ${JSON.stringify(value.next)}`;
    }
  }

  /** A call of DynamoDB's API. @param {Target} at @param {string} name @param {object} input */
  call(at, name, input) {
    const body = JSON.stringify(input), headers = signedHeaders(`127.0.0.1:${at.http}`, name, body);
    return this.#count(this.between(name, () => new Promise((resolve, reject) => {
      const broken = () => reject(new Failure("Broken", `${at.name} does not answer ${name}`));
      const sent = request({ host: "127.0.0.1", port: at.http, method: "POST", headers, agent: this.agent, timeout: REPLY_MS },
        (response) => response.toArray().then((parts) => {
          const output = JSON.parse(Buffer.concat(parts).toString());
          if (response.statusCode === 200) resolve(output);
          else reject(toError(at, name, `${output.__type.split("#").at(-1)} ${output.message ?? output.Message}`));
        }, broken));
      sent.on("error", broken).on("timeout", () => sent.destroy()).end(body);
    }), at));
  }

  /**
   * Run `perilune WORDS`, which must end with 0 or 1.
   * @param {Target | undefined} at the server that it connects to, if any
   * @param {...(string | number)} words without spaces
   * @returns {Promise<string>} its standard output
   */
  command(at, ...words) {
    const flags = at ? ["--connect", `127.0.0.1:${at.line}`, "--user", USER, "--tls-ca", this.authority] : [];
    const options = { env: { ...process.env, PERILUNE_ACCESS_KEYS: `${USER}:${SECRET}` }, timeout: 600000, maxBuffer: 1 << 26 };
    return this.between(words.join(" "), (line) => new Promise((resolve, reject) => {
      const child = execFile(PROGRAM, [...line.split(" "), ...flags], options, (error, out, err) => {
        const message = `perilune ${line}${at ? ` at ${at.name}` : ""} ends with ${error?.signal ?? error?.code}: ${out.slice(-500)}${err}`;
        process.off("exit", end);
        if (error) reject(error.code === 1 ? new Failure("Command", message) : new Finding("errors", message));
        else resolve(out);
      });
      const end = () => child.kill("SIGKILL");
      process.on("exit", end);
    }), at);
  }

  /** @template T @param {Promise<T>} reply */
  #count(reply) {
    reply.then(() => this.counts.answered++, () => this.counts.failed++);
    return reply;
  }
}
