// The public client of the gateway's benchmarks.
import assert from "node:assert/strict";
import { once } from "node:events";
import { Agent, request } from "node:http";
import { connect } from "node:net";
import { text } from "node:stream/consumers";
import { CONNECTIONS } from "../support/contenders.mjs";

export const agent = new Agent({ keepAlive: true });

/**
 * @param {number} port
 * @param {string} path below /perilune/
 * @param {string} session "" for none
 * @param {object} args
 * @returns {Promise<import("node:http").IncomingMessage>}
 */
export async function post(port, path, session, args) {
  const headers = { "content-type": "application/json", ...(session && { authorization: `Bearer ${session}` }),
    ...(path.startsWith("call") && { "idempotency-key": crypto.randomUUID() }) };
  const [response] = await once(request({ host: "127.0.0.1", port, path: `/perilune/${path}`, method: "POST", headers, agent }).end(JSON.stringify(args)), "response");
  assert.equal(response.statusCode, 200);
  return response;
}

/** Resolves to its result. @param {number} port @param {string} name @param {string} session @param {object} args */
export const call = async (port, name, session, args) => JSON.parse(await text(await post(port, `call/${name}`, session, args)) || "null");

/** A whole request. @param {string} path below /perilune/ @param {object} args @param {string} [headers] */
export function httpOf(path, args, headers = "") {
  const body = JSON.stringify(args);
  return `POST /perilune/${path} HTTP/1.1\r\nHost: localhost\r\nContent-Type: application/json\r\n${headers}Content-Length: ${body.length}\r\n\r\n${body}`;
}

/**
 * Sends requests whose responses fit into a packet. The module `http` would take longer than the servers, which would then mostly sleep.
 * @param {number} port
 * @param {number} count
 * @param {(i: number) => string} requestOf
 */
export async function sendAll(port, count, requestOf) {
  let next = 0;
  await Promise.all(Array.from({ length: CONNECTIONS }, () => {
    const sendNext = () => (next < count ? socket.write(requestOf(next++)) : socket.end());
    const socket = connect(port, "127.0.0.1", sendNext).setNoDelay(true).on("data", (response) => {
      assert.equal(response.toString("latin1", 0, 12), "HTTP/1.1 200");
      sendNext();
    });
    return once(socket, "close");
  }));
  assert.equal(next, count);
}

/**
 * Runs `count` steps, as many at a time as there are connections.
 * @param {number} count
 * @param {(i: number) => Promise<unknown>} step
 */
export async function repeat(count, step) {
  let next = 0;
  await Promise.all(Array.from({ length: CONNECTIONS }, async () => {
    while (next < count) await step(next++);
  }));
}
