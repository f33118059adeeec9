// SPDX-License-Identifier: MIT
// Serves handler.js with serverless-offline, on a free port of loopback.
import { once } from "node:events";
import { createServer } from "node:net";
import { fileURLToPath } from "node:url";
import Lambda from "serverless-offline/lambda";

const probe = createServer().listen(0, "127.0.0.1");
await once(probe, "listening");
const lambdaPort = probe.address().port;
await once(probe.close(), "close");

const project = { config: { servicePath: fileURLToPath(new URL(".", import.meta.url)) }, service: { provider: { runtime: "nodejs26.x", region: "us-east-1" } } };
const lambda = new Lambda(project, { host: "127.0.0.1", lambdaPort, noTimeout: true, useInProcess: true, terminateIdleLambdaTime: 600 });
lambda.create([{ functionKey: "note", functionDefinition: { name: "note", handler: "handler.handler" } }]);
await lambda.start();
process.once("SIGTERM", () => process.exit(0));
console.log(`serving at 127.0.0.1:${lambdaPort}.`);
