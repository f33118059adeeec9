// SPDX-License-Identifier: MIT
// A relay holds attempts of calls back, for less and for more than a token's life, while the clocks of clients and nodes are wrong and
// step. No call takes effect twice, and none that was reported as failed takes effect at all. PL_ROUNDS and PL_SEED vary it.
import assert from "node:assert/strict";
import { resolve } from "node:path";
import { describe, it } from "node:test";
import { client, pause, until } from "../../../bench/support/nodes.mjs";
import { startCache, startServer } from "../../../bench/support/server.mjs";
import { surround, Surrounded } from "../../disturbed/surrounded.mjs";
import { folderWith } from "../lib/local.js";
import { execute } from "../lib/packages.js";
import { BINARY } from "../lib/server.js";
import { eventually } from "../lib/wait.js";
import { scripts, startCallers } from "./callers.js";
import { Relay } from "./relay.js";

const ROUNDS = Number(process.env.PL_ROUNDS ?? (process.env.PL_QUICK ? 2 : 12)), SEED = Number(process.env.PL_SEED ?? Date.now() % 1e9);
const LIBRARY = resolve(process.env.PL_BUILD ?? "build/sanitize", "tests/cluster/surroundings.so");
const FLAGS = ["--scripts", scripts, "--io-threads", "1", "--log-level", "error"];
const HURRIED_MS = 3000, PATIENT_MS = 120_000, DAY_S = 86_400;

function randomFrom(seed) {
  let state = seed % 2147483646 + 1;
  const next = () => (state = state * 48271 % 2147483647);
  next();
  return (choices) => choices[next() % choices.length];
}

/** A database whose clocks the test moves. Each kind has `names`, `find(name)`, `set(name, member, value)` and `ask(line)`. */
class Database {
  #passedS = 0;
  #aheadS = {};

