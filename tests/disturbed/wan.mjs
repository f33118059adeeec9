// Links between regions, which delay what passes and can be cut. It prints the port of its one control connection, and ends with
// that connection. Each line there gets one line as its answer:
//
//   OPEN                      the port of a new link, on 127.0.0.1
//   TARGET port target        the link leads to that port of 127.0.0.1
//   DELAY port ms             in each direction
//   RATE port bytes           a second, which all its connections share in each direction. 0: there is no limit
//   CARRIED port              the bytes that have passed, in both directions
//   STATE port up|cut|mute    cut: connections are reset. mute: they stay open, and nothing arrives
//   HOLD port text            lines with this text are held back, while others pass
//   HELD port                 how many lines are held
//   DELIVER port              they are delivered
//   RELEASE port              they are delivered, and no more are held
import { connect, createServer } from "node:net";
import { createInterface } from "node:readline";

/** @typedef {import("node:net").Socket} Socket */
/** @typedef {{ target: number, delayMs: number, rate: number, freeMs: number[], carried: number, state: string, sockets: Set<Socket>, holds: string, held: (() => void)[] }} Link */

const WINDOW_BYTES = 8 << 20; // on the way in one direction, like a TCP window

/** @type {Map<number, Link>} */
const links = new Map();

/**
 * @param {import("node:net").Server} server
 * @returns {Promise<number>} its port
 */
const listen = (server) => new Promise((resolve) => server.listen(0, "127.0.0.1", () =>
  resolve(/** @type {import("node:net").AddressInfo} */ (server.address()).port)));

/** @param {Link} link @param {Socket} to @param {Buffer} bytes */
function writeOrHold(link, to, bytes) {
  if (link.holds === "") return void to.write(bytes);
  for (const line of bytes.toString("latin1").split(/(?<=\n)/)) {
    const write = () => void to.write(line, "latin1");
    if (line.includes(link.holds)) link.held.push(write);
    else write();
  }
}

/** @param {Link} link @param {Socket} from @param {Socket} to @param {number} way */
function pass(link, from, to, way) {
  /** @type {{ dueMs: number, bytes: Buffer }[]} */
  const queue = [];
  let queuedBytes = 0;
  const flow = () => queuedBytes + to.writableLength < (link.rate > 0 ? link.rate / 4 : WINDOW_BYTES) ? from.resume() : from.pause();
  const deliver = () => {
    to.cork();
    while (queue.length > 0 && queue[0].dueMs <= performance.now()) {
      const { bytes } = queue[0];
      queue.shift();
      queuedBytes -= bytes.length;
      if (link.state === "up" && !to.destroyed) writeOrHold(link, to, bytes);
    }
    to.uncork();
    flow();
    if (queue.length > 0) setTimeout(deliver, queue[0].dueMs - performance.now());
  };
  link.sockets.add(from.setNoDelay(true));
  from.on("data", (bytes) => {
    queuedBytes += bytes.length;
    link.carried += bytes.length;
    link.freeMs[way] = link.rate > 0 ? Math.max(link.freeMs[way], performance.now()) + 1000 * bytes.length / link.rate : performance.now();
    if (queue.push({ dueMs: link.freeMs[way] + link.delayMs, bytes }) === 1) deliver();
    flow();
  });
  to.on("drain", flow);
  from.on("error", () => from.destroy());
  from.on("close", () => {
    link.sockets.delete(from);
    if (link.state !== "mute") setTimeout(() => to.destroy(), link.delayMs + 5);
  });
}

async function open() {
  /** @type {Link} */
  const link = { target: 0, delayMs: 0, rate: 0, freeMs: [0, 0], carried: 0, state: "up", sockets: new Set(), holds: "", held: [] };
  const port = await listen(createServer((from) => {
    if (link.state === "cut" || link.target === 0) return from.destroy();
    const to = connect(link.target, "127.0.0.1");
    pass(link, from, to, 0);
    pass(link, to, from, 1);
  }));
  links.set(port, link);
  return port;
}

/** @param {string[]} words */
async function obey([command, port, ...rest]) {
  if (command === "OPEN") return open();
  const link = links.get(Number(port)), value = rest.join(" ");
  if (!link) throw new Error(`there is no link ${port}`);
  if (command === "HELD") return link.held.length;
  if (command === "CARRIED") return link.carried;
  if (command === "TARGET") link.target = Number(value);
  else if (command === "DELAY") link.delayMs = Number(value);
  else if (command === "RATE") link.rate = Number(value);
  else if (command === "HOLD") link.holds = value;
  else if (command === "DELIVER" || command === "RELEASE") {
    if (command === "RELEASE") link.holds = "";
    link.held.splice(0).forEach((write) => write());
  } else if (value !== link.state) {
    if (value !== "mute") link.sockets.forEach((socket) => socket.destroy()); // a muted connection has lost bytes
    link.state = value;
  }
  return "OK";
}

console.log(await listen(createServer(async (control) => {
  control.setNoDelay(true);
  for await (const line of createInterface({ input: control })) control.write(`${await obey(line.split(" "))}\n`);
  process.exit(0);
})));
