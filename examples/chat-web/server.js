// The web server. It has the access key, so it decides what a browser may do.
import { once } from "node:events";
import { readFile } from "node:fs/promises";
import { createServer } from "node:http";
import { json } from "node:stream/consumers";
import { Refusal } from "perilune-client";

/** @typedef {import("perilune-client").Client} Client */
/** @typedef {import("node:http").IncomingMessage} Request */
/** @typedef {import("node:http").ServerResponse} Response */

const BODY_BYTES_MAX = 10_000;

/**
 * @param {Response} response
 * @param {number} status
 * @param {string} text
 */
function reply(response, status, text, type = "text/plain") {
  response
    .writeHead(status, {
      "Content-Type": `${type}; charset=utf-8`,
      "X-Content-Type-Options": "nosniff",
    })
    .end(text);
}

/**
 * Relays a subscription as server-sent events.
 * @param {Client} db
 * @param {string | null} room
 * @param {Response} response
 */
async function relay(db, room, response) {
  const left = new AbortController();
  const { signal } = left;
  /**
   * @param {string} event
   * @param {unknown} data
   */
  const send = (event, data) =>
    response.write(`event: ${event}\ndata: ${JSON.stringify(data)}\n\n`);
  /** @param {Error | undefined} error */
  const onOutage = (error) =>
    send("notice", error ? "The database does not answer. Trying again." : "");
  /** @param {Refusal} refusal */
  const onRefusal = (refusal) => send("notice", refusal.message);

  response
    .on("close", () => left.abort())
    .writeHead(200, {
      "Content-Type": "text/event-stream",
      "Cache-Control": "no-store",
    });
  for await (const result of db.subscribe(
    "conversation",
    { room },
    { signal, onOutage, onRefusal },
  )) {
    send("messages", result);
    if (response.writableNeedDrain) {
      await once(response, "drain", { signal });
    } // so a slow browser skips results
  }
}

/**
 * @param {Client} db
 * @param {Request} request
 * @param {Response} response
 */
async function say(db, request, response) {
  // A page of another site cannot send this type.
  if (request.headers["content-type"] !== "application/json") {
    return reply(response, 415, "expected JSON");
  }
  if (!(Number(request.headers["content-length"]) <= BODY_BYTES_MAX)) {
    return reply(response, 413, "the message is too long");
  }
  const { room, name, text, token } = Object(
    await json(request).catch(() => null),
  );
  if (typeof token !== "string" || !/^[\w-]{1,36}$/.test(token)) {
    return reply(response, 400, "expected a message with a token");
  }
  await db.call("say", { room, name, text }, { token });
  reply(response, 200, "sent");
}

/**
 * @param {Client} db
 * @param {Request} request
 * @param {Response} response
 */
async function route(db, request, response) {
  const { pathname, searchParams } = new URL(
    request.url ?? "/",
    "http://localhost",
  );
  /** @param {string} name */
  const file = (name) =>
    readFile(new URL(`public/${name}`, import.meta.url), "utf8");
  switch (`${request.method} ${pathname}`) {
    case "GET /":
      return reply(response, 200, await file("index.html"), "text/html");
    case "GET /chat.js":
      return reply(response, 200, await file("chat.js"), "text/javascript");
    case "GET /messages":
      return relay(db, searchParams.get("room"), response);
    case "POST /messages":
      return say(db, request, response);
    default:
      return reply(response, 404, "there is no such page");
  }
}

/** @param {Client} db */
export function createChatServer(db) {
  return createServer((request, response) =>
    route(db, request, response).catch((error) => {
      if (error instanceof Refusal) {
        return reply(response, 422, error.message);
      }
      if (error.name !== "AbortError") {
        console.error(error);
      }
      if (response.headersSent) {
        response.end();
      } else {
        reply(response, 500, "the server has a problem, so please try again");
      }
    }),
  );
}
