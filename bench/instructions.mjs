// Counts what each typical operation costs the server in instructions, which no other load on the machine changes:
//
//   node bench/instructions.mjs [PERILUNE [WORD...]] [-- FLAG...]
//
// PERILUNE is the program to measure, by default build/release/perilune; valgrind runs it. With words, only operations whose
// names begin with one of them are measured; a `$` marks the end of a name. The flags are given to `perilune serve`.
//
// With KEY=full, the client uses a key of --access-keys. With KEY=limited, it uses one of 100 keys of a keys file.
// With CACHE=hits, it measures the hits of a cache in front of the server, which gets the flags. With CACHE=origin, it measures
// the server while a cache watches the table Bench.
// With TABLES=N, the database has so many other tables, which are older. With TAILS=N, so many of those have an idle TAIL.
// With ALIAS=1, the module of the operations whose names begin with "Lua" keeps _G in a variable.
// With PENLIGHT=1, the module of the procedures requires Debian's Penlight, and does not use it.
// With ARGS=1, its three procedures declare their arguments.
//
// An ordinary run of the server first writes the items, so that all of them are in LMDB. Then it runs under callgrind.
// After every round of requests, vgdb makes it write each thread's count. Timed work, such as a checkpoint, falls into
// some rounds, so the median is taken.
import { spawnSync } from "node:child_process";
import { createHash, createHmac } from "node:crypto";
import { once } from "node:events";
import { cpSync, mkdirSync, readFileSync, readdirSync, rmSync, writeFileSync } from "node:fs";
import { connect } from "node:net";
import { workloadsOf } from "./procedures/workloads.mjs";
import { printHead, printRow, quartiles, untilIdle } from "./support/pairs.mjs";
import { startCache, startServer } from "./support/server.mjs";

const words = process.argv.slice(2);
const flags = words.includes("--") ? words.splice(words.indexOf("--")).slice(1) : [];
const [program = "build/release/perilune", ...only] = words;
const directory = "build/bench/instructions";
const ROUNDS = 9; // and one to warm up; odd, for the median
const AT_ONCE = 16; // requests that are in flight together
const SPAN = 4000; // each operation has so many keys of its own, so that none finds what another has just written
const CALLERS = 64; // connections that call a procedure of bench/procedures together, as in that benchmark
const ACCOUNTS = 10000;
const PAGES = 50; // partition keys with a hundred items each

const { KEY, CACHE, ALIAS, PENLIGHT, ARGS } = process.env;
const TABLES = Number(process.env.TABLES ?? 0), TAILS = Number(process.env.TAILS ?? 0);
const SECRET = "5".repeat(40);
const hmac = (secret, text) => createHmac("sha256", secret).update(text).digest();
const sha256 = (text) => createHash("sha256").update(text).digest("hex");

// --- requests -------------------------------------------------------------------------------------------------------

// Each value is a new one: a put that changes nothing would cost less.
const letters = Array.from({ length: 246 }, (_, i) => String.fromCharCode(97 + ((i * i * 7 + i) % 26))).join("");
let values = 0;
const value = () => String(++values).padStart(10, "0") + letters;
const name = (number) => `key:${String(number).padStart(9, "0")}`;
const item = (i) => `{"K":"${name(i)}","V":"${value()}"}`;
const key = (i) => `{"K":"${name(i)}"}`;
const tags = (i) => Array.from({ length: 5 }, (_, j) => `"tag:${(i + 20 * j) % 100}"`);
const putWithTags = (i) => `PUT BenchTags {"K":"${name(i)}","Tags":[${tags(i)}],"V":"${value()}"}\n`;
const putWithGroups = (i) => `PUT BenchGroups {${tags(i).map((tag, j) => `"G${j}":${tag}`)},"K":"${name(i)}","V":"${value()}"}\n`;

const account = (i) => 1 + ((i * 7919) % ACCOUNTS);
const call = (procedure, args) => `CALL ${procedure} ${JSON.stringify(args)}\n`;

function signature(time, scope, body) {
  if (!KEY) return "0".repeat(64);
  const canonical = `POST\n/\n\nhost:127.0.0.1\nx-amz-date:${time}\n\nhost;x-amz-date\n${sha256(body)}`;
  const signingKey = scope.split("/").reduce(hmac, Buffer.from(`AWS4${SECRET}`));
  return hmac(signingKey, `AWS4-HMAC-SHA256\n${time}\n${scope}\n${sha256(canonical)}`).toString("hex");
}

