// Measures vector search, beside pgvector if PL_POSTGRES is set: node bench/vectors.mjs [--quick] [DIRECTORY]
//
//   micromamba create -y -p /tmp/postgres -c conda-forge postgresql pgvector && export PL_POSTGRES=/tmp/postgres/bin
//
// The vectors are synthetic, and real embeddings may behave differently. Each is a point near one of 100 centres in a space of 48
// dimensions, mapped into 768 by a fixed random matrix, plus noise in all 768. A *near* query is made in the same way, and a *far* one
// lies between three centres. One client sends one search at a time: to Perilune over HTTP, and to PostgreSQL with psql.
// Recall is the share of the 10 nearest vectors, by brute force, that a search returns.
import { spawnSync } from "node:child_process";
import { chmodSync, mkdirSync, mkdtempSync, rmSync } from "node:fs";
import { Agent, request } from "node:http";
import { tmpdir } from "node:os";
import { PROGRAM, client, cpuSeconds, until } from "./nodes.mjs";
import { median, startServer } from "./server.mjs";

/** @typedef {{ vector: Float32Array, nearest: number[] }} Query */
/** @typedef {{ name: string, queries: Query[], column?: "Tag" | "Tenant" }} Case with a column, it searches the rows in which that is 0 */

const quick = process.argv.includes("--quick");
const directory = `${process.argv.slice(2).find((word) => !word.startsWith("--")) ?? "build/bench"}/vectors`;
const [COUNT, DIMENSIONS, QUERIES] = quick ? [1000, 64, 5] : [100000, 768, 50];
const [CENTRES, INNER_DIMENSIONS, GROUPS, WANTED, WRITERS] = [100, 48, 100, 10, 8];

// --- the data ---

let seed = 1;
const uniform = () => (seed = (seed * 48271) % 2147483647) / 2147483647;
/** @param {number} length */
const normals = (length) => Float32Array.from({ length }, () => Math.sqrt(-2 * Math.log(uniform())) * Math.cos(2 * Math.PI * uniform()));
const centres = Array.from({ length: CENTRES }, () => normals(INNER_DIMENSIONS));
const matrix = Array.from({ length: DIMENSIONS }, () => normals(INNER_DIMENSIONS));

/** @param {Float32Array} a @param {Float32Array} b */
function product(a, b) {
  let sum = 0;
  for (let i = 0; i < a.length; i++) sum += a[i] * b[i];
  return sum;
}

/** A unit vector near the sum of some random centres. @param {number} centreCount */
function makeVector(centreCount) {
  const chosen = Array.from({ length: centreCount }, () => centres[Math.floor(uniform() * CENTRES)]);
  const inner = normals(INNER_DIMENSIONS).map((spread, i) => chosen.reduce((sum, centre) => sum + centre[i], 0.7 * spread));
  const vector = normals(DIMENSIONS).map((noise, i) => product(matrix[i], inner) + 2 * noise);
  const length = Math.sqrt(product(vector, vector));
  return vector.map((element) => element / length);
}

const vectors = Array.from({ length: COUNT }, () => makeVector(1));
/** @param {Float32Array} vector */
const digits = (vector) => Array.from(vector, (element) => element.toPrecision(9));

/** @param {string} name @param {number} centreCount @param {Case["column"]} [column] @returns {Case} */
function makeCase(name, centreCount, column) {
  const ids = [...vectors.keys()].filter((id) => !column || id % GROUPS === 0);
  const queries = Array.from({ length: QUERIES }, () => {
    const vector = makeVector(centreCount), merits = ids.map((id) => [product(vector, vectors[id]), id]);
    return { vector, nearest: merits.sort((a, b) => b[0] - a[0]).slice(0, WANTED).map(([, id]) => id) };
  });
  return { name, queries, column };
}

const CASES = [makeCase("near", 1), makeCase("far", 3), makeCase("filter of 1%", 1, "Tag"), makeCase("tenant of 1%", 1, "Tenant")];

