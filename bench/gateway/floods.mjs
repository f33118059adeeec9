// Floods at each of the gateway's limits: node bench/gateway/floods.mjs DIRECTORY [--quick]
// The server has its default limits, in a control group with 1 GiB of memory, which usually needs root. The floods come from many
// loopback addresses, so that they reach the limits for all clients too. Meanwhile, 64 clients of the private port make calls.
import { mkdirSync, rmSync } from "node:fs";
import { connect } from "node:net";
import { parseArgs } from "node:util";
import { createCap } from "../support/cgroup.mjs";
import { generate } from "../support/contenders.mjs";
import { freePort, memory, pause, PROGRAM } from "../support/nodes.mjs";
import { cellsOf, measurePairs, printHead, printRow, rounded, untilIdle, verdict } from "../support/pairs.mjs";
import { startServer } from "../support/server.mjs";
import { httpOf } from "./requests.mjs";

/**
 * @typedef {object} Flood
 * @property {string} title
 * @property {number} connections
 * @property {() => string | Buffer} first what a new connection sends
 * @property {(reply: string) => string | Buffer | undefined} [next] what it sends after each reply
 */

const { values: { quick }, positionals: [place] } = parseArgs({ allowPositionals: true, options: { quick: { type: "boolean" } } });
if (!place) throw new Error("usage: floods.mjs DIRECTORY [--quick]");
const directory = `${place}/gateway-floods`;
const [PAIRS, SECONDS, SCALE] = quick ? [1, 0.2, 0.02] : [3, 1, 1];
const CAP_BYTES = 2 ** 30, ADDRESSES = 200, BODY_BYTES_MAX = 262144, REOPEN_MS = 500, GOAL = 1 / 3;

/** A short text message, with a mask of zeros. @param {object} message */
function frameOf(message) {
  const text = JSON.stringify(message);
  return Buffer.concat([Buffer.from([0x81, 0x80 + text.length, 0, 0, 0, 0]), Buffer.from(text)]);
}

/** @param {string} title @param {number} connections @param {() => string} request @returns {Flood} */
const repeating = (title, connections, request) => ({ title, connections, first: request, next: request });

const UPGRADE = "GET /perilune/socket HTTP/1.1\r\nHost: localhost\r\nUpgrade: websocket\r\nConnection: Upgrade\r\nSec-WebSocket-Version: 13\r\n" +
  `Sec-WebSocket-Key: ${btoa("sixteen bytes...")}\r\n\r\n`;
const WAITS = Buffer.concat(Array.from({ length: 200 }, (_, id) => frameOf({ id, call: "linger", args: {}, wait: 30 })));
const LARGE = httpOf("call/linger", { text: "x".repeat(BODY_BYTES_MAX - 100) }, "Prefer: wait=30\r\n"), TOO_LARGE = httpOf("call/linger", { text: "x".repeat(2 * BODY_BYTES_MAX) });
const inventSession = () => `Authorization: Bearer dXNlcg.${crypto.getRandomValues(Buffer.alloc(32)).toString("base64url")}\r\n`;

/** @type {Flood[]} */
const FLOODS = [
  repeating("writes without a session", 400, () => httpOf("call/write_to", { name: "flood" })),
  repeating("invented sessions", 400, () => httpOf("call/get", {}, inventSession())),
  repeating("slow calls", 2000, () => httpOf("call/spin", {})),
  repeating("slow calls that may wait", 2000, () => httpOf("call/spin", {}, "Prefer: wait=30\r\n")),
  repeating("passwords", 400, () => httpOf("call/hash", { password: crypto.randomUUID() })),
  { title: "bodies that are too large", connections: 400, first: () => TOO_LARGE },
  { title: "bodies that never end", connections: 4000, first: () => LARGE.slice(0, -1) },
  { title: "large calls that wait", connections: 4000, first: () => LARGE },
  { title: "sockets with too many waiting calls", connections: 4000, first: () => UPGRADE, next: (reply) => (reply.startsWith("HTTP/1.1 101") ? WAITS : undefined) },
  { title: "connections with half a head", connections: 12000, first: () => UPGRADE.slice(0, 50) },
];

/**
 * Keeps the flood's connections open, and counts the replies by their status. Returns what ends it.
 * @param {number} port
 * @param {Flood} flood
 * @param {Map<string, number>} statuses
 */
function startFlood(port, { connections, first, next }, statuses) {
  const sockets = new Set();
  let isOver = false;
  /** @param {number} i */
  function open(i) {
    if (isOver) return;
    const socket = connect({ host: "127.0.0.1", port, localAddress: `127.0.1.${1 + i % ADDRESSES}` }, () => socket.write(first()));
    sockets.add(socket);
    socket.setEncoding("latin1").on("error", () => {}).on("close", () => (sockets.delete(socket), setTimeout(open, REOPEN_MS, i).unref()));
    socket.on("data", (reply) => {
      const status = /^HTTP\/1\.1 (\d+)|"status":(\d+)/.exec(String(reply))?.findLast(Boolean), more = status && next?.(String(reply));
      if (status) statuses.set(status, (statuses.get(status) ?? 0) + 1);
      if (more) socket.write(more);
    });
  }
  for (let i = 0; i < connections * SCALE; i++) open(i);
  return () => {
    isOver = true;
    for (const socket of sockets) socket.resetAndDestroy();
  };
}

rmSync(directory, { recursive: true, force: true });
mkdirSync(directory, { recursive: true });
/** @type {string[]} */
let capped = [];
try {
  capped = createCap(CAP_BYTES).command;
} catch (error) {
  console.log(`The server has no cap on its memory: ${error}`);
}

printHead(`flood, ${PAIRS} pairs`, "its replies", "private calls beside it", "alone", "ratio", "peak memory", "goal");
for (const flood of FLOODS) {
  const port = await freePort(), statuses = new Map();
  const server = await startServer([...capped, PROGRAM], ["--data", `${directory}/${port}`, "--scripts", "bench/gateway/tables", "--gateway", `127.0.0.1:${port}`, "--log-level", "error"]);
  const pairs = await measurePairs(PAIRS, async (which) => {
    await untilIdle(server);
    const end = which === 0 ? startFlood(port, flood, statuses) : undefined;
    if (end) await pause(1500 * SECONDS);
    const { per_second } = await generate({ protocol: "line", port: server.line }, 1000, "--template", 'CALL write_to {"name":"<1000>"}', "--seconds", SECONDS, "--warmup", 0);
    end?.();
    return per_second;
  });
  printRow(flood.title, [...statuses.keys()].sort().join(", "), ...cellsOf(pairs), `${rounded(memory(server.pid, "VmHWM") / 1e6)} MB`, verdict(pairs.ratio >= GOAL, "a third"));
  await server.stop();
}
rmSync(directory, { recursive: true });
