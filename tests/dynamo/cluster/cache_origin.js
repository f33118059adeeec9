// SPDX-License-Identifier: MIT
// A cache's origin: real nodes, which the cache reaches only through links that can be delayed and cut.
import assert from "node:assert/strict";
import { spawn } from "node:child_process";
import { once } from "node:events";
import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join, resolve } from "node:path";
import { fileURLToPath } from "node:url";
import { until } from "../lib/keys.js";
import { openLine } from "../lib/line.js";
import { BINARY, run, startCache } from "../lib/server.js";

const WAN = fileURLToPath(new URL("../../disturbed/wan.mjs", import.meta.url));
const MODULES = fileURLToPath(new URL("cached", import.meta.url));
const SURROUNDINGS = resolve(process.env.PL_BUILD ?? "build/sanitize", "tests/cluster/surroundings.so");
const SYNC_US_AT = 8, DETOURS_AT = 20, SURROUNDINGS_BYTES = 40; // see tests/cluster/surroundings.h

export const MAX_STALE_MS = 300;

export const pick = (list) => list[Math.floor(Math.random() * list.length)];
const portOf = (address) => /\d+$/.exec(address)[0];

const surroundedBy = (file) =>
  ({ LD_PRELOAD: SURROUNDINGS, PL_SURROUNDINGS: file, ASAN_OPTIONS: `${process.env.ASAN_OPTIONS ?? ""}:verify_asan_link_order=0` });

/** The environment of a node whose syncs take this long. It writes `file`. */
export function withSlowSyncs(file, ms) {
  const bytes = Buffer.alloc(SURROUNDINGS_BYTES);
  bytes.writeUInt32LE(1000 * ms, SYNC_US_AT);
  writeFileSync(file, bytes);
  return surroundedBy(file);
}

/** All lines of the reply to one request, on a connection of its own. */
export async function askOnce({ line }, request) {
  const connection = await openLine(line);
  return connection.askAll(request).finally(connection.close);
}

/** The JSON that ends the reply to a request which may be repeated, once it succeeds. */
export async function must(server, request) {
  let last;
  await until(async () => {
    last = (await askOnce(server, request)).at(-1);
    assert.doesNotMatch(last, /^ERR (Validation|Serialization)/);
    return !last.startsWith("ERR");
  });
  return JSON.parse(last.replace(/^\w+/, "") || "null");
}

export class Origin {
  nodes = [];
  #folder = mkdtempSync(join(tmpdir(), "perilune-origin-"));
  #wan = spawn(process.execPath, [WAN], { stdio: ["ignore", "pipe", "inherit"] });
  #control;
  #cables = [];

