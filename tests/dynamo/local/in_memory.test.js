// SPDX-License-Identifier: MIT
// perilune serve --in-memory
import assert from "node:assert/strict";
import { spawnSync } from "node:child_process";
import { mkdtempSync, readdirSync, readlinkSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join, resolve } from "node:path";
import { after, test } from "node:test";
import { ask, makeTable } from "../lib/check.js";
import { openLine } from "../lib/line.js";
import { until } from "../lib/local.js";
import { BINARY, run } from "../lib/server.js";

const folder = mkdtempSync(join(tmpdir(), "perilune-in-memory-"));
after(() => rmSync(folder, { recursive: true }));

const SERVE = ["serve", "--in-memory", "--listen", "127.0.0.1:0", "--http", "127.0.0.1:0"];

test("runs triggers, CHECK and backups, and has no file on a disk", async () => {
  const cwd = mkdtempSync(join(folder, "cwd-"));
  const words = [...SERVE, "--dax", "127.0.0.1:0", "--scripts", resolve("examples/chat")];
  const server = await run("env", ["-C", cwd, BINARY, ...words]);
  const line = await openLine(server.line);
  assert.match(await line.ask('PUT Messages {"ChatID":"c","MsgID":"m","UserID":"u","Text":"hello"}'), /^OK/);
  await until(async () => (await line.ask('GET Inbox {"UserID":"u"}')).includes("Welcome!"));
  assert.match(await line.ask("CHECK"), /^OK/);
  const backup = spawnSync(BINARY, ["backup", "--connect", server.line, join(folder, "backup")], { encoding: "utf8" });
  assert.equal(backup.status, 0, backup.stderr);
  line.close();

  const files = readdirSync(`/proc/${server.pid}/fd`).flatMap((fd) => {
    try {
      return readlinkSync(`/proc/${server.pid}/fd/${fd}`);
    } catch {
      return []; // it was closed meanwhile
    }
  });
  assert.ok(files.some((file) => file.startsWith("/memfd:")));
  assert.deepEqual(files.filter((file) => /^\/(?!memfd:|dev\/null|proc\/|sys\/)|perilune-memory/.test(file) && !file.endsWith(" (deleted)")), []);
  assert.deepEqual(readdirSync(cwd), []);
  await server.stop();
});

test("is refused together with --data or --peer", () => {
  for (const [flag, value] of [["--data", join(folder, "data")], ["--peer", "127.0.0.1:0"]]) {
    const { status, stderr } = spawnSync(BINARY, [...SERVE, flag, value], { encoding: "utf8" });
    assert.equal(status, 78);
    assert.match(stderr, new RegExp(`--in-memory cannot be used with ${flag}`));
  }
});

// The server gets a /proc/meminfo of the test's own, in a mount namespace.
const mayMount = spawnSync("unshare", ["--mount", "mount", "--bind", "/proc/version", "/proc/meminfo"]).status === 0;

test("refuses puts while memory is short, and still deletes", { skip: !mayMount && "this machine cannot mount" }, async () => {
  const meminfo = join(folder, "meminfo");
  const setAvailable = (kb) => writeFileSync(meminfo, `MemTotal: 9000000 kB\nMemAvailable: ${kb} kB\n`, { flag: "r+" });
  writeFileSync(meminfo, "");
  setAvailable("8000000");
  const server = await run("unshare", ["--mount", "sh", "-c", 'mount --bind "$0" /proc/meminfo && exec "$@"', meminfo, BINARY, ...SERVE]);
  const TableName = await makeTable(server.client, "Items");
  const put = () => ask(server.client, "PutItem", { TableName, Item: { p: { S: "a" } } }).then(() => "stored", (error) => error.name);
  assert.equal(await put(), "stored");
  setAvailable("0010000");
  await until(async () => (await put()) === "StorageFullException");
  await ask(server.client, "DeleteItem", { TableName, Key: { p: { S: "a" } } });
  setAvailable("8000000");
  await until(async () => (await put()) === "stored");
  await server.stop();
});
