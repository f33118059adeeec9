// An archiver runs during all faults. In each audit, a restore from its archive must have every acknowledged write.
import { execFileSync } from "node:child_process";
import { readdirSync, rmSync } from "node:fs";
import { PROGRAM } from "../../../bench/support/nodes.mjs";
import { launch } from "../../../bench/support/server.mjs";
import { attempt, expect, Failure, Finding, insist } from "../checks.mjs";
import { SECRET, USER } from "../clients.mjs";

export class Archive {
  clients = [];

  /**
   * @param {import("../world.mjs").World} world
   * @param {Record<string, import("./registers.mjs").Registers | import("./bank.mjs").Bank>} owners of the ring's writes, by table
   */
  constructor(world, owners) {
    Object.assign(this, { world, owners, words: [`${world.folder}/archive`, "--key-file", `${world.folder}/archive.key`] });
  }

  open() {
    const { world } = this, addresses = world.nodes.map(({ line }) => `127.0.0.1:${line}`).join();
    execFileSync(PROGRAM, ["secret", `${world.folder}/archive.key`], { stdio: "ignore" });
    launch(["sh", "-c", 'exec "$@" >>"$0" 2>&1', `${world.folder}/logs/archiver.log`, PROGRAM, "archive", "run", ...this.words,
      "--connect", addresses, "--user", USER, "--tls-ca", `${world.folder}/ca.pem`, "--interval", "1s", "--base-interval", "2m", "--keep-days", "0"],
    { PERILUNE_ACCESS_KEYS: `${USER}:${SECRET}` }).ended.then((code) => world.fail(new Finding("exits", `the archiver has ended with ${code}`)));
  }

  async audit() {
    const { world } = this, { clients } = world, restored = `${world.folder}/from-archive`, begunMs = Date.now();
    const offline = async (...words) => {
      const said = await attempt(clients.command(undefined, ...words));
      expect("archive", !(said instanceof Failure), `${said}`);
      return said;
    };
    await insist(() => clients.command(world.anyNode(), "archive", "run", ...this.words, "--once"), "archive");
    const timelines = readdirSync(this.words[0]).filter((name) => /^\d/.test(name));
    expect("archive", timelines.length === 1, `the archive has the timelines ${timelines}`);
    rmSync(restored, { recursive: true, force: true });
    await offline("restore", ...this.words, restored);
    for (const [table, owner] of Object.entries(this.owners)) {
      const items = (await offline("export", "--data", restored, table)).split("\n").filter(Boolean).map((line) => JSON.parse(line));
      owner.expectCopy("archive", `${table} in the archive`, items, begunMs);
      if ("expectBalances" in owner) owner.expectBalances("archive", `${table} in the archive`, items);
    }
  }
}
