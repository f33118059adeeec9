// SPDX-License-Identifier: MIT
// What the set-ups for Jest and Vitest share.
/* global module, require */
const { existsSync, readFileSync } = require("node:fs");
const { start } = require("./index.js");

/** Start a server with the options under "perilune" in the project's package.json, and point the AWS SDK at it. */
async function startForProject() {
  const server = await start(existsSync("package.json") ? JSON.parse(readFileSync("package.json", "utf8")).perilune : {});
  const { region, credentials } = server.config;
  process.env.AWS_ENDPOINT_URL_DYNAMODB = process.env.AWS_ENDPOINT_URL_DYNAMODB_STREAMS = server.endpoint;
  process.env.AWS_REGION ??= region;
  process.env.AWS_ACCESS_KEY_ID ??= credentials.accessKeyId;
  process.env.AWS_SECRET_ACCESS_KEY ??= credentials.secretAccessKey;
  return server;
}

module.exports = { startForProject };
