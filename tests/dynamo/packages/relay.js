// SPDX-License-Identifier: MIT
// A relay for HTTP and the line protocol that holds attempts back, and delivers them when it is told to.
import { once } from "node:events";
import { connect, createServer } from "node:net";

/** The length of the first whole request, or 0. */
function lengthOf(text, protocol) {
  if (protocol === "line") return text.indexOf("\n") + 1;
  const head = text.indexOf("\r\n\r\n") + 4, length = head + Number(/content-length: (\d+)/i.exec(text)?.[1]);
  return head > 3 && length <= text.length ? length : 0;
}

const withoutDeadline = (request) => request.replace(/perilune-deadline: \d+\r\n| DEADLINE \d+/i, "");

export class Relay {
  /**
   * By the ID in a call's arguments, what happens to its next attempts. "stall" holds one silently, "cut" holds it and closes its
   * connection, "lag" does the same and delivers it soon, and "lose" delivers it but drops the answer.
   */
  faults = new Map();
  held = [];
  dropsDeadlines = false;
  #servers = [];
  #clients = new Set();
  #deliveries = [];

  /** Resolves to a port that leads to `protocol` of the node that `findNode` then returns. */
  async listen(findNode, protocol) {
    const server = createServer((client) => this.#serve(client, findNode, protocol)).listen(0, "127.0.0.1");
    this.#servers.push(server);
    await once(server, "listening");
    return server.address().port;
  }

  /** Delivers the held attempts of a call, or all, and waits for their answers. */
  async release(id) {
    const due = this.held.filter((attempt) => (id ?? attempt.id) === attempt.id);
    this.held = this.held.filter((attempt) => !due.includes(attempt));
    await Promise.all([...due.map(deliver), ...this.#deliveries]);
  }

  disconnect() {
    for (const client of this.#clients) client.destroy();
  }

  close() {
    this.disconnect();
    for (const server of this.#servers) server.close();
  }

  #serve(client, findNode, protocol) {
    if (!findNode()) return client.destroy();
    const node = connect(findNode()[protocol], "127.0.0.1").setNoDelay();
    let text = "", isStalled = false;
    this.#clients.add(client.on("close", () => this.#clients.delete(client)));
    for (const [from, to] of [[client, node], [node, client]]) from.on("error", () => {}).on("close", () => to.destroy());
    node.pipe(client.setNoDelay()).setEncoding("latin1").on("data", (data) => {
      for (text += data; lengthOf(text, protocol) > 0 && !isStalled; text = text.slice(lengthOf(text, protocol))) {
        const sent = text.slice(0, lengthOf(text, protocol)), request = this.dropsDeadlines ? withoutDeadline(sent) : sent;
        const id = /call-\d+/.exec(request)?.[0], fault = this.faults.get(id)?.shift(), attempt = { id, request, findNode, protocol };
        if (fault === undefined || fault === "pass") {
          node.write(request, "latin1");
          continue;
        }
        isStalled = true;
        if (fault === "lose") this.#deliveries.push(deliver(attempt).then(() => client.destroy()));
        else if (fault === "lag") this.#deliveries.push(new Promise((resolve) => setTimeout(resolve, 300, attempt)).then(deliver));
        else this.held.push(attempt);
        if (fault === "cut" || fault === "lag") client.destroy();
      }
    });
  }
}

function deliver({ request, findNode, protocol }) {
  return new Promise((resolve) => {
    if (!findNode()) return resolve();
    const socket = connect(findNode()[protocol], "127.0.0.1");
    socket.on("error", () => {}).on("close", resolve).on("data", () => socket.destroy()).write(request, "latin1");
  });
}
