// A server under measure: what bench/instructions.mjs and bench/beside.mjs share.
import { spawn } from "node:child_process";
import { createInterface } from "node:readline";

// A signal alone would end this program without "exit", and so leave its servers behind.
for (const signal of ["SIGINT", "SIGTERM", "SIGHUP"]) process.on(signal, () => process.exit(1));

/**
 * @typedef {object} Server
 * @property {number} pid
 * @property {number} line the port of the line protocol
 * @property {number} http the port of DynamoDB's API
 * @property {string} [peer] where other nodes of its cluster reach it
 * @property {number} startedMs how long it took until it listened on both
 * @property {Promise<unknown>} ended
 * @property {number} [dax] its port, with --dax
 * @property {() => Promise<unknown>} stop resolves when it has ended
 */

const COMMON = ["--log-level", "warn", "--listen", "127.0.0.1:0", "--http", "127.0.0.1:0"];

/**
 * Starts a process, which does not outlive this program.
 * @param {string[]} command
 * @param {Record<string, string>} [environment] besides this program's own
 */
export function launch([program, ...words], environment) {
  const child = spawn(program, words, { stdio: ["ignore", "pipe", "inherit"], env: { ...process.env, ...environment } });
  const ended = new Promise((resolve) => child.on("exit", resolve));
  const end = () => child.kill("SIGKILL");
  process.on("exit", end);
  child.on("exit", () => process.off("exit", end));
  const stop = () => {
    child.kill("SIGTERM");
    return ended;
  };
  return { pid: Number(child.pid), lines: createInterface({ input: child.stdout }), ended, stop };
}

/**
 * Resolves when the server listens; its ports are on the lines that it prints.
 * @param {string[]} command the program, perhaps behind another one that runs it
 * @param {string[]} options of `serve`
 * @param {Record<string, string>} [environment] besides this program's own
 * @returns {Promise<Server>}
 */
export async function startServer(command, options, environment) {
  const begun = performance.now();
  const { lines, ...server } = launch([...command, "serve", ...COMMON, ...options], environment);
  const ports = [];
  let peer;
  for await (const line of lines) {
    const port = line.match(/^ {2}(?:line protocol|DynamoDB API|DAX) .*?127\.0\.0\.1:(\d+)/)?.[1];
    if (port) ports.push(Number(port));
    peer ??= line.match(/^ {2}other nodes +(\S+)/)?.[1];
    if (!line.startsWith("  tables ")) continue; // the last of the lines that every start prints
    return { ...server, line: ports[0], http: ports[1], dax: ports[2], peer, startedMs: performance.now() - begun };
  }
  throw new Error(`${command[0]} did not start`);
}

/**
 * Resolves when the cache listens. It may not have reached its origin yet.
 * @param {string[]} command the program, perhaps behind another one that runs it
 * @param {{ line: number, http: number }} origin
 * @param {string[]} options of `cache`
 * @param {string} [key] ID:SECRET, for the origin
 * @returns {Promise<Server>}
 */
export async function startCache(command, origin, options, key = "any:any") {
  const begun = performance.now();
  const [AWS_ACCESS_KEY_ID, AWS_SECRET_ACCESS_KEY] = key.split(":");
  const { lines, ...cache } = launch([...command, "cache", "--origin", `http://127.0.0.1:${origin.http}`,
    "--origin-line", `127.0.0.1:${origin.line}`, ...COMMON, ...options], { AWS_ACCESS_KEY_ID, AWS_SECRET_ACCESS_KEY });
  for await (const line of lines) {
    const ports = line.match(/API at \S*:(\d+), line protocol at \S*:(\d+)(?:, DAX at \S*:(\d+))?/);
    if (ports) return { ...cache, http: Number(ports[1]), line: Number(ports[2]), dax: Number(ports[3] ?? 0), startedMs: performance.now() - begun };
  }
  throw new Error(`${command[0]} did not start`);
}

/**
 * The middle one; of an even number, the upper of the two.
 * @param {number[]} numbers
 */
export const median = (numbers) => [...numbers].sort((a, b) => a - b)[numbers.length >> 1];
