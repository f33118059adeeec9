// The rows that bench/loads moves: generated, with scattered keys, and in the form of each system.
import { createHash } from "node:crypto";
import { createWriteStream } from "node:fs";
import { pipeline } from "node:stream/promises";

/** @typedef {{ Id: number, Seq: number, User: number, Mail: string, Text: string }} Row */

const OTHER_BYTES = 80; // of a row's JSON, besides its text
const CHUNK_ROWS = 4000;
const LETTERS = createHash("shake256", { outputLength: 1 << 20 }).update("loads").digest("base64url");

/** Odd factors permute the numbers below 2^32, so the results differ. @param {number} seq @param {number} factor */
const scatter = (seq, factor) => Math.imul(seq, factor) >>> 0;

/** A user has about a hundred rows. @param {number} seq @param {number} count @param {number} bytes @returns {Row} */
function rowAt(seq, count, bytes) {
  const Id = scatter(seq, 2654435761), start = Id % (LETTERS.length - bytes);
  return {
    Id, Seq: seq, User: (scatter(seq, 2246822519) >>> 4) % Math.ceil(count / 100),
    Mail: `${scatter(seq, 3266489917).toString(36)}@example.org`, Text: LETTERS.slice(start, start + Math.max(bytes - OTHER_BYTES, 1)),
  };
}

/** @type {Record<string, { header: string, line: (row: Row) => string }>} */
const FORMS = {
  jsonl: { header: "", line: (row) => JSON.stringify(row) },
  csv: { header: "Id,Seq,User,Mail,Text\n", line: (row) => Object.values(row).join(",") },
  tsv: { header: "", line: (row) => Object.values(row).join("\t") },
};

/**
 * @param {string} path whose extension is jsonl, csv or tsv
 * @param {number} count
 * @param {number} bytes of a row as JSON
 */
export async function writeRows(path, count, bytes) {
  const { header, line } = FORMS[path.slice(path.lastIndexOf(".") + 1)];
  await pipeline(function* chunks() {
    yield header;
    for (let first = 0; first < count; first += CHUNK_ROWS)
      yield Array.from({ length: Math.min(CHUNK_ROWS, count - first) }, (_, i) => `${line(rowAt(first + i, count, bytes))}\n`).join("");
  }, createWriteStream(path));
}
