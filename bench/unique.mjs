// What a unique global index costs: node bench/unique.mjs DIRECTORY [--quick]
// It prints the server's CPU time for a request, with 16 connections, and for how long adding the index delays sign-ups.
import { mkdirSync, writeFileSync } from "node:fs";
import { client, cpuSeconds, Nodes, pause, PROGRAM, run, until } from "./support/nodes.mjs";
import { median } from "./support/server.mjs";

const [place, size] = process.argv.slice(2);
if (!place) throw new Error("usage: unique.mjs DIRECTORY [--quick]");
const LOAD = process.env.PL_LOAD ?? `${process.env.PL_BUILD ?? "build/release"}/bench/load`;
const [PASSES, SECONDS, USERS, FILLED] = size === "--quick" ? [1, 0.2, 100, 2000] : [5, 1, 10000, 1000000];

const MODULE = `return { procedures = { sign_up = function(db, args)
  if db:get("Mails", { Mail = args.mail }) then return nil, "that address is taken" end
  db:put("Mails", { Mail = args.mail, User = args.id })
  db:put("Recipe", { Id = args.id, Mail = args.mail, Name = "Ada" })
end } }`;
const byMail = (/** @type {boolean} */ unique) => ({ indexes: { ByMail: { partition_key: "Mail:S", unique } } });
// New users have their own table, so that Plain and Unique keep the same size.
const TABLES = { Plain: byMail(false), Unique: byMail(true), SignUps: byMail(true), Recipe: {}, Filled: {} };

const newUser = (/** @type {string} */ table, /** @type {string | number} */ id) => `PUT ${table} {"Id":${id},"Mail":"${id}@example.org","Name":"Ada"}`;
const rename = (/** @type {string} */ table) => `UPDATE ${table} {"Id":<${USERS}>} SET Name = "n<id>"`;

/** A title, the request with the unique index, and the one that it is compared with. */
const ROWS = [
  ["a new user, against the recipe with a second table", newUser("SignUps", "<id>"), 'CALL sign_up {"id":<id>,"mail":"<id>@example.org"}'],
  ["a write that changes no value, against a plain global index", rename("Unique"), rename("Plain")],
];

/** @param {number} port @param {string} table @param {number} count */
async function fill(port, table, count) {
  const { ask, close } = client(port);
  await ask("ORDER KEY");
  for (let first = 1; first <= count; first += 1000) {
    const replies = await Promise.all(Array.from({ length: Math.min(1000, count - first + 1) }, (_, i) => ask(newUser(table, first + i))));
    if (replies.some((reply) => reply !== "OK")) throw new Error(replies.find((reply) => reply !== "OK"));
  }
  close();
}

/** @param {number} count of nodes. Four make a ring of four groups */
async function start(count) {
  const directory = `${place}/unique`, nodes = new Nodes(directory, ["--scripts", `${directory}/tables`]);
  mkdirSync(`${directory}/tables`);
  writeFileSync(`${directory}/tables/recipe.lua`, MODULE);
  for (let i = 1; i <= count; i++)
    await nodes.start(`n${i}`, { options: count === 1 ? ["--peer", "off"] : ["--ring", "--groups", "1", "--name", `n${i}`] });
  const isBalanced = (/** @type {any} */ ring) => ring.balanced && ring.nodes.length === count && ring.groups.length >= count;
  if (count > 1) await until("the ring is balanced", () => nodes.ask("n1", "RING").then(isBalanced, () => false));
  for (const [name, fields] of Object.entries(TABLES)) await nodes.ask("n1", `CREATE ${name} ${JSON.stringify({ partition_key: "Id:N", ...fields })}`);
  await nodes.ask("n1", 'CREATE Mails {"partition_key":"Mail:S"}');
  for (const table of ["Plain", "Unique"]) await fill(nodes.get("n1").line, table, USERS);
  return nodes;
}

/** Checkpoints are left out, because they fall into only some runs. @param {Nodes} nodes @param {string} template */
async function measureUs(nodes, template) {
  const all = [...nodes.running.values()], usedSeconds = () => all.reduce((sum, { pid }) => sum + cpuSeconds(pid, /^pl-(checkpoint|prepare|space)/), 0);
  const words = [...all.flatMap(({ line }) => ["--port", line]), "--protocol", "line", "--template", template, "--connections", 16, "--seconds", SECONDS, "--warmup", 0];
  const before = usedSeconds(), { sent, failed } = JSON.parse((await run(LOAD, words.map(String))).stdout);
  if (failed > 0) throw new Error(`${failed} of ${sent} requests have failed: ${template}`);
  return (usedSeconds() - before) * 1e6 / sent;
}

/** @param {Nodes} nodes @param {string} where */
async function compare(nodes, where) {
  for (const [title, ours, other] of ROWS) {
    const pairs = [];
    for (let pass = 0; pass <= PASSES; pass++) pairs.push([await measureUs(nodes, ours), await measureUs(nodes, other)]);
    const timed = pairs.slice(1); // the first pass also pays for new memory
    const cells = [0, 1].map((side) => median(timed.map((pair) => pair[side])).toFixed(1));
    console.log(`| ${where} | ${title} | ${cells.join(" | ")} | ${median(timed.map(([a, b]) => a / b)).toFixed(2)} |`);
  }
}

/** @param {Nodes} nodes @returns {Promise<number>} the seconds from the ALTER to the first sign-up that is accepted */
async function timeFill(nodes) {
  await fill(nodes.get("n1").line, "Filled", FILLED);
  const { ask, close } = client(nodes.get("n1").line), begunMs = performance.now();
  await nodes.ask("n1", `ALTER Filled ${JSON.stringify(byMail(true))}`);
  for (let reply; (reply = await ask(newUser("Filled", 0))) !== "OK"; await pause(10))
    if (!reply.includes("RequestLimitExceeded")) throw new Error(reply);
  close();
  return (performance.now() - begunMs) / 1000;
}

let delayedSeconds = 0;
console.log(`${PROGRAM}\n\n| where | request | unique index, µs | the other, µs | ratio |\n|---|---|---|---|---|`);
for (const count of [1, 4]) {
  const nodes = await start(count);
  await compare(nodes, count === 1 ? "one server" : "a ring of four nodes");
  if (count === 1) delayedSeconds = await timeFill(nodes);
  await nodes.remove();
}
console.log(`\nAdding the index to ${FILLED.toLocaleString("en-US")} items on one server delays sign-ups for ${delayedSeconds.toFixed(1)} s.`);
