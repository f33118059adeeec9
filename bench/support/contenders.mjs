// Perilune, Redis and memcached under the same load. By default, the first two sync every write before they acknowledge it.
import { existsSync, readdirSync } from "node:fs";
import { dirname, resolve as absolute } from "node:path";
import { client, freePort, PROGRAM, run, until } from "./nodes.mjs";
import { launch, startServer } from "./server.mjs";

/** @typedef {{ pid: number, port: number, protocol: string, stop: () => Promise<unknown> }} Contender */

export const VALUE_BYTES = 256;
export const CONNECTIONS = 64;
/** ./dev unpacks Debian's packages here, because installing them would start services. */
export const UNPACKED = absolute("build/debian-contenders");
/** ./dev installs it from conda-forge, if micromamba is there. */
export const VALKEY = "build/valkey/bin/valkey-server";
/** The program of ./dev package, which `./dev bench --packaged` builds. */
export const PACKAGED = "build/packaged/perilune";

/** The paths in a directory, which may be missing. @param {string} directory */
export const pathsIn = (directory) => (existsSync(directory) ? readdirSync(directory).map((name) => `${directory}/${name}`) : []);

/** The environment in which the programs that are unpacked in `root` run. @param {string} root */
export const environmentFor = (root) => ({
  PATH: `${root}/usr/bin:${process.env.PATH}`,
  LD_LIBRARY_PATH: [...pathsIn(`${root}/usr/lib`), ...pathsIn(`${root}/lib`), process.env.LD_LIBRARY_PATH].filter(Boolean).join(":"),
});
Object.assign(process.env, environmentFor(UNPACKED));

/** Runs a command, and returns what it prints. @param {(string | number)[]} command */
export async function output(command, input = "") {
  const running = run(`${command[0]}`, command.slice(1).map(String), { timeout: 300000 });
  running.child.stdin?.on("error", () => {}).end(input); // the exit status reports a failure
  return (await running).stdout;
}

/**
 * @param {string} directory
 * @param {string} scripts
 * @param {string[]} options of `serve`
 * @returns {Promise<Contender>}
 */
export async function startPerilune(directory, scripts, program = PROGRAM, options = []) {
  const server = await startServer([program], ["--data", `${directory}/perilune`, "--scripts", scripts, "--sync", "always", ...options]);
  return { ...server, port: server.line, protocol: "line" };
}

/**
 * @param {string} directory
 * @param {string[]} options more of them
 * @returns {Promise<Contender>}
 */
export async function startRedis(directory, isDurable = true, program = "redis-server", options = []) {
  const port = await freePort();
  const { lines, ...redis } = launch([program, "--port", `${port}`, "--bind", "127.0.0.1", "--dir", directory, "--save", "",
    "--appendonly", isDurable ? "yes" : "no", "--appendfsync", "always", "--auto-aof-rewrite-percentage", "0", ...options]);
  let log = "";
  await new Promise((resolve, reject) => {
    lines.on("line", (line) => (line.includes("Ready to accept connections") ? resolve(line) : (log += `${line}\n`)));
    lines.on("close", () => reject(new Error(`${program} did not start:\n${log}`)));
  });
  return { ...redis, port, protocol: "resp" };
}

/**
 * The server that answers with fixed bytes (bench/floor/floor.c).
 * @returns {Promise<Contender | undefined>} nothing if the kernel refuses io_uring
 */
export async function startFloor() {
  const { pid, lines, stop } = launch([`${dirname(PROGRAM)}/bench/floor`]);
  for await (const port of lines) return { pid, port: Number(port), protocol: "line", stop };
  return undefined;
}

/** @returns {Promise<Contender>} */
export async function startMemcached() {
  const port = await freePort();
  const { pid, stop } = launch(["memcached", "--port", `${port}`, "--listen", "127.0.0.1", "--memory-limit", "256", "--user", "nobody"]);
  await until("memcached is ready", () => {
    const { ask, close } = client(port);
    return ask("version").catch(() => false).finally(close);
  }, 10000);
  return { pid, port, protocol: "memcached", stop };
}

/** Returns the folder that has their node_modules. @param {...string} packages as NAME@VERSION */
export async function installPackages(...packages) {
  const prefix = absolute(`build/bench/npm/${packages.join("+")}`);
  if (!existsSync(prefix)) await run("npm", ["install", "--silent", "--no-audit", "--no-fund", "--prefix", prefix, ...packages]);
  return prefix;
}

/** Returns the path of its program. */
export const installDynalite = async () => `${await installPackages("dynalite@4.0.0")}/node_modules/.bin/dynalite`;

/** @typedef {{ per_second: number, p99_us: number, max_us: number }} Rates */
/**
 * `windows` needs the option --window, and `kinds` needs --mix.
 * @typedef {Rates & { requests: number, sent: number, failed: number, seconds: number, p50_us: number, windows: Rates[],
 *   kinds: Record<string, { p50_us: number, p99_us: number }> }} Result
 */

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
