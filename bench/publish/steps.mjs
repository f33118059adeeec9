// What `./dev bench --publish` measures: each figure that the README or a page of the manual cites.
import { spawn } from "node:child_process";
import { once } from "node:events";
import { existsSync, readFileSync, renameSync, writeFileSync } from "node:fs";
import { asResults } from "./page.mjs";

/** @typedef {{ name: string, minutes: number, command: string[] }} Step `name` is that of its block, and `minutes` an estimate for two cores */

/** @param {string} names separated by spaces */
const rows = (names) => names.split(" ").flatMap((name) => ["--row", name]);

/**
 * @param {string} directory for the data
 * @param {boolean} isQuick
 * @returns {Step[]}
 */
export function listSteps(directory, isQuick) {
  const quick = isQuick ? ["--quick"] : [], unlessQuick = (/** @type {string[]} */ ...words) => (isQuick ? [] : words);
  /** @param {string} path @param {...string} words */
  const script = (path, ...words) => [process.execPath, `bench/${path}.mjs`, directory, ...quick, ...words];
  /** @param {string} name */
  const only = (name) => ["--only", name, "--directory", directory, ...quick];
  const procedures = [...only("procedures"), ...rows("limiter new-order tpcb transfer queue ring-new-order")];
  const cold = rows("load A-zipf B-zipf C-zipf E-zipf A-uniform C-uniform transfer chat beside-scans");
  return [
    { name: "headline", minutes: 10, command: script("headline") },
    { name: "sustained", minutes: 9, command: script("sustained/sustained", ...unlessQuick("--items", "5000000"), "--nodes", "1", "--store", "lmdb", "rate") },
    { name: "cold", minutes: 15, command: script("cold/cold", ...cold, ...unlessQuick("--pairs", "3", "--scale", "0.5")) },
    { name: "loads", minutes: 12, command: script("loads/loads") },
    { name: "sizes", minutes: 2, command: script("sizes") },
    { name: "embedded", minutes: 1, command: ["bench/run", ...only("embedded")] },
    { name: "search", minutes: 1, command: script("search") },
    // Only this step needs the packaged build, so a run that resumes after it does not make that again.
    { name: "procedures", minutes: 16, command: isQuick ? ["bench/run", ...procedures] : ["./dev", "bench", "--packaged", ...procedures] },
    { name: "gateway", minutes: 2, command: script("gateway/gateway") },
    { name: "streams", minutes: 1, command: script("streams") },
    { name: "recovery", minutes: 1, command: script("recovery", "puts") },
    { name: "tls", minutes: 1, command: script("tls") },
    { name: "cluster", minutes: 2, command: script("cluster") },
    { name: "etcd", minutes: 1, command: script("ring", "etcd") },
    { name: "replicated", minutes: 3, command: script("replicated/replicated", ...rows("three-valkey six-valkey six-leaders-valkey"), ...unlessQuick("--pairs", "7")) },
    { name: "capacity", minutes: 9, command: script("capacity/capacity") },
    { name: "scaling", minutes: 3, command: script("scaling", "quotas") },
    { name: "latency", minutes: 1, command: script("ring", "latency") },
    { name: "trips", minutes: 2, command: script("trips/trips", "trips") },
    { name: "cache", minutes: 1, command: script("cache", "hits", "latency", "lag") },
  ];
}

/** Shows a command's output as it comes, and returns it. A signal that ends this program ends the command too. @param {string[]} command */
async function capture([program, ...words]) {
  const child = spawn(program, words, { stdio: ["ignore", "pipe", "inherit"], detached: true });
  const end = () => child.pid && process.kill(-child.pid, "SIGTERM");
  let output = "";
  child.stdout.setEncoding("utf8").on("data", (text) => {
    output += text;
    process.stderr.write(text);
  });
  process.on("exit", end);
  const [status, signal] = await once(child, "close").finally(() => process.off("exit", end));
  if (status !== 0) throw new Error(`it has ended with ${signal ?? `status ${status}`}`);
  return output;
}

/**
 * Runs each step whose results are not in `folder` yet, and saves them there. A failure does not stop the other steps.
 * @param {Step[]} steps
 * @param {string} folder
 * @returns {Promise<{ results: Map<string, string>, failures: string[] }>}
 */
export async function runSteps(steps, folder) {
  const pathOf = (/** @type {Step} */ { name }) => `${folder}/${name}.md`, isDone = (/** @type {Step} */ step) => existsSync(pathOf(step));
  const failures = [], open = steps.filter((step) => !isDone(step));
  for (const [i, step] of open.entries()) {
    const minutes = open.slice(i).reduce((sum, each) => sum + each.minutes, 0);
    console.error(`\n## ${step.name} (${i + 1} of ${open.length}; at full size, about ${minutes} min remain)\n`);
    try {
      writeFileSync(`${pathOf(step)}.new`, asResults(await capture(step.command)));
      renameSync(`${pathOf(step)}.new`, pathOf(step));
    } catch (error) {
      failures.push(`${step.name}: ${error instanceof Error ? error.message : error}`);
    }
  }
  return { results: new Map(steps.filter(isDone).map((step) => [step.name, readFileSync(pathOf(step), "utf8")])), failures };
}
