// SPDX-License-Identifier: MIT
// A server of the test file's own, on ports that it picks itself, in a directory that goes with it.
import { execFileSync, spawn } from "node:child_process";
import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { setTimeout } from "node:timers/promises";
import { DynamoDBClient } from "@aws-sdk/client-dynamodb";
import { DynamoDBStreamsClient } from "@aws-sdk/client-dynamodb-streams";

const BINARY = process.env.PL_SERVER ?? join(process.env.PL_BUILD ?? "build/sanitize", "perilune");

const CREDENTIALS = { accessKeyId: "AKIDEXAMPLE", secretAccessKey: "secret" };

// A test that is ended from outside takes its servers with it.
const running = new Set();
process.once("exit", () => running.forEach((child) => child.kill("SIGKILL")));
for (const signal of ["SIGINT", "SIGTERM"]) process.once(signal, () => process.exit(1));

/**
 * Start it; resolves when it serves. `stop()` ends it and removes its data. With PL_FOLLOWER it is a follower in a cluster.
 * @param {...string} flags
 */
export const startServer = (...flags) => (process.env.PL_FOLLOWER ? startFollower(flags) : startNode(...flags));

/**
 * Only the leader votes, so it stays the leader however slow the machine is.
 * @param {string[]} flags
 */
async function startFollower(flags) {
  const folder = mkdtempSync(join(tmpdir(), "perilune-dynamo-"));
  const secret = join(folder, "secret");
  execFileSync(BINARY, ["secret", secret]);
  const member = ["--peer", "127.0.0.1:0", "--cluster-secret", secret, "--voters", "1", ...flags];
  const leader = await startNode("--name", "leader", ...member);
  const follower = await startNode("--name", "follower", "--join", leader.peer, ...member);
  rmSync(folder, { recursive: true });
  while (!(await fetch(follower.endpoint, { method: "HEAD" })).ok) await setTimeout(50);
  return { ...follower, stop: () => follower.stop().finally(() => leader.stop()) };
}

/** @param {...string} flags */
async function startNode(...flags) {
  const folder = mkdtempSync(join(tmpdir(), "perilune-dynamo-"));
  const child = spawn(
    BINARY,
    ["serve", "--data", join(folder, "data"), "--listen", "127.0.0.1:0", "--http", "127.0.0.1:0", ...flags],
    { stdio: ["ignore", "pipe", "pipe"] },
  );
  running.add(child);
  child.once("exit", () => running.delete(child));
  const said = [];
  const [line, endpoint] = await new Promise((resolve, reject) => {
    const take = (chunk) => {
      said.push(chunk);
      const match = /line protocol +(\S+)[^]*DynamoDB API +(http:\S+)[^]*\n {2}tables /.exec(said.join(""));
      if (match) resolve(match.slice(1));
    };
    child.stdout.setEncoding("utf8").on("data", take);
    child.stderr.setEncoding("utf8").on("data", take);
    child.once("error", reject);
    child.once("exit", (code) => reject(new Error(`the server ended with ${code}:\n${said.join("")}`)));
  });
  const options = { endpoint, region: "us-east-1", credentials: CREDENTIALS, maxAttempts: 1 };
  return {
    endpoint,
    line, // the line protocol's HOST:PORT
    peer: /other nodes +(\S+)/.exec(said.join(""))?.[1],
    client: new DynamoDBClient(options),
    streams: new DynamoDBStreamsClient(options),
    async stop() {
      this.client.destroy();
      this.streams.destroy();
      const ended = new Promise((resolve) => child.once("exit", resolve));
      child.kill("SIGTERM");
      const code = await ended;
      rmSync(folder, { recursive: true, force: true });
      if (code !== 0) throw new Error(`the server ended with ${code}:\n${said.join("")}`);
    },
  };
}