  /**
   * @param {number} size the number of nodes
   * @param {{ flags?: string[], groups?: number, hasRegion?: boolean, hasCables?: boolean, modules?: string, adjust?: Function }} [more] `hasRegion`: Things is shared
   *   with `this.region`. `hasCables`: the nodes reach each other through links too, for setCables(). `adjust` gets each node and a
   *   folder before the start, and may set its `program`, `zone` and `environment`
   */
  async start(size, { flags = [], groups = 0, hasRegion = false, hasCables = false, modules = MODULES, adjust } = {}) {
    this.#control = await openLine(`127.0.0.1:${Number((await once(this.#wan.stdout, "data"))[0])}`);
    this.isRing = groups > 0;
    const common = ["--partitions", "8", "--ttl-sweep-ms", "50", ...flags];
    for (let i = 0; i < size; i++) this.nodes.push(await this.#plan(`n${i + 1}`, common));
    this.nodes[0].flags.push("--scripts", modules);
    if (hasRegion) await this.#planRegion();
    if (hasCables) await this.#planCables();
    for (const node of this.nodes) {
      adjust?.(node, this.#folder);
      if (size > 1) node.flags.push("--peer", "127.0.0.1:0", "--name", node.name, "--zone", node.zone ?? node.name, "--advertise", `127.0.0.1:${node.links.line}`);
      if (this.isRing) node.flags.push("--ring", "--groups", `${groups / size}`);
      await this.startNode(node, ...(size > 1 && node === this.nodes[0] ? ["--bootstrap-expect", "1"] : []));
    }
    await this.untilSafe();
    if (this.isRing) {
      await until(async () => (await must(this.nodes[0], "RING")).groups?.length === groups && (await must(this.nodes[0], "RING")).balanced);
      await must(this.nodes[0], "RING PAUSE"); // or it would answer each move with another
    }
    if (hasRegion) await this.#startRegion();
    // The first fetch of a process never ends if its connection closes while Node.js loads its HTTP parser. So it comes before any kill.
    await fetch(this.nodes[0].endpoint, { method: "HEAD" });
    return this;
  }

  async #plan(name, flags) {
    const links = { line: await this.#tell("OPEN"), http: await this.#tell("OPEN"), regions: await this.#tell("OPEN") };
    return { name, links, flags: [...flags] };
  }

  async #planRegion() {
    const addresses = (region, nodes) => nodes.map(({ links }) => `${region}=127.0.0.1:${links.regions}`).join();
    this.region = await this.#plan("far", ["--partitions", "2", "--region", "eu", "--regions", addresses("us", this.nodes)]);
    for (const node of this.nodes) node.flags.push("--region", "us", "--regions", addresses("eu", [this.region]));
  }

  /** Each node announces a link as its address. A node that dials it is led to a link of that pair's own. */
  async #planCables() {
    for (const node of this.nodes) node.links.peer = await this.#tell("OPEN");
    for (const from of this.nodes) {
      const file = join(this.#folder, `${from.name}.surroundings`), bytes = Buffer.alloc(SURROUNDINGS_BYTES), detours = [];
      for (const to of this.nodes.filter((node) => node !== from)) {
        const link = await this.#tell("OPEN");
        await this.#tell(`TARGET ${link} ${to.links.peer}`);
        this.#cables.push({ link, ends: [from, to] });
        detours.push(to.links.peer, link);
      }
      bytes.set(new Uint8Array(Uint16Array.from(detours).buffer), DETOURS_AT);
      writeFileSync(file, bytes);
      from.flags.push("--advertise-peer", `127.0.0.1:${from.links.peer}`);
      from.environment = surroundedBy(file);
    }
  }

  /** `up`, `cut` or `mute` for everything between this node and the others. */
  async setCables(node, state) {
    for (const { link, ends } of this.#cables) if (ends.includes(node)) await this.#tell(`STATE ${link} ${state}`);
  }

  async #startRegion() {
    await this.startNode(this.region);
    await must(this.nodes[0], "REGION ADD Things eu");
    await must(this.region, 'GET Things {"P":"none","S":0}');
  }

  #queue = Promise.resolve();
  #tell(command) {
    return (this.#queue = this.#queue.then(() => this.#control.ask(command)));
  }

  /** Start a node, or start it again. It gets new ports, and keeps its links. */
  async startNode(node, ...more) {
    const peers = node === this.region ? [] : this.running().map(({ links, peer }) => (links.peer ? `127.0.0.1:${links.peer}` : peer));
    const { line, endpoint, peer, ...process } = await run(node.program ?? BINARY, ["serve", "--data", join(this.#folder, node.name), "--io-threads", "1",
      "--listen", "127.0.0.1:0", "--http", "127.0.0.1:0", ...(peers.length > 0 ? ["--join", peers.join()] : []), ...node.flags, ...more],
    undefined, node.environment);
    Object.assign(node, { line, endpoint, peer, process });
    for (const [kind, link] of Object.entries(node.links)) await this.#tell(`TARGET ${link} ${portOf({ http: endpoint, peer }[kind] ?? line)}`);
  }

  running = () => this.nodes.filter((node) => node.process);

  async kill(node) {
    const { pid, ended } = node.process;
    node.process = undefined;
    for (const link of Object.values(node.links)) await this.#tell(`TARGET ${link} 0`); // another test may get its ports
    process.kill(pid, "SIGKILL");
    await ended;
  }

  /** Wait until any one node may fail. */
  async untilSafe() {
    if (this.nodes.length === 1) return;
    for (const node of this.nodes) await until(async () => (await askOnce(node, "NODE CHECK"))[0].startsWith("OK"));
  }

  /** The node that leads the partition of a key of Things. */
  async leader(P = "p0") {
    if (this.nodes.length === 1) return this.nodes[0];
    let name;
    await until(async () => (name = this.isRing ? (await this.where(P)).leader :
      (await must(pick(this.running()), "NODES")).find((row) => row.role === "leader")?.node));
    return this.nodes.find((node) => node.name === name);
  }

  where = (P) => must(pick(this.running()), `RING WHERE Things {"P":"${P}","S":0}`);

  /** Move the partition of a key of Things, unless it is partition 0, which stays. Resolves to the group that it left. */
  async move(P, to) {
    const { partition, group } = await this.where(P);
    if (partition === 0) return undefined;
    to ??= pick((await must(this.nodes[0], "RING")).groups.map((each) => each.group).filter((name) => name !== group));
    await until(async () => {
      const now = await this.where(P);
      if (now.group !== to && !now.moving_to) await askOnce(pick(this.running()), `RING MOVE ${partition} ${to}`);
      return now.group === to && !now.moving_to;
    });
    return group;
  }

  /** `STATE up|cut|mute` or `DELAY ms` for the cache's links of these kinds: see wan.mjs. */
  async setLinks(command, value, kinds = ["line", "http"], nodes = this.nodes) {
    for (const { links } of nodes) for (const kind of kinds) await this.#tell(`${command} ${links[kind]} ${value}`);
  }

  /** Its requests go to the last node first, which does not lead at the start. */
  startCache(...flags) {
    const addresses = this.nodes.map(({ links }) => ({ endpoint: `http://127.0.0.1:${links.http}`, line: `127.0.0.1:${links.line}` }));
    return startCache(addresses.reverse(), "--max-stale-ms", `${MAX_STALE_MS}`, "--io-threads", "2", ...flags);
  }

  async stop() {
    this.#control?.close();
    const running = [...this.nodes, this.region].filter((node) => node?.process);
    await Promise.all(running.map((node) => node.process.stop())).finally(() => rmSync(this.#folder, { recursive: true, force: true }));
  }
}

/** Hold a process while `meanwhile` runs. */
export async function pause(pid, meanwhile) {
  process.kill(pid, "SIGSTOP");
  await meanwhile().finally(() => process.kill(pid, "SIGCONT"));
}
