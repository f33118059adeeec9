// SPDX-License-Identifier: MIT
// Today's clients call through nodes and caches of the previous release and of this one, while the nodes are upgraded one at a time.
import assert from "node:assert/strict";
import { it } from "node:test";
import { Nodes, pause, until } from "../../../bench/support/nodes.mjs";
import { startCache } from "../../../bench/support/server.mjs";
import { folderWith } from "../lib/local.js";
import { execute } from "../lib/packages.js";
import { BINARY } from "../lib/server.js";
import { scripts, startCallers } from "./callers.js";
import { Relay } from "./relay.js";

const NAMES = ["n1", "n2", "n3"], QUIET = ["--io-threads", "1", "--log-level", "error"];
const KINDS = { cluster: [], ring: ["--ring", "--groups", "1", "--partitions", "8"] };
const previous = process.env.PL_PREVIOUS;

for (const [kind, flags] of Object.entries(KINDS)) {
  it(`each call takes effect once during the upgrade of a ${kind}`, { skip: !previous }, async (t) => {
    const secret = `${folderWith({})}/secret`;
    await execute(["perilune", "secret", secret]);
    const nodes = new Nodes(folderWith({}), [...QUIET, ...flags, "--cluster-secret", secret, "--scripts", scripts, "--election-timeout-ms", "1000"]);
    t.after(() => nodes.remove());
    const start = (name, program) => nodes.start(name, { program, options: ["--name", name, ...(name === "n1" ? ["--bootstrap-expect", "1"] : [])] });
    const isHealthy = () => execute(["perilune", "node", "wait", "--connect", `127.0.0.1:${nodes.get("n1").line}`]).then(Boolean, () => pause(300));
    for (const name of NAMES) await start(name, previous);
    if (kind === "ring") await until("the ring is in balance", () => pause(300).then(() => nodes.ask("n1", "RING")).then(({ balanced, groups }) => balanced && groups.length === 3, () => false));
    await until("any node can stop", isHealthy);

    // At times all addresses lead to one entrance, so a client also meets an old server at an address that had a new one.
    const relay = new Relay(), ids = [];
    let entrances = NAMES.map((name) => () => nodes.running.get(name));
    const callers = await startCallers(t, relay, NAMES.map((_, i) => () => entrances[i]()), 1);
    const callAll = () => Promise.all(callers.map(async ({ client, call, methods }) => {
      for (const method of [...methods, ...methods]) {
        const id = `call-${ids.length}`;
        ids.push(id);
        assert.deepEqual(await call({ method, id, timeoutMs: 120_000 }), ["done"], `${client} ${method}`);
      }
    }));
    async function callThrough(findNode) {
      const own = entrances;
      entrances = own.map(() => findNode);
      relay.disconnect();
      await callAll();
      entrances = own;
      relay.disconnect();
    }
    async function callEverywhere() {
      for (const name of NAMES) await callThrough(() => nodes.running.get(name));
      for (const [program, name] of [[previous, "n1"], [BINARY, "n3"]]) {
        const cache = await startCache([program], nodes.get(name), QUIET);
        await callThrough(() => cache).finally(cache.stop);
      }
    }

    await callEverywhere();
    for (const name of NAMES) {
      await until("any node can stop", isHealthy);
      let isRestarting = true;
      const restart = nodes.get(name).stop().then(() => nodes.running.delete(name)).then(() => start(name, BINARY)).finally(() => (isRestarting = false));
      while (isRestarting) await callAll().then(() => pause(100));
      await restart;
      await until("any node can stop", isHealthy);
      await callEverywhere();
    }
    for (const id of ids) assert.equal((await nodes.ask("n1", `GET Counts {"Id":"${id}"} CONSISTENT`)).N, 1, id);
    t.diagnostic(`${ids.length} calls`);
  });
}
