// SPDX-License-Identifier: MIT
// For Jest's setupFilesAfterEnv: each test file gets a server of its own. Applications make their clients while their modules
// load, and Jest 29 awaits nothing before that. So the start blocks.
/* global require */
const { startServerSync } = require("./server.js");
const { findProject, pointSdkAt, serversOfSandbox } = require("./setup.js");

const { beforeAll, afterAll, expect } = /** @type {any} */ (globalThis);
const { folder, options } = findProject(expect?.getState().testPath);
const { server, failure } = startServerSync(options, folder);

if (server) serversOfSandbox().set(folder, server);
// Jest loads the test file even without a server. Its requests must then fail, and not reach AWS.
pointSdkAt(server?.endpoint ?? "http://127.0.0.1:1", options);

beforeAll(async () => {
  if (failure) throw await failure;
}, 60_000);
afterAll(() => server?.stop());
