// SPDX-License-Identifier: MIT
// What the set-ups for Jest and Vitest share.
/* global module, require */
const { existsSync, readFileSync } = require("node:fs");
const { dirname, join } = require("node:path");

/** @typedef {import("./index.d.ts").Server} Server */
/** @typedef {{ folder: string, options: import("./index.d.ts").ProjectOptions }} Project */

const SERVERS = Symbol.for("perilune.projects");

/**
 * @param {string} folder
 * @returns {Project | undefined}
 */
function readProject(folder) {
  const path = join(folder, "package.json");
  const options = existsSync(path) ? JSON.parse(readFileSync(path, "utf8")).perilune : undefined;
  return options && { folder, options };
}

/**
 * The package that contains the working directory, or else that directory. A test runner may be started in any folder of its package.
 * @returns {string}
 */
function findRoot() {
  for (let folder = process.cwd(); folder !== dirname(folder); folder = dirname(folder))
    if (existsSync(join(folder, "package.json"))) return folder;
  return process.cwd();
}

/**
 * The nearest package.json above a test file that has options, or else that of the working directory's package.
 * @param {string} [testPath]
 * @returns {Project}
 */
function findProject(testPath) {
  const root = findRoot();
  for (let folder = testPath ? dirname(testPath) : root; folder !== root && folder !== dirname(folder); folder = dirname(folder)) {
    const project = readProject(folder);
    if (project) return project;
  }
  return readProject(root) ?? { folder: root, options: {} };
}

/**
 * The servers that the test file's modules may know, by project folder. It stops those of the worker's previous sandbox, because no
 * hook runs for a file whose tests are all skipped. Sandboxes share only the modules of Node.js itself.
 * @returns {Map<string, Server>}
 */
function serversOfSandbox() {
  const servers = (/** @type {any} */ (globalThis)[SERVERS] ??= new Map());
  const worker = /** @type {any} */ (require("node:child_process"));
  if (worker[SERVERS] !== servers) for (const server of worker[SERVERS]?.values() ?? []) server.stop();
  return (worker[SERVERS] = servers);
}

/**
 * @param {string} endpoint
 * @param {Project["options"]} options
 */
function pointSdkAt(endpoint, { ignoreProfile }) {
  process.env.AWS_ENDPOINT_URL_DYNAMODB = process.env.AWS_ENDPOINT_URL_DYNAMODB_STREAMS = endpoint;
  process.env.AWS_REGION ??= "us-east-1";
  process.env.AWS_ACCESS_KEY_ID ??= "local";
  process.env.AWS_SECRET_ACCESS_KEY ??= "local";
  if (ignoreProfile) delete process.env.AWS_PROFILE;
}

module.exports = { findProject, pointSdkAt, serversOfSandbox };
