// SPDX-License-Identifier: MIT
// Gets on the short path, and the same gets with a blank at their end, which sends them down the general path.
import assert from "node:assert/strict";
import { createHash, createHmac } from "node:crypto";
import { once } from "node:events";
import { writeFileSync } from "node:fs";
import { connect } from "node:net";
import { join } from "node:path";
import { after, before, describe, it } from "node:test";
import { makeFolder, secretOf } from "../lib/keys.js";
import { BINARY, run, startCache, startFollower, startGroups, startNode } from "../lib/server.js";
import { eventually } from "../lib/wait.js";
import { chanceOf } from "./chance.js";

const SEED = Number(process.env.PL_SEED ?? 1);
const ROUNDS = Number(process.env.PL_ROUNDS ?? (process.env.PL_QUICK ? 3 : 40));
const [SHORT, GENERAL] = ["", " "];
const FLAGS = ["--ttl-sweep-ms", "3600000", "--io-threads", "1"];

// --- requests, as strings of bytes ---

const bytesOf = (text) => Buffer.from(text).toString("latin1");
// The lengths are around those at which a store key is shortened.
const STRINGS = ["a", "b", "a b", "é😀", "a/b", "a\x7f", 'q"q', "\0", "7", "k".repeat(15), "k".repeat(16), "k".repeat(126), "k".repeat(127)];
const LONG_STRINGS = [488, 489, 490, 491].map((len) => "s".repeat(len));
const NUMBERS = ["0", "1", "7", "10", "100", "101", "123456789012345678", "1234567890123456789", "-1", "1.5"];
const ODD_NUMBERS = ["07", "00", "7.0", "1e1", "+7", ""];
const TABLES = {
  Names: { p: ["S", STRINGS] },
  Numbers: { $n: ["N", NUMBERS] },
  Pairs: { p: ["S", STRINGS.slice(0, 4)], s: ["N", NUMBERS] },
  Texts: { é: ["S", ["a", "b"]], s: ["S", [...STRINGS, ...LONG_STRINGS]] },
  Same: { a: ["N", ["1", "7"]], b: ["N", ["1", "7"]] },
  Hidden: { p: ["S", ["a", "b"]] },
  Changing: { p: ["S", ["a", "b", "c"]] },
  Migrated: { p: ["S", STRINGS] },
};

function jsonOf(attributes, isTyped, blank = "") {
  const valueOf = (type, text) =>
    (isTyped ? `{"${type}":${blank}${JSON.stringify(text)}}` : type === "N" ? text : JSON.stringify(text));
  return bytesOf(`{${attributes.map(([name, type, text]) => `"${name}":${blank}${valueOf(type, text)}`).join(`,${blank}`)}}`);
}

const keysOf = (table) => Object.entries(TABLES[table]).reduce(
  (keys, [name, [type, texts]]) => keys.flatMap((key) => texts.map((text) => [...key, [name, type, text]])), [[]]);

const NOW_S = Math.floor(Date.now() / 1000);
const putOf = (table, key, mark, until = NOW_S + 86_400) =>
  `PUT ${table} ${jsonOf([...key, ["mark", "S", `${mark} `.repeat(40)], ["until", "N", String(until)]])}`;

function keyOf(c, table) {
  const key = c.oneOf(keysOf(table)).map((attribute) => [...attribute]);
  const one = c.oneOf(key);
  if (c.percent(15)) c.made(
    () => (one[0] = c.oneOf(["p", "s", "a", "b", "", "pp"])),
    () => one.splice(1, 2, ...c.oneOf([["S", "7"], ["N", "7"], ["B", "YQ=="]])),
    () => (one[2] = one[1] === "N" ? c.oneOf(ODD_NUMBERS) : c.oneOf(["", "absent"])),
    () => key.push([...one]),
    () => key.push(["more", "S", "a"]),
    () => key.pop(),
  );
  return c.percent(30) ? key.reverse() : key;
}

/** A byte after `from` is changed, added or removed. The last one stays, so no error message can mention the added blank. */
function damaged(c, text, from) {
  const at = from + c.below(text.length - from - 1);
  return text.slice(0, at) + c.oneOf(["", ..." \t\0\x80\xff\\,:01aS"]) + text.slice(at + c.below(2));
}

function lineOf(c, table, number) {
  const tag = table !== "Changing" && c.percent(20) ? `#${String(number).padStart(c.oneOf([1, 1, 1, 64]), "t")} ` : "";
  const name = c.percent(2) ? "Missing" : table;
  const line = `${tag}GET ${name} ${jsonOf(keyOf(c, table), false, c.oneOf(["", "", " "]))}`;
  return c.percent(8) ? damaged(c, line, tag.length + 3) : line;
}

