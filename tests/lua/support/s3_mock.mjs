// s3_mock.mjs FOLDER [NAMES_IN_A_PAGE]: a bucket that checks no signature, with a token service. It is also a proxy that leads only to itself.
// Its objects are the files below FOLDER, where a test can damage them.
// It prints its port and, if FOLDER has certificates, that for TLS. FOLDER/requests gets a line for each request.
// FOLDER/rule is an expression for each request. It gives a reply { status, headers, body }, "drop", "stall", or nothing for the normal one.
import { createHash } from "node:crypto";
import { once } from "node:events";
import { appendFileSync, existsSync, mkdirSync, readdirSync, readFileSync, renameSync, rmSync, statSync, writeFileSync } from "node:fs";
import { createServer } from "node:http";
import { createServer as createTlsServer } from "node:https";
import { connect } from "node:net";
import { dirname } from "node:path";
import { buffer } from "node:stream/consumers";
import { runInNewContext } from "node:vm";

process.chdir(process.argv[2]);
const tries = new Map();
const PAGE = Number(process.argv[3] ?? 3);
let keyCount = 0;

const md5 = (bytes, encoding) => createHash("md5").update(bytes).digest(encoding);
const error = (status, code, headers) => ({ status, headers, body: `<Error><Code>${code}</Code></Error>` });
const page = (status) => ({ status, headers: { etag: '"5f3a-1c"' }, body: "<html>We will be back soon.</html>" });

function issueKey(lifetimeMs = 3600000) {
  return { body: `<Credentials><AccessKeyId>temporary${++keyCount}</AccessKeyId><SecretAccessKey>secret</SecretAccessKey>` +
    `<SessionToken>a&#43;b</SessionToken><Expiration>${new Date(Date.now() + lifetimeMs).toISOString()}</Expiration></Credentials>` };
}

// Its pages are short, and its tokens need XML's escapes.
function list(query) {
  const prefix = query.get("prefix"), first = Number(query.get("continuation-token")?.replace(/^&/, "") ?? 0);
  const names = (existsSync(prefix) ? readdirSync(prefix, { withFileTypes: true }) : [])
    .filter((each) => each.isFile() || readdirSync(prefix + each.name).length > 0).map((each) => each.name + (each.isFile() ? "" : "/"));
  const entries = names.sort().slice(first, first + PAGE).map((name) => name.endsWith("/") ? `<CommonPrefixes><Prefix>${prefix}${name}</Prefix></CommonPrefixes>`
    : `<Contents><Key>${prefix}${name}</Key><LastModified>${statSync(prefix + name).mtime.toISOString()}</LastModified></Contents>`);
  return { body: `<ListBucketResult><IsTruncated>${first + PAGE < names.length}</IsTruncated>` +
    `<NextContinuationToken>&amp;${first + PAGE}</NextContinuationToken>${entries.join("")}</ListBucketResult>` };
}

function serve(kind, url, headers, body) {
  if (kind === "POST") return issueKey();
  if (kind === "LIST") return list(url.searchParams);
  const name = url.pathname.replace("/bucket/", "");
  if (kind === "DELETE") {
    rmSync(name, { force: true });
    return { status: 204 };
  }
  if (kind === "PUT") {
    if (headers["content-md5"] !== md5(body, "base64")) return error(400, "InvalidRequest");
    if (existsSync(name)) return error(412, "PreconditionFailed");
    mkdirSync(dirname(name), { recursive: true });
    writeFileSync("upload", body);
    renameSync("upload", name);
  }
  const stored = existsSync(name) && readFileSync(name);
  return stored ? { headers: { etag: `"${md5(stored, "hex")}"` }, body: kind === "GET" ? stored : "" } : error(404, "NoSuchKey");
}

async function handle(request, response) {
  const { headers } = request, body = await buffer(request).catch(() => ""), url = new URL(request.url, "http://127.0.0.1");
  const kind = url.search ? "LIST" : request.method, rule = readFileSync("rule", "utf8"), name = `${rule} ${kind} ${request.url}`;
  const [id, , region] = headers.authorization?.split("=")[1].split("/") ?? [], normal = () => serve(kind, url, headers, body);

  tries.set(name, (tries.get(name) ?? 0) + 1);
  appendFileSync("requests", `${kind} ${request.url} ${kind === "POST" ? body : `${id} ${region} ${headers["x-amz-security-token"]}`}\n`);
  const reply = runInNewContext(rule, { kind, id, region, headers, commit: Number(url.pathname.slice(-20)), tries: tries.get(name), normal, error, page, issueKey }) || normal();
  if (reply === "drop") response.destroy();
  else if (reply !== "stall") response.writeHead(reply.status ?? 200, reply.headers).end(reply.body);
}

// A test may delete a file while a request reads it.
const answer = (request, response) => handle(request, response).catch((failure) => {
  if (failure.code !== "ENOENT") throw failure;
  response.destroy();
});

const servers = [createServer(answer)];
if (existsSync("server.pem")) servers.push(createTlsServer({ cert: readFileSync("server.pem"), key: readFileSync("server.key") }, answer));
for (const server of servers) await once(server.listen(0, "127.0.0.1"), "listening");
servers[0].on("connect", (request, socket) => {
  appendFileSync("requests", `CONNECT ${request.headers["proxy-authorization"]} ${request.headers.authorization}\n`);
  socket.on("error", () => {}).write("HTTP/1.1 200 OK\r\n\r\n");
  socket.pipe(connect(servers[1].address().port, "127.0.0.1").on("error", () => {})).pipe(socket);
});
console.log(servers.map((server) => server.address().port).join(" "));
