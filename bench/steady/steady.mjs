// What one large tenant's deployments and loads cost the others:
//   node bench/steady/steady.mjs DIRECTORY [--quick] [--baseline PROGRAM] [--row one|three|six|callers|wait|idle]...
// `wait` compares with the baseline, by default the newest release.
import { resolve } from "node:path";
import { parseArgs } from "node:util";
import { surround } from "../../tests/disturbed/surrounded.mjs";
import { Nodes, pause, PROGRAM, run, until } from "../support/nodes.mjs";
import { measurePairs, printHead, printRow, rounded, verdict } from "../support/pairs.mjs";
import { startServer } from "../support/server.mjs";
import { besideSmallTenants, Connection, Subscribers } from "./clients.mjs";
import { deploy, fill, issue, SMALL_TENANTS, smallTenant } from "./tenants.mjs";

const { values, positionals: [place] } = parseArgs({ allowPositionals: true,
  options: { quick: { type: "boolean" }, baseline: { type: "string" }, row: { type: "string", multiple: true } } });
if (!place) throw new Error("usage: steady.mjs DIRECTORY [--quick] [--baseline PROGRAM] [--row NAME]...");
const SIZE = values.quick
  ? { items: 500, waitedItems: 500, perSecond: 50, phaseMs: 500, reportMs: 60, viewers: 10, pairs: 1, idleMs: 2000 }
  : { items: 100000, waitedItems: 30000, perSecond: 500, phaseMs: 20000, reportMs: 1500, viewers: 400, pairs: 3, idleMs: 8000 };
const DIRECTORY = resolve(place, "steady"), SCRIPTS = `${DIRECTORY}/tables`;
const GOAL_MS = 100, REPORTERS = 8, CALLERS = 64, VIEW_MS = 10, SLOW_SYNC_US = 10000, PATIENCE_MS = 1200000;

/** @typedef {{ ports: number[], admin: Connection, release: import("./tenants.mjs").Release }} Database */

/** @param {Nodes} nodes @param {number} count */
async function startRing(nodes, count) {
  for (let i = 1; i <= count; i++) await nodes.start(`n${i}`, { options: ["--name", `n${i}`, ...(i === 1 ? ["--bootstrap-expect", "1"] : [])] });
  await until("the ring is in balance", async () => {
    const ring = await nodes.ask("n1", "RING").catch(() => ({}));
    return ring.balanced && ring.groups.length === count;
  }, PATIENCE_MS);
  await nodes.ask("n1", "RING PAUSE");
}

/**
 * Runs `use` on a new server, or on a ring with a group for each node.
 * @template T
 * @param {{ count?: number, items: number, program?: string, syncUs?: number }} what
 * @param {(database: Database) => Promise<T>} use
 */
async function withDatabase({ count = 1, items, program = PROGRAM, syncUs = 0 }, use) {
  const options = ["--scripts", SCRIPTS, "--log-level", "error"], disk = `${DIRECTORY}/disk`;
  const nodes = new Nodes(DIRECTORY, [...options, "--ring", "--groups", "1", "--partitions", "16", "--io-threads", "1", "--election-timeout-ms", "3000"]);
  const release = { migrations: 0, rebuilds: 0 };
  try {
    deploy(SCRIPTS, release, SIZE.phaseMs);
    surround(disk, "syncUs", 0);
    if (count > 1) await startRing(nodes, count);
    else nodes.running.set("n1", await startServer([program], [...options, "--data", `${DIRECTORY}/data`],
      syncUs ? { LD_PRELOAD: resolve(PROGRAM, "../tests/cluster/surroundings.so"), PL_SURROUNDINGS: disk } : {}));
    const ports = [...nodes.running.values()].map(({ line }) => line);
    await fill(DIRECTORY, ports[0], items);
    surround(disk, "syncUs", syncUs);
    return await use({ ports, admin: new Connection(ports[0]), release });
  } finally {
    await nodes.remove();
  }
}

/** Deploys one more. @param {Database} database @param {"migrations" | "rebuilds"} change */
function reload({ admin, release }, change) {
  release[change]++;
  deploy(SCRIPTS, release, SIZE.phaseMs);
  return admin.must("RELOAD");
}

/** @param {Database} database @param {string} what @param {(description: any) => boolean} holds */
const untilDescribed = ({ admin }, what, holds) => until(what, async () => {
  await pause(200);
  return holds(await admin.must("DESCRIBE Issues"));
}, PATIENCE_MS);

/** The large tenant calls until it has an answer. Returns the seconds. @param {Database} database */
async function awaitOwnItems({ ports }, callers = 1) {
  const begun = performance.now();
  await Promise.all(Array.from({ length: callers }, async (_, i) => {
    const connection = new Connection(ports[i % ports.length]);
    await until("the large tenant has its answer", async () => (await connection.ask("CALL large_open")).startsWith("OK"), PATIENCE_MS);
    connection.close();
  }));
  return (performance.now() - begun) / 1000;
}

/** @param {() => Promise<unknown>} step */
async function repeatForPhase(step) {
  for (const end = performance.now() + SIZE.phaseMs; performance.now() < end;) await step();
}

