// SPDX-License-Identifier: MIT
// Both clients against six nodes with access keys and TLS. Nodes are killed, partitions move, modules are reloaded, and connections
// break at random. The workers check that each call takes effect once, and that subscribers never go back and end with the last sum.
// PL_ROUNDS sets the number of faults.
import assert from "node:assert/strict";
import { spawn } from "node:child_process";
import { once } from "node:events";
import { writeFileSync } from "node:fs";
import { connect, createServer } from "node:net";
import { createInterface } from "node:readline";
import { it } from "node:test";
import { Nodes, pause, until } from "../../../bench/support/nodes.mjs";
import { folderWith } from "../lib/local.js";
import { execute, PYTHON, PYTHON_ENV, security } from "../lib/packages.js";

const ROUNDS = Number(process.env.PL_ROUNDS ?? 3), PARTITIONS = 8, NAMES = ["n1", "n2", "n3", "n4", "n5", "n6"];

const moduleOf = (version) => `-- version ${version}
local function count(db, id) return (db:get("Counts", { Id = id }) or { N = 0 }).N end
return { table = "Counts", partition_key = "Id:S", procedures = {
  add = function(db, args)
    local own = args.name .. args.caller
    for _, id in ipairs { own, args.name .. " team " .. args.caller % 4 } do db:update("Counts", { Id = id }, { add = { N = 1 } }) end
    return count(db, own)
  end,
  sum = function(db, args)
    local sum = 0
    for team = 0, 3 do sum = sum + count(db, args.name .. " team " .. team) end
    return sum
  end,
} }`;

/** Returns an endpoint that outlasts its node's restarts. `cuts` counts the connections that it broke, by the direction of the lost data. */
async function startRelay(findNode, cuts) {
  const relay = createServer((client) => {
    if (!findNode()) return client.destroy();
    const node = connect(findNode().http, "127.0.0.1");
    for (const [from, to, kind] of [[client, node, "requests"], [node, client, "responses"]]) {
      from.setNoDelay().on("error", () => {}).on("close", () => to.destroy()).on("data", (data) => {
        if (Math.random() > 0.04) return to.write(data);
        cuts[kind]++;
        from.destroy();
      });
    }
  }).listen(0, "127.0.0.1").unref();
  await once(relay, "listening");
  return `https://127.0.0.1:${relay.address().port}`;
}

function startWorker(t, [program, ...words], ca) {
  const child = spawn(program, words, { env: { ...process.env, ...PYTHON_ENV, CA: ca, NODE_EXTRA_CA_CERTS: ca } }), errors = [];
  const worker = { child, calls: 0, ended: once(child, "close").then(([code]) => assert.equal(code, 0, errors.join(""))) };
  child.stderr.on("data", (text) => errors.push(text));
  createInterface(child.stdout).on("line", () => worker.calls++);
  t.after(() => child.kill("SIGKILL"));
  return worker;
}

it("calls take effect once, and subscribers stay in order, under kills, moves and broken connections", async (t) => {
  const { ca, flags } = await security(), scripts = folderWith({ "counts.lua": moduleOf(0) }), secret = `${folderWith({})}/secret`;
  await execute(["perilune", "secret", secret]);
  const nodes = new Nodes(folderWith({}), [...flags, "--cluster-secret", secret, "--ring", "--groups", "1", "--partitions", `${PARTITIONS}`,
    "--scripts", scripts, "--io-threads", "1", "--election-timeout-ms", "1000", "--trigger-time-ms", "120000", "--log-level", "error"]);
  t.after(() => nodes.remove());
  const start = (name) => nodes.start(name, { options: ["--name", name, ...(name === "n1" ? ["--bootstrap-expect", "1"] : [])] });
  /** Repeats a command until it succeeds, and returns what it printed. */
  async function command(...words) {
    const line = ["perilune", ...words, "--connect", `127.0.0.1:${nodes.get("n1").line}`, "--user", "root", "--tls-ca", ca];
    for (const end = performance.now() + 120_000; ; await pause(300)) {
      try {
        return await execute(line, { env: { PERILUNE_ACCESS_KEYS: "root:secret-of-root" } });
      } catch (error) {
        if (nodes.removed || performance.now() > end) throw error;
      }
    }
  }
  const describeRing = async () => JSON.parse(await pause(300).then(() => command("shell", "-c", "RING")));
  for (const name of NAMES) await start(name);
  await until("the ring is in balance", () => describeRing().then(({ balanced, groups }) => balanced && groups.length === NAMES.length), 400_000);
  await command("ring", "pause");

  const cuts = { requests: 0, responses: 0 }, endpoints = await Promise.all(NAMES.map((name) => startRelay(() => nodes.running.get(name), cuts)));
  const workers = [["node", "js"], [PYTHON, "py"]]
    .map(([program, name]) => startWorker(t, [program, `tests/dynamo/packages/ring_worker.${name}`, name, ...endpoints], ca));
  function progress() {
    const before = workers.map(({ calls }) => calls);
    return until("both clients make progress", () => nodes.removed || workers.every(({ calls }, i) => calls >= before[i] + 64));
  }
  const faults = [
    async (round) => {
      await command("node", "wait");
      const leading = (await describeRing()).groups.filter(({ leader, partitions }) => leader && partitions.length > 0);
      const { leader } = leading[round % leading.length];
      await nodes.kill(leader);
      await progress();
      await start(leader);
    },
    async (round) => {
      for (let partition = 1; partition < PARTITIONS; partition++) {
        const others = (await describeRing()).groups.filter(({ partitions }) => !partitions.includes(partition));
        await command("ring", "move", `${partition}`, others[(round + partition) % others.length].group);
      }
    },
    (round) => {
      writeFileSync(`${scripts}/counts.lua`, moduleOf(round));
      return command("shell", "-c", "RELOAD");
    },
  ];
  async function disturb() {
    await progress();
    for (let round = 0; round < ROUNDS; round++) await faults[round % faults.length](round).then(progress);
    for (const { child } of workers) child.stdin.end();
    await until("the subscribers have the last sum", () => nodes.removed || workers.every(({ child }) => child.exitCode !== null));
  }
  await Promise.all([disturb(), ...workers.map(({ ended }) => ended)]);
  assert.ok(cuts.requests > 0 && cuts.responses > 0);
  t.diagnostic(JSON.stringify({ cuts, calls: workers.map(({ calls }) => calls) }));
});
