// SPDX-License-Identifier: MIT
// --gateway-files.
import assert from "node:assert/strict";
import { spawnSync } from "node:child_process";
import { randomBytes } from "node:crypto";
import { appendFileSync, chmodSync, mkdirSync, symlinkSync, truncateSync, writeFileSync } from "node:fs";
import { describe, it } from "node:test";
import { openLine } from "../lib/line.js";
import { folderWith } from "../lib/local.js";
import { BINARY, startSpare } from "../lib/server.js";
import { askNode, eventually } from "../lib/wait.js";
import { dial, exchange, GATEWAY_FLAGS, metric, startGateway, web, withGateway } from "./stage.js";

describe("the gateway's files", () => {
  it("are only those that are inside the folder, and not hidden", async (t) => {
    const folder = folderWith({ "index.html": "page", "é 1.PNG": "image", empty: "", ".env": "secret" }), outside = folderWith({ "a.txt": "secret" });
    for (const name of ["docs", ".git", "..data", "perilune"]) {
      mkdirSync(`${folder}/${name}`);
      writeFileSync(`${folder}/${name}/index.html`, name);
    }
    const links = { inside: "index.html", mounted: "..data/index.html", env: ".env", git: ".git", out: outside, "out.txt": `${outside}/a.txt`, loop: ".", dangling: "absent" };
    for (const [name, target] of Object.entries(links)) symlinkSync(target, `${folder}/${name}`);
    spawnSync("mkfifo", [`${folder}/pipe`]);
    const server = await startGateway(t, "--gateway-files", folder);
    for (const [path, body] of Object.entries({ "/": "page", "/%C3%A9%201.PNG": "image", "/empty": "", "/docs/": "docs", "/inside": "page", "/mounted": "..data" }))
      assert.deepEqual(await web(server, path).then((response) => [response.status, response.body]), [200, body], path);
    for (const path of ["/env", "/git/", "/.git/", "/..data/", "/out/a.txt", "/out.txt", "/dangling", "/pipe", "/perilune/", "/index.html%00", `/${"a".repeat(9000)}`])
      assert.notEqual((await web(server, path)).status, 200, path);
    assert.equal((await web(server, "/%C3%A9%201.PNG")).headers["content-type"], "image/png");
    assert.equal((await web(server, "/", { method: "POST" })).status, 404);

    const page = { accept: "text/html;q=0.9" }, { etag } = (await web(server, "/")).headers;
    assert.equal((await web(server, "/nothing", { headers: page })).status, 204);
    assert.equal((await web(server, "/perilune/absent", { headers: page })).status, 404);
    assert.equal((await web(server, "/own/path", { headers: { ...page, "if-none-match": `"other", W/${etag}` } })).status, 304);
  });

  it("arrive whole and in order when they are long, and cost little while a client does not read", async (t) => {
    const long = randomBytes(6_000_000).toString("hex"), folder = folderWith({ long, short: "the end" });
    const server = await startGateway(t, "--gateway-files", folder, "--client-memory-mb", "16");
    const get = (path, more = "") => `GET ${path} HTTP/1.1\r\nHost: h\r\n${more}\r\n`;
    const stalled = await Promise.all(Array.from({ length: 8 }, async () => (await dial(server)).pause()));
    for (const socket of stalled) socket.write(get("/long"));
    const all = await exchange(server, get("/long") + get("/long").replace("GET", "HEAD") + get("/short") + get("/long", "Connection: close\r\n"));
    assert.deepEqual(all.split(/HTTP\/1.1 200 [^]*?\r\n\r\n/).map((body) => (body === long ? "long" : body.slice(0, 20))), ["", "long", "", "the end", "long"]);
    await eventually(async () => await metric(server, "connections") === stalled.length);
    for (const socket of stalled) socket.destroy();
    await eventually(async () => await metric(server, "connections") === 0);
  });

  it("follow a reload, a signal and --watch, and stay when the new ones are too large", async (t) => {
    const folder = folderWith({ a: "1" }), server = await startGateway(t, "--gateway-files", folder);
    const watching = await startGateway(t, "--gateway-files", folder, "--watch");
    const shown = async (each) => (await web(each, "/a")).body;
    writeFileSync(`${folder}/a`, "2");
    await eventually(async () => await shown(watching) === "2");
    assert.equal(await shown(server), "1");
    process.kill(server.pid, "SIGHUP");
    await eventually(async () => await shown(server) === "2");
    truncateSync(`${folder}/a`, 65 << 20);
    await assert.rejects(askNode(server, "RELOAD"), /may have 64 MB together/);
    assert.equal(await shown(server), "2");
  });

  it("follow a reload at every node of a ring, also at one without data, and without a new module", async (t) => {
    const folder = folderWith({ a: "1" }), scripts = folderWith({ "a.lua": 'return { table = "Things", partition_key = "Id:S" }\n' });
    const ring = await startSpare([...GATEWAY_FLAGS, "--scripts", scripts, "--gateway-files", folder]);
    t.after(() => ring.stop());
    for (const version of ["2", "3", "4"]) {
      writeFileSync(`${folder}/a`, version);
      if (version !== "3") appendFileSync(`${scripts}/a.lua`, `-- ${version}\n`);
      const line = await openLine(ring.nodes[0].line);
      assert.match(await line.ask("RELOAD").finally(() => line.close()), /^OK/);
      for (const node of ring.nodes) await eventually(async () => (await web(withGateway(node), "/a")).body === version);
    }
  });

  it("must not include the data, the modules or a secret", () => {
    const folder = folderWith({ secret: "" }), other = folderWith({});
    symlinkSync(folder, `${other}/link`);
    chmodSync(`${folder}/secret`, 0o600);
    for (const [flag, path] of [["data", `${folder}/new/data`], ["data", `${other}/link/data`], ["scripts", folder], ["script-settings", `${folder}/secret`], ["config", `${folder}/secret`]]) {
      const words = ["serve", "--data", `${other}/data`, "--listen", "127.0.0.1:0", "--http", "off", "--gateway", "127.0.0.1:0", "--gateway-files", folder, `--${flag}`, path];
      const { status, stderr } = spawnSync(BINARY, words, { encoding: "utf8", timeout: 120_000 });
      assert.match(stderr, new RegExp(`\\(--${flag}\\), which everybody could then download`));
      assert.equal(status, 78);
    }
  });
});
