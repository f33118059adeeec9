// What the ring tells its operator, and whether that is true.
import { pause } from "../../bench/support/nodes.mjs";
import { attempt, eventually, expect, Failure, Finding, insist, pick } from "./checks.mjs";
import { PARTITIONS } from "./world.mjs";

/** @typedef {import("./world.mjs").Machine} Machine */

const ROUNDS = 3; // of a check that an unnoticed election can spoil

export class Operator {
  soundMs = 10000;
  /** A key of the table Probes in each partition. */
  keys = [];
  /** How often a promise was made, and so was checked. */
  counts = { sound: 0, "node wait": 0, "ring wait": 0, "node remove": 0 };
  #version = 0;

  /** @param {import("./world.mjs").World} world */
  constructor(world) {
    this.world = world;
    this.clients = world.clients;
  }

  async open() {
    for (let i = 0; Object.keys(this.keys).length < PARTITIONS; i++) {
      const key = { P: `probe${i}` };
      this.keys[(await this.#where(key)).partition] ??= key;
    }
  }

  /** @param {object} key */
  async #where(key, at = this.world.anyNode()) {
    return (await insist(() => this.clients.ask(at, `RING WHERE Probes ${JSON.stringify(key)}`))).value;
  }

  /** A node that is joining knows no groups yet. @param {Machine} [at] */
  ring(at) {
    return insist(async () => {
      const { value } = await this.clients.ask(at ?? this.world.anyNode(), "RING");
      if (!value.groups) throw new Failure("Joining", `RING says ${JSON.stringify(value)}`);
      return value;
    });
  }

  /** Each kind of request, with all partitions where it can. @param {Machine} at @returns {(() => Promise<unknown>)[]} */
  #requests(at) {
    const { clients, keys } = this, json = JSON.stringify, V = ++this.#version;
    const lines = [
      ...keys.flatMap((key) => [`PUT Probes ${json({ ...key, V })}`, `GET Probes ${json(key)} CONSISTENT`]),
      `GET Probes ${json(keys[1])}`, `UPDATE Probes ${json(keys[2])} ADD N 1`, `DEL Probes ${json(keys[3])}`,
      `QUERY Probes WHERE P = "${keys[4].P}" CONSISTENT`, `QUERY Probes/ByV WHERE V = ${V}`, "SCAN Probes CONSISTENT", "COUNT Probes",
      "SEARCH Items/Similar [1,2,3,4,5,6,7,8]",
      `BATCH GET ${json({ Probes: keys })} CONSISTENT`, `BATCH WRITE ${json({ Probes: { put: keys } })}`,
      `TRANSACT ${json(keys.map((item) => ({ put: "Probes", item })))}`, `TRANSACT ${json(keys.map((key) => ({ get: "Probes", key })))}`,
      `CALL probe ${json({ keys })}`, 'GET Shared {"P":"us0","S":1} CONSISTENT', "TABLES", "DESCRIBE Probes", "STATS Probes",
      `CREATE Probe${V} {"partition_key":"P:S"}`, `DROP Probe${V}`,
    ];
    return [
      ...lines.map((line) => async () => {
        const { value } = await clients.ask(at, line, { expected: /^TransactionCanceledException .*TransactionConflict/ });
        if (value?.unprocessed) throw new Failure("Unprocessed", `${at.name} leaves a part of ${line} unprocessed`);
      }),
      () => clients.call(at, "PutItem", { TableName: "Probes", Item: { P: { S: keys[5].P } } }),
      () => clients.call(at, "ListTables", {}),
      () => this.world.inTurn(() => clients.command(at, "export", "Probes")),
    ];
  }

