// SPDX-License-Identifier: MIT
// For Vitest's setupFiles: each test file begins with the seed. With `isolate: false`, an application's client outlives the file
// and keeps its endpoint. So a server lives as long as its worker, and is reset for the next file.
// @ts-ignore: the project that uses this file has Vitest.
import { expect } from "vitest";
import { running, startServer } from "./server.js";
import { findProject, pointSdkAt, serversOfSandbox } from "./setup.js";

const { folder, options } = findProject(expect.getState().testPath);
const servers = serversOfSandbox();
let server = servers.get(folder);

if (server && running.includes(server)) {
  running.push(...running.splice(running.indexOf(server), 1)); // it is the newest again
  await server.reset();
} else {
  server = await startServer(options, folder);
  servers.set(folder, server);
}
pointSdkAt(server.endpoint, options);
