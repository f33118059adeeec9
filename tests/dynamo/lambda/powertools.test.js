// SPDX-License-Identifier: MIT
// An attached `lambda` trigger on a ring, with a handler that uses AWS's Powertools.
import assert from "node:assert/strict";
import { readFileSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import { must } from "../cluster/cache_origin.js";
import { folderWith } from "../lib/local.js";
import { run, startNode } from "../lib/server.js";
import { eventually } from "../lib/wait.js";

const KEYS = [..."abcdefgh"], CHANGES = 12;

test("the handler gets every record in the order of its key, through its own failures and a failover", async (t) => {
  const HANDLED = join(folderWith({ handled: "" }), "handled"), nodes = [];
  const emulator = await run(process.execPath, ["tests/dynamo/lambda/emulator.js"], /serving at (?<http>\S+:\d+)\./, { HANDLED });
  t.after(() => Promise.all([emulator, ...nodes].map((each) => each.stop())));
  const scripts = folderWith({ "orders.lua": `return { table = "Orders", attach = true, triggers = { note = {
    lambda = "${emulator.endpoint}/2015-03-31/functions/note/invocations", partial = true, batch = 5, batch_window_ms = 100 } } }` });
  for (const name of ["n1", "n2", "n3"])
    nodes.push(await startNode("--name", name, "--zone", name, "--peer", "127.0.0.1:0", "--ring", "--groups", "1", "--partitions", "4", "--io-threads", "1",
      "--script-hosts", "127.0.0.1", ...(name === "n1" ? ["--bootstrap-expect", "1", "--scripts", scripts] : ["--join", nodes[0].peer])));
  await eventually(() => must(nodes[0], "RING"), (ring) => ring.groups?.length === 3 && ring.balanced);
  await must(nodes[1], 'CREATE Orders {"partition_key":"id:S","ttl":"expires"}');
  await must(nodes[2], 'ALTER Orders {"stream":"new_and_old_images"}');
  await must(nodes[0], "NODE CHECK");

  const handled = () => readFileSync(HANDLED, "utf8").split("\n").slice(0, -1).map((line) => JSON.parse(line));
  for (let n = 0; n < CHANGES; n++) {
    const expires = n === CHANGES - 1 ? Math.floor(Date.now() / 1000) - 1 : undefined;
    for (const id of KEYS) await must(nodes[0], `PUT Orders ${JSON.stringify({ id, n, expires })}`);
    if (n === 0) await eventually(() => handled().length);
    if (n !== 5) continue;
    const { leader } = await eventually(() => must(nodes[0], 'RING WHERE Orders {"id":"a"}'), (place) => place.leader);
    const [killed] = nodes.splice(Number(leader[1]) - 1, 1);
    process.kill(killed.pid, "SIGKILL");
    await assert.rejects(killed.stop());
  }
  // A failover may repeat a batch, so only the first time of each record counts.
  const changesOf = (key) => [...new Set(handled().filter(([id]) => id === key).map(([, change]) => change))];
  await eventually(() => KEYS.every((key) => changesOf(key).includes("dynamodb.amazonaws.com")));
  for (const key of KEYS) assert.deepEqual(changesOf(key), [...Array(CHANGES).keys(), "dynamodb.amazonaws.com"], key);
});
