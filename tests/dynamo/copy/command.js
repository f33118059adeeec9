// SPDX-License-Identifier: MIT
// Runs `perilune copy`, and reads and writes its tables through the SDK.
import assert from "node:assert/strict";
import { spawn } from "node:child_process";
import { once } from "node:events";
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { dirname, join, resolve } from "node:path";
import * as sdk from "@aws-sdk/client-dynamodb";
import { BINARY } from "../lib/server.js";
import { eventually } from "../lib/wait.js";

const COMMAND = process.env.PL_COPY ?? BINARY; // another release's program, to see a test fail
export const folder = mkdtempSync(join(tmpdir(), "perilune-copy-"));
const children = new Set();
process.once("exit", () => rmSync(folder, { recursive: true, force: true }));
export const killCommands = () => children.forEach((child) => child.kill("SIGKILL"));

export const jsonLines = (text) => text.split("\n").filter(Boolean).map((line) => JSON.parse(line));
export const readLines = (name) => jsonLines(readFileSync(join(folder, name), "utf8"));

/** Start the command in `folder`, without the AWS credentials of whoever runs the test. */
export const start = (from, to, words, variables, program = COMMAND) =>
  launch(resolve(program), ["copy", "--from", from.endpoint, "--to", to.endpoint, ...words.split(" ")], variables);

/** Run a line as a user who pastes it would. */
export const runInShell = (line, variables) =>
  launch("sh", ["-c", `exec ${line}`], { PATH: `${dirname(resolve(COMMAND))}:${process.env.PATH}`, ...variables });

export const WAITS = /waiting up to two minutes/g;

/** Variables that give a process its own clocks: see tests/cluster/surroundings.h. */
export function newSurroundings() {
  const file = join(mkdtempSync(join(folder, "clock-")), "surroundings");
  writeFileSync(file, Buffer.alloc(72));
  const LD_PRELOAD = resolve(dirname(BINARY), "tests/cluster/surroundings.so");
  return { LD_PRELOAD, PL_SURROUNDINGS: file, ASAN_OPTIONS: `${process.env.ASAN_OPTIONS ?? ""}:verify_asan_link_order=0` };
}

/** The wait for a failed write passes at once, unless the test sets `command.skipsWaits` to false. */
function launch(program, words, variables) {
  const inherited = Object.entries(process.env).filter(([name]) => !/^AWS_|_proxy$/i.test(name));
  const env = { ...Object.fromEntries(inherited), HOME: folder, ...newSurroundings(), ...variables };
  const child = spawn(program, words, { cwd: folder, env, timeout: 240_000 * Number(process.env.PL_TIME_FACTOR ?? 1) });
  const ended = once(child, "close");
  const command = {
    out: "",
    err: "",
    skipsWaits: true,
    skip(seconds) {
      const SKIPPED_S_AT = 68, surroundings = readFileSync(env.PL_SURROUNDINGS);
      surroundings.writeUInt32LE(surroundings.readUInt32LE(SKIPPED_S_AT) + seconds, SKIPPED_S_AT);
      writeFileSync(env.PL_SURROUNDINGS, surroundings, { flag: "r+" });
    },
    async until(holds) {
      await eventually(async () => (await holds()) || assert.equal(child.exitCode, null, command.err));
      return command;
    },
    says: (pattern) => command.until(() => pattern.test(command.err)),
    async exits(code, pattern = /^/) {
      assert.equal((await ended)[0], code, command.err + command.out);
      assert.match(command.err, pattern);
      assert.doesNotMatch(command.err, /Sanitizer/);
      return command;
    },
    ended: ended.then(([code]) => code),
    signal: (name) => child.kill(name),
    /** The last command that a message has advised, or nothing. */
    advice: () => command.err.match(/(?<=^ {2})perilune copy .*$/gm)?.at(-1),
    followAdvice: () => runInShell(command.advice() ?? assert.fail(`there is no advice in: ${command.err}`)),
    kill: () => (child.kill("SIGKILL"), command.exits(null)),
    interrupt: () => (child.kill("SIGINT"), command.exits(1, /interrupted/)),
  };
  children.add(child);
  child.stdout.setEncoding("utf8").on("data", (text) => (command.out += text));
  child.stderr.setEncoding("utf8").on("data", (text) => {
    command.err += text;
    if (command.skipsWaits && text.match(WAITS)) command.skip(120);
  });
  return command;
}

export const call = ({ client }, operation, input) => client.send(new sdk[`${operation}Command`](input));
export const STREAM = { StreamSpecification: { StreamEnabled: true, StreamViewType: "KEYS_ONLY" } };
export const keySchema = (...names) => names.map((AttributeName, i) => ({ AttributeName, KeyType: i === 0 ? "HASH" : "RANGE" }));
export const definitions = (types) => Object.entries(types).map(([AttributeName, AttributeType]) => ({ AttributeName, AttributeType }));
export const item = (id, more) => ({ id: { S: `${id}` }, ...more });
export const items = (count, more) => Array.from({ length: count }, (_, i) => item(i, more));
export const disableStream = (server, TableName) => call(server, "UpdateTable", { TableName, StreamSpecification: { StreamEnabled: false } });
export const enableTtl = (server, TableName) => call(server, "UpdateTimeToLive", { TableName, TimeToLiveSpecification: { Enabled: true, AttributeName: "expires" } });
export const inSeconds = (seconds) => ({ N: `${Math.floor(Date.now() / 1000) + seconds}` });

export async function put(server, name, all) {
  for (let at = 0; at < all.length; at += 25)
    await call(server, "BatchWriteItem", { RequestItems: { [name]: all.slice(at, at + 25).map((Item) => ({ PutRequest: { Item } })) } });
}

export async function create(server, TableName, all = [], more = {}) {
  await call(server, "CreateTable", { TableName, BillingMode: "PAY_PER_REQUEST", KeySchema: keySchema("id"), AttributeDefinitions: definitions({ id: "S" }), ...more });
  await put(server, TableName, all);
}

export async function scan({ client }, TableName) {
  const all = [];
  for await (const page of sdk.paginateScan({ client }, { TableName, ConsistentRead: true })) all.push(...page.Items);
  return all.sort((a, b) => (a.id.S < b.id.S ? -1 : 1));
}

const bytes = (...values) => Uint8Array.from(values);

/** For each type, two values that differ as little as possible. */
export const PAIRS = {
  S: [{ S: 'é\0"\n😀a' }, { S: 'é\0"\n😀b' }],
  N: [{ N: "1".repeat(38) }, { N: `${"1".repeat(37)}2` }],
  B: [{ B: bytes(0, 255) }, { B: bytes(0, 255, 0) }],
  BOOL: [{ BOOL: true }, { BOOL: false }],
  NULL: [{ NULL: true }, { BOOL: true }],
  L: [{ L: [{ N: "1" }, { N: "2" }] }, { L: [{ N: "2" }, { N: "1" }] }],
  M: [{ M: { a: { M: {} } } }, { M: { a: { L: [] } } }],
  SS: [{ SS: ["a", "b"] }, { SS: ["ab"] }],
  NS: [{ NS: ["1", "2"] }, { SS: ["1", "2"] }],
  BS: [{ BS: [bytes(1)] }, { BS: [bytes(1), bytes(2)] }],
};
export const itemsOfEachType = (which) => Object.entries(PAIRS).map(([type, pair]) => item(type, { value: pair[which] }));
