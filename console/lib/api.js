// SPDX-License-Identifier: MIT
// All requests to the server, the key that signs them, and the state of the connection.
import { h } from "./dom.js";
import { parseJson } from "./values.js";

const HEARTBEAT_MS = 5000;
const RECONNECT_MS = 1000;
const START_TIMEOUT_MS = 10_000;
const READ_MS = 15_000;
const TRIES_PER_NODE = 8;
/** A signature covers the path as the server sees it, without the prefix of a proxy. */
const SIGNED_PATHS = { lines: "/console/lines", api: "/" };

/** A procedure that needs a signed-in caller refuses with the same code, but in other words. */
const UNSIGNED = /^MissingAuthenticationToken.* Request is missing/;

/** The server refuses a key in AWS's words, which SDKs expect. These name the cause. @type {[RegExp, string][]} */
const KEY_REFUSALS = [
  [/^UnrecognizedClient/, "The server has no access key with this ID."],
  [/^InvalidSignature.*signature we calculated/, "This is not the secret of the access key."],
  [UNSIGNED, "The server now needs an access key."],
];

const LOST = "ConnectionLost";

export class ApiError extends Error {
  /** @param {string} code @param {string} message @param {any[]} [rows] that came before the error */
  constructor(code, message, rows = []) {
    super(message);
    this.code = code;
    /** What a module has refused with, if the request had ELSE REFUSAL. @type {{ code?: string, data?: unknown } | undefined} */
    this.refusal = code === "WriteRejectedException" ? rows.at(-1)?.refusal : undefined;
    this.rows = this.refusal ? rows.slice(0, -1) : rows;
  }
}

/** Whether the connection has broken, which the page shows by itself. @param {unknown} error */
export const isLost = (error) => error instanceof ApiError && error.code === LOST;

/** Whether the server or a proxy has failed, and not the request. It may work later, and a write may have happened. @param {unknown} error */
export const isOutage = (error) =>
  error instanceof ApiError && /^(ConnectionLost|NoAnswer|NotLeader|ServiceUnavailable|InternalServerError|TransactionInProgress|HTTP [235])/.test(error.code);

/** A signal that also fails its requests when their time is over. @param {AbortSignal} signal */
export function withDeadline(signal, ms = READ_MS) {
  const late = new AbortController();
  setTimeout(() => late.abort(new ApiError("NoAnswer", `The server has not answered within ${ms / 1000} seconds.`)), ms);
  return AbortSignal.any([signal, late.signal]);
}

/**
 * @typedef {object} Server
 * @property {boolean} allowed whether this page may use the server
 * @property {string} [reason] why it may not
 * @property {boolean} keys whether requests need an access key
 * @property {string} version
 * @property {string} [node] the one whose metrics are shown: the first that has answered, until the user chooses another
 * @property {string} region
 * @property {boolean} clustered
 * @property {{ key: string, region: string }[]} [pairs] only in `perilune local` without -sharedDb
 */

/** @typedef {"read" | "write" | "call" | "replicate" | "admin"} Permission */

export const session = {
  server: /** @type {Server} */ ({}),
  /** The ID and region that sign requests, if any do. */
  signer: /** @type {{ id: string, region: string } | undefined} */ (undefined),
  /** Missing until somebody has signed in. */
  permissions: /** @type {Record<Permission, string[]> | undefined} */ (undefined),
  connected: true,
  /** The nodes that have answered. Behind a load balancer there are several. */
  nodes: /** @type {Set<string>} */ (new Set()),
};

/** Dispatches `lost` and `back` for the connection, and `signedout` when the server no longer accepts the key. */
export const events = new EventTarget();

/** The secret exists only in this variable. @type {import("./sign.js").Credentials | undefined} */
let credentials;
let clockOffsetMs = 0;
let heartbeat = 0;

/** The time by the server's clock. */
export const now = () => Date.now() + clockOffsetMs;

/** @param {boolean} connected */
function setConnected(connected) {
  if (session.connected === connected) return;
  session.connected = connected;
  if (!connected) scheduleHeartbeat();
  events.dispatchEvent(new Event(connected ? "back" : "lost"));
}

/** Calls `listener` when the connection is lost, and when it is back. @param {AbortSignal} signal @param {() => void} listener */
export const onConnection = (signal, listener) => ["lost", "back"].forEach((name) => events.addEventListener(name, listener, { signal }));