function bodyOf(c, table) {
  const blank = c.oneOf(["", " "]);
  const members = [`"TableName":${blank}"${c.percent(2) ? "Missing" : table}"`, `"Key":${blank}${jsonOf(keyOf(c, table), true, blank)}`];
  const body = `{${c.some(members, 2).join(`,${blank}`)}}`;
  return c.percent(15) ? damaged(c, body, 0) : body;
}

/** Runs of gets, with writes between them. It begins by resetting all that it writes, so it can be repeated. */
function pipelineOf(c) {
  const change = (key) => (c.percent(70) ? putOf("Changing", key, c.below(1000)) : `DEL Changing ${jsonOf(key)}`);
  const lines = keysOf("Changing").map(change);
  while (lines.length < 300) {
    const table = c.percent(30) ? "Changing" : c.oneOf(Object.keys(TABLES));
    for (let left = c.oneOf([1, 2, 5, 20]); left > 0; left--) lines.push(lineOf(c, table, lines.length));
    if (c.percent(40)) lines.push(change(c.oneOf(keysOf("Changing"))));
  }
  return lines;
}

// --- a client that sends and compares bytes ---

const hmac = (secret, text) => createHmac("sha256", secret).update(text).digest();
const sha256 = (text) => createHash("sha256").update(text, "latin1").digest("hex");

/** The function that it returns sends bytes, and resolves to so many replies. */
async function open(address, lengthOfReply) {
  const socket = connect(Number(address.split(":").at(-1)), "127.0.0.1").setEncoding("latin1");
  await once(socket, "connect");
  const chunks = socket[Symbol.asyncIterator]();
  let rest = "";
  return Object.assign(async (bytes, count) => {
    const replies = [];
    socket.write(bytes, "latin1");
    while (replies.length < count) {
      const len = lengthOfReply(rest);
      if (len > 0) replies.push(rest.slice(0, len));
      rest = len > 0 ? rest.slice(len) : rest + ((await chunks.next()).value ?? assert.fail("the connection has ended"));
    }
    return replies;
  }, { close: () => socket.destroy() });
}

function lengthOfResponse(text) {
  const head = text.indexOf("\r\n\r\n");
  const len = head < 0 ? Infinity : head + 4 + Number(/content-length: (\d+)/i.exec(text)[1]);
  return len <= text.length ? len : 0;
}

function signed(id, body) {
  const time = new Date().toISOString().replace(/[-:]|\.\d+/g, ""), scope = `${time.slice(0, 8)}/us-east-1/dynamodb/aws4_request`;
  const canonical = `POST\n/\n\nhost:localhost\nx-amz-date:${time}\n\nhost;x-amz-date\n${sha256(body)}`;
  const signature = hmac(scope.split("/").reduce(hmac, `AWS4${secretOf(id)}`), `AWS4-HMAC-SHA256\n${time}\n${scope}\n${sha256(canonical)}`);
  return `POST / HTTP/1.1\r\nHost: localhost\r\nContent-Type: application/x-amz-json-1.0\r\nX-Amz-Date: ${time}\r\n` +
    `Authorization: AWS4-HMAC-SHA256 Credential=${id}/${scope}, SignedHeaders=host;x-amz-date, Signature=${signature.toString("hex")}\r\n` +
    `X-Amz-Target: DynamoDB_20120810.GetItem\r\nContent-Length: ${body.length}\r\n\r\n${body}`;
}

async function signIn(server, id) {
  const line = await open(server.line, (text) => text.indexOf("\n") + 1), http = await open(server.endpoint, lengthOfResponse);
  const client = {
    isCache: server.isCache,
    /** Replies with tags may come in any order, so they are sorted. */
    async lines(lines, path = SHORT, end = "\n") {
      const replies = await line(lines.map((text) => text + path + end).join(""), lines.length);
      return [...replies.filter((reply) => reply[0] !== "#"), ...replies.filter((reply) => reply[0] === "#").sort()];
    },
    async getItems(bodies, path) {
      const responses = await http(bodies.map((body) => signed(id, body + path)).join(""), bodies.length);
      return responses.map((text) => text.replace(/^(date|x-amzn-requestid|x-perilune-cache): .*\r\n/gim, ""));
    },
    async must(...lines) {
      const replies = await client.lines(lines);
      for (const [i, reply] of replies.entries()) assert.match(reply, /^OK/, `${lines[i].slice(0, 80)}: ${reply}`);
      return JSON.parse(replies[0].slice(2).trim() || "null");
    },
    close: () => [line, http].forEach((socket) => socket.close()),
  };
  if (id !== "nobody") await client.must(`AUTH ${id} ${hmac(secretOf(id), (await client.must(`AUTH ${id}`)).nonce).toString("hex")}`);
  return client;
}

