// SPDX-License-Identifier: MIT
// The blocking Python client in gunicorn's workers, with TLS and beside Django's queries.
import assert from "node:assert/strict";
import { spawn } from "node:child_process";
import { once } from "node:events";
import { after, describe, it } from "node:test";
import { freePort } from "../../../bench/support/nodes.mjs";
import { PYTHON, PYTHON_ENV, security } from "../lib/packages.js";
import { startNode } from "../lib/server.js";
import { eventually } from "../lib/wait.js";
import { scripts } from "./stage.js";

const CALLERS = 8, CALLS = process.env.PL_QUICK ? 5 : 50;
// `waits` is the number of waiting requests that two such workers must serve beside the others.
const WORKERS = [{ kind: "sync", waits: 1 }, { kind: "gthread", waits: 3, more: ["--threads", "8"] }, { kind: "gevent", waits: 20 }];
const { ca, flags } = await security(), server = await startNode("--scripts", scripts, ...flags);

async function startGunicorn(t, words) {
  const address = `127.0.0.1:${await freePort()}`, env = { ...process.env, ...PYTHON_ENV, SERVER: server.endpoint, CA: ca };
  const common = ["--bind", address, "--workers", "2", "--timeout", "300", "--log-level", "error", "--pythonpath", "tests/dynamo/packages",
    "--keep-alive", "300"]; // by default it closes a connection after 2 s, even if a request is on its way
  const child = spawn(PYTHON, ["-W", "ignore", "-m", "gunicorn", ...common, ...words, "gunicorn_app"], { env, stdio: ["ignore", "ignore", "inherit"] });
  const ended = once(child, "exit");
  t.after(() => (child.kill("SIGINT"), ended));
  await eventually(() => (assert.equal(child.exitCode, null), fetch(`http://${address}/count/none`).then((response) => response.text(), () => false)));
  return (path) => fetch(`http://${address}/${path}`).then((response) => response.json());
}

describe("the Python client in gunicorn", () => {
  after(() => server.stop());

  for (const { kind, waits, more = [] } of WORKERS)
    for (const preload of [[], ["--preload"]])
      it(`counts exactly in ${kind} workers ${preload.length > 0 ? "with" : "without"} --preload`, async (t) => {
        const get = await startGunicorn(t, ["--worker-class", kind, ...more, ...preload]), id = kind + preload, counts = [];
        const waiting = Array.from({ length: waits }, () => get(`wait/${id}-last`));
        await Promise.all(Array.from({ length: CALLERS }, async () => {
          for (let i = 0; i < CALLS; i++) {
            const count = await get(`add/${id}`);
            counts.push(count);
            assert.ok(await get(`count/${id}`) >= count);
          }
        }));
        assert.deepEqual(counts.sort((a, b) => a - b), Array.from({ length: CALLERS * CALLS }, (_, i) => i + 1));
        await get(`add/${id}-last`);
        assert.deepEqual(await Promise.all(waiting), waiting.map(() => 1));
        assert.equal(await get(`count/${id}`), counts.length);
      });
});
