// Measures vector search, beside pgvector if PL_POSTGRES is set: node bench/vectors.mjs [--quick] [--million] [DIRECTORY]
//
//   micromamba create -y -p /tmp/postgres -c conda-forge postgresql pgvector && export PL_POSTGRES=/tmp/postgres/bin
//
// The vectors are synthetic, and real embeddings may behave differently. Each is a point near one of 100 centres in a space of 48
// dimensions, which is turned into 768 by repeating each coordinate with fixed random signs, plus noise in all 768. Elements have nine
// decimal places. A *near* query is made in the same way, and a *far* one lies between three centres.
//
// One client sends one search at a time: to Perilune over HTTP, and to PostgreSQL with psql. Recall is the share of the true 10 nearest
// vectors that a search returns. pgvector's ef_search grows until its recall is 0.99.
//
// --million measures only Perilune, with ten times as many vectors, and with an index that exists before them. It needs 30 GB of disk.
import { execFileSync, spawnSync } from "node:child_process";
import { chmodSync, mkdirSync, mkdtempSync, rmSync } from "node:fs";
import { Agent, request } from "node:http";
import { tmpdir } from "node:os";
import { dirname } from "node:path";
import { PROGRAM, client, cpuSeconds, memory, pause, until } from "./support/nodes.mjs";
import { cellsOf, measurePairs, spread } from "./support/pairs.mjs";
import { startServer } from "./support/server.mjs";

/** @typedef {{ vector: Float32Array, inner: Float32Array, rest: number }} Point with its part in the inner space, and the length of the rest */
/** @typedef {Point & { nearest: { id: number, merit: number }[] }} Query with the nearest of the rows made so far */
/** @typedef {{ name: string, queries: Query[], column?: "Tag" | "Tenant" }} Case with a column, it searches the rows in which that is 0 */

const [quick, million] = ["--quick", "--million"].map((flag) => process.argv.includes(flag));
const directory = `${process.argv.slice(2).find((word) => !word.startsWith("--")) ?? "build/bench"}/vectors`;
const [COUNT, DIMENSIONS, QUERIES] = quick ? [1000, 96, 5] : million ? [1000000, 768, 30] : [100000, 768, 50];
const [CENTRES, INNER_DIMENSIONS, GROUPS, WANTED, CONNECTIONS, PIPELINE] = [100, 48, 100, 10, 8, 16];
const [SPREAD, NOISE, TARGET_RECALL] = [0.7, 0.3, 0.99];

// --- the data ---

let seed = 1;
/** 32 bits, by xorshift. */
function randomBits() {
  seed ^= seed << 13;
  seed ^= seed >>> 17;
  seed ^= seed << 5;
  return seed >>> 0;
}
const uniform = () => randomBits() / 2 ** 32;
/** Drawing from a table is many times faster than computing each one. */
const NORMALS = Float32Array.from({ length: 1 << 14 }, () => Math.sqrt(-2 * Math.log(uniform())) * Math.cos(2 * Math.PI * uniform()));
const normal = () => NORMALS[randomBits() >>> 18];
const centres = Array.from({ length: CENTRES }, () => Float32Array.from({ length: INNER_DIMENSIONS }, normal));
const signs = Float32Array.from({ length: DIMENSIONS }, () => Math.sign(normal()));

/** @param {Float32Array} a @param {Float32Array} b */
function product(a, b) {
  let sum = 0;
  for (let i = 0; i < a.length; i++) sum += a[i] * b[i];
  return sum;
}

/** A unit vector near the sum of some random centres. @param {number} centreCount @returns {Point} */
function makePoint(centreCount) {
  const chosen = Array.from({ length: centreCount }, () => centres[randomBits() % CENTRES]);
  const near = chosen[0].map((_, i) => chosen.reduce((sum, centre) => sum + centre[i], SPREAD * normal()));
  const vector = new Float32Array(DIMENSIONS), inner = new Float32Array(INNER_DIMENSIONS), weight = Math.sqrt(INNER_DIMENSIONS / DIMENSIONS);
  for (let i = 0; i < DIMENSIONS; i++) vector[i] = signs[i] * near[i % INNER_DIMENSIONS] + NOISE * normal();
  for (let i = 0, inverse = 1 / Math.sqrt(product(vector, vector)); i < DIMENSIONS; i++) {
    vector[i] *= inverse;
    inner[i % INNER_DIMENSIONS] += weight * signs[i] * vector[i];
  }
  return { vector, inner, rest: Math.sqrt(1 - product(inner, inner)) };
}

