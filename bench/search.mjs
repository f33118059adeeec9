// Measures text search beside SQLite's FTS5 and PostgreSQL: node bench/search.mjs [DIRECTORY] [--quick] [--scale]
// bench/search.md describes the method. --scale measures only Perilune's server, with a million texts and with 10,000 tenants.
import { spawn } from "node:child_process";
import { mkdirSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { connect } from "node:net";
import { dirname, resolve } from "node:path";
import { createInterface } from "node:readline";
import { gunzipSync } from "node:zlib";
import { PROGRAM, cpuSeconds, pause } from "./support/nodes.mjs";
import { printHead, printRow, rounded, spread, untilIdle } from "./support/pairs.mjs";
import { startPostgres } from "./support/postgres.mjs";
import { median, startServer } from "./support/server.mjs";

/** @typedef {{ Word: string, Text: string }} Entry */
/** @typedef {{ text: string, match: string, fts5: string, tsquery: string, isFiltered?: boolean }} Query the same in each contender's syntax */

const [quick, scale] = ["--quick", "--scale"].map((flag) => process.argv.includes(flag));
const directory = resolve(process.argv.slice(2).find((word) => !word.startsWith("--")) ?? "build/bench", "search");
const [ROUNDS, QUERIES, SECONDS] = quick ? [1, 10, 0.3] : [3, 200, 5];

// --- the texts and the queries ---

/** The index has a headword, an offset and a length on each line, and several headwords can share an entry. @returns {Entry[]} */
function readDictionary() {
  const DIGITS = "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789+/";
  const number = (/** @type {string} */ digits) => [...digits].reduce((sum, digit) => sum * 64 + DIGITS.indexOf(digit), 0);
  const data = gunzipSync(readFileSync("/usr/share/dictd/gcide.dict.dz")), found = new Map();
  for (const line of readFileSync("/usr/share/dictd/gcide.index", "utf8").trim().split("\n")) {
    const [Word, offset, length] = line.split("\t"), start = number(offset);
    if (Word.startsWith("00-") || found.has(offset)) continue;
    found.set(offset, { Word, Text: data.toString("utf8", start, start + number(length)).replace(/[\s\\]+/g, " ").trim() });
  }
  return [...found.values()];
}

const entries = readDictionary().filter((_, i) => !quick || i % 50 === 0);
let seed = 1;
const below = (/** @type {number} */ limit) => (seed = seed * 48271 % 2147483647) % limit;

/** Neighbors in a random entry. Nearly every entry ends with "1913 Webster". @param {number} count @param {number} lettersMin */
function someWords(count, lettersMin) {
  for (;;) {
    const words = entries[below(entries.length)].Text.toLowerCase().match(/[a-z0-9]+/g) ?? [], at = below(words.length + 1);
    const chosen = words.slice(at, at + count);
    if (chosen.length === count && chosen.every((word) => word.length >= lettersMin && !/\d|webster/.test(word))) return chosen;
  }
}

function headword() {
  for (;;) {
    const word = entries[below(entries.length)].Word.toLowerCase();
    if (/^[a-z]{3,}$/.test(word)) return word;
  }
}

/** The space after Perilune's last word keeps it from being a prefix. @param {"any" | "all"} match @param {string[]} words @returns {Query} */
const ofWords = (match, words) => ({ text: `${words.join(" ")} `, match,
  fts5: words.join(match === "all" ? " AND " : " OR "), tsquery: words.join(match === "all" ? " & " : " | ") });
/** @param {string} start @returns {Query} */
const ofPrefix = (start) => ({ text: start, match: "any", fts5: `${start}*`, tsquery: `${start}:*` });
/** @param {string[]} words @returns {Query} */
const ofPhrase = (words) => ({ text: `"${words.join(" ")}"`, match: "any", fts5: `"${words.join(" ")}"`, tsquery: words.join(" <-> ") });

/** @type {[string, number, () => Query][]} each with the share of QUERIES that it gets */
const KINDS = [
  ["a headword", 1, () => ofWords("any", [headword()])],
  ["a word of a text", 1, () => ofWords("any", someWords(1, 5))],
  ["all of two words", 1, () => ofWords("all", someWords(2, 5))],
  ['all of "the" and a headword', 1, () => ofWords("all", ["the", headword()])],
  ["any of three words", 0.5, () => ofWords("any", someWords(3, 5))],
  ["any of eight words", 0.1, () => ofWords("any", someWords(8, 1))],
  ["a three-letter prefix", 0.5, () => ofPrefix(headword().slice(0, 3))],
  ["a two-word phrase", 1, () => ofPhrase(someWords(2, 5))],
  ["a word and a filter, beside one with many values", 1, () => ({ ...ofWords("any", someWords(1, 5)), isFiltered: true })],
];
const rows = KINDS.map(([name, share, make]) => ({ name, queries: Array.from({ length: QUERIES * share }, make) }));
const tsv = entries.map(({ Word, Text }, i) => `${i + 1}\t${Word}\t${Text}\n`).join("");

// --- the contenders: `measure` takes the name of a row, and returns the microseconds and the hits of a query ---

function startEmbedded() {
  writeFileSync(`${directory}/texts.tsv`, tsv);
  writeFileSync(`${directory}/queries.tsv`, rows.flatMap(({ name, queries }) => queries.map((q) => `${name}\t${q.text}\t${q.match}\t${q.fts5}\t${q.isFiltered ?? false}\n`)).join(""));
  const env = { ...process.env, LUA_CPATH: `${dirname(PROGRAM)}/?.so;;` };
  const child = spawn("lua5.4", ["bench/embedded/search.lua", directory], { env, stdio: ["pipe", "pipe", "inherit"] });
  const lines = createInterface({ input: child.stdout })[Symbol.asyncIterator]();
  const measurer = (/** @type {string} */ name) => async (/** @type {string} */ row) => {
    child.stdin.write(`${name} ${row}\n`);
    const { done, value } = await lines.next();
    if (done) throw new Error("bench/embedded/search.lua has ended");
    return String(value).split("\t").map(Number);
  };
  return { perilune: measurer("perilune"), sqlite: measurer("sqlite"), stop: () => child.stdin.end() };
}

/** The queries run in a loop inside the server, so no socket is measured. */
async function startRival() {
  mkdirSync(`${directory}/postgres`);
  const settings = ["shared_buffers=512MB", "work_mem=64MB", "enable_seqscan=off", "max_parallel_workers_per_gather=0", "autovacuum=off"];
  const { sql, stop } = await startPostgres(`${directory}/postgres`, { settings });
  const WORDS = "setweight(to_tsvector('english', word), 'A') || to_tsvector('english', body)";
  await sql(`CREATE TABLE plain (id int PRIMARY KEY, word text, body text); COPY plain FROM STDIN;\n${tsv}\\.
    CREATE TABLE texts AS SELECT id, id % 2 AS kind, ${WORDS} AS words FROM plain; CREATE INDEX by_text ON texts USING gin (words); VACUUM ANALYZE texts;
    CREATE FUNCTION search(queries text[], is_filtered bool) RETURNS int LANGUAGE plpgsql SET client_min_messages = warning AS $$
    DECLARE typed text; query tsquery; hits int := 0; BEGIN
      FOREACH typed IN ARRAY queries LOOP
        query := to_tsquery('english', typed);
        hits := hits + (SELECT count(*) FROM (SELECT id FROM texts WHERE words @@ query AND (NOT is_filtered OR kind = 1)
          ORDER BY ts_rank('{0.33, 0, 0, 1}', words, query) DESC LIMIT 10) best);
      END LOOP;
      RETURN hits;
    END $$`);
  /** Each session is new, so it runs the queries once before they are measured. @param {string} row */
  async function measure(row) {
    const queries = rows.find(({ name }) => name === row)?.queries ?? [], clock = "\\! cut -d ' ' -f 1 /proc/$PID/schedstat";
    const search = `SELECT search(ARRAY[${queries.map(({ tsquery }) => `'${tsquery}'`)}], ${queries[0].isFiltered ?? false});`;
    const said = await sql(["SELECT pg_backend_pid() AS pid \\gset", "\\setenv PID :pid", search, clock, search, clock].join("\n"));
    const [, beforeNs, hits, afterNs] = said.trim().split("\n").map(Number);
    return [(afterNs - beforeNs) / 1000 / queries.length, hits / queries.length];
  }
  const size = async () => Number(await sql("SELECT pg_relation_size('by_text') + sum(pg_column_size(words)) FROM texts"));
  return { measure, size, stop };
}

// --- Perilune's server ---

/** One request at a time. It resolves with the last line of the reply, and fails with an error. @param {number} port */
function lineClient(port) {
  const socket = connect(port, "127.0.0.1").setNoDelay(true), lines = createInterface({ input: socket })[Symbol.asyncIterator]();
  /** @param {string} request */
  async function ask(request) {
    socket.write(`${request}\n`);
    for (;;) {
      const { value: line = "ERR the connection is closed" } = await lines.next();
      if (line.startsWith("ERR")) throw new Error(line);
      if (!line.startsWith("ROW")) return String(line);
    }
  }
  return { ask, close: () => socket.destroy() };
}

/** @param {() => boolean} goesOn @param {() => Promise<unknown>} request @returns {Promise<number[]>} milliseconds, in rising order */
async function latencies(goesOn, request) {
  const times = [];
  do {
    const begun = performance.now();
    await request();
    times.push(performance.now() - begun);
  } while (goesOn());
  return times.sort((a, b) => a - b);
}

/** A server with `count` items, which has just been started again. @param {number} count @param {number} tenants 0 for none */
async function startFilled(count, tenants) {
  const start = () => startServer([PROGRAM], ["--data", `${directory}/${count}-${tenants}`]);
  const keyOf = (/** @type {number} */ Id) => (tenants ? { Org: Id % tenants, Id } : { Id });
  const itemOf = (/** @type {number} */ Id, at = Id) => ({ ...keyOf(Id), Kind: Id % 2, ...entries[at % entries.length] });
  const ByText = { text: { Word: 3, Text: 1 }, language: "english", partition_key: tenants ? "Org:N" : undefined };
  const first = await start(), writers = Array.from({ length: 32 }, () => lineClient(first.line));
  let next = 0;
  await writers[0].ask(`CREATE Texts ${JSON.stringify({ partition_key: tenants ? "Org:N" : "Id:N", sort_key: tenants ? "Id:N" : undefined })}`);
  await Promise.all(writers.map(async ({ ask }) => {
    while (next < count) await ask(`BATCH WRITE ${JSON.stringify({ Texts: { put: Array.from({ length: Math.min(25, count - next) }, () => itemOf(next++)) } })}`);
  }));
  await writers[0].ask(`ALTER Texts ${JSON.stringify({ indexes: { ByText } })}`);
  writers.forEach(({ close }) => close());
  await first.stop();

  const begun = performance.now(), server = await start(), [searcher, other] = [lineClient(server.line), lineClient(server.line)];
  return {
    server, begun,
    search(/** @type {Query} */ { text, match, isFiltered }, tenant = below(tenants || 1)) {
      const where = [tenants && `Org = ${tenant}`, isFiltered && "Kind = 1"].filter(Boolean).join(" AND ");
      return searcher.ask(`SEARCH Texts/${isFiltered ? "ByKind" : "ByText"} ${JSON.stringify(text)} ${where && `WHERE ${where}`} MATCH ${match.toUpperCase()} SELECT Id`);
    },
    addFilters: () => other.ask(`ALTER Texts ${JSON.stringify({ indexes: { ByKind: { ...ByText, filters: ["Kind:N", "Id:N"] } } })}`),
    get: () => other.ask(`GET Texts ${JSON.stringify(keyOf(below(count)))}`),
    put: () => other.ask(`PUT Texts ${JSON.stringify(itemOf(below(count), below(count)))}`),
    megabytes: async () => Number((await other.ask("STATS")).match(/"text_bytes":(\d+)/)?.[1]) / 1e6,
    stop: () => (searcher.close(), other.close(), server.stop()),
  };
}

/** @param {number} count @param {number} tenants @returns {Promise<number[]>} the microseconds of CPU time of a get, and then of each row */
async function measureServer(count, tenants) {
  const { server, begun, search, addFilters, get, put, megabytes, stop } = await startFilled(count, tenants);
  const plain = rows.filter(({ queries }) => !queries[0].isFiltered), all = plain.flatMap(({ queries }) => queries), costs = [];
  let firstMs = 0;
  /** A search waits for a load only until its deadline. @param {Query} query @returns {Promise<unknown>} */
  const searchFirst = (query) => search(query).catch((error) => (/RequestLimitExceeded/.test(error.message) ? searchFirst(query) : Promise.reject(error)));
  /** @param {(() => Promise<unknown>)[]} requests */
  async function costOf(requests) {
    for (const request of requests) await request();
    const before = cpuSeconds(server.pid);
    for (const request of requests) await request();
    return (cpuSeconds(server.pid) - before) * 1e6 / requests.length;
  }
  const [, gets] = await Promise.all([
    searchFirst(all[0]).then(() => (firstMs = performance.now() - begun)),
    latencies(() => firstMs === 0, async () => Promise.all([get(), pause(1)])),
  ]);
  for (let tenant = 0; tenant < tenants; tenant++) await search(all[0], tenant);
  const size = await megabytes();
  await untilIdle(server);
  costs.push(await costOf(all.map(() => get)));
  for (const { queries } of plain) costs.push(await costOf(queries.map((query) => () => search(query))));
  const end = performance.now() + SECONDS * 1000, goesOn = () => performance.now() < end;
  const [searches, puts] = await Promise.all([latencies(goesOn, () => search(all[below(all.length)])), latencies(goesOn, put)]);
  printRow(`${rounded(count)}${tenants ? ` in ${rounded(tenants)} tenants` : ""}`, `${rounded(size)} MB`, `${rounded(firstMs)} ms`, `${rounded(gets[gets.length - 1])} ms`,
    ...[0.5, 0.99].map((part) => `${rounded(searches[Math.floor(part * searches.length)])} ms`), rounded(puts.length / SECONDS));
  await addFilters();
  for (const { queries } of rows.slice(plain.length)) costs.push(await costOf(queries.map((query) => () => searchFirst(query))));
  await stop();
  return costs;
}

// --- the runs ---

/** @param {number[]} serverCosts */
async function compare([getCost, ...serverCosts]) {
  const postgres = await startRival(), embedded = startEmbedded(), contenders = [embedded.perilune, embedded.sqlite, postgres.measure];
  printHead("CPU time in µs", "embedded", "FTS5", "PostgreSQL", "faster rival ÷ embedded", "server", "hits of the three");
  for (const [at, { name }] of rows.entries()) {
    /** @type {number[][]} */
    const times = [[], [], []], hits = [await embedded.perilune(name), await embedded.sqlite(name)].map(([, count]) => count);
    for (let round = 0; round < ROUNDS; round++) {
      for (const [i, measure] of contenders.entries()) [times[i][round], hits[i]] = await measure(name);
    }
    const ratios = times[0].map((ours, round) => Math.min(times[1][round], times[2][round]) / ours);
    printRow(name, ...times.map((each) => rounded(median(each))), spread(ratios), rounded(serverCosts[at]), hits.map((count) => count.toFixed(1)).join(", "));
  }
  const [[ours], [theirs]] = [await embedded.perilune("write"), await embedded.sqlite("write")];
  printRow("added to a batched write", rounded(ours), rounded(theirs), "", rounded(theirs / ours), "", "");
  const sizes = [(await embedded.sqlite("size"))[0], await postgres.size()].map((bytes) => rounded(bytes / 1e6));
  console.log(`\nA get costs the server ${rounded(getCost)} µs. FTS5's index has ${sizes[0]} MB, and PostgreSQL's ${sizes[1]} MB with its column.`);
  embedded.stop();
  await postgres.stop();
}

rmSync(directory, { recursive: true, force: true });
mkdirSync(directory, { recursive: true });
process.on("exit", () => rmSync(directory, { recursive: true, force: true, maxRetries: 10 }));
console.log(`The dictionary has ${entries.length} entries with ${rounded(tsv.length / 1e6)} MB.`);
printHead("texts", "memory", "first result after a start", "slowest get meanwhile", "median search beside puts", "its p99", "puts a second");
if (scale) {
  for (const tenants of [0, quick ? 100 : 10000]) await measureServer(quick ? 10000 : 1000000, tenants);
} else {
  await compare(await measureServer(entries.length, 0));
}
