// SPDX-License-Identifier: MIT
// The console in headless Chromium. A test file has one browser, and each test has its own profile in it.
//
//   PL_CONSOLE=console       serves the page's files from that folder, so an edit needs no build
//   PL_PROXY=1               opens each page through nginx, under a path prefix
//   PL_SCREENSHOTS=FOLDER    makes `inspect` check and save each view in light and dark, wide and narrow
import assert from "node:assert/strict";
import { existsSync } from "node:fs";
import { createRequire } from "node:module";
import { delimiter, join } from "node:path";
import { after, before, describe } from "node:test";
import { setTimeout } from "node:timers/promises";
import { ask, jsonOf } from "../dynamo/lib/console.js";
import { secretOf } from "../dynamo/lib/keys.js";
import { startNginx } from "./nginx.js";

const require = createRequire(new URL("../dynamo/", import.meta.url));
const { PATH = "", PL_CONSOLE, PL_PROXY, PL_SCREENSHOTS, PL_STRICT } = process.env;

const CHROMIUM = PATH.split(delimiter).map((folder) => join(folder, "chromium")).find(existsSync);
const PATIENCE_MS = Number(process.env.PL_PATIENCE_MS ?? 120_000 * Number(process.env.PL_TIME_FACTOR ?? 1));
const WIDE = { width: 1280, height: 800 }, NARROW = { width: 390, height: 800 };
// The name foreign.test stands for another site. It is on loopback too, and no other name resolves.
const HOSTS = "MAP foreign.test 127.0.0.1, MAP * ~NOTFOUND, EXCLUDE localhost, EXCLUDE 127.0.0.1";
// The first row saves two processes for each window. The list replaces playwright's, so the second row repeats what matters of that.
const UNUSED_FEATURES = [
  "WebUIOmniboxPopup,WebUIOmniboxAimPopup,WebUIOmniboxFullPopup,InitialWebUI,WebUIReloadButton,PreloadTopChromeWebUI,SpareRendererForSitePerProcess",
  "HttpsUpgrades,LensOverlay,MediaRouter,PaintHolding,Translate,RenderDocument,GlobalMediaControls,DestroyProfileOnBrowserClose",
];

/** Markup that would leave an element behind, or run, if the page parsed it. `inspect` and the end of each test look for that element. */
export const HOSTILE = `"'></textarea><img class=planted src=x onerror=alert(1)><script>alert(2)</script>`;

if (!CHROMIUM) {
  assert.ok(!PL_STRICT, "the tests of the console need chromium");
  console.error("skipped: the tests of the console, which need chromium");
}

let launched;
let suitesLeft = 0;
const servers = [];

const launch = () => (launched ??= require("playwright-core").chromium.launch({
  executablePath: CHROMIUM, timeout: PATIENCE_MS, handleSIGINT: false, handleSIGTERM: false,
  args: ["--disable-gpu", "--no-proxy-server", `--host-resolver-rules=${HOSTS}`, `--disable-features=${UNUSED_FEATURES}`],
}));

export async function closeBrowser() {
  const browser = launched;
  launched = undefined;
  await (await browser)?.close();
}

/** Like `describe`, at the top of a file. The last suite closes the browser. @param {string} name @param {() => void} define */
export function suite(name, define) {
  suitesLeft++;
  describe(name, { skip: !CHROMIUM }, () => {
    after(() => Promise.all([--suitesLeft === 0 && closeBrowser(), ...servers.splice(0).map((server) => server.stop())]));
    define();
  });
}

/** A server that ends with the suite. If it ended with its test, an open page could log the lost connection. @param {Promise<any>} starting */
export async function serve(starting) {
  servers.push(await starting);
  return servers.at(-1);
}

/** Sends a line from outside the browser, and returns the lines of the reply. ERR fails. @param {string} [id] of the key */
export async function run(server, line, id) {
  const reply = await ask(server, line, { id });
  assert.doesNotMatch(reply.at(-1), /^ERR /, `${line.slice(0, 200)}: ${reply.at(-1)}`);
  return reply;
}

/** The JSON of the last line of a reply. */
export const resultOf = async (server, line, id) => jsonOf((await run(server, line, id)).at(-1));

/** Waits until `read()` gives what is expected: an equal value, or text that a regular expression matches. */
export async function eventually(read, expected) {
  for (const deadline = Date.now() + PATIENCE_MS; ; await setTimeout(25)) {
    const value = await read();
    try {
      return expected instanceof RegExp ? assert.match(value, expected) : assert.deepEqual(value, expected);
    } catch (error) {
      if (Date.now() > deadline) throw error;
    }
  }
}