function httpRequest(call, input) {
  const body = JSON.stringify(input);
  const time = KEY ? new Date().toISOString().replace(/[-:]|\.\d+/g, "") : "20150830T123600Z";
  const scope = `${time.slice(0, 8)}/us-east-1/dynamodb/aws4_request`;
  return `POST / HTTP/1.1\r\nHost: 127.0.0.1\r\nContent-Type: application/x-amz-json-1.0\r\nX-Amz-Date: ${time}\r\n` +
    `Authorization: AWS4-HMAC-SHA256 Credential=bench/${scope}, ` +
    `SignedHeaders=host;x-amz-date, Signature=${signature(time, scope, body)}\r\n` +
    `X-Amz-Target: DynamoDB_20120810.${call}\r\nContent-Length: ${body.length}\r\n\r\n${body}`;
}

// No item is written twice in a run: `i` begins at the operation's own keys and goes on from round to round.
const operations = {
  "get": (i) => `GET Bench ${key(i)}\n`,
  "put": (i) => `PUT Bench ${item(i)}\n`,
  "put, with a stream of both images": (i) => `PUT BenchStream ${item(i)}\n`,
  "put, with a global index": (i) => `PUT BenchIndex {"K":"${name(i)}","G":"group:${i % 100}","V":"${value()}"}\n`,
  "update": (i) => `UPDATE Bench ${key(i)} SET N = ${i}\n`,
  "put, with a condition": (i) => `PUT Bench ${item(i)} IF attribute_exists(K)\n`,
  "query of 100 items": (i) => `QUERY BenchRange WHERE P = "${name(i % PAGES)}"\n`,
  "batch of 10 puts": (i) => `BATCH WRITE {"Bench":{"put":[${several(10, i, item)}]}}\n`,
  "transaction of 2 puts": (i) => `TRANSACT [${several(2, i, (k) => `{"put":"Bench","item":${item(k)}}`)}]\n`,
  "HTTP GetItem": (i) => httpRequest("GetItem", { TableName: "Bench", Key: { K: { S: name(i) } } }),
  "HTTP PutItem": (i) => httpRequest("PutItem", { TableName: "Bench", Item: { K: { S: name(i) }, V: { S: value() } } }),
  "HTTP Query of 100 items": (i) => httpRequest("Query", {
    TableName: "BenchRange",
    KeyConditionExpression: "P = :p",
    ExpressionAttributeValues: { ":p": { S: name(i % PAGES) } },
  }),
  "DAX GetItem": (i) => `\x01\x1a\x0f\xb0\xcc\x6a\x45Bench\x4d${name(i)}\xf6`, // in CBOR: 1, the method, table, key, no options
  "Lua: put, with before_write": (i) => `PUT BenchHook ${item(i)}\n`,
  "Lua: call of a get and 2 puts": (i) => `CALL write_two {"k":"${name(i)}","v":"${value()}"}\n`,
  "Lua: call that only reads": (i) => call("read_one", { k: name(i) }),
  "Lua: put, with a trigger": (i) => `PUT BenchTrigger ${item(i)}\n`,
  // The first two put new items, and write five entries that have only keys. The others replace items, and keep their tags.
  "five tags": putWithTags,
  "five global indexes": putWithGroups,
  "five tags, unchanged": putWithTags,
  "five global indexes, unchanged": putWithGroups,
  "procedure: TPC-B": (i) => call("tpcb", { account: account(i), teller: 1 + (i % 10), branch: 1, cents: 7, id: i }),
  "procedure: queue": () => call("take", { topic: 1, delay: 1000 }),
  "procedure: transfer": (i) => call("transfer", { from: account(2 * i), to: account(2 * i + 1), cents: 1 + (i % 100) }),
};

const FIVE = {
  "bench_tags.lua": `return { table = "BenchTags", partition_key = "K:S", indexes = {
    ByTag = { partition_key = "Tag:S", sort_key = "K:S", project = function(item)
      local entries = {}
      for i, tag in ipairs(item.Tags) do entries[i] = { Tag = tag } end
      return entries
    end } } }`,
  "bench_groups.lua": `local indexes = {}
    for i = 0, 4 do indexes["ByG" .. i] = { partition_key = "G" .. i .. ":S", sort_key = "K:S", project = "keys_only" } end
    return { table = "BenchGroups", partition_key = "K:S", indexes = indexes }`,
};

