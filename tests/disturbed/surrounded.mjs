// Nodes whose disks and links are what the test says: see tests/cluster/surroundings.h.
import { closeSync, existsSync, openSync, writeFileSync, writeSync } from "node:fs";
import { Nodes } from "../../bench/support/nodes.mjs";

/** Where the members of `struct surroundings` are. */
const OFFSETS = { clockAheadMs: 0, syncUs: 8, diskMbPerSecond: 12, diskHangs: 16, detour: 20, diskFull: 36, suspendedS: 44, slowGroups: 48, groupSyncUs: 52,
  stallUs: 56 };
const BYTES = 60;
const SYNC_US = 2000; // as of a disk in a data centre's network

/**
 * Change a file of surroundings, which is created if necessary.
 * @param {string} path
 * @param {keyof OFFSETS} member
 * @param {number | Uint16Array | BigInt64Array} value of detours: for each the port that is dialled, and the one that is reached
 */
export function surround(path, member, value) {
  if (!existsSync(path)) writeFileSync(path, Buffer.alloc(BYTES));
  const file = openSync(path, "r+"), bytes = typeof value === "number" ? Uint32Array.of(value) : value;
  writeSync(file, bytes, 0, bytes.byteLength, OFFSETS[member]);
  closeSync(file);
}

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
    if (!existsSync(path)) surround(path, "syncUs", SYNC_US);
    return path;
  }

  /**
   * Before the node's start, or while it runs.
   * @param {string} name
   * @param {keyof OFFSETS} member
   * @param {number | Uint16Array} value
   */
  set(name, member, value) {
    surround(this.#file(name), member, value);
  }

  /** @param {string} name @param {import("../../bench/support/nodes.mjs").Start} [how] */
  start(name, how) {
    return super.start(name, { ...how, environment: { LD_PRELOAD: this.library, PL_SURROUNDINGS: this.#file(name) } });
  }
}