/** @param {URL} url @param {RequestInit} options */
async function post(url, options) {
  try {
    const response = await fetch(url, { ...options, method: "POST" });
    // These come from a proxy whose server is away. The server's own errors have a header that says so.
    if (response.status > 500 && !response.headers.has("x-amzn-requestid")) throw new Error(response.statusText);
    const text = await response.text();
    setConnected(true);
    return { status: response.status, headers: response.headers, text };
  } catch (error) {
    if (error instanceof ApiError || /** @type {Error} */ (error).name === "AbortError") throw error;
    setConnected(false);
    throw new ApiError(LOST, "The server did not answer. If this was a write, it may or may not have happened.");
  }
}

function scheduleHeartbeat() {
  const beat = () => (document.hidden ? scheduleHeartbeat() : askServer().catch(() => {}));
  clearTimeout(heartbeat);
  heartbeat = window.setTimeout(beat, session.connected ? HEARTBEAT_MS : RECONNECT_MS);
}

/**
 * Updates `session.server`. From the first call on, this is repeated, which shows when the connection is lost and when it is back.
 * @returns {Promise<Server>}
 */
export async function askServer() {
  try {
    const { status, text } = await post(new URL("start", document.baseURI), { signal: AbortSignal.timeout(START_TIMEOUT_MS) });
    if (status !== 200) throw new ApiError(`HTTP ${status}`, text);
    const { now_ms, ...server } = JSON.parse(text);
    if (now_ms) clockOffsetMs = now_ms - Date.now();
    if (server.clustered) session.nodes.add(server.node);
    return (session.server = { ...server, node: (session.server.clustered && session.server.node) || server.node });
  } finally {
    scheduleHeartbeat();
  }
}

/** @type {Map<string, unknown>} */
const modules = new Map();

/**
 * Imports a module that the first view does not need.
 * @param {string} path such as `views/items.js`
 * @returns {Promise<any>}
 */
export async function importLater(path) {
  if (modules.has(path)) return modules.get(path);
  // A browser remembers that a module failed to load. So none is asked for without a connection, and a second attempt has another URL.
  if (!session.connected) await askServer();
  const module = await import(`../${path}`).catch(async () => (await askServer(), import(`../${path}?${Date.now()}`)));
  modules.set(path, module);
  return module;
}

/** @type {Map<string, Promise<unknown>>} */
const files = new Map();

/**
 * Loads a classic script or a stylesheet once. After a failure, the next call tries again.
 * @param {string} path
 */
export function loadFile(path) {
  const load = files.get(path) ?? new Promise((resolve, reject) => {
    const element = path.endsWith(".css") ? h("link", { rel: "stylesheet", href: path }) : h("script", { src: path });
    element.onload = resolve;
    element.onerror = () => {
      files.delete(path);
      element.remove();
      reject(new ApiError("NoAnswer", `The file ${path} could not be loaded.`));
    };
    document.head[path.startsWith("vendor/") ? "prepend" : "append"](element); // so the console's own styles win
  });
  files.set(path, load);
  return load;
}

/** @param {keyof typeof SIGNED_PATHS} path @param {Record<string, string>} headers @param {string} body @param {AbortSignal} [signal] */
async function postSigned(path, headers, body, signal) {
  const url = new URL(path, document.baseURI);
  // DynamoDB's API wants a signature even at a server without keys, where any will do.
  const key = credentials ?? (path === "api" && { id: "console", secret: "", region: session.server.region });
  if (!key) return post(url, { headers, body, signal });
  /** @type {typeof import("./sign.js")} */
  const { sign } = await importLater("lib/sign.js");
  return post(url, { headers: sign(key, { host: url.host, path: SIGNED_PATHS[path], headers, body }, now()), body, signal });
}

/** @param {string} code @param {string} said by the server @param {any[]} [rows] */
function refusal(code, said, rows) {
  const message = KEY_REFUSALS.find(([pattern]) => pattern.test(`${code} ${said}`))?.[1] ?? said;
  if (session.permissions && (/^(UnrecognizedClient|InvalidSignature)/.test(code) || UNSIGNED.test(`${code} ${said}`))) {
    signOut();
    events.dispatchEvent(new CustomEvent("signedout", { detail: message }));
  }
  return new ApiError(code, message, rows);
}

