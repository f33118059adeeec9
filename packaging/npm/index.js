// SPDX-License-Identifier: MIT
// index.d.ts describes these functions.
/* global module, require */
const { running, startServer } = require("./server.js");

function newest() {
  const server = running.at(-1);
  if (!server) throw new Error("no server is running: call start(), or use perilune/jest or perilune/vitest");
  return server;
}

/** @type {typeof import("./index.d.ts").start} */
const start = (options = {}) => startServer(options);

/** @type {typeof import("./index.d.ts").call} */
const call = async (name, args, options) => newest().call(name, args, options);

/** @type {typeof import("./index.d.ts").settle} */
const settle = async (options = {}) => newest().settle(options); // without the default, Jest would take it for a hook with a callback

/** @type {typeof import("./index.d.ts").advance} */
const advance = async (seconds) => newest().advance(seconds);

/** @type {typeof import("./index.d.ts").failNext} */
const failNext = async (failure) => newest().failNext(failure);

/** @type {typeof import("./index.d.ts").log} */
const log = () => newest().log();

/** @type {typeof import("./index.d.ts").reset} */
const reset = async () => newest().reset();

/** @type {typeof import("./index.d.ts").stop} */
const stop = async () => running.at(-1)?.stop();

module.exports = { start, call, settle, advance, failNext, log, reset, stop };
