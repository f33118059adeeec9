// How the archive's commands grow with the number of commits: node bench/commits.mjs DIRECTORY [--quick]
// A real archiver makes the commits, with two syncs for each, so DIRECTORY should be in memory.
import { mkdirSync, readFileSync, rmSync } from "node:fs";
import { client, pause, PROGRAM, run } from "./support/nodes.mjs";
import { launch, median, startServer } from "./support/server.mjs";

const [place, size] = process.argv.slice(2);
if (!place) throw new Error("usage: commits.mjs DIRECTORY [--quick]");
const directory = `${place}/commits`, KEYS = 1000, STALL_MS = 60000;
const COUNTS = size === "--quick" ? [200, 2000] : [10000, 100000], RUNS = size === "--quick" ? 1 : 3;

/** @param {number} count */
const archiveOf = (count) => [`${directory}/${count}.archive`, "--key-file", `${directory}/key`];

/** Archive a base, `count` commits of log, and then the two bases that a prune keeps. @param {number} count */
async function fill(count) {
  const server = await startServer([PROGRAM], ["--data", `${directory}/${count}.data`]), { ask, close } = client(server.line);
  const command = ["archive", "run", ...archiveOf(count), "--connect", `127.0.0.1:${server.line}`];
  await ask('CREATE Bench {"partition_key":"K:N"}');
  const archiver = launch([PROGRAM, ...command, "--interval", "1ms", "--base-commits", String(2 * count)]);
  for (let puts = 0, stored = 0, storedMs = performance.now(); stored < count;) {
    for (const end = puts + 100; puts < end; puts++) {
      await ask(`PUT Bench {"K":${puts % KEYS},"V":${puts}}`);
      if (puts % 2 === 0) await pause(1);
    }
    const number = Number((await ask("ARCHIVE INFO")).match(/"number":(\d+)/)?.[1]);
    if (number > stored) [stored, storedMs] = [number, performance.now()];
    if (performance.now() - storedMs > STALL_MS) throw new Error("the archiver stands still");
  }
  await archiver.stop();
  for (let i = 0; i < 2; i++) await run(PROGRAM, [...command, "--once", "--new-base"]);
  close();
  await server.stop();
}

/** The median time and the highest peak of memory. @param {number} runs @param {string[]} words */
async function measure(runs, ...words) {
  const seconds = [];
  let peakKib = 0, said = "";
  while (seconds.length < runs) {
    const begunMs = performance.now();
    said = (await run("time", ["-f", "%M", "-o", `${directory}/peak`, PROGRAM, ...words])).stderr;
    seconds.push((performance.now() - begunMs) / 1000);
    peakKib = Math.max(peakKib, Number(readFileSync(`${directory}/peak`, "utf8")));
    rmSync(`${directory}/restored`, { recursive: true, force: true });
  }
  if (said.includes("deleted 0 commits")) throw new Error(said);
  return `${median(seconds).toFixed(2)} s, ${Math.round(peakKib * 1024 / 1e6)} MB`;
}

rmSync(directory, { recursive: true, force: true });
mkdirSync(directory, { recursive: true });
await run(PROGRAM, ["secret", `${directory}/key`]);
await Promise.all(COUNTS.map(fill));
console.log("| commits | `list` | `verify` | `restore` | `prune` |\n|---|---|---|---|---|");
for (const count of COUNTS) {
  const archive = archiveOf(count), cells = [
    await measure(RUNS, "archive", "list", ...archive),
    await measure(RUNS, "archive", "verify", ...archive),
    await measure(RUNS, "restore", ...archive, `${directory}/restored`, "--commit", String(count)),
    await measure(1, "archive", "prune", ...archive, "--keep-days", "0"),
  ];
  console.log(`| ${count.toLocaleString("en-US")} | ${cells.join(" | ")} |`);
}
rmSync(directory, { recursive: true });