async function serveFromDisk(context, origin, server) {
  const { headers } = await fetch(`${server.endpoint}/console/vendor/chart.js/copyright`, { method: "GET" });
  await context.route((url) => url.origin === origin && /^\/console\/(?!vendor\/|start$|lines$|api$)/.test(url.pathname), (route) => route.fulfill({
    path: join(PL_CONSOLE, new URL(route.request().url()).pathname.slice("/console/".length) || "index.html"),
    headers: { "content-security-policy": headers.get("content-security-policy") },
  }));
}

/** @param {string} id */
export async function signIn(page, id, secret = secretOf(id)) {
  await page.getByLabel("Access key ID").fill(id);
  await page.getByLabel("Secret").fill(secret);
  await page.keyboard.press("Enter");
}

/**
 * Opens the console in a new profile, and returns playwright's page. When the test ends, it fails if the browser has logged an error,
 * has asked another host, or has parsed HOSTILE.
 * @param {{ name?: string, after: (end: () => Promise<void>) => void }} t the test
 * @param {{ endpoint: string }} server
 * @param {string} [address] such as `#/tables`
 * @param {{ key?: string, host?: string, expected?: RegExp }} [options] `key` signs in. `expected` matches the errors that the test causes
 */
export async function open(t, server, address = "", { key, host = "127.0.0.1", expected, ...settings } = {}) {
  const proxy = PL_PROXY && !server.isProxy ? await startNginx([server]) : undefined;
  const { endpoint } = proxy ?? server;
  const base = endpoint.replace("127.0.0.1", host), { origin } = new URL(base), faults = [];
  const context = await (await launch()).newContext({ viewport: WIDE, locale: "en-US", timezoneId: "UTC", ...settings });
  context.setDefaultTimeout(PATIENCE_MS);
  context.on("console", (message) => message.type() === "error" && faults.push(`${message.text()} (${message.location().url})`));
  context.on("weberror", (error) => faults.push(error.error().stack));
  context.on("dialog", (dialog) => dialog.page()?.listenerCount("dialog") || (faults.push(`a script opened the dialog ${dialog.message()}`), dialog.dismiss()));
  context.on("request", (request) => new URL(request.url()).origin !== origin && !request.url().startsWith("data:") && faults.push(`asked ${request.url()}`));
  t.after(async () => {
    for (const page of context.pages()) if (await page.locator(".planted").count() > 0) faults.push("stored text became an element");
    const unexpected = faults.filter((fault) => !expected?.test(fault));
    if (unexpected.length > 0) console.error(unexpected.join("\n")); // a test that has failed already would not report them
    if (PL_SCREENSHOTS) await context.pages()[0]?.screenshot({ path: join(PL_SCREENSHOTS, `end-${t.name?.slice(0, 20).replace(/\W/g, "-")}.png`) });
    await context.close();
    await proxy?.stop();
    assert.deepEqual(unexpected, []);
  });
  if (PL_CONSOLE) await serveFromDisk(context, origin, server);
  const page = await context.newPage();
  await page.goto(`${base}/console/${address}`);
  if (key) await signIn(page, key);
  return page;
}

/** A `server` and one `page` for a suite, because opening a page takes longer than most tests. The browser's log is checked at the end. */
export function sharedPage(start, options) {
  const at = {};
  let closePage;
  before(async () => {
    at.server = await start();
    at.page = await open({ after: (end) => (closePage = end) }, at.server, "#/tables", options);
    await at.page.getByRole("heading", { name: "Tables" }).waitFor();
  });
  after(() => Promise.resolve(closePage?.()).finally(() => at.server?.stop()));
  return at;
}

/** Goes to an address without loading the page again, which would sign out. @param {string} address */
export const visit = (page, address) => page.evaluate((hash) => new Promise((resolve) => {
  if (location.hash === hash) return resolve();
  addEventListener("hashchange", () => resolve(), { once: true });
  location.hash = hash;
}), address);

/**
 * Does something that makes the browser ask whether to leave, and answers.
 * @param {"accept" | "dismiss"} answer
 * @param {() => Promise<unknown>} leave
 * @returns {Promise<string>} the kind of question: `confirm` or `beforeunload`
 */
export async function answerOnLeaving(page, answer, leave) {
  let kind;
  const onDialog = (dialog) => dialog[answer]().then(() => (kind = dialog.type()));
  page.on("dialog", onDialog);
  await leave();
  await eventually(() => typeof kind, "string");
  page.off("dialog", onDialog);
  return kind;
}

/** The text of each cell in the body of a table. @param {string} name its label */
export const cellsOf = (page, name) => page.locator(`table[aria-label="${name}"] tbody tr`)
  .evaluateAll((rows) => rows.map((row) => [...row.cells].map((cell) => cell.textContent.trim())));

