// SPDX-License-Identifier: MIT
// A server that can be backed up, and restored at the same address.
import { execFile } from "node:child_process";
import { mkdtempSync } from "node:fs";
import { join } from "node:path";
import { promisify } from "node:util";
import { BINARY, run } from "../lib/server.js";
import { folder } from "./command.js";

const perilune = (...words) => promisify(execFile)(BINARY, words);
let serverCount = 0;

/** It ends with the test `t`. Each has its own loopback address, so nothing takes its ports while it is being restored. */
export async function startRestorable(t, ...flags) {
  const home = mkdtempSync(join(folder, "server-")), host = `127.0.0.${2 + (serverCount++ % 250)}`;
  const serve = (data, line, http) => run(BINARY, ["serve", "--data", data, "--listen", line, "--http", http, "--partitions", "2", ...flags]);
  let copies = 0, backup;
  const server = {
    ...(await serve(join(home, "data"), `${host}:0`, `${host}:0`)),
    async backUp() {
      backup = join(home, `backup-${++copies}`);
      await perilune("backup", "--connect", server.line, backup);
    },
    async restore() {
      const data = join(home, `data-${++copies}`);
      await perilune("restore", backup, data);
      await server.stop();
      Object.assign(server, await serve(data, server.line, new URL(server.endpoint).host));
    },
  };
  t.after(() => server.stop());
  return server;
}