const HOOK = `${ALIAS ? "local G = _G" : ""}
return { table = "BenchHook", partition_key = "K:S", before_write = function(old, new)
  if new.Locked or type(new.V) ~= "string" then return nil, "refused" end
  return new
end }`;

const wanted = (name) => (only.length === 0 || only.some((word) => `${name}$`.startsWith(word))) &&
  (CACHE !== "hits" || /^(?!Lua).*(get|query)/i.test(name)) && !(KEY && name.startsWith("DAX")) &&
  !(KEY === "limited" && name.startsWith("procedure"));
const daxFlags = wanted("DAX GetItem") ? ["--dax", "127.0.0.1:0"] : [];

const isProcedure = (name) => name.startsWith("procedure");
const hasProcedures = Object.keys(operations).some((name) => isProcedure(name) && wanted(name));

const firstKey = (name) => Object.keys(operations).indexOf(name) * SPAN;

// Rounds are short enough that timed work falls into few of them.
const requestsInRound = (name) => (isProcedure(name) ? 3 * CALLERS : /query|batch|transaction/i.test(name) ? 32 : 160);

function several(count, i, each) {
  return Array.from({ length: count }, (_, j) => each(i + (j * SPAN) / count)).join();
}

function* fillingForProcedures() {
  const { tpcb, queue } = workloadsOf(ACCOUNTS);
  for (const { name, columns, keys, rows } of [...tpcb.tables, ...queue.tables]) {
    const indexes = name === "Queue" ? { ByDue: { sort_key: "Due:N" } } : undefined;
    yield `CREATE ${name} ${JSON.stringify({ partition_key: "Id:N", sort_key: keys === 2 ? "No:N" : undefined, indexes })}\n`;
    for (const row of rows) yield `PUT ${name} ${JSON.stringify(Object.fromEntries(columns.map((column, i) => [column, row[i]])))}\n`;
  }
}

function* filling() {
  if (hasProcedures) yield* fillingForProcedures();
  for (let i = 0; i < Object.keys(operations).filter((name) => !isProcedure(name)).length * SPAN; i++) yield `PUT Bench ${item(i)}\n`;
  const unchanged = Object.keys(operations).filter((name) => name.endsWith("unchanged") && wanted(name));
  for (const name of ["put, with a stream of both images", "put, with a global index", ...unchanged])
    for (let i = 0; i < SPAN; i++) yield operations[name](firstKey(name) + i);
  for (let i = 0; i < 100 * PAGES; i++)
    yield `PUT BenchRange {"P":"${name(Math.floor(i / 100))}","S":${i % 100},"V":"${value()}"}\n`;
}

// --- the server and its clients -------------------------------------------------------------------------------------

function keyFlags() {
  if (KEY !== "limited") return KEY ? ["--access-keys", `bench:${SECRET}`] : [];
  const ids = ["bench", ...Array.from({ length: 99 }, (_, i) => `app${i}`)];
  writeFileSync(`${directory}/keys`, ids.map((id) => `${id} ${SECRET} read=Users,Bench* write=Users,Bench*\n`).join(""), { mode: 0o600 });
  return ["--keys-file", `${directory}/keys`];
}

const start = (...command) => startServer(command, ["--data", `${directory}/data`, "--scripts", `${directory}/tables`,
  "--io-threads", "1", "--ttl-sweep-ms", "3600000", ...keyFlags(), ...(CACHE === "hits" ? [] : [...daxFlags, ...flags])]);

// Resolves when both tables' reads can be hits.
async function startWarmCache(origin, ...command) {
  const cache = await startCache(command, origin, ["--io-threads", "1", "--max-stale-ms", "60000", ...keyFlags(),
    ...(CACHE === "hits" ? [...daxFlags, "--dax-names", `${directory}/dax.names`, ...flags] : [])], `bench:${SECRET}`);
  const socket = connect(cache.http, "127.0.0.1");
  for (const name of ["HTTP GetItem", "HTTP Query of 100 items"]) {
    for (let reply = ""; !/x-perilune-cache: hit/i.test(reply);) {
      socket.write(operations[name](0));
      for (reply = ""; !reply.endsWith("}");) reply += (await once(socket, "data"))[0];
    }
  }
  socket.destroy();
  return cache;
}

async function authenticate(socket) {
  const ask = (line) => new Promise((resolve) => socket.once("data", (data) => resolve(data.toString())).write(line));
  const { nonce } = JSON.parse((await ask("AUTH bench\n")).slice(3));
  lineReply(await ask(`AUTH bench ${hmac(SECRET, nonce).toString("hex")}\n`));
}