/** @param {string} name its whole label */
export const press = (within, name) => within.getByRole("button", { name, exact: true }).click();

/** Waits until no dialog is left. One is hidden at once, but removed only when the view has reacted, and an item's address goes last. */
export const closed = (page) => eventually(() => page.evaluate(() => Boolean(document.querySelector("dialog")) || /[?&]item=/.test(location.hash)), false);

/**
 * Handles the requests whose line, or else address, matches.
 * The route stays with the page, because Chromium 150 never answers the requests that are on their way when its last route is removed.
 * @param {RegExp} pattern
 * @param {(route: any, stop: () => void) => unknown} handle
 * @returns {Promise<() => void>} `stop`, after which requests pass
 */
export async function intercept(page, pattern, handle) {
  let isActive = true;
  const stop = () => void (isActive = false);
  await page.route("**/*", (route) =>
    (isActive && pattern.test(route.request().postData() ?? route.request().url()) ? handle(route, stop) : route.fallback()));
  return stop;
}

/** Handles only the next such request. @param {RegExp} pattern */
export const onceFor = (page, pattern, handle) => intercept(page, pattern, (route, stop) => (stop(), handle(route)));

/** @param {(route: any) => Promise<() => Promise<void>>} begin returns what finishes the request */
async function hold(page, pattern, begin) {
  let arrive;
  const arrived = new Promise((resolve) => (arrive = resolve));
  await onceFor(page, pattern, (route) => arrive(begin(route)));
  return { release: async () => (await arrived)() };
}

/** A slow link: the next matching request reaches the server only at `release()`. */
export const holdRequest = (page, pattern) => hold(page, pattern, async (route) => () => route.fallback());

/** A slow link: the server answers the next matching request at once, but the page gets the reply only at `release()`. */
export const holdReply = (page, pattern) => hold(page, pattern, (route) => route.fetch().then((response) => () => route.fulfill({ response })));

/** The server runs the next matching request, and then the connection breaks. The browser logs LOST_REPLY. */
export const loseReply = (page, pattern) => onceFor(page, pattern, (route) => route.fetch().then(() => route.abort("connectionreset")));
export const LOST_REPLY = /ERR_CONNECTION_RESET/;

/** The message beside a field, once there is one. */
export async function errorOf(control) {
  const read = (element) => element.ownerDocument.getElementById(element.getAttribute("aria-errormessage"))?.textContent;
  let message;
  await eventually(async () => typeof (message = await control.evaluate(read)), "string");
  return message;
}

export const editorText = (page) => page.locator(".CodeMirror").evaluate((element) => element.CodeMirror.getValue());

/** Replaces the text of the workbench, and runs it by keyboard. @param {string} text */
export async function runInWorkbench(page, text) {
  await page.locator(".CodeMirror").evaluate(({ CodeMirror: editor }, value) => (editor.setValue(value), editor.focus()), text);
  await page.keyboard.press("Control+Enter");
}

async function assertAccessible(page, name) {
  if (!(await page.evaluate(() => "axe" in globalThis))) await page.evaluate(require("axe-core").source);
  const { violations } = await page.evaluate(() => window.axe.run({ resultTypes: ["violations"], preload: false, rules: { "label-content-name-mismatch": { enabled: true } } }));
  const serious = violations.filter(({ impact }) => impact === "serious" || impact === "critical");
  assert.deepEqual(serious.flatMap(({ id, nodes }) => nodes.map((node) => `${name}: ${id}: ${node.html.slice(0, 200)}: ${node.failureSummary}`)), []);
}

async function assertFits(page, name) {
  const overflow = () => page.evaluate(() => document.documentElement.scrollWidth - innerWidth);
  await eventually(async () => (await overflow()) > 0 && `${name} is wider than the screen`, false);
}

/**
 * Checks what the page shows now: axe-core finds no serious violation, no stored text has become markup, and it fits a narrow screen.
 * @param {string} name of its screenshots
 */
export async function inspect(page, name) {
  assert.equal(await page.locator(".planted").count(), 0, "stored text became an element");
  for (const colorScheme of PL_SCREENSHOTS ? ["dark", "light"] : ["light"]) {
    await page.emulateMedia({ colorScheme });
    for (const viewport of [NARROW, WIDE]) {
      await page.setViewportSize(viewport);
      if (PL_SCREENSHOTS) {
        await setTimeout(200); // for plots and editors, which follow the size
        await page.screenshot({ path: join(PL_SCREENSHOTS, `${name}-${colorScheme}-${viewport.width}.png`), caret: "initial" });
      }
      await assertFits(page, name);
    }
    await assertAccessible(page, name);
  }
}