/**
 * Sends one request of the line protocol. `result` is what follows OK or END, if anything does. ERR is thrown as an ApiError.
 * @param {string} text
 * @param {{ signal?: AbortSignal }} [options]
 * @returns {Promise<{ rows: any[], result: any, ms: number, node?: string }>} `node` has answered, if the server is in a cluster
 */
export async function line(text, { signal } = {}) {
  const begun = performance.now();
  const reply = await postSigned("lines", { "content-type": "text/plain" }, text, signal);
  const ms = performance.now() - begun, rows = [], node = decodeURIComponent(reply.headers.get("x-perilune-node") ?? "") || undefined;
  if (node) session.nodes.add(node);
  for (const one of reply.text.split("\n")) {
    const [, word, rest] = /^(?:#\S+ )?(ROW|OK|END|ERR)(?: (.*))?$/s.exec(one) ?? [];
    if (word === "ROW") rows.push(parseJson(rest));
    else if (word === "ERR") throw refusal(rest.split(" ", 1)[0], rest.slice(rest.indexOf(" ") + 1), rows);
    else if (word) return { rows, result: rest === undefined ? undefined : parseJson(rest), ms, node };
  }
  throw new ApiError(`HTTP ${reply.status}`, reply.text.slice(0, 500));
}

/**
 * The reply to a request about `session.server.node` itself. A page cannot tell a load balancer which node it wants, so it asks until that one answers.
 * @param {"STATS" | "METRICS" | "CLIENTS"} text
 * @param {AbortSignal} [signal]
 */
export async function askThisNode(text, signal) {
  const wanted = session.server.node;
  for (let tries = 0; tries < TRIES_PER_NODE * Math.max(session.nodes.size, 1); tries++) {
    const { rows, result, node = wanted } = await line(text, { signal });
    if (node === wanted) return { rows, result };
  }
  throw new Error(`Only other nodes than ${wanted} answer at this address. Choose one of them under Health.`);
}

/**
 * Calls an operation of DynamoDB's API.
 * @param {string} operation
 * @param {object} input
 * @param {{ signal?: AbortSignal }} [options]
 * @returns {Promise<any>}
 */
export async function call(operation, input, { signal } = {}) {
  const headers = { "content-type": "application/x-amz-json-1.0", "x-amz-target": `DynamoDB_20120810.${operation}` };
  const { status, headers: answered, text } = await postSigned("api", headers, JSON.stringify(input), signal);
  if (!answered.has("x-amzn-requestid")) throw new ApiError(`HTTP ${status}`, `This answer is not from Perilune: ${text.slice(0, 500)}`);
  if (!text.startsWith("{")) throw new ApiError(`HTTP ${status}`, text.slice(0, 500));
  const output = JSON.parse(text);
  if (status !== 200) throw refusal(String(output.__type).replace(/.*#/, ""), output.message ?? output.Message ?? "");
  return output;
}

/**
 * Signs all further requests with a key, if the server accepts it.
 * @param {import("./sign.js").Credentials} key
 */
export async function signIn(key) {
  signOut();
  credentials = key;
  try {
    session.permissions = (await line("WHOAMI")).result.permissions;
    session.signer = { id: key.id, region: key.region };
  } catch (error) {
    signOut();
    throw error;
  }
}

/** A server without keys allows everything, and needs no signature unless it has pairs. */
export function signInWithoutKey() {
  session.permissions = { read: ["*"], write: ["*"], call: ["*"], replicate: ["*"], admin: ["*"] };
}

export function signOut() {
  credentials = session.signer = session.permissions = undefined;
}

/** @param {string} pattern in which `*` stands for any characters @param {string} name */
const matches = (pattern, name) => new RegExp(`^${pattern.replace(/[^\w*]/g, "\\$&").replace(/\*+/g, ".*")}$`).test(name);

/** @param {Permission} permission @param {string} [name] of a table or procedure. Without one, the permission is needed on `*` */
export const may = (permission, name = "") => session.permissions?.[permission].some((pattern) => matches(pattern, name)) ?? false;

/** Why the key may not do that, or "" if it may. @param {Permission} permission @param {string} [name] */
export const denial = (permission, name = "") =>
  may(permission, name) ? "" : `The key ${session.signer?.id} lacks the permission ${permission}=${name || "*"}.`;
