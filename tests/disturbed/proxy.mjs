// A link that loses packets: TCP sends them again, so what comes through is whole but late, and all that follows waits for it.
import { connect, createServer } from "node:net";

const LATE_MS = 200; // the least time after which Linux sends a packet again

/**
 * Listens on 127.0.0.1, and hands on to `port` there. Each piece of data, in both directions, is late with that probability.
 * @param {number} port
 * @param {() => number} loss from 0 to 1
 * @returns {Promise<number>} its own port, until this program ends
 */
export function proxy(port, loss) {
  /** @param {import("node:net").Socket} from @param {import("node:net").Socket} to */
  const pass = (from, to) => {
    let before = Promise.resolve();
    from.setNoDelay(true);
    from.on("data", (bytes) => {
      const late = Math.random() < loss() ? new Promise((resolve) => setTimeout(resolve, LATE_MS)) : undefined;
      from.pause();
      before = before.then(() => late).then(() => {
        if (!to.destroyed) to.write(bytes);
        from.resume();
      });
    });
    from.on("error", () => from.destroy());
    from.on("close", () => to.destroy());
  };
  const server = createServer((from) => {
    const to = connect(port, "127.0.0.1");
    pass(from, to);
    pass(to, from);
  });
  return new Promise((resolve) => server.listen(0, "127.0.0.1", () =>
    resolve(/** @type {import("node:net").AddressInfo} */ (server.address()).port)));
}
