// Compares perilune local to dynalite, as a database for tests: node bench/local.mjs DIRECTORY [--quick]
import { mkdirSync, rmSync, writeFileSync } from "node:fs";
import { Agent, request } from "node:http";
import { connect } from "node:net";
import { installDynalite } from "./support/contenders.mjs";
import { freePort, memory, pause, PROGRAM } from "./support/nodes.mjs";
import { measurePairs, printHead, printRow, spread, untilIdle, verdict } from "./support/pairs.mjs";
import { launch, median } from "./support/server.mjs";

const [place, quick] = process.argv.slice(2);
if (!place) throw new Error("usage: local.mjs DIRECTORY [--quick]");
const [PAIRS, ROUNDS, IDLE_MS] = quick ? [1, 2, 100] : [9, 50, 1000];
const [SEED_TABLES, SEED_ITEMS, SMALL_ITEMS] = [10, 1000, 25];
const START_MS_MAX = 30000;
const seed = `${place}/local-seed`;
const agent = new Agent({ keepAlive: true });

// Neither server checks the signature, but both want one.
const HEADERS = {
  "content-type": "application/x-amz-json-1.0",
  "x-amz-date": "20260101T000000Z",
  authorization: "AWS4-HMAC-SHA256 Credential=a/20260101/us-east-1/dynamodb/aws4_request, SignedHeaders=host, Signature=0",
};

/**
 * @param {number} port
 * @param {string} call
 * @param {object} input
 * @returns {Promise<any>} the answer. It is an error unless the status is 200
 */
function ask(port, call, input = {}, path = "/") {
  const headers = { ...HEADERS, "x-amz-target": `DynamoDB_20120810.${call}` };
  return new Promise((resolve, reject) => {
    const sent = request({ host: "127.0.0.1", port, path, method: "POST", headers, agent }, (response) => {
      let body = "";
      response.on("data", (text) => (body += text));
      response.on("end", () => (response.statusCode === 200 ? resolve(JSON.parse(body)) : reject(new Error(`${call}: ${body}`))));
    });
    sent.on("error", reject).end(JSON.stringify(input));
  });
}

/**
 * A client that costs less than Node's, which takes longer for a call than Perilune does. One call at a time.
 * @param {number} port
 * @returns {{ ask: typeof ask, close: () => void }}
 */
function openSocket(port) {
  const socket = connect({ host: "127.0.0.1", port, noDelay: true }).setEncoding("latin1");
  const headers = Object.entries({ ...HEADERS, host: "127.0.0.1" }).map(([name, value]) => `${name}: ${value}\r\n`).join("");
  /** @type {(response: string) => void} */
  let answered;
  let input = "";
  socket.on("data", (text) => {
    input += text;
    const start = input.indexOf("\r\n\r\n") + 4;
    if (start < 4 || input.length < start + Number(/content-length: *(\d+)/i.exec(input)?.[1])) return;
    answered(input);
    input = "";
  });
  return {
    close: () => socket.destroy(),
    async ask(_, call, input = {}) {
      const body = JSON.stringify(input);
      socket.write(`POST / HTTP/1.1\r\n${headers}x-amz-target: DynamoDB_20120810.${call}\r\ncontent-length: ${body.length}\r\n\r\n${body}`);
      const response = await new Promise((resolve) => (answered = resolve));
      if (!response.startsWith("HTTP/1.1 200")) throw new Error(`${call}: ${response}`);
      return JSON.parse(response.slice(response.indexOf("\r\n\r\n")));
    },
  };
}

const dynalite = await installDynalite();
/** @type {((port: string) => string[])[]} */
const COMMANDS = [
  (port) => [PROGRAM, "local", "-inMemory", "-sharedDb", "-port", port, "--log-level", "warn"],
  (port) => [process.execPath, dynalite, "--host", "127.0.0.1", "--port", port, "--createTableMs", "0", "--deleteTableMs", "0"],
];

/**
 * @param {number} which 0 for Perilune, 1 for dynalite
 * @param {...string} flags
 */
async function start(which, ...flags) {
  const port = await freePort();
  const begun = performance.now();
  const server = launch([...COMMANDS[which](`${port}`), ...flags]);
  for (;;) {
    try {
      await ask(port, "ListTables");
      return { ...server, port, answerMs: performance.now() - begun };
    } catch (error) {
      if (performance.now() - begun > START_MS_MAX) throw error;
      await pause(1);
    }
  }
}

/**
 * The median time of an action, in milliseconds.
 * @param {() => Promise<unknown>} action
 */