// Sends `atOnce` requests, spread over its connections, and the next so many when all of these have been answered.
class Client {
  constructor(sockets, ends) {
    this.sockets = sockets;
    this.ends = ends;
    for (const socket of sockets) socket.on("data", (data) => this.take(socket, data));
  }

  static async open(port, connections, ends) {
    const sockets = await Promise.all(Array.from({ length: connections }, () => new Promise((resolve, reject) => {
      const socket = connect(port, "127.0.0.1", () => resolve(socket.setNoDelay()));
      socket.on("error", reject);
    })));
    if (KEY && ends === lineReply) for (const socket of sockets) await authenticate(socket);
    if (ends === daxReply) for (const socket of sockets) socket.write("\x67J7yne5G\x00\xf6\xa0\x00", "latin1");
    return new Client(sockets, ends);
  }

  take(socket, data) {
    socket.rest = (socket.rest ?? "") + data.toString("latin1");
    for (let len; (len = this.ends(socket.rest)) > 0; socket.rest = socket.rest.slice(len)) this.answered();
  }

  async ask(requests, atOnce = AT_ONCE) {
    for (let i = 0; i < requests.length; i += atOnce) {
      const handful = requests.slice(i, i + atOnce);
      await new Promise((resolve) => {
        let left = handful.length;
        this.answered = () => --left === 0 && resolve();
        this.sockets.forEach((socket, s) => socket.write(handful.filter((_, r) => r % this.sockets.length === s).join(""), "latin1"));
      });
    }
  }

  close() {
    for (const socket of this.sockets) socket.destroy();
  }
}

// How long the first reply in `text` is; 0 when it is not there as a whole.
function lineReply(text) {
  for (let at = 0, end; (end = text.indexOf("\n", at)) >= 0; at = end + 1) {
    if (text.startsWith("ERR", at)) throw new Error(text.slice(at, end));
    if (!text.startsWith("ROW", at)) return end + 1;
  }
  return 0;
}

function httpReply(text) {
  const head = text.indexOf("\r\n\r\n");
  if (head < 0) return 0;
  if (!text.startsWith("HTTP/1.1 200")) throw new Error(text);
  const len = head + 4 + Number(text.match(/content-length: *(\d+)/i)[1]);
  return text.length >= len ? len : 0;
}

// Success, and a map with one item of 256 to 65,535 bytes.
function daxReply(text) {
  if (text.length < 6) return 0;
  if (!text.startsWith("\x80\xa1\x00\x59")) throw new Error(text);
  const len = 6 + 256 * text.charCodeAt(4) + text.charCodeAt(5);
  return text.length >= len ? len : 0;
}

// --- the measure ----------------------------------------------------------------------------------------------------

let dumps = 0;

// Until then valgrind runs the server several times as fast, which matters for a start with many tables.
function startCounting(pid) {
  const asked = spawnSync("vgdb", [`--pid=${pid}`, "instrumentation", "on"], { encoding: "utf8" });
  if (asked.status !== 0) throw new Error(`vgdb could not reach valgrind: ${asked.stderr}`);
}

// Of all threads, since the last call.
function instructions(pid) {
  const asked = spawnSync("vgdb", [`--pid=${pid}`, "dump"], { encoding: "utf8" });
  const files = readdirSync(directory).filter((file) => file.startsWith(`callgrind.${dumps + 1}-`));
  if (asked.status !== 0 || files.length === 0) throw new Error(`vgdb could not reach valgrind: ${asked.stderr}`);
  dumps++;
  const counts = files.map((file) => Number(readFileSync(`${directory}/${file}`, "latin1").match(/^totals: (\d+)/m)[1]));
  return counts.reduce((sum, count) => sum + count, 0);
}

async function measure(pid, client, name) {
  const requests = requestsInRound(name);
  const rounds = [];
  if (CACHE === "hits") await client.ask(Array.from({ length: (ROUNDS + 1) * requests }, (_, i) => operations[name](firstKey(name) + i)));
  for (let round = 0, key = firstKey(name); round <= ROUNDS; round++, key += requests) {
    await client.ask(Array.from({ length: requests }, (_, i) => operations[name](key + i)), isProcedure(name) ? CALLERS : AT_ONCE);
    rounds.push(instructions(pid));
  }
  return quartiles(rounds.slice(1)).map((count) => Math.round(count / requests).toLocaleString("en"));
}

