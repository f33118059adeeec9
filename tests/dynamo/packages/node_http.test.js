// SPDX-License-Identifier: MIT
// In Node.js, clients/javascript uses the modules of Node.js. They must do what fetch and Web Crypto do elsewhere.
import assert from "node:assert/strict";
import { spawn } from "node:child_process";
import { once } from "node:events";
import { createServer } from "node:http";
import { connect as dial } from "node:net";
import { describe, it } from "node:test";
import { setTimeout as sleep } from "node:timers/promises";
import { connect, UnknownOutcome } from "../../../clients/javascript/src/client.js";
import * as node from "../../../clients/javascript/src/node.js";
import * as web from "../../../clients/javascript/src/web.js";

async function serve(t, answer) {
  const server = createServer(answer).listen(0, "127.0.0.1");
  await once(server, "listening");
  t.after(() => (server.close(), server.closeAllConnections()));
  return { server, endpoints: `http://127.0.0.1:${server.address().port}` };
}

/** The kernel ignores further connections to a listener whose queue is full. */
async function startDeafListener(t) {
  const program = `const server = net.createServer().listen(0, "127.0.0.1", 1, () => {
    fs.writeSync(1, String(server.address().port));
    Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, 120_000);
    process.exit();
  });`;
  const child = spawn(process.execPath, ["-e", program]), port = Number(await once(child.stdout, "data"));
  const queued = [dial(port, "127.0.0.1"), dial(port, "127.0.0.1")];
  t.after(() => (queued.forEach((socket) => socket.destroy()), child.kill()));
  await Promise.all(queued.map((socket) => once(socket, "connect")));
  return `http://127.0.0.1:${port}`;
}

describe("the JavaScript client in Node.js", { concurrency: true }, () => {
  it("computes the digests of Web Crypto", async () => {
    for (const text of ["", "plain", "é😀\0", "\ud800", "long".repeat(100_000)]) {
      const key = node.randomBytes(1 + (text.length % 200));
      assert.deepEqual([...(await node.sha256(text))], [...(await web.sha256(text))]);
      assert.deepEqual([...(await node.hmac(key, text))], [...(await web.hmac(key, text))]);
    }
  });

  it("gets the answers of fetch, also if a packet ends inside a character", async (t) => {
    const { endpoints } = await serve(t, async (request, response) => {
      const chunks = [];
      for await (const chunk of request) chunks.push(chunk);
      const body = Buffer.concat(chunks), { host, "content-length": length, "idempotency-key": token } = request.headers;
      response.writeHead(Number(request.url.slice(1, 4)), { date: "then", location: "/200" }).write(body.subarray(0, 1));
      await sleep(10);
      response.end(Buffer.concat([body.subarray(1), Buffer.from(`${request.url} ${host} ${length} ${token}`)]));
    });
    for (const path of ["200/call/a%2Fb", "307", "401", "503"]) {
      const init = { method: "POST", headers: { "idempotency-key": "t" }, body: "😀é".repeat(50_000), redirect: "manual", signal: new AbortController().signal };
      const [ours, theirs] = await Promise.all([node, web].map(async ({ fetch }) => {
        const response = await fetch(`${endpoints}/${path}`, init);
        return [response.status, response.headers.get("date"), response.headers.get("absent"), await response.text()];
      }));
      assert.deepEqual(ours, theirs);
    }
  });

  it("takes no answer that is cut short", async (t) => {
    const { endpoints } = await serve(t, (_, response) => response.writeHead(200, { "content-length": 3 }).write("12", () => response.destroy()));
    await assert.rejects(connect({ endpoints }).call("count", {}, { timeoutMs: 500 }), UnknownOutcome);
  });

  it("keeps its connection, until it gives up on an answer", async (t) => {
    const sockets = new Set();
    const { server, endpoints } = await serve(t, (request, response) => {
      sockets.add(request.socket);
      if (request.url === "/call/quick") response.end("1");
    });
    const db = connect({ endpoints }), cancel = new AbortController();
    for (let i = 0; i < 20; i++) await db.call("quick");
    const slow = db.read("slow", {}, { signal: cancel.signal }), [{ socket }] = await once(server, "request");
    assert.equal(sockets.size, 1);
    cancel.abort();
    await assert.rejects(slow, { code: "CancelledException" });
    await new Promise((resolve) => socket.on("close", resolve));
  });

  it("waits longer for an answer than for a connection", async (t) => {
    const init = { method: "POST", headers: {}, body: "{}", redirect: "manual", signal: new AbortController().signal };
    const { server, endpoints } = await serve(t), answer = node.fetch(endpoints, init), [, response] = await once(server, "request");
    await assert.rejects(node.fetch(await startDeafListener(t), init), { syscall: "connect", message: /not accepted in time/ });
    response.end("late");
    assert.equal(await (await answer).text(), "late");
  });
});
