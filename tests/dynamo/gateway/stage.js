// SPDX-License-Identifier: MIT
// Servers with a gateway, and clients that send exactly the bytes that a test chooses.
import { once } from "node:events";
import { request } from "node:http";
import { connect } from "node:net";
import { buffer } from "node:stream/consumers";
import { folderWith } from "../lib/local.js";
import { startNode } from "../lib/server.js";
import { askNode, eventually } from "../lib/wait.js";

export const scripts = folderWith({
  "sessions.lua": 'return { table = "Sessions", sessions = true }',
  "counts.lua": `
    local function count(db, id) return (db:get("Counts", { Id = id }) or { N = 0 }).N end
    local function add(db, id)
      local n = count(db, id) + 1
      db:put("Counts", { Id = id, N = n })
      return n
    end
    return { table = "Counts", partition_key = "Id:S", procedures = {
      enter = { callers = "anyone", args = { name = "S" }, run = function(db, args) return db:open_session(args.name, 3600) end },
      leave = { callers = "signed_in", args = {}, run = function(db)
        db:delete("Sessions", { Caller = db.caller.id, Session = db.caller.session })
      end },
      whoami = { callers = "signed_in", args = {}, run = function(db) return db.caller.id end },
      add_mine = { callers = "signed_in", args = {}, run = function(db) return add(db, db.caller.id) end },
      add = { callers = "anyone", args = { id = "S" }, run = function(db, args) return add(db, args.id) end },
      count = { callers = "anyone", args = { id = "S" }, run = function(db, args) return count(db, args.id) end },
      echo = { callers = "anyone", args = { text = "S" }, run = function(_, args) return args.text end },
      fill = { callers = "anyone", args = { bytes = "N" }, run = function(_, args) return ("x"):rep(args.bytes) end },
      hidden = function() return "private" end,
      mirror = { callers = "anyone", route = "PATCH /mirror/:part", run = function(_, request)
        return { json = { request.params.part, request.query.q or "", request.address, request.body },
          headers = { ["access-control-allow-origin"] = "*" } }
      end },
      nothing = { callers = "anyone", route = "GET /nothing", run = function() return { status = 204 } end },
    } }`,
});

export const GATEWAY_FLAGS = ["--scripts", scripts, "--gateway", "127.0.0.1:0", "--admin", "127.0.0.1:0"];

/** Adds the addresses of a server's gateway and metrics. */
export function withGateway(server) {
  const said = server.said.join("");
  return { ...server, gateway: /\n {2}gateway +(\S+)/.exec(said)[1], metrics: /\n {2}metrics +(\S+)/.exec(said)?.[1] };
}

/** A server that stops with the test `t`. */
export async function startGateway(t, ...flags) {
  const server = withGateway(await startNode(...GATEWAY_FLAGS, ...flags));
  t.after(() => server.stop());
  return server;
}

export async function metric({ metrics }, series) {
  const lines = (await (await fetch(metrics)).text()).split("\n");
  return Number(lines.find((line) => line.startsWith(`perilune_gateway_${series} `)).split(" ")[1]);
}

export const untilWaiting = (server, count) => eventually(() => askNode(server, "STATS"), (stats) => (stats.procedures?.waiting ?? 0) === count);

/** One request on a connection of its own. Unlike fetch, it changes no path and no header. */
export async function web({ gateway }, path, { body, ...options } = {}) {
  const [response] = await once(request(gateway, { path, agent: false, ...options }).end(body), "response");
  return { status: response.statusCode, headers: response.headers, body: (await buffer(response)).toString("latin1") };
}

export const call = (server, name, args = {}, headers = {}, options = {}) =>
  web(server, `/perilune/call/${name}`, { method: "POST", headers: { "content-type": "application/json", ...headers }, body: JSON.stringify(args), ...options });

export async function dial({ gateway }, localAddress) {
  const socket = connect({ host: "127.0.0.1", port: Number(new URL(gateway).port), localAddress }).on("error", () => {});
  await once(socket, "connect");
  return socket;
}

/** All that the server sends until it closes the connection. */
export async function exchange(server, ...pieces) {
  const socket = await dial(server);
  for (const piece of pieces) socket.write(piece);
  return (await buffer(socket)).toString("latin1");
}

/** `ask` resolves to a request's reply, and has its `id`. `closed` resolves to the socket's code. */
export async function openSocket({ gateway }) {
  const socket = new WebSocket(`${gateway}/perilune/socket`), open = new Map();
  const closed = once(socket, "close").then(([{ code }]) => code);
  let id = 0;
  socket.onmessage = ({ data }) => {
    const reply = JSON.parse(data);
    open.get(reply.id)?.(reply);
  };
  await once(socket, "open");
  const ask = (message) => Object.assign(new Promise((resolve) => {
    open.set(++id, resolve);
    socket.send(JSON.stringify({ id, ...message }));
  }), { id });
  /** Resolves to `count` live reads that have been sent, and that wait for `key`. */
  async function follow(key, count) {
    const read = { read: "count", args: { id: key } }, seen = (await ask(read)).body.version;
    return Array.from({ length: count }, () => ask({ ...read, seen, wait: 30 }));
  }
  return { socket, ask, follow, closed };
}
