// Three nodes of etcd on loopback. They have etcd's default settings, with which a put is synced before it is acknowledged.
import { spawn } from "node:child_process";
import { existsSync, mkdirSync, rmSync } from "node:fs";
import { freePort, run, until } from "./nodes.mjs";

/** ./dev unpacks Debian's package here, because installing it would start a service. */
const UNPACKED = "build/debian-etcd/usr/bin/etcd";
const ETCD = existsSync(UNPACKED) ? UNPACKED : "etcd";

/** @param {number} port */
const url = (port) => `http://127.0.0.1:${port}`;

/** @param {number} port */
const isHealthy = (port) => fetch(`${url(port)}/health`).then((reply) => reply.ok, () => false);

/**
 * Resolves when all three have a leader.
 * @param {string} directory is emptied
 * @returns {Promise<{ version: string, servers: { pid: number, port: number }[], remove: () => Promise<void> }>}
 */
export async function startEtcd(directory) {
  const version = (await run(ETCD, ["--version"])).stdout.split(/\s+/)[2];
  const members = [];
  for (const name of ["e1", "e2", "e3"]) members.push({ name, port: await freePort(), peer: url(await freePort()) });
  const cluster = members.map(({ name, peer }) => `${name}=${peer}`).join(",");
  rmSync(directory, { recursive: true, force: true });
  mkdirSync(directory, { recursive: true });
  const servers = members.map(({ name, port, peer }) => {
    const child = spawn(ETCD, ["--name", name, "--data-dir", `${directory}/${name}`, "--initial-cluster", cluster,
      "--listen-client-urls", url(port), "--advertise-client-urls", url(port), "--listen-peer-urls", peer,
      "--initial-advertise-peer-urls", peer, "--logger", "zap", "--log-level", "error"], { stdio: "ignore" });
    const ended = new Promise((resolve) => child.on("exit", resolve));
    process.on("exit", () => child.kill("SIGKILL"));
    return { pid: /** @type {number} */ (child.pid), port, child, ended };
  });
  for (const { port, child } of servers) {
    await until("etcd has a leader", () => {
      if (child.exitCode !== null) throw new Error(`this ended with code ${child.exitCode}: ${child.spawnargs.join(" ")}`);
      return isHealthy(port);
    });
  }
  const remove = async () => {
    for (const { child } of servers) child.kill("SIGKILL");
    await Promise.all(servers.map(({ ended }) => ended));
    rmSync(directory, { recursive: true });
  };
  return { version, servers, remove };
}