const scratch = Buffer.alloc(DIMENSIONS * "-0.123456789,".length);
/** The elements, with commas between them. toFixed() would take longer than the server does. @param {Float32Array} vector */
function digits(vector) {
  let length = 0;
  for (let i = 0; i < DIMENSIONS; i++, length += 12) {
    if (vector[i] < 0) scratch[length++] = 45; // -
    scratch[length] = 48; // 0
    scratch[length + 1] = 46; // .
    for (let place = 10, rest = Math.abs(vector[i]) * 1e9 | 0; place > 1; place--, rest = rest / 10 | 0) scratch[length + place] = 48 + rest % 10;
    scratch[length + 11] = 44; // ,
  }
  return scratch.toString("latin1", 0, length - 1);
}

/** @param {string} name @param {number} centreCount @param {Case["column"]} [column] @returns {Case} */
const makeCase = (name, centreCount, column) =>
  ({ name, column, queries: Array.from({ length: QUERIES }, () => ({ ...makePoint(centreCount), nearest: [] })) });
const CASES = [makeCase("near", 1), makeCase("far", 3), makeCase("filter of 1%", 1, "Tag"), ...million ? [] : [makeCase("tenant of 1%", 1, "Tenant")]];

/** The Cauchy-Schwarz inequality rules out most rows at a small cost. @param {Query} query @param {number} id @param {Point} row */
function offer(query, id, row) {
  const least = query.nearest[WANTED - 1]?.merit ?? -Infinity;
  if (product(query.inner, row.inner) + query.rest * row.rest < least) return;
  const merit = product(query.vector, row.vector);
  if (merit > least) query.nearest = [...query.nearest, { id, merit }].sort((a, b) => b.merit - a.merit).slice(0, WANTED);
}

/** Make the vector of a row, and compare it with every query. @param {number} id */
function makeRow(id) {
  const row = makePoint(1);
  for (const { queries, column } of CASES) if (!column || id % GROUPS === 0) for (const query of queries) offer(query, id, row);
  return row.vector;
}

/** A million are loaded only once, so they are made while the server stores the ones before. */
const vectors = million ? [] : Array.from({ length: COUNT }, (_, id) => makeRow(id));

/** Returns the recall. @param {string} system @param {Case} tried @param {number[][]} found @param {number[]} times in ms @param {string} [more] */
function report(system, { name, queries }, found, times, more = "") {
  const recall = queries.reduce((sum, { nearest }, i) => sum + nearest.filter(({ id }) => found[i].includes(id)).length, 0) / (QUERIES * WANTED);
  console.log(`${system.padEnd(32)}${name.padEnd(14)}${spread(times, " ms").padEnd(26)}recall ${recall.toFixed(3)}${more}`);
  return recall;
}

/** Seconds. @param {() => unknown} work */
async function timed(work) {
  const begun = performance.now();
  await work();
  return (performance.now() - begun) / 1000;
}

// --- Perilune ---

const agent = new Agent({ keepAlive: true });
const HEADERS = {
  "content-type": "application/x-amz-json-1.0", "x-amz-target": "DynamoDB_20120810.SearchVectors", "x-amz-date": "20260101T000000Z",
  authorization: "AWS4-HMAC-SHA256 Credential=a/20260101/us-east-1/dynamodb/aws4_request, SignedHeaders=host, Signature=0",
};
const NEAR = { vector: "V", dimensions: DIMENSIONS, filters: ["Tag:N"], project: "keys_only" };

/** @param {Query} query @param {Case["column"]} [column] */
const searchBody = ({ vector }, column) => JSON.stringify({
  TableName: "Docs", IndexName: column === "Tenant" ? "Own" : "Near", SearchVector: digits(vector).split(",").map((N) => ({ N })), TopK: WANTED,
  ...(column && { SearchConditionExpression: `${column} = :zero`, ExpressionAttributeValues: { ":zero": { N: "0" } } }),
});

/** @param {number} port @param {string} body @returns {Promise<number[]>} */
async function search(port, body) {
  const response = await new Promise((resolve, reject) =>
    request({ host: "127.0.0.1", port, method: "POST", agent, headers: HEADERS }, resolve).on("error", reject).end(body));
  const text = Buffer.concat(await response.toArray()).toString();
  if (response.statusCode !== 200) throw new Error(text);
  return JSON.parse(text).SearchResults.map((/** @type {any} */ hit) => Number(hit.Item.Id.N));
}

/** @param {ReturnType<typeof client>} line @param {string} text */
async function must(line, text) {
  const reply = await line.ask(text);
  if (reply.startsWith("ERR")) throw new Error(reply);
  return reply;
}

/** Create the table, and put the first rows. @param {import("./support/server.mjs").Server} server @param {number} count @param {object} [indexes] */
async function load(server, count, indexes) {
  const lines = Array.from({ length: CONNECTIONS }, () => client(server.line));
  let next = 0;
  await must(lines[0], `CREATE Docs ${JSON.stringify({ partition_key: "Id:N", indexes })}`);
  await Promise.all(Array.from({ length: CONNECTIONS * PIPELINE }, async (_, writer) => {
    for (let id; (id = next++) < count;) {
      if (million && id > 0 && id % (COUNT / 10) === 0) console.error(`${id} vectors after ${process.uptime().toFixed(0)} s`);
      await must(lines[writer % CONNECTIONS], `PUT Docs {"Id":${id},"Tag":${id % GROUPS},"Tenant":${id % GROUPS},"V":[${digits(vectors[id] ?? makeRow(id))}]}`);
    }
  }));
  for (const line of lines) line.close();
}

