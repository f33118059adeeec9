// Errors that are planted between the campaign and a sound product. Each must be found by its own check, and only while it is there.
import { readdirSync, statSync, truncateSync } from "node:fs";
import { pause } from "../../bench/support/nodes.mjs";
import { expect, Failure, Finding, insist, patience } from "./checks.mjs";

/** @typedef {import("./clients.mjs").Clients["between"]} Between */

const SHORT_PATIENCE_MS = 1000;
const OK = { value: null, rows: [] };

/** The product never gets these requests. @param {RegExp} pattern @param {() => unknown} answer @returns {Between} */
const answering = (pattern, answer) => async (what, pass) => pattern.test(what) ? answer() : pass(what);
/** @param {RegExp} pattern @param {(reply: any, at: any) => unknown} change @returns {Between} */
const falsifying = (pattern, change) => async (what, pass, at) => pattern.test(what) ? change(await pass(what), at) : pass(what);
/** @param {RegExp} pattern @param {(rows: any[]) => any[]} change */
const falsifyingRows = (pattern, change) => falsifying(pattern, ({ value, rows }) => ({ value, rows: change(rows) }));
/** @param {RegExp} pattern @param {string} replacement @returns {Between} */
const rewriting = (pattern, replacement) => async (what, pass) => pass(what.replace(pattern, replacement));
/** @type {Between} */
const skippingNearest = (what, pass) => falsifyingRows(/^SEARCH/, (rows) => rows.slice(1))(what.replace(/(?<=LIMIT )\d+/, (n) => `${Number(n) + 1}`), pass);

/**
 * @param {Parameters<typeof import("./campaign.mjs").runCampaign>[0]} stage
 * @returns {[check: string, error: string, between: Between, provoke: () => Promise<unknown>][]}
 */