async function createBystanders() {
  const server = await startServer([program], ["--data", `${directory}/data`, "--sync", "never", ...keyFlags()]);
  const line = await Client.open(server.line, 1, lineReply);
  await line.ask(Array.from({ length: TABLES }, (_, i) =>
    `CREATE Another${i} {"partition_key":"K:S"${i < TAILS ? ',"stream":"new_image"' : ""}}\n`));
  line.close();
  await server.stop();
}

async function openIdleTails(port) {
  const tails = [];
  for (let i = 0; i < TAILS; i++) {
    tails.push(await Client.open(port, 1, lineReply));
    tails[i].ends = (text) => lineReply(text) || text.indexOf("\n") + 1; // its first row is its position
    await tails[i].ask([`TAIL Another${i}\n`]);
  }
  return tails;
}

async function fill() {
  if (TABLES > 0) await createBystanders();
  const server = await start(program);
  const line = await Client.open(server.line, 1, lineReply);
  await line.ask([...filling()], 1000);
  line.close();
  await server.stop();
}

function requirePenlight(module) {
  cpSync("/usr/share/lua/5.4/pl", `${directory}/tables/lua_modules/share/lua/5.4/pl`, { recursive: true, dereference: true });
  const requires = ["class", "List", "pretty", "stringx", "tablex"].map((part) => `require "pl.${part}" `);
  writeFileSync(module, requires.join("") + readFileSync(module, "utf8"));
}

const DECLARATIONS = `for name, args in pairs {
  tpcb = { account = "N", teller = "N", branch = "N", cents = "N", id = "N" },
  take = { topic = "N", delay = "N" },
  transfer = { from = "N", to = "N", cents = "N" },
} do procedures[name] = { args = args, run = procedures[name] } end
`;

function varyDefinition(module) {
  const text = readFileSync(module, "utf8"), definition = /^return \{(?= procedures)/m;
  if (!definition.test(text)) throw new Error(`${module} does not end as expected`);
  writeFileSync(module, text.replace(definition, `${ARGS ? DECLARATIONS : ""}return {`));
}

rmSync(directory, { recursive: true, force: true });
mkdirSync(directory, { recursive: true });
cpSync("bench/tables", `${directory}/tables`, { recursive: true });
if (Object.keys(operations).some((name) => name.startsWith("Lua") && wanted(name))) {
  cpSync("bench/procedures/tables/bench.lua", `${directory}/tables/bench.lua`);
  writeFileSync(`${directory}/tables/bench_hook.lua`, HOOK);
}
if (hasProcedures) cpSync("bench/procedures/tables/workloads.lua", `${directory}/tables/workloads.lua`);
if (hasProcedures) varyDefinition(`${directory}/tables/workloads.lua`);
if (hasProcedures && PENLIGHT) requirePenlight(`${directory}/tables/workloads.lua`);
if (Object.keys(operations).some((name) => name.startsWith("five") && wanted(name)))
  for (const [file, text] of Object.entries(FIVE)) writeFileSync(`${directory}/tables/${file}`, text);
await fill();
const counted = ["valgrind", "--quiet", "--tool=callgrind", `--callgrind-out-file=${directory}/callgrind`,
  "--separate-threads=yes", "--instr-atstart=no", "--fair-sched=yes", program];
const origin = await start(...(CACHE === "hits" ? [program] : counted));
const cache = CACHE && await startWarmCache(origin, ...(CACHE === "hits" ? counted : [program]));
const server = CACHE === "hits" ? cache : origin;
const line = await Client.open(server.line, 1, lineReply);
const http = await Client.open(server.http, AT_ONCE, httpReply);
const dax = server.dax ? await Client.open(server.dax, AT_ONCE, daxReply) : undefined;
const callers = hasProcedures ? await Client.open(server.line, CALLERS, lineReply) : undefined;
const tails = await openIdleTails(server.line);
await untilIdle(server); // after its start, it measures its disk space
startCounting(server.pid);
printHead("operation", "instructions");
for (const name of Object.keys(operations).filter(wanted)) {
  const client = name.startsWith("HTTP") ? http : name.startsWith("DAX") ? dax : isProcedure(name) ? callers : line;
  const [low, count, high] = await measure(server.pid, client, name);
  printRow(name, `${count} (${low} to ${high})`);
}
line.close();
http.close();
for (const tail of tails) tail.close();
dax?.close();
callers?.close();
if (cache) await cache.stop();
await origin.stop();
