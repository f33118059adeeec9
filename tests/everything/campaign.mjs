// Draws the faults, and decides when each check runs.
import { createHash } from "node:crypto";
import { pause } from "../../bench/support/nodes.mjs";
import { attempt, Failure, pick } from "./checks.mjs";
import { FAULTS } from "./faults.mjs";

const AUDIT_EVERY = 50; // faults

/** Numbers from 0 to 1 that depend only on the name. @param {string} name */
function randomOf(name) {
  let count = 0;
  return () => createHash("sha256").update(`${name} ${count++}`).digest().readUInt32LE() / 2 ** 32;
}

/** @template T @param {T[]} list @param {() => number} random */
const shuffled = (list, random) => list.map((each) => [random(), each]).sort(([a], [b]) => a - b).map(([, each]) => each);

/**
 * While a fault lasts, the ring may say that all is well only if it is.
 * @param {import("./faults.mjs").Scene} scene
 * @param {import("./world.mjs").Machine} [silent] cannot be asked
 */
async function hold({ world, operator, random, nodes }, silent) {
  const others = nodes.filter((node) => node !== silent), [asked, stopped] = [pick(others, random), pick(others, random)], choice = random();
  await pause(300 + random() * 1500);
  if (choice < 0.1) world.note(`  the verdict of ${asked.name}: ${await operator.checkVerdict(asked) ?? "sound"}`);
  if (choice < 0.75) return;
  const said = await attempt(operator.nodeWait(asked, 0));
  world.note(`  node wait at ${asked.name}: ${said instanceof Failure ? said.message.trim() : `OK, so ${stopped.name} is killed`}`);
  if (said instanceof Failure) return;
  await operator.stopSafely(stopped, "SIGKILL");
  world.launch(stopped); // the fault may keep it from answering
}

/**
 * @param {{ world: import("./world.mjs").World, operator: import("./operator.mjs").Operator, load: import("./load.mjs").Load }} stage
 * @param {string} seed
 * @param {number} count of faults
 */
export async function runCampaign({ world, operator, load }, seed, count) {
  const begunMs = performance.now(), only = process.env.PL_FAULT?.split(",");
  const deck = Object.entries(FAULTS).flatMap(([name, [weight]]) => !only || only.includes(name) ? Array(weight).fill(name) : []);
  load.features.stream.follow().catch(world.fail);
  load.start();
  for (let number = 1; number <= count; number++) {
    const random = randomOf(`${seed} ${number}`), name = pick(deck, random), settles = random() < 0.5;
    const scene = { world, operator, random, nodes: shuffled(world.nodes, random), hold: (silent) => hold(scene, silent),
      say: (text) => world.note(`fault ${number}, ${name}: ${text}`) };
    await FAULTS[name][1](scene);
    await Promise.all(world.nodes.map((node) => world.awaitAnswer(node)));
    if (settles) await operator.settle(); // otherwise the next fault meets a ring that is still recovering
    if (number % AUDIT_EVERY !== 0 && number < count) continue;
    world.note("audit");
    await Promise.all([operator.checkMove(), operator.awaitSound().then(() => load.audit())]);
    console.log(`${number} faults in ${Math.round((performance.now() - begunMs) / 1000)} s:`,
      Object.entries({ ...world.clients.counts, ...operator.counts, ...load.features.commands.completed }).map((pair) => pair.join(" ")).join(", "));
    if (number < count) load.start();
  }
}