// --- comparisons ---

/** All counters of gets that do not depend on time, by their paths in the replies. */
async function countsOf(root) {
  const counts = {};
  const add = (path, value) => {
    if (typeof value === "number") counts[path] = value;
    else for (const [name, member] of Object.entries(Object(value))) if (typeof member !== "string" && !/_ms$|bucket/.test(name)) add(`${path}.${name}`, member);
  };
  const [{ requests }, stats] = [root.isCache ? { requests: [] } : await root.must("METRICS"), await root.must("STATS")];
  for (const counters of requests.filter(({ operation }) => /^get/i.test(operation))) add(counters.operation, counters);
  add("tables", stats.table_requests);
  add("key", stats.key_requests?.reader);
  return counts;
}

async function repliesAndCounts(root, ask) {
  const earlier = await countsOf(root), replies = await ask();
  const changes = Object.entries(await countsOf(root)).map(([path, count]) => [path, count - (earlier[path] ?? 0)]);
  return { replies, counts: Object.fromEntries(changes.filter(([, change]) => change !== 0)) };
}

async function compare(root, ask, context) {
  const short = await repliesAndCounts(root, () => ask(SHORT)), general = await repliesAndCounts(root, () => ask(GENERAL));
  for (const [i, reply] of general.replies.entries()) assert.equal(short.replies[i], reply, `${context}, reply ${i}:\n${short.replies[i]}\n${reply}`);
  assert.deepEqual(short.counts, general.counts);
  assert.ok(root.isCache || Object.keys(short.counts).length > 0);
  return short.replies;
}

/** Every third key gets no item. `part` 0 or 1 writes half of the others. */
async function fill(root, part) {
  for (const table of Object.keys(TABLES)) {
    const [partition_key, sort_key] = Object.entries(TABLES[table]).map(([name, [type]]) => `${name}:${type}`);
    if (part === 0 && table !== "Migrated") await root.must(bytesOf(`CREATE ${table} ${JSON.stringify({ partition_key, sort_key, ttl: "until" })}`));
    await root.must(...keysOf(table).map((key, i) => putOf(table, key, i)).filter((_, i) => i % 3 === part));
  }
}

function writeModule(folder, more = "") {
  writeFileSync(join(folder.path, "tables", "mine.lua"), `return { table = "Migrated", partition_key = "p:S", ${more} }`);
}

/** A server for one suite. `start` fills it. */
function useServer(start) {
  const world = {};
  before(async () => {
    const allowed = Object.keys(TABLES).filter((table) => table !== "Hidden");
    world.folder = makeFolder({ reader: `read=${allowed},Missing write=Changing` });
    writeModule(world.folder);
    world.server = await start([...FLAGS, ...world.folder.flags], world.folder);
    [world.root, world.reader] = [await signIn(world.server, "root"), await signIn(world.server, "reader")];
  });
  after(async () => {
    for (const client of [world.root, world.reader]) client?.close();
    await world.server?.stop();
    world.folder.remove();
  });
  return world;
}

/** The tests for one kind of server. */
function useDeployment(start) {
  const world = useServer(start);

  it("give the same replies and counts on the line protocol", async () => {
    for (let seed = SEED; seed < SEED + ROUNDS; seed++) {
      const lines = pipelineOf(chanceOf(seed));
      // A cache counts a request for its table only once it has learned of that table, whichever path comes first.
      if (world.server.isCache && seed === SEED) await world.reader.lines(lines, GENERAL);
      const replies = await compare(world.root, (path) => world.reader.lines(lines, path, seed % 3 === 0 ? "\r\n" : "\n"), `seed ${seed}`);
      assert.ok(replies.filter((reply) => reply.includes("OK {")).length > 20);
    }
  });

  it("give the same responses and counts for GetItem", async () => {
    for (let seed = SEED; seed < SEED + ROUNDS; seed++) {
      const c = chanceOf(seed), bodies = Array.from({ length: 120 }, () => bodyOf(c, c.oneOf(Object.keys(TABLES))));
      const responses = await compare(world.root, (path) => world.reader.getItems(bodies, path), `seed ${seed}`);
      assert.ok(responses.filter((response) => response.includes('{"Item":')).length > 10);
    }
  });
}

