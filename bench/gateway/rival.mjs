// The procedures of tables/notes.lua as a web server before Redis: node bench/gateway/rival.mjs PORT REDIS_PORT
// Each request is one script, which checks the session. Viewers get server-sent events, from a message of the writing script.
import { hash, randomBytes } from "node:crypto";
import { createServer } from "node:http";
import { connect } from "node:net";
import { createInterface } from "node:readline";
import { json } from "node:stream/consumers";

const [port, redisPort] = process.argv.slice(2).map(Number);

/** All values here are single lines. */
function openRedis() {
  const socket = connect(redisPort, "127.0.0.1").setNoDelay(true), lines = createInterface({ input: socket });
  /** @param {string[]} words */
  const send = (words) => {
    socket.cork();
    socket.write(`*${words.length}\r\n${words.map((word) => `$${Buffer.byteLength(word)}\r\n${word}\r\n`).join("")}`);
    setImmediate(() => socket.uncork());
  };
  return { lines, send };
}

const redis = openRedis(), news = openRedis();
/** @type {((line: string) => void)[]} */
const waiting = [];
redis.lines.on("line", (line) => line.startsWith("$") || waiting.shift()?.(line));

/** @param {...string} words @returns {Promise<string>} */
const ask = (...words) => new Promise((resolve) => {
  waiting.push(resolve);
  redis.send(words);
});

// The arguments are the session's hash, the idempotency key and the text.
const SIGNED_IN = 'local user = redis.call("GET", "s:" .. ARGV[1]) if not user then return redis.error_reply("no session") end';
const ONCE = 'if not redis.call("SET", "k:" .. ARGV[1] .. ARGV[2], "null", "NX", "EX", 600) then return "" end';
/** @type {Record<string, string>} */
const scripts = {
  enter: 'redis.call("SET", "n:" .. ARGV[3], "") redis.call("SET", "s:" .. ARGV[1], ARGV[3], "EX", 3600) return ""',
  get: `${SIGNED_IN} return redis.call("GET", "n:" .. user)`,
  set: `${SIGNED_IN} ${ONCE} redis.call("SET", "n:" .. user, ARGV[3]) return ""`,
  announce: `${SIGNED_IN} ${ONCE} redis.call("SET", "board", ARGV[3]) redis.call("PUBLISH", "news", "=" .. ARGV[3]) return ""`,
  board: `${SIGNED_IN} return redis.call("GET", "board") or ""`,
};
for (const [name, source] of Object.entries(scripts)) scripts[name] = await ask("SCRIPT", "LOAD", source);

/** @type {Set<import("node:http").ServerResponse>} */
const viewers = new Set();
/** @param {string} text */
const eventOf = (text) => `data: ${JSON.stringify(text)}\n\n`;
news.send(["SUBSCRIBE", "news"]);
news.lines.on("line", (line) => {
  if (!line.startsWith("=")) return;
  const event = eventOf(line.slice(1));
  for (const viewer of viewers) viewer.write(event);
});

createServer(async (request, response) => {
  const name = String(request.url?.split("/").at(-1)), args = Object(await json(request));
  const session = name === "enter" ? randomBytes(32).toString("base64url") : String(request.headers.authorization).slice("Bearer ".length);
  const result = await ask("EVALSHA", scripts[name], "0", hash("sha256", session), String(request.headers["idempotency-key"]), args.text ?? args.name ?? "");
  if (result.startsWith("-")) {
    response.writeHead(401).end();
  } else if (name === "board") {
    viewers.add(response.on("close", () => viewers.delete(response)));
    response.writeHead(200, { "content-type": "text/event-stream" }).write(eventOf(result));
  } else {
    response.writeHead(200, { "content-type": "application/json" }).end(JSON.stringify(name === "enter" ? session : result));
  }
}).listen(port, "127.0.0.1", () => console.log("listening"));
