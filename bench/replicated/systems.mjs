// The systems that replicated.mjs compares. Each acknowledges a put when two of three disks have it.
import { once } from "node:events";
import { mkdirSync, mkdtempSync, rmSync } from "node:fs";
import { connect, createServer } from "node:net";
import { dirname } from "node:path";
import { startRedis, VALKEY, VALUE_BYTES } from "../support/contenders.mjs";
import { client, freePort, Nodes, PROGRAM, until } from "../support/nodes.mjs";
import { launch } from "../support/server.mjs";

/** @typedef {{ protocol: string, ports: number[], options: (string | number)[] }} Target of the load generator */
/** @typedef {{ pids: number[], put: Target, linePut?: Target, leaderPut?: Target, nodes?: Nodes, leaderLinks?: Link[], stop: () => Promise<unknown> }} System */
/** @typedef {{ port: number, forwarded?: number, stop: () => unknown }} Link by which the other nodes reach a node */
/** @typedef {{ pid: number, port: number, stop: () => Promise<unknown> }} Member */

// The load generator replaces these bytes by a key's digits and by a value.
const KEY = "\x01", VALUE = "\x03", KEY_DIGITS = 7;
const FLOOR_BYTES = 4 * (VALUE_BYTES + 64); // the item, its index entry, and both images

/** @param {string} pattern */
const lengthOf = (pattern) => pattern.replaceAll(KEY, "0".repeat(KEY_DIGITS)).replaceAll(VALUE, "0".repeat(VALUE_BYTES)).length;
/** @param {...string} words */
const command = (...words) => `*${words.length}\r\n${words.map((word) => `$${lengthOf(word)}\r\n${word}\r\n`).join("")}`;

const LINE_PUT = `PUT Bench {"K":"k${KEY}","G":"g${KEY}","V":"${VALUE}"}\n`;
const BODY = `{"TableName":"Bench","Item":{"K":{"S":"k${KEY}"},"G":{"S":"g${KEY}"},"V":{"S":"${VALUE}"}}}`;
const HTTP_PUT = ["POST / HTTP/1.1", "Host: 127.0.0.1", "Content-Type: application/x-amz-json-1.0", "X-Amz-Target: DynamoDB_20120810.PutItem",
  "X-Amz-Date: 20150830T123600Z",
  `Authorization: AWS4-HMAC-SHA256 Credential=bench/20150830/us-east-1/dynamodb/aws4_request, SignedHeaders=host;x-amz-date, Signature=${"0".repeat(64)}`,
  `Content-Length: ${lengthOf(BODY)}`, "", BODY].join("\r\n");
const VALKEY_PUT = command("EVAL", `local old = redis.call("SET", KEYS[1], ARGV[1], "GET")
  redis.call("HSET", KEYS[2], KEYS[1], ARGV[1])
  return redis.call("XADD", KEYS[3], "*", "key", KEYS[1], "old", old or "", "new", ARGV[1])`, "3", `k${KEY}`, `g${KEY}`, "stream", VALUE) +
  command("WAITAOF", "1", "1", "0");

/** Starts a program of bench/ that prints its port. @param {string} name @param {...(string | number)} words @returns {Promise<Member>} */
async function startTool(name, ...words) {
  const { pid, lines, stop } = launch([`${dirname(PROGRAM)}/bench/${name}`, ...words.map(String)]);
  for await (const port of lines) return { pid, port: Number(port), stop };
  throw new Error(`${name} did not start`);
}

/** It adds 1 ms to a round trip. @param {number} target @returns {Promise<Link>} */
export const startSlowLink = (target) => startTool("delay", target, 500);

/** It counts the requests that are forwarded to a node. Only these have the table's name. @param {number} target @returns {Promise<Link>} */
export async function startCountingLink(target) {
  const server = createServer({ noDelay: true }, (from) => {
    const to = connect({ port: target, host: "127.0.0.1", noDelay: true });
    from.on("data", (bytes) => (link.forwarded += bytes.toString("latin1").split("Bench").length - 1));
    from.on("error", () => to.destroy()).pipe(to).on("error", () => from.destroy()).pipe(from);
  });
  const link = { port: await freePort(), forwarded: 0, stop: () => server.close() };
  await once(server.listen(link.port, "127.0.0.1"), "listening");
  return link;
}

/**
 * A ring with a group for each three nodes, and the empty table Bench.
 * @param {string} directory
 * @param {string} program
 * @param {{ size: number, table: object, flags?: string[], startLink?: typeof startSlowLink }} shape
 * @returns {Promise<System>}
 */
