// SPDX-License-Identifier: MIT
import assert from "node:assert/strict";
import { createHmac } from "node:crypto";
import { once } from "node:events";
import { connect } from "node:net";
import { createInterface } from "node:readline";

/**
 * A connection of the line protocol, one request at a time.
 * @param {string} address
 */
export async function openLine(address) {
  const [host, port] = address.split(":");
  const socket = connect(Number(port), host);
  await once(socket, "connect");
  const lines = createInterface({ input: socket })[Symbol.asyncIterator]();
  return {
    /** @param {string} text */
    send: (text) => socket.write(`${text}\n`),
    /** The next line; undefined when the server has closed the connection. */
    next: () => lines.next().then(({ value }) => value, () => undefined),
    /** All lines of the reply. @param {string} request */
    async askAll(request) {
      const reply = [];
      socket.write(`${request}\n`);
      do {
        const { value, done } = await lines.next();
        assert.ok(!done, `the connection ended after ${request}`);
        reply.push(value);
      } while (/^(#\S+ )?ROW /.test(reply.at(-1)));
      return reply;
    },
    /** @param {string} request */
    async ask(request) {
      return (await this.askAll(request)).at(-1);
    },
    /** @param {string} id @param {string} secret */
    async authenticate(id, secret) {
      const reply = await this.ask(`AUTH ${id}`);
      if (!reply.startsWith("OK ")) return reply;
      const { nonce } = JSON.parse(reply.slice(3));
      return this.ask(`AUTH ${id} ${createHmac("sha256", secret).update(nonce).digest("hex")}`);
    },
    close: () => socket.destroy(),
  };
}