/** Each repeats its work until SIZE.phaseMs is over. @type {Record<string, (database: Database) => Promise<unknown>>} */
const PHASES = {
  migrations: (database) => repeatForPhase(async () => {
    await reload(database, "migrations");
    await awaitOwnItems(database);
    await untilDescribed(database, "the migration is finished", (table) => table.migration_state[`m${database.release.migrations}`]?.state === "finished");
  }),
  "a rebuilt index": (database) => repeatForPhase(async () => {
    await reload(database, "rebuilds");
    await untilDescribed(database, "the index is rebuilt", (table) => table.index_state.ByTitle.state === "active");
  }),
  "eight clients with reports": ({ ports }) => Promise.all(Array.from({ length: REPORTERS }, async (_, i) => {
    const connection = new Connection(ports[i % ports.length]);
    await repeatForPhase(() => connection.must(`CALL large_report {"ms":${SIZE.reportMs}}`));
    connection.close();
  })),
  async "writes that wake viewers"({ ports, admin }) {
    const viewers = new Subscribers(ports, SIZE.viewers, (i) => `CALL large_view {"ms":${VIEW_MS},"viewer":${i}}`);
    await repeatForPhase(async () => {
      await admin.must(`PUT Issues ${issue("large", 0, `title ${performance.now()}`)}`);
      await pause(500);
    });
    viewers.close();
    if (viewers.endings.length > 0 || viewers.updates === 0) throw new Error(`the viewers have failed: ${viewers.endings[0]}`);
  },
  "a job that deletes": ({ admin }) => Promise.all([admin.must("JOB large_delete"), pause(SIZE.phaseMs)]),
};

const COLUMNS = ["seconds", "median ms", "p99 ms", "longest ms", "errors"];

/** @param {Awaited<ReturnType<typeof besideSmallTenants>>} others */
function cellsOf({ seconds, median, p99, longest, errors }) {
  if (errors.length > 0) console.error(`the first error: ${errors[0]}`);
  return [...[seconds, median, p99, longest].map(rounded), errors.length];
}

/** @param {number} count of nodes */
const measurePhases = (count) => withDatabase({ count, items: SIZE.items }, async (database) => {
  const subscribers = new Subscribers(database.ports, SMALL_TENANTS, (i) => `CALL board {"tenant":"${smallTenant(i)}"}`);
  await until("all subscribers have a result", async () => subscribers.updates === SMALL_TENANTS);
  printHead(count === 1 ? "one server" : `${count} nodes`, ...COLUMNS, "updates", "ended subscriptions", "goal");
  for (const [name, phase] of Object.entries(PHASES)) {
    const before = subscribers.updates, others = await besideSmallTenants(database.ports, SIZE.perSecond, () => phase(database));
    const endings = subscribers.endings.splice(0), isSound = endings.length === 0 && others.errors.length === 0;
    if (endings.length > 0) console.error(`a subscription has ended: ${endings[0]}`);
    printRow(name, ...cellsOf(others), subscribers.updates - before, endings.length,
      count === 1 ? verdict(isSound && others.p99 < GOAL_MS, `a p99 under ${GOAL_MS} ms`) : verdict(isSound, "no errors"));
  }
  subscribers.close();
});

const measureCallers = () => withDatabase({ items: SIZE.waitedItems }, async (database) => {
  await reload(database, "migrations");
  const others = await besideSmallTenants(database.ports, SIZE.perSecond, () => awaitOwnItems(database, CALLERS));
  printHead("one server", ...COLUMNS, "goal");
  printRow(`${CALLERS} callers wait for ${SIZE.waitedItems} items`, ...cellsOf(others),
    verdict(others.errors.length === 0 && others.longest < GOAL_MS, `all within ${GOAL_MS} ms`));
});

async function measureWait() {
  const baseline = values.baseline ?? (await run("tests/compatibility/build-release", ["newest"])).stdout.trim();
  printHead(`the large tenant waits for ${SIZE.waitedItems} items`, "seconds", "the baseline's", "ratio", "goal");
  for (const syncUs of [0, SLOW_SYNC_US]) {
    const { medians, ratio } = await measurePairs(SIZE.pairs, (which) =>
      withDatabase({ items: SIZE.waitedItems, program: [PROGRAM, baseline][which], syncUs }, async (database) => {
        await reload(database, "migrations");
        return awaitOwnItems(database);
      }));
    printRow(syncUs ? `each sync takes ${syncUs / 1000} ms longer` : "on this disk", ...medians.map(rounded), rounded(ratio), verdict(ratio <= 1.5, "at most 1.5"));
  }
}

const measureIdle = () => withDatabase({ count: 3, items: 0 }, async ({ ports }) => {
  const nodes = ports.map((port) => new Connection(port));
  const countEntries = async () => (await Promise.all(nodes.map((node) => node.must("STATS")))).reduce((sum, stats) => sum + stats.log_entries, 0);
  const subscribers = new Subscribers(ports, 20, (i) => `CALL overview {"tenants":20,"viewer":${i}}`);
  await until("all subscribers have a result", async () => subscribers.updates === 20);
  await pause(2000);
  const before = await countEntries();
  await pause(SIZE.idleMs);
  const entries = await countEntries() - before;
  console.log(`\nlog entries of 20 idle subscribers of three groups in ${SIZE.idleMs / 1000} s: ${entries}; ${
    verdict(entries <= 10 && subscribers.endings.length === 0, "at most 10")}`);
  subscribers.close();
});

/** @type {Record<string, () => Promise<void>>} */
const ROWS = { one: () => measurePhases(1), three: () => measurePhases(3), six: () => measurePhases(6), callers: measureCallers,
  wait: measureWait, idle: measureIdle };
for (const name of values.row ?? Object.keys(ROWS)) {
  if (!Object.hasOwn(ROWS, name)) throw new Error(`there is no row ${name}; there are: ${Object.keys(ROWS).join(" ")}`);
  await ROWS[name]();
}
