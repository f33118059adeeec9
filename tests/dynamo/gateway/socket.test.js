// SPDX-License-Identifier: MIT
// The gateway's WebSocket.
import assert from "node:assert/strict";
import { once } from "node:events";
import { describe, it } from "node:test";
import { startFollower, startGroups, startNode } from "../lib/server.js";
import { eventually } from "../lib/wait.js";
import { call, dial, exchange, GATEWAY_FLAGS, metric, openSocket, startGateway, untilWaiting, withGateway } from "./stage.js";

const HANDSHAKE = "GET /perilune/socket HTTP/1.1\r\nHost: h\r\nConnection: Upgrade\r\nUpgrade: websocket\r\n" +
  "Sec-WebSocket-Version: 13\r\nSec-WebSocket-Key: dGhlIHNhbXBsZSBub25jZQ==\r\n\r\n";
const [TEXT, FIRST, MORE, LAST, BINARY, CLOSE, PING] = [0x81, 0x01, 0x00, 0x80, 0x82, 0x88, 0x89];

/** Its mask is zero, and its payload has less than 126 bytes. */
const frame = (kind, payload = "") => Buffer.from([kind, 0x80 | payload.length, 0, 0, 0, 0, ...Buffer.from(payload, "latin1")]);

/** Sends frames directly behind the handshake, and returns those that come back. */
async function framesAfter(server, ...frames) {
  const all = await exchange(server, Buffer.concat([Buffer.from(HANDSHAKE), ...frames]));
  assert.match(all, /^HTTP\/1.1 101 /);
  return all.slice(all.indexOf("\r\n\r\n") + 4);
}

const closeCodeIn = (frames) => Buffer.from(frames, "latin1").readUint16BE(frames.indexOf("\x88") + 2);

describe("the gateway's socket", () => {
  it("needs a valid handshake", async (t) => {
    const server = await startGateway(t);
    for (const [from, to, status] of [["GET", "POST", 400], ["websocket", "h2c", 400], ["dGhl", "", 400], ["Version: 13", "Version: 8", 426]])
      assert.match(await exchange(server, HANDSHAKE.replace(from, to), "?\r\n"), new RegExp(`^HTTP/1.1 ${status} `));
  });

  it("joins fragments around a ping, and closes for what is no request", async (t) => {
    const server = await startGateway(t, "--gateway-body-bytes", "100");
    const joined = await framesAfter(server, frame(FIRST, '{"id":7,"call"'), frame(PING, "here"), frame(LAST, ':"no name"}'), frame(CLOSE));
    assert.ok(joined.includes("\x8a\x04here") && joined.includes('{"id":7,"status":404,"body":{"code":'), joined);
    const codes = [[1008, frame(TEXT)], [1008, frame(BINARY, "{}")], [1007, frame(TEXT, '"\xff"')], [1002, frame(LAST, "{}")], [1002, Buffer.from([TEXT, 0])],
      [1009, frame(FIRST, " ".repeat(60)), frame(MORE, " ".repeat(41))], [1009, Buffer.from([TEXT, 0xff, 0, 0, 0, 0, 0x70, 0, 0, 0, 0, 0, 0, 0, 0])]];
    for (const text of ["[]", '{"id":1}', '{"call":"echo"}', '{"id":-1,"call":"echo"}', '{"id":1,"call":"a","read":"a"}', '{"id":1,"id":2,"call":"a"}',
      '{"id":1,"call":"whoami","caller":"ann"}', '{"cancel":1,"id":1}', '{"id":1,"call":"a","wait":"1"}', '{"id":1,"call":"a"}{}'])
      codes.push([1008, frame(TEXT, text), frame(TEXT, '{"id":2,"call":"add","args":{"id":"after"}}')]);
    for (const [code, ...frames] of codes) assert.equal(closeCodeIn(await framesAfter(server, ...frames)), code, String(frames[0]));
    assert.equal((await call(server, "count", { id: "after" })).body, "0");
  });

  it("takes 128 open requests, and ends their waits when it closes", async (t) => {
    const server = await startGateway(t), { socket, ask, follow, closed } = await openSocket(server), echo = { read: "echo", args: { text: "" } };
    const reads = await follow("a", 128);
    assert.equal((await ask(echo)).status, 429);
    socket.send(JSON.stringify({ cancel: reads[5].id }));
    assert.deepEqual(Object.keys((await reads[5]).body), ["version"]);
    assert.equal((await ask(echo)).status, 200);
    await untilWaiting(server, 127);
    socket.close(1000);
    assert.equal(await closed, 1000);
    await untilWaiting(server, 0);
    await eventually(async () => await metric(server, "sockets") === 0);
  });

  it("gives an address a tenth of the memory for waiting", async (t) => {
    const server = await startGateway(t, "--io-threads", "1", "--client-memory-mb", "4"), { socket, follow } = await openSocket(server);
    const reads = await follow("a", 12);
    assert.match((await reads.at(-1)).body.message, /of this address are waiting/);
    const { body } = await call(server, "add", { id: "a" }, { prefer: "wait=1" }, { localAddress: "127.0.0.2" });
    assert.deepEqual([body, (await reads[0]).body.result], ["1", 1]);
    socket.close();
  });

  it("stops reading from a client that does not read its pongs", async (t) => {
    const server = await startGateway(t), socket = (await dial(server)).pause();
    const pings = Buffer.concat(Array(8000).fill(frame(PING, "x".repeat(125))));
    const drains = () => once(socket, "drain", { signal: AbortSignal.timeout(2000) }).then(() => true, () => false);
    let megabytes = 0;
    socket.write(HANDSHAKE);
    while (megabytes < 100 && (socket.write(pings) || await drains())) megabytes++;
    socket.destroy();
    assert.ok(megabytes < 100);
  });

  it("answers its requests and says goodbye when the server stops", async () => {
    const server = withGateway(await startNode(...GATEWAY_FLAGS)), { follow, closed } = await openSocket(server);
    const [read] = await follow("a", 1);
    await untilWaiting(server, 1);
    await server.stop();
    assert.deepEqual([(await read).status, await closed], [503, 1001]);
  });

  for (const [name, start] of [["at a follower", startFollower], ["with several groups", startGroups]])
    it(`cancels one wait of many ${name}`, async (t) => {
      const server = withGateway(await start(GATEWAY_FLAGS)), { socket, ask, follow } = await openSocket(server);
      t.after(() => server.stop());
      for (const id of ["a", "b", "c"]) {
        const [cancelled, kept] = await follow(id, 2);
        await untilWaiting(server.nodes[0], 2);
        socket.send(JSON.stringify({ cancel: cancelled.id }));
        assert.equal((await cancelled).status, 200);
        await ask({ call: "add", args: { id } });
        assert.equal((await kept).body.result, 1); // so its 30 seconds were not over
      }
    });
});
