// Whether the worst texts and queries that the limits allow hold up another client: node bench/search_limits.mjs DIRECTORY [--quick]
// One client repeats such a request. Meanwhile, four other connections send 1,000 gets a second, whose times count from when they were due.
import { rmSync } from "node:fs";
import { generate } from "./support/contenders.mjs";
import { client, PROGRAM } from "./support/nodes.mjs";
import { printHead, printRow, spread, untilIdle, verdict } from "./support/pairs.mjs";
import { median, startServer } from "./support/server.mjs";

const [place, size] = process.argv.slice(2);
if (!place) throw new Error("usage: search_limits.mjs DIRECTORY [--quick]");
const directory = `${place}/search-limits`;
const [RUNS, SECONDS, ITEMS] = size === "--quick" ? [1, 0.2, 2] : [5, 0.6, 10];
const TEXT_BYTES = 390000, QUERY_BYTES = 4096, TEXT_MEMORY_MB = 64, TENANTS = 8, GOAL_MS = 20;

/** As many pieces as fit. @param {number} bytes @param {(i: number) => string} piece */
function filled(bytes, piece) {
  const pieces = [];
  for (let used = 0; (used += Buffer.byteLength(piece(pieces.length))) <= bytes;) pieces.push(piece(pieces.length));
  return pieces.join("");
}

/** Different letters for each number. @param {number} i */
const wordOf = (i) => `w${i.toString(26).replace(/\d/g, (digit) => "qrstuvwxyz"[Number(digit)])}`;
const hanOf = (/** @type {number} */ i) => String.fromCodePoint(0x4e00 + i * 7919 % 20011);

/** Each kind of text, with its worst query. @type {[string, (i: number) => string, (i: number) => string][]} */
const KINDS = [
  ["different words, and many words", (i) => `${wordOf(i)} `, (i) => `${wordOf(i * 37)} `],
  ["few words, and many phrases", (i) => `${wordOf(i * i % 53)} `, (i) => `"${wordOf(i % 53)} ${wordOf(i * 7 % 47)}" `],
  ["one repeated word, and one long phrase", () => "a ", (i) => (i === 0 ? '"' : "a ")],
  ["words with hyphens, and one such word", (i) => `${wordOf(i % 99)}-${wordOf(i)}'s `, (i) => `${wordOf(i % 99)}-`],
  ["different words, and a prefix of all", (i) => `${wordOf(i)} `, (i) => (i === 0 ? "w" : " ".repeat(QUERY_BYTES))],
  ["Chinese without spaces", hanOf, hanOf],
  ["one letter with all marks", (i) => (i === 0 ? "word a" : "\u0301\u0323"), (i) => (i === 0 ? "word a" : "\u0301\u0323")],
];

rmSync(directory, { recursive: true, force: true });
const server = await startServer([PROGRAM], ["--data", directory, "--text-memory-mb", `${TEXT_MEMORY_MB}`, "--log-level", "error"]);

/** A search has ended when its first row comes, so each request has a connection of its own. @param {string} request */
async function must(request) {
  const { ask, close } = client(server.line), reply = await ask(request).finally(close);
  if (reply.startsWith("ERR")) throw new Error(`${request.slice(0, 60)}: ${reply}`);
}

/** @param {string} title @param {(i: number) => string} requestOf */
async function measure(title, requestOf) {
  const slowest = [];
  let count = 0;
  while (slowest.length < RUNS) {
    await untilIdle(server);
    let isOver = false;
    const repeating = (async () => {
      while (!isOver) await must(requestOf(count++));
    })();
    const probing = generate({ protocol: "line", port: server.line }, 100, "--template", 'GET Small {"Id":1}', "--connections", 4, "--rate", 1000, "--seconds", SECONDS, "--warmup", 0);
    const [{ max_us }] = await Promise.all([probing.finally(() => (isOver = true)), repeating]);
    slowest.push(max_us / 1000);
  }
  printRow(title, count, spread(slowest, " ms"), verdict(median(slowest) <= GOAL_MS, `${GOAL_MS} ms`));
}

await must('CREATE Small {"partition_key":"Id:N"}');
await must('PUT Small {"Id":1}');
await must('CREATE Texts {"partition_key":"Org:N","sort_key":"Id:N","indexes":{"ByText":{"text":["Text"],"language":"english","partition_key":"Org:N"}}}');
const putOf = (/** @type {number} */ Org, /** @type {number} */ Id, /** @type {string} */ Text) => `PUT Texts ${JSON.stringify({ Org, Id, Text })}`;
const searchOf = (/** @type {number} */ org, /** @type {string} */ text) => `SEARCH Texts/ByText ${JSON.stringify(text)} WHERE Org = ${org} SELECT Id SNIPPETS Text`;

printHead("texts and query", "requests", `slowest get, ${RUNS} runs`, "goal");
for (const [org, [title, textPiece, queryPiece]] of KINDS.entries()) {
  const text = filled(TEXT_BYTES, textPiece), search = searchOf(org, filled(QUERY_BYTES, queryPiece));
  for (let id = 0; id < ITEMS; id++) await must(putOf(org, id, text));
  await measure(`${title}: searches`, () => search);
  await measure(`${title}: puts and searches`, (i) => (i % 2 === 0 ? putOf(org, i / 2 % ITEMS, `${i} ${text}`) : search));
}
for (let tenant = 0; tenant < TENANTS; tenant++)
  for (let id = 0; id < ITEMS; id++) await must(putOf(KINDS.length + tenant, id, filled(TEXT_BYTES / 2, (i) => `${wordOf(id * TEXT_BYTES + i)} `)));
await measure("large tenants that evict each other", (i) => searchOf(KINDS.length + i % TENANTS, "wq "));
await server.stop();
rmSync(directory, { recursive: true });
