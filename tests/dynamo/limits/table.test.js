// SPDX-License-Identifier: MIT
// Tries each limit of table.js, and compares the manual with it.
import assert from "node:assert/strict";
import { execFile } from "node:child_process";
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { after, before, describe, it } from "node:test";
import { promisify } from "node:util";
import { startDax } from "../dax/clients.js";
import { openWire } from "../dax/wire.js";
import { makeTable, post } from "../lib/check.js";
import { openLine } from "../lib/line.js";
import { BINARY } from "../lib/server.js";
import { LIMITS } from "./table.js";

// What the largest request spends on the thing that is limited. `./dev campaign limits` fills the 16 MiB that a request can hold.
const FAR_BYTES = Number(process.env.PL_FAR_BYTES ?? 200_000);

// Only DynamoDB's API has these limits, and it answers as DynamoDB does: without the number.
const UNNAMED = /^Tags|of a tag's/;

it("the manual lists the same limits", () => {
  const page = readFileSync(new URL("../../../docs/reference/limits.md", import.meta.url), "utf8");
  const listed = page.split("\n## ").flatMap((section) =>
    [...section.matchAll(/^\| (.+) \| ([\d,]+) \|$/gm)].map(([, what, most]) => `${section.split("\n")[0]}: ${what}: ${most.replaceAll(",", "")}`));
  assert.deepEqual(listed, Object.entries(LIMITS).flatMap(([heading, limits]) => limits.map(({ what, most }) => `${heading}: ${what}: ${most}`)));
});

describe("a limit", () => {
  let server, folder, neighbour;

  /** @type {(service: string) => import("./table.js").Ways["api"]} */
  const caller = (service) => async (call, input) => {
    const { status, headers, text } = await post(server.process.endpoint, `${service}_20120810.${call}`, typeof input === "string" ? input : JSON.stringify(input));
    return status === 200 ? undefined : `${status} ${headers.get("x-perilune-limits") ?? text}`;
  };

  /** @type {import("./table.js").Ways} */
  const ways = {
    api: caller("DynamoDB"),
    streams: caller("DynamoDBStreams"),
    async http(line, fields) {
      const connection = await openLine(new URL(server.process.endpoint).host);
      connection.send(line + fields);
      const head = [];
      for (let each; (each = (await connection.next())?.trim());) head.push(each);
      connection.close();
      const status = head[0]?.split(" ")[1] ?? "400, lost in the reset of the connection";
      return status === "200" ? undefined : `${status} ${head.find((field) => field.startsWith("X-Perilune-Limits"))}`;
    },
    async line(request) {
      const reply = await neighbour.ask(request);
      return reply.startsWith("ERR") ? reply : undefined;
    },
    async dax(method, ...values) {
      const wire = openWire(server.url);
      return (await wire.ask(method, ...values).finally(() => wire.socket.destroy())).message;
    },
    load(name, text) {
      writeFileSync(join(folder, name), text);
      return promisify(execFile)(BINARY, ["import", "--connect", server.process.line, "Things", join(folder, name)], { cwd: folder })
        .then(() => undefined, (error) => error.stdout + error.stderr);
    },
  };

  before(async () => {
    folder = mkdtempSync(join(tmpdir(), "perilune-limits-"));
    server = await startDax("serve", "--sync", "never");
    neighbour = await openLine(server.process.line);
    await makeTable(server.process.client, "Things");
    await makeTable(server.process.client, "Pairs", "S");
  });
  after(async () => {
    neighbour?.close();
    await server?.stop();
    rmSync(folder, { recursive: true });
  });

  for (const [heading, limits] of Object.entries(LIMITS)) {
    for (const { what, most, bytes, error, send, line } of limits) {
      it(`${heading}: ${what}`, async () => {
        const refusal = async (/** @type {number} */ n) => (await send(ways, n))?.replace(/^(.{300}).+(.{300})$/s, "$1 ... $2");
        assert.equal(await refusal(most), undefined);
        const said = await refusal(most + 1) ?? "one more was accepted";
        assert.match(said, error);
        if (line) assert.match(await ways.line(line(most + 1)) ?? "", new RegExp(` \\(limit: ${most}\\b`));
        else if (!UNNAMED.test(what)) assert.match(said, new RegExp(`(?<!\\d)(${most}\\b|${most / 2 ** 20} ?MB)`));
        const far = Math.floor(FAR_BYTES / bytes);
        if (far > most + 1) assert.match(await refusal(far) ?? "far more were accepted", error);
        assert.equal(await ways.line("PING"), undefined);
      });
    }
  }
});
