// Whether clients that send half a request, or read no reply, can end a server or delay another client:
//
//   node bench/crowd.mjs DIRECTORY [--quick]
//
// The server runs with its default limits in a control group with 1 GiB of memory, which includes its socket buffers. Creating the
// group usually needs root. Without one, the result says that there was no cap.
// PERILUNE is the program, by default that of the release build. It needs more than 5,000 open files.
import { once } from "node:events";
import { mkdirSync, readFileSync, rmSync } from "node:fs";
import { connect } from "node:net";
import { createInterface } from "node:readline";
import { setTimeout } from "node:timers/promises";
import { Worker, isMainThread, parentPort, workerData } from "node:worker_threads";
import { createCap } from "./support/cgroup.mjs";
import { startServer } from "./support/server.mjs";

const MIB = 1 << 20;
const CAP_BYTES = 1024 * MIB, P99_MS_MAX = 50;
const HALF_BYTES = MIB, ITEM_BYTES = 300_000, UNREAD_GETS = 16;

/**
 * A well-behaved client. Its function resolves to the reply, and fails for an error.
 * @param {number} port
 */
function open(port) {
  const socket = connect({ port, host: "127.0.0.1", noDelay: true });
  const lines = createInterface({ input: socket })[Symbol.asyncIterator]();
  return async (/** @type {string} */ request) => {
    socket.write(`${request}\n`);
    const { value } = await lines.next();
    if (!value?.startsWith("OK")) throw new Error(`${request.slice(0, 40)}: ${value ?? "the connection was closed"}`);
    return value;
  };
}

/**
 * On a thread of its own, so that the crowd's sockets do not delay it. It sends a get every 2 ms without waiting for the
 * earlier ones, so a pause of the server counts for every get that it has delayed.
 * @param {number} port
 */
async function probe(port) {
  const ask = open(port), times = /** @type {number[]} */ ([]);
  let isOver = false;
  await ask("PING");
  parentPort?.once("message", () => (isOver = true)).postMessage("ready");
  let last;
  while (!isOver) {
    const sent = performance.now();
    last = ask('GET Bench {"K":"small"}').then(() => times.push(performance.now() - sent));
    await setTimeout(2);
  }
  await last;
  parentPort?.postMessage(times.sort((a, b) => a - b));
}

/**
 * What each kind of client sends, and where.
 * @param {import("./support/server.mjs").Server} server
 * @returns {[number, Buffer][]}
 */
function misbehaviours(server) {
  const head = (/** @type {string} */ call, /** @type {number} */ length) => "POST / HTTP/1.1\r\nHost: a\r\nX-Amz-Date: 20260101T000000Z\r\n" +
    "Authorization: AWS4-HMAC-SHA256 Credential=a/20260101/us-east-1/dynamodb/aws4_request, SignedHeaders=host, Signature=0\r\n" +
    `Content-Type: application/x-amz-json-1.0\r\nX-Amz-Target: DynamoDB_20120810.${call}\r\nContent-Length: ${length}\r\n\r\n`;
  const get = '{"TableName":"Bench","Key":{"K":{"S":"large"}}}';
  return [
    [server.line, Buffer.from(`PUT Bench {"K":"${"x".repeat(HALF_BYTES)}`)],
    [server.http, Buffer.from(head("PutItem", 2 * HALF_BYTES) + " ".repeat(HALF_BYTES))],
    [server.line, Buffer.from('GET Bench {"K":"large"}\n'.repeat(UNREAD_GETS))],
    [server.http, Buffer.from((head("GetItem", get.length) + get).repeat(UNREAD_GETS))],
  ];
}

/** @param {number} pid */
const residentBytes = (pid) => 1024 * Number(/VmHWM:\s*(\d+)/.exec(readFileSync(`/proc/${pid}/status`, "latin1"))?.[1]);

function tryCap() {
  try {
    return createCap(CAP_BYTES);
  } catch (error) {
    console.log(`NO MEMORY CAP: cannot create a control group (${error}). Only resident memory is measured, without socket buffers`);
    return undefined;
  }
}

async function measure() {
  const [place, quick] = process.argv.slice(2);
  if (!place) throw new Error("usage: crowd.mjs DIRECTORY [--quick]");
  const [CLIENTS, SECONDS] = quick ? [40, 1] : [5000, 10]; // they arrive during that time, and then stay for as long
  const directory = `${place}/crowd`;
  rmSync(directory, { recursive: true, force: true });
  mkdirSync(directory, { recursive: true });
  const cap = tryCap(), budget = cap ? [] : ["--client-memory-mb", String(CAP_BYTES / 4 / MIB)];
  const server = await startServer([...cap?.command ?? [], process.env.PERILUNE ?? "build/release/perilune"],
    ["--data", directory, "--scripts", "bench/tables", "--log-level", "error", ...budget]);
  let isStopping = false;
  server.ended.then(() => {
    if (!isStopping) throw new Error("NOT REACHED: the server has ended");
  });
  const ask = open(server.line);
  await ask('PUT Bench {"K":"small","V":"v"}');
  await ask(`PUT Bench {"K":"large","V":"${"x".repeat(ITEM_BYTES)}"}`);

  let peakBytes = 0, socketBytes = 0;
  const watch = setInterval(() => {
    const used = cap?.usedBytes() ?? { all: residentBytes(server.pid), sockets: 0 };
    peakBytes = Math.max(peakBytes, used.all);
    socketBytes = Math.max(socketBytes, used.sockets);
  }, 20);
  const prober = new Worker(new URL(import.meta.url), { workerData: server.line });
  await once(prober, "message");

  const kinds = misbehaviours(server), sockets = [], begun = performance.now();
  for (let i = 0; i < CLIENTS; i++) {
    const [port, bytes] = kinds[i % kinds.length], socket = connect(port, "127.0.0.1").pause();
    await once(socket, "connect");
    socket.on("error", () => {}).write(bytes); // the server closes the largest clients
    sockets.push(socket);
    const earlyMs = begun + (i * SECONDS * 1000) / CLIENTS - performance.now();
    if (earlyMs > 1) await setTimeout(earlyMs);
  }
  await setTimeout(SECONDS * 1000);
  prober.postMessage("stop");
  const [times] = await once(prober, "message");
  await prober.terminate();
  clearInterval(watch);
  const [userTicks, systemTicks] = readFileSync(`/proc/${server.pid}/stat`, "latin1").split(") ")[1].split(" ").slice(11).map(Number);
  for (const socket of sockets) socket.destroy();
  isStopping = true;
  await server.stop();
  rmSync(directory, { recursive: true });

  const p99 = times[Math.floor(times.length * 0.99)];
  console.log(`${CLIENTS} clients that send half a request or read no reply, on both ports`);
  console.log(`  most memory of the server: ${Math.round(peakBytes / MIB)} MiB of ${CAP_BYTES / MIB}   ` +
    (peakBytes > CAP_BYTES ? "NOT REACHED" : cap ? "reached" : "without a cap"));
  if (cap) console.log(`  most of that in socket buffers: ${Math.round(socketBytes / MIB)} MiB (control groups version ${cap.version})`);
  console.log(`  CPU time of the server: ${((userTicks + systemTicks) / 100).toFixed(1)} s`);
  console.log(`  ${times.length} gets of another client: p99 ${p99.toFixed(1)} ms, longest ${times.at(-1).toFixed(1)} ms; ` +
    `p99 under ${P99_MS_MAX} ms   ${p99 < P99_MS_MAX ? "reached" : "NOT REACHED"}`);
}

await (isMainThread ? measure() : probe(workerData));
