// Measures the published figures for this commit on this machine, and writes them into docs/internals/benchmarks.md:
//
//   node bench/publish/publish.mjs [--directory DIR] [--output FILE] [--quick]
//
// The results of each step are saved, so the same command resumes after a failure or an interruption. The page changes only when all
// steps have results. With --output, a copy of the page gets them instead. --quick needs that, because its figures mean nothing.
import { createHash } from "node:crypto";
import { mkdirSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { availableParallelism, cpus, release, totalmem } from "node:os";
import { resolve } from "node:path";
import { parseArgs } from "node:util";
import { output } from "../support/contenders.mjs";
import { PROGRAM } from "../support/nodes.mjs";
import { startServer } from "../support/server.mjs";
import { blocksOf, fill } from "./page.mjs";
import { listSteps, runSteps } from "./steps.mjs";

const PAGE = "docs/internals/benchmarks.md", SAVED = "build/bench/published";

/** @param {...string} command */
const ask = async (...command) => (await output(command)).trim();

/** Only the server can say this, because it also avoids io_uring under a seccomp filter. @param {string} directory */
async function usesIoUring(directory) {
  const [log, data] = [`${directory}/probe.log`, `${directory}/probe`];
  const server = await startServer(["sh", "-c", 'exec "$@" 2>"$0"', log, PROGRAM], ["--data", data, "--log-level", "info"]);
  await server.stop();
  const line = /socket I\/O.*/.exec(readFileSync(log, "utf8"))?.[0];
  for (const path of [log, data]) rmSync(path, { recursive: true });
  if (!line) throw new Error("the server's log does not say whether it uses io_uring");
  return !line.includes("plain system calls");
}

/** The text of the block `machine`. @param {string} directory */
async function describeRun(directory) {
  const version = /\d+\.\d+\.\d+/.exec(await ask(PROGRAM, "--version"))?.[0], commit = await ask("git", "rev-parse", "--short=8", "HEAD");
  const fileSystem = (await ask("df", "--output=fstype", directory)).split("\n")[1];
  return `All results are of version ${version}, at commit \`${commit}\`. The machine had ${availableParallelism()} cores (${cpus()[0].model.trim()}), ` +
    `${Math.round(totalmem() / 2 ** 30)} GiB of memory,\nLinux ${/^\d+\.\d+/.exec(release())?.[0]} and ${fileSystem}. It ran both the servers and the load generator. ` +
    `The server ${await usesIoUring(directory) ? "used" : "could not use"} io_uring.`;
}

async function main() {
  const { values: { directory: place = "build/bench", output: target, quick = false } } =
    parseArgs({ options: { directory: { type: "string" }, output: { type: "string" }, quick: { type: "boolean" } } });
  if (quick && (!target || resolve(target) === resolve(PAGE))) throw new Error("--quick measures nothing, so it needs --output with another file than the page");
  const changed = await ask("git", "status", "--porcelain", "--untracked-files=no", "--", ":!*.md");
  if (changed && !quick) throw new Error(`the results must be those of a commit, but these files have changed:\n${changed}`);
  const directory = resolve(place, "publish"), steps = listSteps(directory, quick);
  const expected = ["machine", ...steps.map(({ name }) => name)];
  if (`${blocksOf(readFileSync(PAGE, "utf8"))}` !== `${expected}`) throw new Error(`${PAGE} must have the blocks ${expected.join(", ")}`);

  rmSync(directory, { recursive: true, force: true }); // an interrupted step may have left its data
  mkdirSync(directory, { recursive: true });
  const description = await describeRun(directory);
  // Results of another commit, machine, disk or size must not be mixed with these.
  const folder = `${SAVED}/${createHash("sha256").update(`${description} ${directory} ${quick}`).digest("hex").slice(0, 12)}`;
  mkdirSync(folder, { recursive: true });
  console.error(`${description}\nThe results are saved in ${folder}. Delete a file there to measure it again.`);
  const { results, failures } = await runSteps(steps, folder);
  if (failures.length > 0) throw new Error(`nothing was written, because these steps have failed. The same command repeats only them.\n${failures.join("\n")}`);
  results.set("machine", quick ? `**These figures come from --quick, and measure nothing.**\n${description}` : description);
  writeFileSync(target ?? PAGE, fill(readFileSync(PAGE, "utf8"), results));
  console.log(`\n${target ?? PAGE} is written. Now update the figures in README.md and docs/operate/capacity.md from it.`);
}

await main().catch((error) => {
  console.error(`publish: ${error.message}`);
  process.exit(1);
});
