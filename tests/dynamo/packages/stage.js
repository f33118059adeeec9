// SPDX-License-Identifier: MIT
// A server behind a proxy that fails as it is told. The endpoint PROXY/NAME/lose,down has these faults at its first two requests,
// and a GET of that endpoint returns the number of its requests.
import { once } from "node:events";
import { createServer, request } from "node:http";
import { folderWith } from "../lib/local.js";
import { startNode } from "../lib/server.js";

export const scripts = folderWith({ "things.lua": `
local function count(db, args) return (db:get("Things", { Id = args.id }) or { N = 0 }).N end
return { table = "Things", partition_key = "Id:S", procedures = {
  count = count,
  add = function(db, args) db:put("Things", { Id = args.id, N = count(db, args) + 1 }) return count(db, args) end,
  even = function(db, args)
    local n = count(db, args)
    if n % 2 == 1 then perilune.refuse { code = "odd", message = "it is odd", data = { n = n } } end
    return { n }
  end,
  first = function(db, args) if count(db, args) == 0 then db:wait() end return count(db, args) end,
  put = function(db, args) db:put("Things", args, { condition = "attribute_not_exists(Id)" }) end,
  get = function(db, args) return db:get("Things", args) end,
  echo = function(_, args) return args end,
  fail = function() error "broken" end,
} }` });

const REPLIES = {
  busy: [409, '{"code":"TransactionConflictException","message":"busy"}'],
  full: [400, '{"__type":"com.amazonaws.dynamodb.v20120810#RequestLimitExceeded","message":"full"}'],
  crowded: [503, '{"__type":"com.amazonaws.dynamodb.v20120810#LimitExceededException","message":"no free connection"}'],
  deny: [403, '{"code":"AccessDeniedException","message":"denied"}'],
  late: [412, '{"code":"DeadlineExceededException","message":"the deadline has passed","time_ms":1000}'],
  down: [502, "<h1>Bad Gateway</h1>"],
  page: [200, "<h1>Welcome</h1>"],
};

export async function startStage() {
  const server = await startNode("--scripts", scripts), counts = {};
  const proxy = createServer((incoming, response) => {
    const [, name, faults, ...path] = incoming.url.split("/");
    counts[name] ??= 0;
    if (incoming.method === "GET") return response.end(`${counts[name]}`);
    const fault = faults.split(",")[counts[name]++];
    if (fault in REPLIES) return response.writeHead(REPLIES[fault][0]).end(REPLIES[fault][1]);
    if (fault === "trickle") {
      const timer = setInterval(() => response.write(" "), 20);
      return response.on("close", () => clearInterval(timer));
    }
    if (fault === "drop") return response.destroy();
    const outgoing = request(`${server.endpoint}/${path.join("/")}`, { method: "POST", headers: incoming.headers, agent: false }, (answer) => {
      if (fault === "lose") response.destroy();
      else if (fault !== "hang") answer.pipe(response.writeHead(answer.statusCode, { date: answer.headers.date }));
    });
    incoming.pipe(outgoing).on("error", () => response.destroy());
    response.on("close", () => outgoing.destroy());
  }).listen(0, "127.0.0.1");
  await once(proxy, "listening");
  const stop = () => (proxy.close(), proxy.closeAllConnections(), server.stop());
  return { server, counts, stop, proxy: `http://127.0.0.1:${proxy.address().port}` };
}
