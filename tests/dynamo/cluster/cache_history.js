// SPDX-License-Identifier: MIT
// What clients wrote and what they read through a cache, and the check that no read is older than the cache promises.
//
// Each key has one writer, which waits for each reply, and each write has a value of its own. So a read names the write that it saw.
// A write that failed may take effect at any later time, and is therefore never outdated.

/**
 * @typedef {object} Write
 * @property {number | null} value null: it deletes
 * @property {string} [group] the item's key in the global index
 * @property {string} how
 * @property {number} sentMs
 * @property {number} [ackedMs]
 * @property {boolean} [isThroughCache]
 *
 * @typedef {object} Read
 * @property {number} key
 * @property {number | null} value null: the item was not there
 * @property {string} [group] the key that was asked of the global index
 * @property {string} how
 * @property {number} beganMs
 * @property {number} endedMs
 */

/** @type {Write} */
const AT_FIRST = { value: null, how: "nothing", sentMs: -Infinity, ackedMs: -Infinity };

/**
 * The reads that break a promise, each with the write that it missed. If there is none, nobody wrote its value.
 * @param {Write[][]} writes of each key, in their order
 * @param {Read[]} reads
 * @param {number} maxStaleMs
 */
export function findViolations(writes, reads, maxStaleMs) {
  return reads.flatMap((read) => {
    const all = [AT_FIRST, ...writes[read.key]];
    const due = all.findLastIndex((write) => write.ackedMs < read.beganMs - (write.isThroughCache && !read.group ? 0 : maxStaleMs));
    const shows = (write) => write.sentMs < read.endedMs && read.value === (read.group && read.group !== write.group ? null : write.value);
    if (all.some((write, i) => shows(write) && (i >= due || write.ackedMs === undefined))) return [];
    return [{ read, missed: all.some(shows) ? all[due] : undefined }];
  });
}
