// SPDX-License-Identifier: MIT
// 64 waiting workers on a ring whose nodes are killed, whose partitions move, and whose modules are reloaded. PL_ITEMS sets the
// number of jobs. No wait runs out, and nothing happens between a round's last job and its check. So a missed change stops the test.
import assert from "node:assert/strict";
import { writeFileSync } from "node:fs";
import { it } from "node:test";
import { client, Nodes, pause, PROGRAM, run, until } from "../../../bench/support/nodes.mjs";
import { folderWith } from "../lib/local.js";

const JOBS = Number(process.env.PL_ITEMS ?? (process.env.PL_QUICK ? 300 : 6000)), ROUNDS = process.env.PL_QUICK ? 3 : 12;
const WORKERS = 64, QUEUES = 4, PARTITIONS = 8, NAMES = ["n1", "n2", "n3", "n4"];
const EXCUSED = /^ERR (ServiceUnavailable|NotLeader|InternalServerError|TransactionConflict|TransactionInProgress\w+ The|Broken)/;

const moduleOf = (version) => `-- version ${version}
return { table = "Jobs", partition_key = "Q:S", sort_key = "N:N", procedures = {
  push = function(db, args)
    for n = args.from, args.to do db:put("Jobs", { Q = args.q, N = n }) end
    db:put("Jobs", { Q = args.q, N = 0, Last = args.to })
  end,
  take = function(db, args)
    local job = db:query_page("Jobs", { Q = args.q, N = perilune.gt(0) }, { limit = 1 }).items[1]
    if not job then return db:wait() end
    db:delete("Jobs", job)
    return job.N
  end,
  follow = function(db, args)
    local last = (db:get("Jobs", { Q = args.q, N = 0 }) or { Last = 0 }).Last
    if last == args.seen then db:wait() end
    return last
  end,
} }`;

it("waiting calls miss no change, and workers take each job once, under kills, moves and reloads", async (t) => {
  const scripts = folderWith({ "jobs.lua": moduleOf(0) });
  const nodes = new Nodes(folderWith({}), ["--ring", "--groups", "1", "--partitions", `${PARTITIONS}`, "--scripts", scripts,
    "--io-threads", "1", "--election-timeout-ms", "1000", "--trigger-time-ms", "120000", "--log-level", "error"]);
  t.after(() => nodes.remove());
  const start = (name) => nodes.start(name, { options: ["--name", name, ...(name === "n1" ? ["--bootstrap-expect", "1"] : [])] });
  const command = (...words) => run(PROGRAM, [...words, "--connect", `127.0.0.1:${nodes.get("n1").line}`]).then(() => true, () => false);
  for (const name of NAMES) await start(name);
  let groups;
  await until("the ring is in balance", async () => {
    const ring = await nodes.ask("n1", "RING").catch(() => ({}));
    groups = ring.groups;
    return ring.balanced && groups.length === NAMES.length;
  }, 400000);
  await until("the ring is paused", () => command("ring", "pause"));

  /** Returns a function that repeats a request at one node after the other, until it succeeds. */
  function session(turn) {
    let link;
    return async (line) => {
      for (; !nodes.removed; await pause(100)) {
        link ??= client([...nodes.running.values()][turn++ % nodes.running.size].line);
        const reply = await link.ask(line).catch(() => "ERR Broken");
        if (reply.startsWith("OK")) return JSON.parse(reply.slice(3) || "null");
        assert.match(reply, EXCUSED, line);
        link = void link.close();
      }
    };
  }

  const taken = new Set(), pushed = Array(QUEUES).fill(0), seen = Array(QUEUES).fill(0), ask = session(0);
  let count = 0, pushes = 0;
  async function work(id, call = session(id)) {
    for (let i = 0; !nodes.removed; i++) {
      const job = await call(`CALL take {"q":"queue${id % QUEUES}"} TOKEN "${id}-${i}" WAIT 600000`);
      assert.ok(!taken.has(job), `job ${job} was taken twice`);
      if (job) taken.add(job);
    }
  }
  async function follow(q, call = session(q)) {
    while (!nodes.removed) seen[q] = await call(`CALL follow {"q":"queue${q}","seen":${seen[q]}} WAIT 600000`);
  }
  async function push(size, total) {
    const q = pushes++ % QUEUES, from = count + 1;
    pushed[q] = count = Math.min(count + size, total);
    await ask(`CALL push {"q":"queue${q}","from":${from},"to":${count}} TOKEN "push${from}"`);
  }
  async function pushUpTo(total) {
    while (count < total) await push(1 + pushes * 7 % Math.min(90, Math.ceil(JOBS / 50)), total);
  }
  const faults = [
    async (round) => {
      const name = NAMES[round % NAMES.length];
      await until("a node may stop", () => command("node", "wait"));
      await pause(50);
      await nodes.kill(name);
      await start(name);
    },
    async (turn) => {
      for (let partition = 1; partition < PARTITIONS; partition++)
        await until("a move begins", () => command("ring", "move", `${partition}`, groups[turn++ % groups.length].group));
    },
    (round) => {
      writeFileSync(`${scripts}/jobs.lua`, moduleOf(round));
      return until("the modules are reloaded", () => command("shell", "-c", "RELOAD"));
    },
  ];
  async function disturb() {
    for (let round = 0; round < ROUNDS; round++) {
      const total = Math.round(JOBS * (round + 1) / ROUNDS);
      await Promise.all([faults[round % faults.length](round), pushUpTo(total - QUEUES)]);
      while (count < total) await push(1, total);
      for (let size; (size = taken.size) < total;) await until(`more than ${size} of ${total} jobs are taken`, () => taken.size > size);
      await until("the readers have seen the last jobs", () => `${seen}` === `${pushed}`);
    }
  }
  await Promise.race([disturb(), ...Array.from({ length: WORKERS }, (_, id) => work(id)), ...seen.map((_, q) => follow(q))]);
  assert.equal(taken.size, JOBS);
  for (let q = 0; q < QUEUES; q++) assert.equal(await ask(`CALL take {"q":"queue${q}"}`), null);
});
