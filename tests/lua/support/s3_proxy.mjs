// s3_proxy.mjs HOST:PORT FILE: a proxy for an S3 server on loopback. It prints its port. The word in FILE says how it fails.
import { readFileSync } from "node:fs";
import { createServer, request as send } from "node:http";

const [address, file] = process.argv.slice(2), [host, port] = address.split(":");
const tries = new Map(); // by method and URL

createServer((request, response) => {
  const mode = readFileSync(file, "utf8"), headers = { ...request.headers }, name = `${request.method} ${request.url}`;
  const count = tries.get(name) ?? 0;
  const refuse = (status, code) => request.resume().on("end", () => response.writeHead(status).end(`<Error><Code>${code}</Code></Error>`));

  if (mode === "flaky") tries.set(name, count + 1);
  if (mode === "down") return refuse(503, "ServiceUnavailable");
  if (mode === "no deletes" && request.method === "DELETE") return refuse(403, "AccessDenied");
  if (mode === "flaky" && count < 3) return refuse([409, 429, 500][count], "TryAgain");
  if (mode === "unconditional") delete headers["if-none-match"];
  request.pipe(send({ host, port, method: request.method, path: request.url, headers }, (reply) => {
    if (mode === "flaky" && count === 3) return reply.resume().on("end", () => response.destroy()); // it has had its effect
    reply.pipe(response.writeHead(reply.statusCode, reply.headers));
  }).on("error", () => response.destroy()));
}).listen(0, "127.0.0.1", function () { console.log(this.address().port); });