async function filled(server, ...parts) {
  const root = await signIn(server, "root");
  for (const part of parts) await fill(root, part);
  root.close();
  return server;
}

/** Half of the items are in the store, and a migration has stopped in the middle of its table. */
async function restarted(flags, folder) {
  const start = () => run(BINARY, ["serve", "--data", join(folder.path, "data"), "--listen", "127.0.0.1:0", "--http", "127.0.0.1:0", ...flags]);
  await (await filled(await start(), 0)).stop();
  writeModule(folder, `migrations = { { name = "half", run = function(item) assert(item.p ~= "a") return { p = item.p } end } }`);
  const server = await start(), root = await signIn(server, "root");
  await eventually(() => root.must("DESCRIBE Migrated"), (table) => table.migration_state.half.state === "stopped");
  root.close();
  return filled(server, 1);
}

describe("simple and general gets at one server", () => {
  useDeployment(restarted);
});

// After the load of the generated gets, a server would note only a random sample for its hot keys.
describe("simple and general gets at an idle server", () => {
  const world = useServer(restarted);
  const ways = {
    "the line protocol": (client, table, count, path) => client.lines(Array(count).fill(`GET ${table} {"p":"a"}`), path),
    GetItem: (client, table, count, path) => client.getItems(Array(count).fill(`{"TableName":"${table}","Key":{"p":{"S":"a"}}}`), path),
  };

  for (const [way, get] of Object.entries(ways)) {
    it(`need the same permission in ${way}`, async () => {
      const nobody = await signIn(world.server, "nobody");
      for (const client of [world.reader, nobody]) {
        const replies = await compare(world.root, (path) => get(client, "Hidden", 2, path), way);
        for (const reply of replies) assert.match(reply, /Exception/);
      }
      nobody.close();
    });

    // A server sweeps once after its start. If the later get still finds the item, the earlier one must have found it too.
    it(`return an item that has expired in ${way}`, async () => {
      const { short, general } = await eventually(async () => {
        await world.root.must(putOf("Names", [["p", "S", "a"]], "expired", NOW_S - 60));
        return { short: await get(world.root, "Names", 1, SHORT), general: await get(world.root, "Names", 1, GENERAL) };
      }, (seen) => seen.general[0].includes("expired"));
      assert.deepEqual(short, general);
    });

    // A get costs 47.5 of the 300 units that the table keeps. The eighth would have to wait for half a minute.
    it(`use the same throughput, and make the same hot keys in ${way}`, async () => {
      const hotKeys = [];
      const replies = await compare(world.root, async (path) => {
        await world.root.must('CREATE Limited {"partition_key":"p:S","throughput":{"read":1,"write":1000}}');
        await world.root.must(`PUT Limited {"p":"a","v":"${"v".repeat(388_000)}"}`);
        const all = await get(world.root, "Limited", 10, path);
        const { hot_keys, throughput } = await world.root.must("STATS Limited");
        hotKeys.push(hot_keys);
        assert.equal(throughput.read.throttled, 3);
        await world.root.must("DROP Limited");
        return all;
      }, way);
      assert.deepEqual(replies.map((reply) => reply.includes("ProvisionedThroughputExceededException")), [...Array(7).fill(false), true, true, true]);
      assert.deepEqual(hotKeys[0], hotKeys[1]);
    });
  }
});

describe("simple and general gets in a compressed store with sorted runs", () => {
  useDeployment((flags, folder) => restarted([...flags, "--compress", "on", "--runs-after-bytes", "4096"], folder));
});

describe("simple and general gets at a follower", () => {
  useDeployment(async (flags) => filled(await startFollower(flags), 0, 1));
});

describe("simple and general gets at a follower in a ring of one group", () => {
  useDeployment(async (flags) => filled(await startFollower([...flags, "--ring", "--groups", "0"]), 0, 1));
});

describe("simple and general gets in a ring of several groups", () => {
  useDeployment(async (flags) => filled(await startGroups(flags), 0, 1));
});

describe("simple and general gets through a cache", () => {
  useDeployment(async (flags, folder) => {
    const origin = await filled(await startNode(...flags), 0, 1);
    const cache = await startCache(origin, ...folder.olderFlags, "--keys-file", folder.file);
    return { ...cache, isCache: true, stop: () => cache.stop().finally(() => origin.stop()) };
  });
});
