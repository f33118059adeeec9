// SPDX-License-Identifier: MIT
// For Vitest's setupFiles: each test file gets a server of its own.
// @ts-ignore: the project that uses this file has Vitest.
import { afterAll } from "vitest";
import { startForProject } from "./setup.js";

const server = await startForProject();
afterAll(() => server.stop());