/** @param {string} system @param {Case} tried @param {number[][]} found @param {number[]} times in ms @param {string} [more] */
function report(system, { name, queries }, found, times, more = "") {
  const recall = queries.reduce((sum, { nearest }, i) => sum + found[i].filter((id) => nearest.includes(id)).length, 0) / (QUERIES * WANTED);
  console.log(`${system.padEnd(32)}${name.padEnd(14)}${median(times).toFixed(2).padStart(8)} ms  recall ${recall.toFixed(3)}${more}`);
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
  TableName: "Docs", IndexName: column === "Tenant" ? "Own" : "Near", SearchVector: digits(vector).map((N) => ({ N })), TopK: WANTED,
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

/** Returns the puts for each second of the server's CPU. @param {import("./server.mjs").Server} server @param {string} table */
async function load(server, table) {
  const before = cpuSeconds(server.pid);
  await Promise.all(Array.from({ length: WRITERS }, async (_, first) => {
    const line = client(server.line);
    for (let id = first; id < COUNT; id += WRITERS)
      await must(line, `PUT ${table} {"Id":${id},"Tag":${id % GROUPS},"Tenant":${id % GROUPS},"V":[${digits(vectors[id])}]}`);
    line.close();
  }));
  return Math.round(COUNT / (cpuSeconds(server.pid) - before));
}

/** @param {import("./server.mjs").Server} server */
async function fillPerilune(server) {
  const line = client(server.line);
  /** @param {object} indexes */
  const build = (indexes) => timed(async () => {
    await must(line, `ALTER Docs ${JSON.stringify({ indexes })}`);
    await until("the backfill ends", async () => !(await must(line, "DESCRIBE Docs")).includes('"backfilling"'), 3600000);
  });
  await must(line, 'CREATE Docs {"partition_key":"Id:N"}');
  await must(line, `CREATE Indexed ${JSON.stringify({ partition_key: "Id:N", indexes: { Near: NEAR } })}`);
  console.log(`Perilune: ${await load(server, "Docs")} puts for each CPU second without an index, ${await load(server, "Indexed")} with one`);
  console.log(`Perilune: the index is built in ${(await build({ Near: NEAR })).toFixed(1)} s`);
  await build({ Own: { ...NEAR, partition_key: "Tenant:N" } });
  line.close();
}

/** @param {string} system @param {import("./server.mjs").Server} server */
async function searchPerilune(system, server) {
  for (const tried of CASES) {
    const bodies = tried.queries.map((query) => searchBody(query, tried.column)), found = [], times = [];
    for (const body of bodies) found.push(await search(server.http, body));
    const before = cpuSeconds(server.pid);
    for (const body of bodies) times.push(1000 * await timed(() => search(server.http, body)));
    report(system, tried, found, times, `  CPU ${(1000 * (cpuSeconds(server.pid) - before) / QUERIES).toFixed(2)} ms`);
  }
}

/** @param {import("./server.mjs").Server} server */
async function getBesideSearches(server) {
  const line = client(server.line), body = searchBody(CASES[0].queries[0]), times = [];
  let isDone = false;
  const searches = Array.from({ length: WRITERS }, async () => {
    while (!isDone) await search(server.http, body);
  });
  for (let i = 0; i < 100 * QUERIES; i++) times.push(1000 * await timed(() => must(line, `GET Docs {"Id":${i % COUNT}} SELECT Tag`)));
  isDone = true;
  await Promise.all(searches);
  line.close();
  console.log(`Perilune: beside ${WRITERS} constant searches, 99% of gets take under ${times.sort((a, b) => a - b)[99 * QUERIES].toFixed(2)} ms`);
}

async function measurePerilune() {
  rmSync(directory, { recursive: true, force: true });
  mkdirSync(directory, { recursive: true });
  const server = await startServer([PROGRAM], ["--data", `${directory}/data`]);
  await fillPerilune(server);
  await searchPerilune("Perilune", server);
  await getBesideSearches(server);
  await server.stop();
  const small = await startServer([PROGRAM], ["--data", `${directory}/data`, "--vector-memory-mb", "1"]);
  await searchPerilune("Perilune, --vector-memory-mb 1", small);
  await small.stop();
  agent.destroy();
  rmSync(directory, { recursive: true });
}

// --- pgvector ---

/** PostgreSQL refuses to run as root, so it then runs as nobody. @param {string} program @param {string[]} words @param {string} [input] */
function postgres(program, words, input) {
  const user = process.getuid?.() === 0 ? { uid: 65534, gid: 65534 } : {};
  const { status, stdout, stderr, error } = spawnSync(`${process.env.PL_POSTGRES}/${program}`, words, { ...user, input, cwd: "/", encoding: "utf8" });
  if (status !== 0) throw error ?? new Error(stderr);
  return stdout;
}

/** @param {(text: string) => string} sql */
async function fillPostgres(sql) {
  sql(`CREATE EXTENSION vector; CREATE TABLE docs (id int PRIMARY KEY, tag int, tenant int, v vector(${DIMENSIONS})); CREATE INDEX ON docs (tenant);`);
  for (let first = 0; first < COUNT; first += 5000) {
    const rows = vectors.slice(first, first + 5000).map((vector, i) => [first + i, (first + i) % GROUPS, (first + i) % GROUPS, `[${digits(vector)}]\n`].join("\t"));
    sql(`COPY docs FROM STDIN;\n${rows.join("")}\\.\n`);
  }
  const seconds = await timed(() => sql("CREATE INDEX ON docs USING hnsw (v vector_cosine_ops); ANALYZE docs;"));
  console.log(`pgvector: the index (HNSW, default options) is built in ${seconds.toFixed(1)} s`);
}

/** The first half of the searches warms the caches. @param {(text: string) => string} sql @param {Case} tried @param {number} breadth */
function searchPostgres(sql, tried, breadth) {
  const searches = tried.queries.map(({ vector }) =>
    `SELECT ARRAY(SELECT id FROM docs ${tried.column ? `WHERE ${tried.column} = 0` : ""} ORDER BY v <=> '[${digits(vector)}]' LIMIT ${WANTED});\n`).join("");
  const output = sql(`SET hnsw.ef_search = ${breadth}; SET hnsw.iterative_scan = strict_order;\n\\timing on\n${searches}${searches}`);
  const answers = [...output.matchAll(/^\{(.*)\}\nTime: ([\d.]+)/gm)].slice(QUERIES);
  report(`pgvector, ef_search ${breadth}`, tried, answers.map(([, ids]) => ids.split(",").map(Number)), answers.map(([, , ms]) => Number(ms)));
}

async function measurePostgres() {
  const folder = mkdtempSync(`${tmpdir()}/pgvector-`), data = ["-D", `${folder}/data`];
  /** @param {string} text */
  const sql = (text) => postgres("psql", ["-XAtq", "-v", "ON_ERROR_STOP=1", "-h", folder, "postgres"], text);
  chmodSync(folder, 0o777);
  postgres("initdb", [...data, "--no-sync"]);
  postgres("pg_ctl", [...data, "-l", `${folder}/log`, "-o", `-k ${folder} -h '' -c shared_buffers=1GB -c maintenance_work_mem=1GB`, "start"]);
  try {
    await fillPostgres(sql);
    for (const breadth of [40, 200]) for (const tried of CASES) searchPostgres(sql, tried, breadth);
  } finally {
    postgres("pg_ctl", [...data, "stop"]);
    rmSync(folder, { recursive: true });
  }
}

console.log(`${COUNT} vectors of ${DIMENSIONS} dimensions; medians of ${QUERIES} searches for the ${WANTED} nearest`);
await measurePerilune();
if (process.env.PL_POSTGRES) await measurePostgres();
else console.log("pgvector is not measured, because PL_POSTGRES is not set");
