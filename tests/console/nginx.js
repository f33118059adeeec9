// SPDX-License-Identifier: MIT
// Debian's nginx in front of servers, with the configuration that the manual gives.
import assert from "node:assert/strict";
import { execFileSync, spawn } from "node:child_process";
import { once } from "node:events";
import { existsSync, readFileSync } from "node:fs";
import { createServer } from "node:net";
import { join } from "node:path";
import { fileURLToPath } from "node:url";
import { folderWith, until } from "../dynamo/lib/local.js";

const NGINX = fileURLToPath(new URL("../../build/debian-nginx/usr/sbin/nginx", import.meta.url));

export const LOGIN = { username: "ada", password: "for-the-proxy" };

async function freePort() {
  const probe = createServer().listen(0, "127.0.0.1");
  await once(probe, "listening");
  const { port } = probe.address();
  await once(probe.close(), "close");
  return port;
}

/** Serves the nodes in turn under /db/, and another site everywhere else. With `asksLogin`, it wants LOGIN. With `hasTls`, it has a certificate that nobody has signed. */
export async function startNginx(nodes, { asksLogin = false, hasTls = false } = {}) {
  assert.ok(existsSync(NGINX), "there is no nginx: run ./dev install");
  const [location] = /^location \/db\/ \{[^}]*\}/m.exec(readFileSync(new URL("../../docs/reference/permissions.md", import.meta.url), "utf8"));
  const port = await freePort();
  // As one process, nginx does not change to a user who may be unable to read the folder.
  const folder = folderWith({
    "users": `${LOGIN.username}:{PLAIN}${LOGIN.password}\n`,
    "nginx.conf": `daemon off; master_process off; pid pid; error_log stderr crit; events {}
      http {
        access_log off;
        ${["client_body", "proxy", "fastcgi", "uwsgi", "scgi"].map((kind) => `${kind}_temp_path temporary;`).join(" ")}
        upstream nodes { ${nodes.map(({ endpoint }) => `server ${new URL(endpoint).host};`).join(" ")} }
        server {
          listen 127.0.0.1:${port}${hasTls ? " ssl; ssl_certificate cert.pem; ssl_certificate_key key.pem" : ""};
          ${asksLogin ? "auth_basic site; auth_basic_user_file users;" : ""}
          ${location.replace("127.0.0.1:8000", "nodes")}
          location / { return 200 '{"service":"the site"}'; }
        }
      }`,
  });
  if (hasTls) {
    execFileSync("openssl", ["req", "-x509", "-newkey", "ec", "-pkeyopt", "ec_paramgen_curve:P-256", "-nodes", "-subj", "/CN=foreign.test",
      "-keyout", "key.pem", "-out", "cert.pem"], { cwd: folder, stdio: "ignore" });
  }
  const child = spawn(NGINX, ["-e", "stderr", "-p", folder, "-c", join(folder, "nginx.conf")], { stdio: ["ignore", "ignore", "inherit"] });
  const ended = once(child, "exit"), kill = () => child.kill("SIGKILL");
  process.once("exit", kill);
  await until(() => (assert.equal(child.exitCode, null), existsSync(join(folder, "pid")))); // which it writes once it listens
  return { endpoint: `${hasTls ? "https" : "http"}://127.0.0.1:${port}/db`, isProxy: true, stop: () => (process.off("exit", kill), kill(), ended) };
}
