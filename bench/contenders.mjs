// Perilune and Redis under the same load. Both sync every write before they acknowledge it.
import { spawn } from "node:child_process";
import { once } from "node:events";
import { dirname } from "node:path";
import { freePort, PROGRAM, run, until } from "./nodes.mjs";
import { startServer } from "./server.mjs";

/** @typedef {{ pid: number, port: number, protocol: string, stop: () => Promise<unknown> }} Contender */

export const VALUE_BYTES = 256;
export const CONNECTIONS = 64;

/**
 * @param {string} directory
 * @param {string} scripts
 * @returns {Promise<Contender>}
 */
export async function startPerilune(directory, scripts) {
  const server = await startServer([PROGRAM], ["--data", `${directory}/perilune`, "--scripts", scripts, "--sync", "always"]);
  return { ...server, port: server.line, protocol: "line" };
}

/**
 * @param {string} directory
 * @returns {Promise<Contender>}
 */
export async function startRedis(directory) {
  const port = await freePort();
  const redis = spawn("redis-server", ["--port", `${port}`, "--bind", "127.0.0.1", "--dir", directory, "--save", "",
    "--appendonly", "yes", "--appendfsync", "always", "--auto-aof-rewrite-percentage", "0"], { stdio: ["ignore", "pipe", "inherit"] });
  const ended = once(redis, "exit");
  process.on("exit", () => redis.kill("SIGKILL"));
  let log = "";
  redis.stdout.on("data", (text) => (log += text));
  await until("Redis is ready", async () => {
    if (redis.exitCode !== null) throw new Error(`Redis did not start:\n${log}`);
    return log.includes("Ready to accept connections");
  });
  const stop = () => {
    redis.kill();
    return ended;
  };
  return { pid: Number(redis.pid), port, protocol: "resp", stop };
}

/** @typedef {{ per_second: number, p99_us: number, max_us: number }} Rates */
/** @typedef {Rates & { requests: number, windows: Rates[] }} Result `windows` needs the option --window */

/**
 * One run of the load generator.
 * @param {{ protocol: string, port: number }} server
 * @param {number} keys
 * @param {...(string | number)} options of the load generator
 * @returns {Promise<Result>}
 */
export async function generate({ protocol, port }, keys, ...options) {
  const { stdout } = await run(`${dirname(PROGRAM)}/bench/load`, ["--protocol", protocol, "--port", port, "--keys", keys,
    "--value-bytes", VALUE_BYTES, "--connections", CONNECTIONS, ...options].map(String));
  return JSON.parse(stdout);
}

/**
 * The requests per second of one run.
 * @param {Parameters<typeof generate>} args
 */
export const load = async (...args) => (await generate(...args)).per_second;
