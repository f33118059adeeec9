// SPDX-License-Identifier: MIT
// What the tests of clients/ share.
import { execFile } from "node:child_process";
import { dirname, resolve } from "node:path";
import { promisify } from "node:util";
import { folderWith } from "./local.js";
import { BINARY } from "./server.js";

export const PYTHON = "/usr/bin/python3"; // Debian's, which has aiohttp
export const PYTHON_ENV = { PYTHONPATH: resolve("clients/python"), PYTHONDONTWRITEBYTECODE: "1" };

/** Resolves to what the command prints. It finds this build's `perilune`. */
export async function execute([program, ...words], { cwd, env } = {}) {
  const options = { cwd, timeout: 400_000 * Number(process.env.PL_TIME_FACTOR ?? 1), env: { ...process.env, PATH: `${dirname(resolve(BINARY))}:${process.env.PATH}`, ...env } };
  const { stdout, stderr } = await promisify(execFile)(program, words, options).catch((error) => {
    throw new Error(error.message + error.stdout);
  });
  return stdout + stderr;
}

export const buildPackage = async (language) => (await execute(["packaging/clients", folderWith({}), language])).split("\n")[0];

/** A folder from `perilune new --web`, with the built client installed. */
export async function newWebProject() {
  const cwd = folderWith({});
  await execute(["perilune", "new", "--web", "."], { cwd });
  await execute(["npm", "install", "--offline", "--no-audit", await buildPackage("javascript")], { cwd });
  return cwd;
}

/** The flags of a server with TLS and the keys `app` and `root`, and the file of its authority. */
export async function security() {
  const folder = folderWith({ keys: "app secret-of-app call=*\nroot secret-of-root admin=*\n" });
  await execute(["chmod", "600", `${folder}/keys`]);
  await execute(["tests/certificates", folder]);
  return { ca: `${folder}/ca.pem`, flags: ["--keys-file", `${folder}/keys`, "--tls-cert", `${folder}/server.pem`, "--tls-key", `${folder}/server.key`] };
}
