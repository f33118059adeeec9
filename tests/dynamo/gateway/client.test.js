// SPDX-License-Identifier: MIT
// clients/javascript at a gateway.
import assert from "node:assert/strict";
import { once } from "node:events";
import { connect as dial, createServer } from "node:net";
import { after, describe, it } from "node:test";
import { freePort } from "../../../bench/support/nodes.mjs";
import { connect, UnknownOutcome } from "../../../clients/javascript/src/client.js";
import { startNode } from "../lib/server.js";
import { askNode, eventually } from "../lib/wait.js";
import { GATEWAY_FLAGS, metric, untilWaiting, withGateway } from "./stage.js";

const server = withGateway(await startNode(...GATEWAY_FLAGS, "--gateway-body-bytes", "1000", "--gateway-rate", "0")), { gateway } = server;
const enter = (name) => connect({ gateway }).call("enter", { name });
const as = (session, options) => Object.assign(connect({ gateway, ...options }), { session });
const next = async (subscription) => (await subscription.next()).value;
const countOf = (id) => askNode(server, `CALL count {"id":"${id}"}`);

/** Passes connections on to the gateway. While it `isDeaf`, the replies are lost. `cut()` breaks all connections. */
async function startRelay(t) {
  const sockets = [], relay = { isDeaf: false, cut: () => sockets.splice(0).forEach((socket) => socket.destroy()) };
  const listener = createServer((client) => {
    const node = dial(Number(new URL(gateway).port), "127.0.0.1");
    for (const socket of [client, node]) sockets.push(socket.on("error", () => {}));
    client.pipe(node).on("data", (data) => relay.isDeaf || client.write(data)).on("end", () => client.end());
  }).listen(0, "127.0.0.1");
  await once(listener, "listening");
  t.after(() => (listener.close(), relay.cut()));
  return Object.assign(relay, { gateway: `http://127.0.0.1:${listener.address().port}` });
}

describe("the JavaScript client at a gateway", () => {
  after(() => server.stop());

  it("refuses options that belong to the other port", () => {
    for (const options of [{ endpoints: gateway }, { key: { id: "a", secret: "b" } }, { renew: "x" }, { sesion: "x" }])
      assert.throws(() => connect({ gateway, ...options }), TypeError);
    assert.throws(() => connect({ endpoints: gateway, renew() {} }), TypeError);
    assert.throws(() => (connect({ endpoints: gateway }).session = "x"), TypeError);
    assert.throws(() => as(Promise.resolve("x")), TypeError);
  });

  it("restarts its subscriptions for a new session, and drops the old one's results", async () => {
    const db = as(await enter("ann")), bob = await enter("bob"), first = db.subscribe("whoami");
    assert.equal(await next(first), "ann");
    const begun = db.call("whoami");
    db.session = bob;
    const second = db.subscribe("whoami");
    assert.deepEqual([await next(second), await next(first), await begun], ["bob", "bob", "ann"]);
    db.session = null;
    await assert.rejects(next(first), { status: 401 });
  });

  it("renews a session once for all requests", async () => {
    let renewals = 0;
    const db = as(await enter("cat"), { renew: () => db.call("enter", { name: `cat ${++renewals}` }) }), screen = db.subscribe("whoami");
    assert.equal(await next(screen), "cat");
    await db.call("leave");
    assert.deepEqual(await Promise.all([db.call("whoami"), db.read("whoami"), next(screen), db.call("add_mine")]), ["cat 1", "cat 1", "cat 1", 1]);
    assert.equal(renewals, 1);
    screen.close();
  });

  it("gives up when a renewal does not help", async () => {
    for (const answer of [() => undefined, () => Promise.reject(new Error("no")), () => crypto.randomUUID()]) {
      let renewals = 0;
      const db = as(undefined, { renew: () => (renewals++, answer()) });
      await Promise.all([db.read("whoami"), db.read("whoami"), next(db.subscribe("whoami"))].map((each) => assert.rejects(each, { status: 401 })));
      assert.equal(renewals, 1);
    }
    await assert.rejects(as(undefined, { renew: () => new Promise(() => {}) }).read("whoami", {}, { timeoutMs: 1000 }), { name: "PeriluneError" });
  });

  it("does not renew again for a subscription that another request's renewal has interrupted", async () => {
    let renewals = 0;
    const db = as(await enter("eve"), { renew: () => (renewals++, crypto.randomUUID()) }), screen = db.subscribe("whoami");
    assert.equal(await next(screen), "eve");
    // The subscription pauses after an answer, so the read's 401 comes first.
    await db.call("leave");
    await Promise.all([db.read("whoami"), next(screen)].map((each) => assert.rejects(each, { status: 401 })));
    assert.equal(renewals, 1);
  });

  it("keeps the session of a call in doubt, so that it takes effect once", async (t) => {
    const relay = await startRelay(t), db = as(await enter("dan"), { gateway: relay.gateway }), again = await enter("dan");
    const cancel = new AbortController(), screen = db.subscribe("count", { id: "keeps the socket open" }, { onOutage() {} });
    await next(screen);
    await db.call("whoami");
    relay.isDeaf = true;
    const retried = db.call("add_mine"), abandoned = db.call("add_mine", {}, { signal: cancel.signal }).catch((error) => error);
    await eventually(async () => await countOf("dan") === 2);
    cancel.abort();
    const error = await abandoned;
    assert.ok(error instanceof UnknownOutcome);
    db.session = again;
    relay.isDeaf = false;
    relay.cut();
    assert.deepEqual([await retried, await db.call("add_mine", {}, { token: error.token })].sort(), [1, 2]);
    assert.equal(await countOf("dan"), 2);
    screen.close();
  });

  it("leaves a socket that has gone silent, and a gateway that is down", async (t) => {
    t.mock.method(Math, "random", () => 0);
    const relay = await startRelay(t), db = connect({ gateway: [`http://127.0.0.1:${await freePort()}`, relay.gateway, gateway], attemptTimeoutMs: 2000 });
    assert.equal(await db.call("add", { id: "silent" }), 1);
    relay.isDeaf = true;
    assert.equal(await db.call("add", { id: "silent" }), 2);
    await assert.rejects(connect({ gateway: `http://127.0.0.1:${await freePort()}`, timeoutMs: 1000 }).call("add"), { name: "PeriluneError" });
  });

  it("fails only the request that has closed its socket", async () => {
    const db = connect({ gateway, attemptTimeoutMs: 3000 }), screen = db.subscribe("count", { id: "beside" });
    assert.equal(await next(screen), 0);
    await assert.rejects(db.call("echo", { text: "x".repeat(1000) }), { status: 413 });
    await assert.rejects(db.call("echo", { text: "😀"[0] }), { status: 400 });
    await db.call("add", { id: "beside" });
    assert.equal(await next(screen), 1);
    screen.close();
  });

  it("opens another socket for many subscriptions, and closes idle ones", async () => {
    const db = connect({ gateway }), screens = Array.from({ length: 140 }, (_, i) => db.subscribe("count", { id: `many ${i}` }));
    await Promise.all(screens.map(next));
    await untilWaiting(server, 140);
    assert.equal(await metric(server, 'refusals_total{reason="socket_calls"}'), 0);
    for (const screen of screens) screen.close();
    await eventually(async () => await metric(server, "sockets") === 0);
  });
});