function listPlants({ world, operator, load }) {
  const { items, us, bank, leases, seats, hooks, searches, stream, commands } = load.features, [item] = items.all, [shared] = us.all;
  const write = (at = world.anyNode()) => insist(() => items.write(item, at));
  const inOrder = (...steps) => async () => {
    for (const step of steps) await insist(step);
  };
  const losingWrites = answering(/^(UPDATE (Items|Shared)|UpdateItem)/, () => OK);
  const older = ({ value }) => ({ value: { ...value, V: value.V - 1 } });
  const ofFirst = (change) => (rows) => rows.map((row) => /us0$/.test(row.P) ? change(row) : row);
  const unavailable = () => Promise.reject(new Failure("ServiceUnavailable", "a planted failure"));
  const readAbroad = () => us.readAbroad(shared);
  const cutBackup = (said) => {
    const folder = `${world.folder}/backup`, files = readdirSync(folder, { recursive: true }).map((name) => `${folder}/${name}`);
    const sizeOf = (path) => statSync(path).isFile() ? statSync(path).size : 0, [largest] = files.sort((a, b) => sizeOf(b) - sizeOf(a));
    truncateSync(largest, sizeOf(largest) - 1);
    return said;
  };
  const stopTwo = async () => {
    const { groups: [{ followers }] } = await operator.ring(), two = world.nodes.filter(({ name }) => followers.includes(name));
    await world.stop(two[0]);
    try {
      if (await operator.nodeWait(world.anyNode(), 0).then(() => true, () => false)) await operator.stopSafely(two[1], "SIGKILL");
    } finally {
      patience.ms = 90000;
      await Promise.all(two.filter((node) => !node.process).map((node) => world.start(node)));
    }
  };
  const askWithoutOne = async () => {
    const node = world.nodes.at(-1);
    await world.stop(node);
    try {
      await operator.checkVerdict(world.anyNode());
    } finally {
      patience.ms = 90000;
      await world.start(node);
    }
  };
  let skipped = 0;
  return [
    ["reads", "a lost write", losingWrites, inOrder(write, () => items.read(item))],
    ["reads", "a stale consistent read", falsifying(/^GET Items/, older), inOrder(write, () => items.read(item))],
    ["errors", "a write that is applied twice", async (what, pass) => /^Update/i.test(what) ? pass(what).then(() => pass(what)) : pass(what), write],
    ["cache", "a cache that misses its own write", falsifying(/^GET Items/, older), inOrder(() => write(world.cache), () => items.readCached(item))],
    ["own writes", "a stale eventual read", falsifying(/^(GET|QUERY|SCAN) Items/, ({ value, rows }) => ({ ...older({ value: rows[0] ?? value }), rows: [] })),
      inOrder(() => items.writeAndRead(item))],
    ["indexes", "a missing entry of a global index", falsifyingRows(/^SCAN Items\/Global/, (rows) => rows.slice(1)), () => items.audit()],
    ["indexes", "one of an item's entries is missing", falsifyingRows(/^SCAN Items\/Recent/, (rows) => rows.slice(1)), () => items.audit()],
    ["indexes", "a stale entry of a local index", falsifyingRows(/^SCAN Items\/Local/, ofFirst((row) => ({ ...row, V: 0 }))), () => items.audit()],
    ["search", "a short answer", falsifyingRows(/^SEARCH/, (rows) => rows.slice(0, -1)), inOrder(() => searches.search())],
    ["search", "a wrong score", falsifyingRows(/^SEARCH/, (rows) => rows.map((hit) => ({ ...hit, score: hit.score * 1.001 }))),
      inOrder(() => searches.search())],
    ["search", "a missed neighbour", skippingNearest, () => searches.audit()],
    ["triggers", "a skipped record", falsifyingRows(/^SCAN Tallies/, ofFirst((row) => ({ ...row, Writes: row.Writes - 1 }))), () => items.audit()],
    ["transactions", "a part of a transaction", falsifyingRows(/^TRANSACT/, ([first, ...rest]) => [{ ...first, Balance: first.Balance + 1 }, ...rest]),
      inOrder(() => bank.read())],
    ["scouting", "calls that fetch nothing ahead", falsifying(/^STATS/, () => ({ value: {} })), () => bank.expectScouting()],
    ["long calls", "no abandoned runs", falsifying(/^STATS/, () => ({ value: {} })), () => bank.expectAbandonedRuns()],
    ["waits", "an empty answer before the time", falsifying(/^CALL take/, () => OK), () => load.features.waits.handOver()],
    ["unique", "a duplicate", falsifyingRows(/^QUERY Seats/, () => [{ Seat: 1 }, { Seat: 1 }]), () => seats.audit()],
    ["webhooks", "a lost record", answering(/^PUT Hooks/, () => OK), inOrder(() => hooks.send(), () => hooks.audit())],
    ["expiry", "an item that expires early", falsifyingRows(/^SCAN Leases/, () => []), () => leases.audit()],
    ["expiry", "an item that never expires", falsifyingRows(/^SCAN Leases/, (rows) => [...rows, { P: "brief" }]), () => leases.audit()],
    ["regions", "regions that differ", falsifying(/^SCAN Shared /, (reply, at) => at === world.eu ? { ...reply, rows: [] } : reply), () => leases.audit()],
    ["regions", "a region that goes back", falsifying(/^GET Shared/, older), readAbroad],
    ["region wait", "a write that has not arrived", falsifyingRows(/^SCAN Shared /, ofFirst((row) => ({ ...row, V: row.V - 1 }))),
      inOrder(() => commands.regionWait(us))],
    ["backup", "a truncated backup", falsifying(/^backup/, cutBackup), inOrder(() => commands.backup())],
    ["archive", "a restore that lacks an item", falsifying(/^export .*from-archive Accounts/, (text) => text.replace(/.*\n$/, "")),
      inOrder(() => load.features.archive.audit())],
    ["export", "a truncated export", falsifying(/^export/, (text) => text.replace(/.*\n$/, "")), inOrder(() => commands.export("Items"))],
    ["restore", "a restore to another time", rewriting(/^(RECOVERY RESTORE .*) AT \d+/, "$1"),
      inOrder(() => Promise.all([commands.restoreTime("Items"), pause(50).then(() => write())]))],
    ["backfill", "an index that is active too early", falsifyingRows(/^SCAN Copy\d+\/Added/, (rows) => rows.slice(1)),
      inOrder(() => commands.restoreBackup("Accounts"))],
    ["replicas", "replicas that differ", falsifying(/^CHECK/, ({ value }) => ({ value: { ...value, fault_count: 1 } })), inOrder(() => commands.check())],
    ["ring wait", "a move that does not happen", answering(/^RING MOVE/, () => OK), () => operator.checkMove()],
    ["sound", "transactions that fail in a sound ring", answering(/^TRANSACT/, unavailable), () => operator.awaitSound()],
    ["sound", "a verdict that misses a dead node", answering(/^HEALTH/, () => ({ value: { safe: true } })), askWithoutOne],
    ["node wait", "a wait that misses a dead node", answering(/^node wait/, () => "OK"), stopTwo],
    // These leave the campaign's own records wrong, so they come last, and have no run without the error.
    ["tokens", "a transfer that counts twice", async (what, pass) => /TOKEN/.test(what) ? pass(what).then(() => pass(what.replace('TOKEN "', "$&again "))) : pass(what),
      inOrder(() => bank.transfer(), () => bank.audit())],
    ["stream", "a skipped record", async (what, pass) => what === "TAIL" && skipped++ === 0 ? undefined : pass(what), () => stream.follow()],
    ["node remove", "a node that stays", answering(/^node remove/, () => "OK"), () => operator.remove(world.nodes[0])],
  ];
}

const WITHOUT_CONTROL = ["tokens", "stream", "node remove"];
/** These checks find their error by a deadline. */
const WAITING = /entry|entries|neighbour|^triggers|^scouting|^long calls|^webhooks|never expires|^regions.*differ|^node wait/;

/** @param {Parameters<typeof listPlants>[0]} stage @returns {Promise<number>} how many errors were found */
export async function runPlanted(stage) {
  const { world: { clients }, operator, load } = stage, { between } = clients, patienceMs = patience.ms, plants = listPlants(stage);
  for (const registers of [load.features.items, load.features.us])
    for (const register of [...registers.all, ...registers.all]) await insist(() => registers.write(register));
  await insist(() => load.features.commands.regionWait(load.features.us));
  await insist(() => load.features.us.readAbroad(load.features.us.all[0]));
  operator.soundMs = 1000;
  for (const [check, error, planted, provoke] of plants) {
    clients.between = planted;
    if (WAITING.test(`${check} ${error}`)) patience.ms = SHORT_PATIENCE_MS;
    const found = await provoke().then(() => "nothing", (thrown) => thrown);
    [clients.between, patience.ms] = [between, patienceMs];
    expect("planted", found instanceof Finding && found.check === check, `for ${error}, "${check}" must fail, but there is ${found.stack ?? found}`);
    console.log(`"${check}" finds ${error}: ${found.message.slice(0, 120).trim()}`);
    if (check === "sound" || check === "node wait") await operator.settle();
    if (!WITHOUT_CONTROL.includes(check)) await provoke();
  }
  return plants.length;
}