  /** Lets time pass, for the nodes alone. */
  pass(seconds) {
    this.#passedS += seconds;
    for (const name of this.names) this.set(name, "suspendedS", this.#passedS);
  }

  step(names, seconds) {
    for (const name of names) {
      this.#aheadS[name] = (this.#aheadS[name] ?? 0) + seconds;
      this.set(name, "clockAheadMs", BigInt64Array.of(BigInt(1000 * this.#aheadS[name])));
    }
  }

  async ask(line) {
    let answer;
    await until(`it answers ${line}`, () => this.askOnce(line).then((json) => ((answer = json), true), () => pause(200)));
    return answer;
  }
}

/** Half of its clients' addresses lead to a cache. */
async function startSingle(t) {
  const folder = folderWith({}), file = `${folder}/surroundings`;
  const db = Object.assign(new Database(), { names: ["server"], set: (_, member, value) => surround(file, member, value) });
  db.step(db.names, 3 * DAY_S);
  const server = await startServer([BINARY], ["--data", `${folder}/data`, ...FLAGS], { LD_PRELOAD: LIBRARY, PL_SURROUNDINGS: file });
  const cache = await startCache([BINARY], server, ["--io-threads", "1", "--log-level", "error"]), line = client(server.line);
  t.after(() => (line.close(), Promise.all([cache.stop(), server.stop()])));
  const askOnce = async (request) => JSON.parse(/^OK ?(.*)/.exec(await line.ask(request))[1] || "null");
  return Object.assign(db, { entrances: [() => server, () => cache], askOnce });
}

async function startRing(t) {
  const secret = `${folderWith({})}/secret`, names = ["n1", "n2", "n3"];
  await execute(["perilune", "secret", secret]);
  const nodes = new Surrounded(LIBRARY, folderWith({}),
    [...FLAGS, "--cluster-secret", secret, "--ring", "--groups", "1", "--partitions", "8", "--election-timeout-ms", "1000"]);
  t.after(() => nodes.remove());
  const start = (name) => nodes.start(name, { program: BINARY, options: ["--name", name, ...(name === "n1" ? ["--bootstrap-expect", "1"] : [])] });
  const db = Object.assign(new Database(), {
    names,
    entrances: names.map((name) => () => nodes.running.get(name)),
    set: (name, member, value) => nodes.set(name, member, value),
    askOnce: (line, name = "n2") => nodes.ask(name, line),
    restart: (name) => nodes.kill(name).then(() => pause(2000)).then(() => start(name)),
  });
  db.step(names, -3 * DAY_S);
  for (const name of names) await start(name);
  await until("the ring is in balance", () => pause(300).then(() => db.ask("RING")).then(({ balanced, groups }) => balanced && groups.length === 3), 400_000);
  return db;
}

class Trial {
  /** By ID: the client, the plan and the report of each call. */
  calls = new Map();

  constructor(db, relay, callers) {
    Object.assign(this, { db, relay, callers });
  }

  /**
   * Makes a call, and repeats it once after an unknown outcome, as the manual says. `repeater` may be another process.
   * A call that is `closed` is refused until it has been reported.
   */
  async call(caller, { faults = [], closed = false, releases = false, repeater = caller, ...options }) {
    const id = `call-${this.calls.size}`, call = { client: caller.client, faults: faults.join(), closed, ...options };
    const key = JSON.stringify({ Id: `closed ${id}` });
    this.calls.set(id, call);
    this.relay.faults.set(id, [...faults]);
    if (closed) await this.db.ask(`PUT Counts ${key}`);
    call.report = await caller.call({ ...options, id, timeoutMs: faults.length > 0 ? HURRIED_MS : PATIENT_MS });
    if (faults.length === 0) assert.equal(call.report[0], closed ? "failed" : "done", JSON.stringify(call));
    if (call.report[0] === "unknown") call.report = await repeater.call({ ...options, id, token: call.report[1], timeoutMs: HURRIED_MS });
    if (closed) await this.db.ask(`DEL Counts ${key}`);
    if (releases) await this.relay.release(id);
  }

  /** The calls whose effect contradicts their report. */
  async findWrong() {
    const wrong = [];
    for (const [id, call] of this.calls) {
      const count = (await this.db.ask(`GET Counts {"Id":"${id}"} CONSISTENT`))?.N ?? 0;
      if (!{ done: [1], failed: [0], unknown: [0, 1] }[call.report[0]].includes(count)) wrong.push({ id, count, ...call });
    }
    return wrong;
  }

  /** Runs `work` for each client at once, with its two callers. */
  forEachClient(work) {
    return Promise.all(this.callers.map((caller, i) => i % 2 === 0 && work(caller, this.callers[i + 1], i)));
  }
}

async function startTrial(t, startDatabase) {
  const db = await startDatabase(t), relay = new Relay();
  return new Trial(db, relay, await startCallers(t, relay, db.entrances, 2));
}

async function runRound(trial, round) {
  const { db, relay } = trial, pick = randomFrom(SEED + 100 * round), odd = [pick(db.names)];
  const [names, seconds] = pick([[[], 0], [db.names, 8], [db.names, -8], [db.names, -300], [odd, 3600], [odd, -3600], [odd, 400 * DAY_S]]);
  const steps = pause(pick([0, 500, 2500])).then(() => db.step(names, seconds));
  const restart = round % 3 === 1 && db.restart && pause(pick([0, 1000, 3000])).then(db.restart.bind(db, pick(db.names)));
  await trial.forEachClient(async (caller, other, number) => {
    const choose = randomFrom(SEED + 100 * round + 1 + number);
    for (let i = 0; i < 5; i++) {
      const count = restart ? choose([1, 2, 3, 6]) : choose([0, 1, 2, 2, 3, 6]);
      await trial.call(caller, {
        method: choose(caller.methods),
        faults: Array.from({ length: count }, () => choose(["pass", "stall", "stall", "cut", "cut", "lag", "lose"])),
        closed: choose([false, true]),
        releases: choose([false, true]),
        repeater: choose([caller, other]),
        clockS: choose([0, 90, -90, 700, -700, 400 * DAY_S, -400 * DAY_S]),
        stepS: choose([0, 0, 30, -30, 700, -700]),
      });
    }
  });
  await Promise.all([steps, restart]);
  if (Math.abs(seconds) > 8) db.step(names, -seconds);
  db.pass(round % 2 === 0 ? pick([620, 1000, DAY_S]) : pick([30, 120, 560]));
  await db.ask('PUT Counts {"Id":"awake"}');
  await relay.release();
}

/** The two ways to break the promise: a held attempt commits after a refusal, or after its token is forgotten. */
async function runKnownDangers(trial) {
  await trial.forEachClient(async (caller, other) => {
    await trial.call(caller, { method: "call" });
    await trial.call(caller, { method: "call", faults: ["cut"], closed: true, releases: true, repeater: other });
    await trial.call(caller, { method: "call", faults: ["cut"] });
  });
  trial.db.pass(1000);
  await trial.db.ask('PUT Counts {"Id":"awake"}');
  await pause(2000); // the nodes of a ring compare their clocks again
  await trial.relay.release();
}

async function checkServerRules(t, db) {
  const line = client(db.entrances[0]().line);
  t.after(line.close);
  /** Repeats it while the nodes are not ready. */
  const add = (id, deadline, to = line) => eventually(() => to.ask(`CALL add {"id":"${id}"} TOKEN "${id}" DEADLINE ${deadline}`), (reply) => /^(OK|ERR Deadline)/.test(reply));
  const now = async () => Number(/\d+$/.exec(await add("unused", 1)));
  const ids = Array.from({ length: 12 }, (_, i) => `kept-${i}`), begun = await now();
  for (const id of ids) assert.equal(await add(id, begun + 840_000), "OK");
  db.pass(1200);
  await eventually(async () => await now() > begun + 1_200_000);
  for (const id of ids) assert.equal(await add(id, 1), "OK", "a token lasts until ten minutes after its deadline");
  db.pass(1200);
  await eventually(async () => await add(ids[0], 1) !== "OK");

  const passed = await now() - 1, offsetS = async () => await db.ask("CALL now") - performance.now() / 1000;
  for (const seconds of [-8, -600]) {
    const before = await offsetS();
    db.step(db.names, seconds);
    if (db.names.length === 1) await db.ask("NODE CONFIRM CLOCK"); // the nodes of a ring confirm it to each other
    await eventually(async () => await offsetS() < before + seconds / 2);
    assert.match(await add("unused", passed), /has passed/, "a step back revives no deadline");
  }
  for (const name of db.restart ? db.names : []) {
    await db.restart(name);
    await eventually(() => db.askOnce("CALL now", name).then(() => true, () => false));
  }
  const restarted = client(db.entrances[0]().line);
  t.after(restarted.close);
  for (const id of ids) assert.match(await add(`new-${id}`, passed, restarted), /has passed/, "nor does a restart of each node");
}

for (const [name, startDatabase] of [["one server and its cache", startSingle], ["a ring", startRing]]) {
  describe(`attempts that are held back on their way to ${name}`, () => {
    it("meet a token that has outlived them, and a time that does not go back", async (t) => checkServerRules(t, await startDatabase(t)));

    it("never contradict what a client has reported, as they do without their deadlines", async (t) => {
      const trial = await startTrial(t, startDatabase);
      await runKnownDangers(trial);
      for (let round = 0; round < ROUNDS; round++) await runRound(trial, round);
      assert.deepEqual(await trial.findWrong(), [], `PL_SEED=${SEED}`);
      const reports = [...trial.calls.values()].map(({ report }) => report[0]);
      t.diagnostic(["done", "failed", "unknown"].map((kind) => `${reports.filter((each) => each === kind).length} ${kind}`).join(", "));

      trial.relay.dropsDeadlines = true;
      await runKnownDangers(trial);
      const wrong = await trial.findWrong();
      for (const caller of trial.callers)
        assert.deepEqual(wrong.filter((call) => call.client === caller.client).map(({ report, count }) => `${report[0]} ${count}`), ["failed 1", "done 2"], caller.client);
    });
  });
}