export async function startRing(directory, program, { size, table, flags = [], startLink }) {
  const nodes = new Nodes(mkdtempSync(`${directory}/ring-`), ["--ring", "--election-timeout-ms", "2000", "--log-level", "error", ...flags]);
  /** @type {Link[]} */
  const links = [];
  for (let i = 0; i < size; i++) {
    const name = `n${i + 1}`, options = ["--zone", "abc"[i % 3]];
    if (startLink) {
      links.push(await startLink(await nodes.peerPort(name)));
      options.push("--advertise-peer", `127.0.0.1:${links[i].port}`);
    }
    await nodes.start(name, { program, options, join: links[0]?.port });
  }
  await until("all nodes have joined", async () => (await nodes.ask("n1", "RING")).nodes?.length === size);
  await nodes.ask("n1", `RING GROUPS ${size / 3}`);
  await until("the ring is balanced", async () => {
    /** @type {{ balanced: boolean, groups: { followers: string[] }[] }} */
    const { balanced, groups } = await nodes.ask("n1", "RING");
    return balanced && groups.length === size / 3 && groups.every(({ followers }) => followers.length === 2);
  });
  await nodes.ask("n1", "RING PAUSE");
  await nodes.ask("n1", `CREATE Bench ${JSON.stringify({ partition_key: "K:S", ...table })}`);
  /** @type {{ partitions: number, groups: { leader: string, partitions: number[] }[] }} */
  const ring = await nodes.ask("n1", "RING LEADERS");
  const leaders = ring.groups.map(({ leader }) => leader);
  const [, firstPort, ...routes] = ring.groups.flatMap(({ leader, partitions }) => ["--port", nodes.get(leader).http,
    "--holds", Array.from({ length: ring.partitions }, (_, partition) => Number(partitions.includes(partition))).join("")]);
  // A lone client gets the first port, which must be a follower's in every run.
  const servers = [...[...nodes.running.keys()].filter((name) => !leaders.includes(name)), ...leaders].map((name) => nodes.get(name));
  return {
    nodes,
    leaderLinks: links.filter((_, i) => leaders.includes(`n${i + 1}`)),
    pids: servers.map(({ pid }) => pid),
    put: { protocol: "http", ports: servers.map(({ http }) => http), options: ["--pattern", HTTP_PUT] },
    linePut: { protocol: "line", ports: servers.map(({ line }) => line), options: ["--pattern", LINE_PUT, "--order-key"] },
    leaderPut: { protocol: "http", ports: [Number(firstPort)], options: [...routes, "--pattern", HTTP_PUT] },
    stop: () => Promise.all([nodes.remove(), ...links.map((link) => link.stop())]),
  };
}

/**
 * Independent groups of three, whose clients connect to the leaders.
 * @param {string} directory
 * @param {number} size
 * @param {Omit<Target, "ports">} put
 * @param {(paths: string[]) => Promise<Member[]>} startGroup returns the leader first
 * @returns {Promise<System>}
 */
async function startGroups(directory, size, put, startGroup) {
  const folder = mkdtempSync(`${directory}/groups-`), groups = [];
  for (let i = 0; i < size; i += 3) groups.push(await startGroup([0, 1, 2].map((member) => `${folder}/${i + member}`)));
  const members = groups.flat();
  return {
    pids: members.map(({ pid }) => pid),
    put: { ...put, ports: groups.map(([leader]) => leader.port) },
    stop: () => Promise.all(members.map((member) => member.stop())).then(() => rmSync(folder, { recursive: true })),
  };
}

/** @param {string} directory @param {number} size */
export const startValkey = (directory, size) =>
  startGroups(directory, size, { protocol: "resp", options: ["--pattern", VALKEY_PUT, "--commands", 2] }, async (paths) => {
    const options = ["--repl-diskless-sync-delay", "0", "--shutdown-timeout", "0"];
    for (const path of paths) mkdirSync(path);
    const members = [await startRedis(paths[0], true, VALKEY, options)], { port } = members[0], { ask, close } = client(port);
    for (const path of paths.slice(1)) members.push(await startRedis(path, true, VALKEY, [...options, "--replicaof", "127.0.0.1", `${port}`]));
    await until("Valkey has two replicas", async () => await ask("WAIT 2 100") === ":2").finally(close);
    return members;
  });

/** @param {string} directory @param {number} size */
export const startQuorum = (directory, size) =>
  startGroups(directory, size, { protocol: "line", options: ["--pattern", LINE_PUT] }, async ([own, ...others]) => {
    const followers = await Promise.all(others.map((path) => startTool("quorum", path)));
    return [await startTool("quorum", own, FLOOR_BYTES, ...followers.map(({ port }) => port)), ...followers];
  });