  /**
   * If a node's verdict stays sound for ten seconds, every kind of request must work at every node.
   * @param {Machine} asked
   * @returns {Promise<string | undefined>} the verdict, as soon as it is not sound
   */
  async checkVerdict(asked) {
    let problem, isOver = false, failure;
    const sample = async () => {
      const reply = await attempt(this.clients.ask(asked, "HEALTH"));
      if (!reply.value?.safe) problem ??= reply.value?.writes ?? `${reply}`;
    };
    const sampling = (async () => {
      for (; !problem && !isOver; await pause(250)) await sample();
    })();
    const tryAll = async () => {
      for (const request of this.world.nodes.flatMap((at) => this.#requests(at))) if (!problem) await request();
    };
    await Promise.race([sampling, pause(this.soundMs)]);
    for (let round = 0; round < ROUNDS && !problem && (round === 0 || failure); round++) {
      if (failure) await pause(this.soundMs / 5);
      failure = await attempt(tryAll());
      if (failure) this.world.note(`  although the verdict is sound: ${failure}`);
    }
    isOver = true;
    if (failure) await sample();
    expect("sound", problem || !failure, `${asked.name} calls the ring sound, but ${failure?.message}`);
    this.counts.sound += problem ? 0 : 1;
    return problem;
  }

  /** With no fault present, the verdict must become sound and stay so. */
  awaitSound() {
    return eventually("progress", () => this.checkVerdict(this.world.anyNode()));
  }

  /** @param {Machine} at @param {number} timeoutS */
  nodeWait(at, timeoutS) {
    return this.clients.command(at, "node", "wait", "--timeout", timeoutS);
  }

  /** With no fault present, `node wait` must succeed. */
  settle() {
    return insist(() => this.nodeWait(this.world.anyNode(), 20));
  }

  /** Change an item in each partition. */
  writeEverywhere(check = "progress") {
    const write = (key) => this.clients.ask(this.world.anyNode(), `UPDATE Probes ${JSON.stringify(key)} ADD N 1`);
    return Promise.all(this.keys.map((key) => insist(() => write(key), check)));
  }

  /** Stop a node, after `node wait` has succeeded. Each partition must still take writes. @param {Machine} node @param {string} signal */
  async stopSafely(node, signal) {
    await this.world.stop(node, signal);
    await this.writeEverywhere("node wait");
    this.counts["node wait"]++;
  }

  /** @param {number} partition @param {string} group */
  move(partition, group) {
    return this.clients.ask(this.world.anyNode(), `RING MOVE ${partition} ${group}`, { expected: /^(ResourceInUse|Validation)/ });
  }

  /** A move that was accepted must be complete when `ring wait` succeeds, unless an election has cancelled it. */
  async checkMove(partition = 1) {
    const groupAt = async (at) => (await this.#where(this.keys[partition], at)).group;
    for (let round = 0; round < ROUNDS; round++) {
      const wanted = await insist(async () => {
        const from = await groupAt(), { group } = pick((await this.ring()).groups.filter((each) => each.group !== from));
        await this.move(partition, group);
        return group;
      });
      if (await groupAt(await this.#awaitBalance()) === wanted) return;
    }
    throw new Finding("ring wait", `ring wait succeeds, but partition ${partition} has not moved`);
  }

  /** With no fault present, `ring wait` must succeed. @returns {Promise<Machine>} the node that said so */
  async #awaitBalance() {
    const at = this.world.anyNode(), names = this.world.nodes.map(({ name }) => name).sort();
    const said = await attempt(this.clients.command(at, "ring", "wait", "--json", "--nodes", names.length, "--timeout", 300));
    expect("progress", !(said instanceof Failure), `${said}`);
    const ring = JSON.parse(said), owned = ring.groups.flatMap(({ partitions }) => partitions);
    expect("ring wait", `${[...ring.nodes].sort()}` === `${names}` && !ring.moves?.length && new Set(owned).size === PARTITIONS &&
      ring.groups.every(({ followers }) => followers.length >= 2), `ring wait at ${at.name} succeeds with ${said}`);
    this.counts["ring wait"]++;
    return at;
  }

  /** @param {Machine} node */
  async remove(node) {
    const { world } = this;
    node.mayEnd = true;
    const at = world.anyNode();
    await insist(() => this.clients.command(at, "node", "remove", node.name));
    const { groups } = await this.ring(at);
    expect("node remove", groups.every(({ leader, followers }) => ![leader, ...followers].includes(node.name)),
      `${node.name} was removed, but ${at.name} has the groups ${JSON.stringify(groups)}`);
    await world.awaitExit(node, 78, "node remove");
    world.nodes.splice(world.nodes.indexOf(node), 1);
    world.erase(node);
    this.counts["node remove"]++;
  }
}
