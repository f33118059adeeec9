// Nodes whose disks and links are what the test says: see tests/cluster/surroundings.h.
import { closeSync, existsSync, openSync, writeFileSync, writeSync } from "node:fs";
import { Nodes } from "../../bench/nodes.mjs";

/** Where the members of `struct surroundings` are. */
const OFFSETS = { syncUs: 8, diskMbPerSecond: 12, diskHangs: 16, detour: 20 };
const BYTES = 40;
const SYNC_US = 2000; // as of a disk in a data centre's network

export class Surrounded extends Nodes {
  /**
   * @param {string} library surroundings.c, as it was built
   * @param {string} directory
   * @param {string[]} options of `serve`, for all
   */
  constructor(library, directory, options) {
    super(directory, options);
    this.library = library;
  }

  /** @param {string} name */
  #file(name) {
    const path = `${this.directory}/${name}.surroundings`;
    if (!existsSync(path)) {
      writeFileSync(path, Buffer.alloc(BYTES));
      this.set(name, "syncUs", SYNC_US);
    }
    return path;
  }

  /**
   * Before the node's start, or while it runs.
   * @param {string} name
   * @param {keyof OFFSETS} member
   * @param {number | Uint16Array} value of a detour: the port that is dialled, and the one that is reached
   */
  set(name, member, value) {
    const file = openSync(this.#file(name), "r+");
    writeSync(file, typeof value === "number" ? Uint32Array.of(value) : value, 0, 4, OFFSETS[member]);
    closeSync(file);
  }

  /** @param {string} name @param {import("../../bench/nodes.mjs").Start} [how] */
  start(name, how) {
    return super.start(name, { ...how, environment: { LD_PRELOAD: this.library, PL_SURROUNDINGS: this.#file(name) } });
  }
}
