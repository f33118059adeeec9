// `./dev campaign starved [RESTARTS]`: a ring must settle after each restart, although its nodes lack CPU time.
//
// Six nodes with TLS and the default timeouts get a tenth of a core each, and their clients ask for more than they can
// serve. The nodes are stopped and killed by turns. It needs the right to create control groups. PL_CPU_PERCENT changes
// the share of a core. After a failure, and with PL_KEEP, the nodes' logs stay in build/logs/starved.
import { mkdirSync, mkdtempSync, readFileSync, rmSync } from "node:fs";
import { connect } from "node:net";
import { tmpdir } from "node:os";
import { createQuota } from "../../bench/support/cgroup.mjs";
import { Nodes, pause, PROGRAM, run } from "../../bench/support/nodes.mjs";
import { median } from "../../bench/support/server.mjs";

const RESTARTS = Number(process.argv[2] ?? 20), LIMIT_S = 300;
const NAMES = ["n1", "n2", "n3", "n4", "n5", "n6"];
const PERIOD_US = 100000, QUOTA_US = PERIOD_US * Number(process.env.PL_CPU_PERCENT ?? 10) / 100;
const CONNECTIONS = 24, IN_FLIGHT = 32, KEYS = 5000; // connections for each node, and requests on each
const LOGS = `build/logs/starved${process.env.PL_KEEP ? `-${process.pid}` : ""}`;
const TEXT = "x".repeat(200);

const key = () => `{"K":${Math.floor(Math.random() * KEYS)}}`;

/** Each connection sends one kind of request. Each reply is one line. */
const REQUESTS = [
  () => `UPDATE Things ${key()} SET Body = "${TEXT}" ADD N 1`,
  () => `UPDATE Things ${key()} ADD N 1`,
  () => `GET Things ${key()}`,
  () => `GET Things ${key()} CONSISTENT`,
  () => `SCAN Things FILTER N > 1 COUNT LIMIT 200`,
  () => `EVAL "local n = 0 for i = 1, 5000 do n = n + i end return n"`,
];

process.setMaxListeners(0); // each server and each quota adds one
const folder = mkdtempSync(`${tmpdir()}/perilune-starved-`);
const nodes = new Nodes(`${folder}/data`, ["--ring", "--log-level", "info", "--cluster-secret", `${folder}/secret`]);
const quotas = new Map(NAMES.map((name) => [name, createQuota(name, QUOTA_US, PERIOD_US)]));
const replies = { served: 0, failed: 0 };

/** @param {string} name */
function start(name) {
  const logged = ["sh", "-c", 'exec "$@" 2>>"$0"', `${LOGS}/${name}.log`];
  const options = ["--name", name, "--zone", "abc"[NAMES.indexOf(name) % 3]];
  return nodes.start(name, { before: [...quotas.get(name), ...logged], options });
}

/** One client, which always has IN_FLIGHT requests waiting until its node ends. */
function flood(port, request) {
  const socket = connect(port, "127.0.0.1").setEncoding("latin1");
  let tag = 0, rest = "";
  const send = (count) => socket.write(Array.from({ length: count }, () => `#${++tag} ${request()}\n`).join(""));
  socket.on("error", () => socket.destroy());
  socket.on("data", (text) => {
    const lines = (rest + text).split("\n");
    rest = lines.pop();
    for (const line of lines) {
      if (/^#\d+ ERR (Syntax|Validation)/.test(line)) throw new Error(`${request()}: ${line}`);
      replies[/^#\d+ ERR/.test(line) ? "failed" : "served"]++;
    }
    send(lines.length);
  });
  send(IN_FLIGHT);
}

/** @param {string} name */
function overload(name) {
  for (let i = 0; i < CONNECTIONS; i++) flood(nodes.get(name).line, REQUESTS[i % REQUESTS.length]);
}

/** @param {string} name @param {...string} words */
const command = (name, ...words) => run(PROGRAM, [...words, "--connect", `127.0.0.1:${nodes.get(name).line}`]);

/** How often the nodes have logged that so far. @param {RegExp} event */
const countLogged = (event) =>
  NAMES.reduce((sum, name) => sum + (readFileSync(`${LOGS}/${name}.log`, "utf8").match(event)?.length ?? 0), 0);

/** @returns {Promise<number>} the seconds from the signal until `node wait` has succeeded */
async function restart(name, isOrderly, asked) {
  const begun = performance.now();
  await (isOrderly ? nodes.get(name).stop() : nodes.kill(name));
  await start(name);
  overload(name);
  await command(asked, "node", "wait");
  return (performance.now() - begun) / 1000;
}

async function main() {
  const times = [];
  await run(PROGRAM, ["secret", `${folder}/secret`]);
  for (const name of NAMES) await start(name);
  await command("n1", "ring", "wait", "--nodes", "6", "--timeout", "600");
  await nodes.ask("n1", 'CREATE Things {"partition_key":"K:N"}');
  NAMES.forEach(overload);
  console.log("restart  node  signal   seconds   served   failed  lost links");
  for (let i = 0; i < RESTARTS; i++) {
    const name = NAMES[i % 6], isOrderly = (i + Math.floor(i / 6)) % 2 === 0, lost = countLogged(/lost a node/g);
    replies.served = replies.failed = 0;
    await pause(5000); // the queues fill again
    times.push(await restart(name, isOrderly, NAMES[(i + 1) % 6]));
    const cells = [times[i].toFixed(1), replies.served, replies.failed, countLogged(/lost a node/g) - lost];
    console.log(`${`${i + 1}`.padStart(7)}  ${name}    ${isOrderly ? "SIGTERM" : "SIGKILL"}`,
      ...cells.map((cell) => `${cell}`.padStart(8)));
    if (times[i] > LIMIT_S) throw new Error(`the ring has needed more than ${LIMIT_S} s`);
    if (replies.served === 0) throw new Error("no client was served");
  }
  console.log(`median ${median(times).toFixed(1)} s, longest ${Math.max(...times).toFixed(1)} s`);
}

rmSync(LOGS, { recursive: true, force: true });
mkdirSync(LOGS, { recursive: true });
try {
  await main();
  if (!process.env.PL_KEEP) rmSync(LOGS, { recursive: true });
} catch (error) {
  console.error(`${error.message.trim()}\nThe logs are in ${LOGS}.`);
  process.exitCode = 1;
}
await nodes.remove();
rmSync(folder, { recursive: true });
