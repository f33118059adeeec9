// SPDX-License-Identifier: MIT
// AWS Signature Version 4. SHA-256 is computed here, because a page on plain HTTP has no `crypto.subtle`.

const PRIMES = Array.from({ length: 310 }, (_, i) => i + 2).filter((n, i, all) => all.slice(0, i).every((m) => n % m !== 0));
const fraction = (/** @type {number} */ x) => ((x % 1) * 2 ** 32) | 0;
const INITIAL = PRIMES.slice(0, 8).map((prime) => fraction(Math.sqrt(prime)));
const ROUNDS = PRIMES.map((prime) => fraction(Math.cbrt(prime)));

const rotate = (/** @type {number} */ x, /** @type {number} */ bits) => (x >>> bits) | (x << (32 - bits));
const utf8 = (/** @type {string} */ text) => new TextEncoder().encode(text);
const hex = (/** @type {Uint8Array} */ bytes) => Array.from(bytes, (byte) => byte.toString(16).padStart(2, "0")).join("");

/** @param {Int32Array} state @param {Int32Array} w whose first 16 words are the block */
function compress(state, w) {
  for (let i = 16; i < 64; i++) {
    const x = w[i - 15], y = w[i - 2];
    w[i] = w[i - 16] + (rotate(x, 7) ^ rotate(x, 18) ^ (x >>> 3)) + w[i - 7] + (rotate(y, 17) ^ rotate(y, 19) ^ (y >>> 10));
  }
  let [a, b, c, d, e, f, g, h] = state;
  for (let i = 0; i < 64; i++) {
    const first = h + (rotate(e, 6) ^ rotate(e, 11) ^ rotate(e, 25)) + ((e & f) ^ (~e & g)) + ROUNDS[i] + w[i];
    const second = (rotate(a, 2) ^ rotate(a, 13) ^ rotate(a, 22)) + ((a & b) ^ (a & c) ^ (b & c));
    [a, b, c, d, e, f, g, h] = [(first + second) | 0, a, b, c, (d + first) | 0, e, f, g];
  }
  [a, b, c, d, e, f, g, h].forEach((word, i) => (state[i] += word));
}

/** @param {Uint8Array} bytes */
export function sha256(bytes) {
  const padded = new Uint8Array(Math.ceil((bytes.length + 9) / 64) * 64), view = new DataView(padded.buffer);
  const state = Int32Array.from(INITIAL), words = new Int32Array(64);
  padded.set(bytes);
  padded[bytes.length] = 0x80;
  view.setBigUint64(padded.length - 8, BigInt(bytes.length * 8));
  for (let at = 0; at < padded.length; at += 64) {
    for (let i = 0; i < 16; i++) words[i] = view.getInt32(at + 4 * i);
    compress(state, words);
  }
  state.forEach((word, i) => view.setInt32(4 * i, word));
  return padded.slice(0, 32);
}

/** @param {Uint8Array} key @param {string} text */
function hmac(key, text) {
  const block = new Uint8Array(64);
  block.set(key.length > 64 ? sha256(key) : key);
  const inner = sha256(Uint8Array.of(...block.map((byte) => byte ^ 0x36), ...utf8(text)));
  return sha256(Uint8Array.of(...block.map((byte) => byte ^ 0x5c), ...inner));
}

/** @typedef {{ id: string, secret: string, region: string }} Credentials */

/**
 * The headers of a signed POST. They leave `Authorization` to the login of a proxy.
 * @param {Credentials} credentials
 * @param {{ host: string, path: string, headers: Record<string, string>, body: string }} request the names of headers are in lower case
 * @param {number} nowMs
 */
export function sign({ id, secret, region }, { host, path, headers, body }, nowMs) {
  const date = new Date(nowMs).toISOString().replace(/[-:]|\.\d+/g, "");
  const scope = [date.slice(0, 8), region, "dynamodb", "aws4_request"];
  const signed = Object.entries({ ...headers, host, "x-amz-date": date }).sort(([a], [b]) => (a < b ? -1 : 1));
  const names = signed.map(([name]) => name).join(";");
  const canonical = ["POST", path, "", ...signed.map((header) => header.join(":")), "", names, hex(sha256(utf8(body)))];
  const text = ["AWS4-HMAC-SHA256", date, scope.join("/"), hex(sha256(utf8(canonical.join("\n"))))].join("\n");
  const signature = hex(hmac(scope.reduce(hmac, utf8(`AWS4${secret}`)), text));
  const authorization = `AWS4-HMAC-SHA256 Credential=${id}/${scope.join("/")}, SignedHeaders=${names}, Signature=${signature}`;
  return { ...headers, "x-amz-date": date, "x-perilune-authorization": authorization };
}