async function time(action) {
  const times = [];
  for (let round = 0; round < ROUNDS; round++) {
    const begun = performance.now();
    await action();
    times.push(performance.now() - begun);
  }
  return median(times);
}

/** @param {string} TableName */
const definition = (TableName) => ({
  TableName,
  BillingMode: "PAY_PER_REQUEST",
  AttributeDefinitions: [{ AttributeName: "id", AttributeType: "S" }],
  KeySchema: [{ AttributeName: "id", KeyType: "HASH" }],
});

/** @param {number} count */
const items = (count) => Array.from({ length: count }, (_, i) => ({ id: { S: `item-${i}` }, text: { S: "x".repeat(100) } }));

/**
 * What a test does for its own table. It waits only where the answer says that it must.
 * @param {number} port
 * @param {typeof ask} send
 */
async function useSmallTable(port, send) {
  const TableName = "Small";
  let status = (await send(port, "CreateTable", definition(TableName))).TableDescription.TableStatus;
  while (status !== "ACTIVE") status = (await send(port, "DescribeTable", { TableName })).Table.TableStatus;
  await send(port, "BatchWriteItem", { RequestItems: { [TableName]: items(SMALL_ITEMS).map((Item) => ({ PutRequest: { Item } })) } });
  await send(port, "DeleteTable", { TableName });
  while ((await send(port, "ListTables")).TableNames.length > 0) continue;
}

async function measureReset() {
  mkdirSync(seed, { recursive: true });
  const names = Array.from({ length: SEED_TABLES }, (_, i) => `Table${i}`);
  writeFileSync(`${seed}/tables.json`, JSON.stringify(names.map(definition)));
  for (const name of names) writeFileSync(`${seed}/${name}.json`, JSON.stringify({ Items: items(SEED_ITEMS / SEED_TABLES) }));
  const server = await start(0, "--seed", seed);
  const times = [];
  while (times.length < PAIRS) times.push(await time(() => ask(server.port, "Reset", {}, "/reset")));
  const { Count } = await ask(server.port, "Scan", { TableName: names[0], Select: "COUNT" });
  if (Count !== SEED_ITEMS / SEED_TABLES) throw new Error(`after a reset, ${names[0]} has ${Count} items`);
  await server.stop();
  rmSync(seed, { recursive: true });
  return times;
}

/**
 * @param {string} what
 * @param {number[][]} results of Perilune, and perhaps of dynalite
 * @param {string} unit
 * @param {string} goal
 * @param {boolean} isReached
 */
function report(what, [ours, theirs], unit, goal, isReached) {
  printRow(what, spread(ours, unit), theirs ? spread(theirs, unit) : "", verdict(isReached, goal));
}

console.log(`${PAIRS} pairs; ${ROUNDS} rounds of each action`);
printHead("measure", "Perilune", "dynalite", "goal");

/** @type {number[][]} */
const megabytes = [[], []];
const starts = await measurePairs(PAIRS, async (which) => {
  const server = await start(which);
  await pause(IDLE_MS);
  megabytes[which].push(memory(server.pid, "VmRSS") / 1e6);
  await server.stop();
  return server.answerMs;
});
report("from the start to the first answer", starts.results, " ms", "at most 50", starts.medians[0] <= 50);
report("resident memory when idle", megabytes, " MB", "under 30", median(megabytes[0]) < 30);

const resetMs = await measureReset();
report("a reset", [resetMs], " ms", "at most 10", median(resetMs) <= 10);

const servers = [await start(0), await start(1)];
for (const client of ["Node's HTTP client", "a plain socket"]) {
  const small = await measurePairs(PAIRS, async (which) => {
    await Promise.all(servers.map(untilIdle));
    const socket = client === "a plain socket" ? openSocket(servers[which].port) : undefined;
    const ms = await time(() => useSmallTable(servers[which].port, socket?.ask ?? ask));
    socket?.close();
    return ms;
  });
  report(`a small table, with ${client}`, small.results, " ms",
    `10 times as fast (it is ${(1 / small.ratio).toFixed(1)})`, small.ratio <= 0.1);
}
const floorMs = await time(async () => {
  for (let i = 0; i < 4; i++) await ask(servers[0].port, "ListTables");
});
console.log(`\nFour calls that do no work take ${floorMs.toFixed(2)} ms with Node's HTTP client. The small table needs four calls too.`);
await Promise.all(servers.map((server) => server.stop()));
agent.destroy();