/** @param {string[]} options */
const serve = (...options) => startServer([PROGRAM], ["--data", `${directory}/data`, ...options]);

/** @param {import("./support/server.mjs").Server} server */
async function discard(server) {
  process.kill(server.pid, "SIGKILL");
  await server.ended;
  rmSync(`${directory}/data`, { recursive: true });
}

/** Puts for each second of the CPU of a new server. @param {object} [indexes] */
async function measurePuts(indexes) {
  const server = await serve(), before = cpuSeconds(server.pid);
  await load(server, COUNT / 5, indexes);
  const rate = Math.round(COUNT / 5 / (cpuSeconds(server.pid) - before));
  await discard(server);
  return rate;
}

/** @param {import("./support/server.mjs").Server} server */
async function fillPerilune(server) {
  const seconds = await timed(() => load(server, COUNT, million ? { Near: NEAR } : undefined));
  console.log(`Perilune: loaded in ${seconds.toFixed(0)} s, with ${cpuSeconds(server.pid).toFixed(0)} s of its CPU`);
  if (million) return;
  const line = client(server.line);
  /** @param {object} indexes */
  const build = (indexes) => timed(async () => {
    await must(line, `ALTER Docs ${JSON.stringify({ indexes })}`);
    await until("the backfill ends", async () => !(await must(line, "DESCRIBE Docs")).includes('"backfilling"'), 3600000);
  });
  console.log(`Perilune: the index is built in ${(await build({ Near: NEAR })).toFixed(1)} s`);
  await build({ Own: { ...NEAR, partition_key: "Tenant:N" } });
  line.close();
}

/** The first half of the searches warms the caches. @param {string} system @param {import("./support/server.mjs").Server} server @param {Case} tried */
async function searchPerilune(system, server, tried) {
  const bodies = tried.queries.map((query) => searchBody(query, tried.column)), found = [], times = [];
  for (const body of bodies) found.push(await search(server.http, body));
  const before = cpuSeconds(server.pid);
  for (const body of bodies) times.push(1000 * await timed(() => search(server.http, body)));
  report(system, tried, found, times, `  CPU ${(1000 * (cpuSeconds(server.pid) - before) / QUERIES).toFixed(2)} ms`);
}

/** A checkpoint that the load has left would count as the CPU time of searches. @param {import("./support/server.mjs").Server} server */
async function awaitRest(server) {
  for (let tries = 0; tries < 40; tries++) {
    const before = cpuSeconds(server.pid);
    await pause(500);
    if (cpuSeconds(server.pid) - before < 0.025) return;
  }
  console.log("Perilune: the server is still busy, so the next times include its work in the background");
}

/** @param {import("./support/server.mjs").Server} server */
async function getBesideSearches(server) {
  const line = client(server.line), body = searchBody(CASES[0].queries[0]), times = [];
  let isDone = false;
  const searches = Array.from({ length: CONNECTIONS }, async () => {
    while (!isDone) await search(server.http, body);
  });
  for (let i = 0; i < 100 * QUERIES; i++) times.push(1000 * await timed(() => must(line, `GET Docs {"Id":${i % COUNT}} SELECT Tag`)));
  isDone = true;
  await Promise.all(searches);
  line.close();
  console.log(`Perilune: beside ${CONNECTIONS} constant searches, 99% of gets take under ${times.sort((a, b) => a - b)[99 * QUERIES].toFixed(2)} ms`);
}

async function measurePerilune() {
  rmSync(directory, { recursive: true, force: true });
  mkdirSync(directory, { recursive: true });
  if (!million) {
    const [indexed, plain, ratio] = cellsOf(await measurePairs(quick ? 1 : 3, (which) => measurePuts(which === 0 ? { Near: NEAR } : undefined)), "");
    console.log(`Perilune: ${indexed} puts for each CPU second with an index, ${plain} without; ratio ${ratio}`);
  }
  const server = await serve(), megabytes = () => Math.round(memory(server.pid, "RssAnon") / 1e6);
  await fillPerilune(server);
  await awaitRest(server);
  const before = megabytes(), seconds = await timed(() => search(server.http, searchBody(CASES[0].queries[0])));
  console.log(`Perilune: the first search takes ${(1000 * seconds).toFixed(0)} ms. The server's memory goes from ${before} to ${megabytes()} MB, ` +
    `without cached files, and it has ${parseInt(execFileSync("du", ["-sB", "1000000", directory], { encoding: "utf8" }))} MB on the disk`);
  for (const tried of CASES) await searchPerilune("Perilune", server, tried);
  await getBesideSearches(server);
  await server.stop();
  const small = await serve("--vector-memory-mb", "1");
  await awaitRest(small);
  for (const tried of million ? [CASES[0]] : CASES) await searchPerilune("Perilune, --vector-memory-mb 1", small, tried);
  await discard(small);
  agent.destroy();
  rmSync(directory, { recursive: true });
}

