// SPDX-License-Identifier: MIT
// An origin that misbehaves on request: it relays calls to a real server, and records them.
import { once } from "node:events";
import * as http from "node:http";
import * as https from "node:https";
import { connect, createServer } from "node:net";
import { buffer } from "node:stream/consumers";
import { post } from "../lib/check.js";

/** A call as the client's own bytes. `cache` is its X-Perilune-Cache, `error` the type without its prefix. */
export async function call(server, name, input) {
  const reply = await post(server.endpoint, `DynamoDB_20120810.${name}`, JSON.stringify(input));
  return { ...reply, cache: reply.headers.get("x-perilune-cache"), error: reply.json?.__type?.replace(/.*#/, "") };
}

/** `tls` has a key and a certificate. With `closes`, each connection ends after one reply. */
export async function startRelay(target, { tls, port = 0, closes = false } = {}) {
  const faults = [], calls = [];
  const forward = (request, body) => new Promise((resolve, reject) => {
    http.request(target.endpoint, { method: "POST", headers: request.headers, agent: false }, (reply) => {
      const { connection: _, ...headers } = reply.headers;
      buffer(reply).then((bytes) => resolve({ status: reply.statusCode, headers, body: bytes }), reject);
    }).on("error", reject).end(body);
  });
  const serve = async (request, response) => {
    const name = request.headers["x-amz-target"].replace(/.*\./, ""), body = await buffer(request), input = JSON.parse(body);
    calls.push({ name, headers: request.headers, input });
    const at = faults.findIndex((fault) => fault.name === name && fault.suits(input)), [fault] = at < 0 ? [] : faults.splice(at, 1);
    const reply = await forward(request, body).catch(() => undefined);
    if (!reply) return response.destroy(); // the target may stop before the cache does
    if (closes) reply.headers.connection = "close";
    const send = () => response.writeHead(reply.status, reply.headers).end(reply.body);
    return fault ? fault.act({ response, reply, send }) : send();
  };
  const server = tls ? https.createServer(tls, serve) : http.createServer(serve);
  await once(server.listen(port, "127.0.0.1"), "listening");
  return {
    port: server.address().port,
    endpoint: `${tls ? "https" : "http"}://127.0.0.1:${server.address().port}`,
    calls: (name) => calls.filter((each) => each.name === name),
    /** The next such call whose input `suits` runs, and then `act` answers it. */
    next: (name, act, suits = () => true) => faults.push({ name, act, suits }),
    async stop() {
      server.close();
      server.closeAllConnections();
      await once(server, "close");
    },
  };
}

/**
 * Another address for a port, until the test ends. Once paused, it still accepts connections, as a stopped process does.
 * If `intercept` returns a reply to what a client has sent, that is not passed on.
 * @param {import("node:test").TestContext} t
 * @param {string} target
 */
export async function startDoor(t, target) {
  const sockets = [];
  const door = {
    isPaused: false,
    /** @type {(sent: string) => string | false} */
    intercept: () => false,
    /** Keep the open connections, and lead new ones elsewhere. @param {string} address */
    leadNewTo(address) {
      target = address;
    },
    /** Cut all connections, and lead new ones elsewhere. @param {string} address */
    leadTo(address) {
      target = address;
      for (const socket of sockets.splice(0)) socket.destroy();
    },
  };
  const server = createServer((near) => {
    const far = connect(Number(target.replace(/.*:/, "")), "127.0.0.1");
    for (const [from, to] of [[near, far], [far, near]]) {
      sockets.push(from);
      from.on("error", () => {}).on("close", () => to.destroy()).on("data", (bytes) => {
        const reply = from === near && door.intercept(bytes.toString());
        if (reply) near.write(reply);
        else if (!door.isPaused) to.write(bytes);
      });
    }
  });
  await once(server.listen(0, "127.0.0.1"), "listening");
  t.after(() => (server.close(), door.leadTo(target)));
  return Object.assign(door, { address: `127.0.0.1:${server.address().port}` });
}
