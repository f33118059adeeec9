// SPDX-License-Identifier: MIT
// For Jest's setupFilesAfterEnv: each test file gets a server of its own.
/* global require */
const { startForProject } = require("./setup.js");

const { beforeAll, afterAll } = /** @type {any} */ (globalThis);
/** @type {import("./index.d.ts").Server | undefined} */
let server;

// Jest runs the tests even if this hook fails. They must then fail too, and not reach AWS.
process.env.AWS_ENDPOINT_URL_DYNAMODB = process.env.AWS_ENDPOINT_URL_DYNAMODB_STREAMS = "http://127.0.0.1:0";

beforeAll(async () => {
  server = await startForProject();
}, 60_000);
afterAll(() => server?.stop());