function measureLua() {
  execFileSync("lua5.4", ["bench/embedded/vectors.lua", `${DIMENSIONS}`, "1000"],
    { stdio: "inherit", env: { ...process.env, LUA_CPATH: `${dirname(PROGRAM)}/?.so;;` } });
}

// --- pgvector ---

/** PostgreSQL refuses to run as root, so it then runs as nobody. @param {string} program @param {string[]} words @param {string} [input] */
function postgres(program, words, input) {
  const user = process.getuid?.() === 0 ? { uid: 65534, gid: 65534 } : {};
  const { status, stdout, stderr, error } = spawnSync(`${process.env.PL_POSTGRES}/${program}`, words, { ...user, input, cwd: "/", encoding: "utf8" });
  if (status !== 0) throw error ?? new Error(stderr);
  return stdout;
}

/** Vectors that are stored inline are read faster, and let PostgreSQL build the index on several cores. @param {(text: string) => string} sql */
async function fillPostgres(sql) {
  sql(`CREATE EXTENSION vector; CREATE TABLE docs (id int PRIMARY KEY, tag int, tenant int, v vector(${DIMENSIONS})); CREATE INDEX ON docs (tenant);`);
  sql("ALTER TABLE docs ALTER v SET STORAGE PLAIN;");
  for (let first = 0; first < COUNT; first += 5000) {
    const rows = vectors.slice(first, first + 5000).map((vector, i) => [first + i, (first + i) % GROUPS, (first + i) % GROUPS, `[${digits(vector)}]\n`].join("\t"));
    sql(`COPY docs FROM STDIN;\n${rows.join("")}\\.\n`);
  }
  const seconds = await timed(() => sql("CREATE INDEX ON docs USING hnsw (v vector_cosine_ops);"));
  sql("VACUUM ANALYZE docs;");
  console.log(`pgvector: the index (HNSW, default options) is built in ${seconds.toFixed(1)} s`);
}

/** The first half of the searches warms the caches. @param {(text: string) => string} sql @param {Case} tried @param {number} breadth */
function searchPostgres(sql, tried, breadth) {
  const searches = tried.queries.map(({ vector }) =>
    `SELECT ARRAY(SELECT id FROM docs ${tried.column ? `WHERE ${tried.column} = 0` : ""} ORDER BY v <=> '[${digits(vector)}]' LIMIT ${WANTED});\n`).join("");
  const output = sql(`SET hnsw.ef_search = ${breadth}; SET hnsw.iterative_scan = strict_order;\n\\timing on\n${searches}${searches}`);
  const answers = [...output.matchAll(/^\{(.*)\}\nTime: ([\d.]+)/gm)].slice(QUERIES);
  return report(`pgvector, ef_search ${breadth}`, tried, answers.map(([, ids]) => ids.split(",").map(Number)), answers.map(([, , ms]) => Number(ms)));
}

async function measurePostgres() {
  const folder = mkdtempSync(`${tmpdir()}/pgvector-`), data = ["-D", `${folder}/data`];
  /** @param {string} text */
  const sql = (text) => postgres("psql", ["-XAtq", "-v", "ON_ERROR_STOP=1", "-h", folder, "postgres"], text);
  chmodSync(folder, 0o777);
  postgres("initdb", [...data, "--no-sync"]);
  postgres("pg_ctl", [...data, "-l", `${folder}/log`, "-o",
    `-k ${folder} -h '' -c shared_buffers=2GB -c maintenance_work_mem=1GB -c max_wal_size=4GB`, "start"]);
  try {
    await fillPostgres(sql);
    for (const tried of CASES)
      for (const breadth of [10, 20, 40, 70, 100, 150, 200, 300, 500, 1000]) if (searchPostgres(sql, tried, breadth) >= TARGET_RECALL) break;
  } finally {
    postgres("pg_ctl", [...data, "-m", "immediate", "stop"]);
    rmSync(folder, { recursive: true });
  }
}

console.log(`${COUNT} vectors of ${DIMENSIONS} dimensions; the median and the middle half of ${QUERIES} searches for the ${WANTED} nearest`);
await measurePerilune();
if (!million) {
  measureLua();
  if (process.env.PL_POSTGRES) await measurePostgres();
  else console.log("pgvector is not measured, because PL_POSTGRES is not set");
}
