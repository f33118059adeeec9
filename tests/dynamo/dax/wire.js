// SPDX-License-Identifier: MIT
// The DAX protocol byte by byte, for requests that no client would send.
import { createHash, createHmac } from "node:crypto";
import { connect } from "node:net";
import { secretOf } from "../lib/keys.js";

export const METHODS = {
  authorize: 1489122155, endpoints: 455855874, keySchema: -742646399, numberOfList: -1230579644, listOfNumber: 670678385,
  get: 263244906, put: -2106490455, update: 1425579023, query: -931250863, scan: -1875390620,
  batchWrite: 116217951, batchGet: -697851100,
};

/** Bytes that encode() leaves as they are. @param {string} hex */
export const raw = (hex) => ({ raw: Buffer.from(hex, "hex") });

/** @param {number} major @param {number} argument */
function head(major, argument) {
  if (argument < 24) return Buffer.of((major << 5) | argument);
  const size = [1, 2, 4, 8].findIndex((bytes) => argument < 2 ** (8 * bytes));
  return Buffer.concat([Buffer.of((major << 5) | (24 + size)), Buffer.from(argument.toString(16).padStart(2 << size, "0"), "hex")]);
}

/** CBOR of integers, strings, buffers, arrays, Maps and null. @param {...any} values @returns {Buffer} */
export const encode = (...values) => Buffer.concat(values.map((value) => {
  if (value === null) return Buffer.of(0xf6);
  if (typeof value === "number") return value < 0 ? head(1, -1 - value) : head(0, value);
  if (typeof value === "string") return Buffer.concat([head(3, Buffer.byteLength(value)), Buffer.from(value)]);
  if (Buffer.isBuffer(value)) return Buffer.concat([head(2, value.length), value]);
  if (value instanceof Map) return Buffer.concat([head(5, value.size), encode(...[...value].flat())]);
  return value.raw ?? Buffer.concat([head(4, value.length), encode(...value)]);
}));

export const GREETING = encode("J7yne5G", 0, null, new Map([["UserAgent", "test"]]), 0);

/** The request by which a connection proves its access key. @param {string} id */
export function authorize(id, secret = secretOf(id), nowMs = Date.now(), service = "dax") {
  const sha256 = (/** @type {string} */ text) => createHash("sha256").update(text).digest("hex");
  const time = new Date(nowMs).toISOString().replace(/[-:]|\.\d+/g, ""), scope = [time.slice(0, 8), "us-east-1", service, "aws4_request"];
  const canonical = `POST\n/\n\nhost:dax.amazonaws.com\nx-amz-date:${time}\n\nhost;x-amz-date\n${sha256("")}`;
  const signed = ["AWS4-HMAC-SHA256", time, scope.join("/"), sha256(canonical)].join("\n");
  const signature = [...scope, signed].reduce((key, text) => createHmac("sha256", key).update(text).digest(), Buffer.from(`AWS4${secret}`));
  return encode(1, METHODS.authorize, id, signature.toString("hex"), Buffer.from(signed), null, null);
}

/** Throws a RangeError if the value is incomplete. @param {Buffer} bytes @param {{ at: number }} place @returns {any} */
function decode(bytes, place) {
  const first = bytes.readUInt8(place.at++), major = first >> 5, low = first & 31, size = low < 24 ? 0 : 1 << (low - 24);
  const take = (/** @type {number} */ length) => {
    if (place.at + length > bytes.length) throw new RangeError("incomplete");
    return bytes.subarray(place.at, (place.at += length));
  };
  const argument = size === 0 ? low : parseInt(take(size).toString("hex"), 16);
  if (major < 2) return major === 0 ? argument : -1 - argument;
  if (major < 4) return major === 2 ? take(argument) : take(argument).toString();
  if (major === 4) return Array.from({ length: argument }, () => decode(bytes, place));
  return major === 5 ? new Map(Array.from({ length: argument }, () => [decode(bytes, place), decode(bytes, place)])) : null;
}

/** @param {string} url @param {Buffer} [greeting] */
export function openWire(url, greeting = GREETING) {
  const socket = connect({ host: "127.0.0.1", port: Number(new URL(url).port), noDelay: true });
  const closed = new Promise((resolve) => socket.on("close", resolve).on("error", () => {}));
  let input = Buffer.alloc(0), wake = () => {};
  socket.on("data", (chunk) => ((input = Buffer.concat([input, chunk])), wake())).on("close", () => wake());
  socket.write(greeting);

  async function value() {
    for (;;) {
      const place = { at: 0 };
      try {
        const decoded = decode(input, place);
        input = input.subarray(place.at);
        return decoded;
      } catch (error) {
        if (!(error instanceof RangeError) || socket.destroyed) throw error;
        await new Promise((resolve) => (wake = () => resolve(undefined)));
      }
    }
  }

  /** @returns {Promise<{ result?: any, codes?: number[], message?: string, type?: string }>} */
  async function reply() {
    const codes = await value();
    return codes.length === 0 ? { result: await value() } : { codes, message: await value(), type: (await value())[1] };
  }

  return {
    socket,
    closed,
    reply,
    /** @param {keyof typeof METHODS} method @param {...any} values */
    ask(method, ...values) {
      socket.write(encode(1, METHODS[method], ...values));
      return reply();
    },
  };
}
