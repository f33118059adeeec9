// main.mjs FOLDER FAULTS|planted: sets everything up, runs the campaign, and reports. See README.md.
import { readFileSync } from "node:fs";
import { runCampaign } from "./campaign.mjs";
import { Finding } from "./checks.mjs";
import { Load } from "./load.mjs";
import { Operator } from "./operator.mjs";
import { runPlanted } from "./planted.mjs";
import { World } from "./world.mjs";

const [folder, what] = process.argv.slice(2), seed = process.env.PL_SEED ?? `${Date.now()}`;
if (!/^([1-9]\d*|planted)$/.test(what)) {
  console.error("usage: ./dev campaign everything [FAULTS | planted]");
  process.exit(2);
}

/** @param {Error} error */
function fail(error) {
  const kept = `build/logs/everything-${seed}`;
  const message = error instanceof Finding ? `FAILED the check "${error.check}": ${error.message}` : `FAILED: ${error.stack}`;
  const notes = readFileSync(`${folder}/logs/campaign.log`, "utf8").trimEnd().split("\n");
  world.note(message);
  world.keepLogs(kept);
  console.log([...notes.filter((line) => / fault \d/.test(line)).slice(-8), message,
    `The logs are in ${kept}. To repeat the faults: PL_SEED=${seed} ./dev campaign everything ${what}`, "0 passed, 1 failed"].join("\n"));
  process.exit(1);
}

const world = new World(folder, fail);
process.setMaxListeners(0).on("uncaughtException", fail);
await world.open();
const stage = { world, operator: new Operator(world), load: new Load(world) };
await stage.load.open();
await stage.operator.open();

if (what === "planted") console.log(`${await runPlanted(stage)} planted errors were found`);
else await runCampaign(stage, seed, Number(what));
console.log("1 passed, 0 failed");
process.exit(0);
