// Measures how fast a migration changes items, and the server's memory meanwhile:
//   node bench/migration.mjs [ITEMS]
import { mkdirSync, rmSync, writeFileSync } from "node:fs";
import { memory, PROGRAM, run, until } from "./support/nodes.mjs";
import { startServer } from "./support/server.mjs";

const count = Number(process.argv[2] ?? 1000000);
const directory = "build/bench/migration";
const DOUBLE = `{ name = "double", run = function(item)
  local new = perilune.copy(item)
  new.N = item.N * 2
  return new
end }`;

/** @param {string} migrations */
const define = (migrations) => writeFileSync(`${directory}/tables/numbers.lua`,
  `return { table = "Numbers", partition_key = "K:S", migrations = { ${migrations} } }`);

rmSync(directory, { recursive: true, force: true });
mkdirSync(`${directory}/tables`, { recursive: true });
define("");
writeFileSync(`${directory}/rows.jsonl`,
  Array.from({ length: count }, (_, N) => `${JSON.stringify({ K: `k${N}`, N, V: "v".repeat(100) })}\n`).join(""));
const server = await startServer([PROGRAM], ["--scripts", `${directory}/tables`, "--data", `${directory}/data`]);
try {
  const env = { ...process.env, XDG_STATE_HOME: `${process.cwd()}/${directory}` };
  /** @param {string[]} words */
  const ask = async (...words) => (await run(PROGRAM, [...words, `--connect=127.0.0.1:${server.line}`], { env })).stdout;
  await ask("import", "Numbers", `${directory}/rows.jsonl`);
  define(DOUBLE);
  const [begun, before] = [performance.now(), memory(server.pid, "RssAnon")];
  let peak = before;
  await ask("shell", "-c", "RELOAD");
  await until("the migration is finished", async () => {
    peak = Math.max(peak, memory(server.pid, "RssAnon"));
    return (await ask("shell", "-c", "DESCRIBE Numbers")).includes('"finished"');
  }, 3600000);
  const rate = Math.round(count / (performance.now() - begun) * 1000);
  console.log(`migration of ${count} items: ${rate} items/s, memory from ${Math.round(before / 1e6)} MB to at most ${Math.round(peak / 1e6)} MB`);
} finally {
  await server.stop();
  rmSync(directory, { recursive: true, force: true });
}
