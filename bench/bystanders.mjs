// Compares the instructions of a put with and without other tables and their idle TAILs: node bench/bystanders.mjs [--quick]
// PERILUNE is the program, by default that of the release build.
import { execFileSync } from "node:child_process";

const [TABLES, TAILS] = process.argv[2] === "--quick" ? [20, 5] : [10000, 1000];
const TARGET = 1.1;

/** @param {number} tables @param {number} tails */
function instructionsOfPut(tables, tails) {
  const said = execFileSync("node", ["bench/instructions.mjs", process.env.PERILUNE ?? "build/release/perilune", "put$"],
    { encoding: "utf8", stdio: ["ignore", "pipe", "inherit"], env: { ...process.env, TABLES: String(tables), TAILS: String(tails) } });
  return Number(said.match(/\| put \| ([\d,]+)/)?.[1].replaceAll(",", ""));
}

const alone = instructionsOfPut(0, 0), among = instructionsOfPut(TABLES, TAILS);
console.log(`instructions of a put: ${alone}, and ${among} with ${TABLES} other tables and ${TAILS} idle TAILs`);
console.log(`  ${(among / alone).toFixed(3)} times as many; at most ${TARGET}   ${among <= TARGET * alone ? "reached" : "NOT REACHED"}`);
