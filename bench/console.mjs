// The console in headless Chromium: node bench/console.mjs DIRECTORY [--quick] [--items N]
// How long its first view takes, whether a large table opens as fast as a small one, and what an open page costs the server.
import { execFileSync } from "node:child_process";
import { readFileSync, readdirSync, rmSync } from "node:fs";
import { createRequire } from "node:module";
import { setTimeout as pause } from "node:timers/promises";
import { parseArgs } from "node:util";
import { measurePairs, untilIdle } from "./support/pairs.mjs";
import { median, startServer } from "./support/server.mjs";

const { values, positionals: [directory = "build/bench"] } = parseArgs({
  allowPositionals: true, options: { quick: { type: "boolean" }, items: { type: "string" } },
});
const BUILD = process.env.PL_BUILD ?? "build/release";
const ITEMS = Number(values.items ?? (values.quick ? 50_000 : 5_000_000));
const [ROUNDS, WATCH_MS] = values.quick ? [3, 2000] : [17, 10_000];
const SMALL_ITEMS = 100;
const FLUSH_MS_MAX = 60_000;
/** What the page sends to open the table. */
const OPENING = ["TABLES", "DESCRIBE Bench", "SCAN Bench LIMIT 50 CAPACITY TOTAL"];

const { chromium } = createRequire(new URL("../tests/dynamo/", import.meta.url))("playwright-core");
const browser = await chromium.launch({
  executablePath: execFileSync("which", ["chromium"], { encoding: "utf8" }).trim(),
  // Each load has a new window. These would start processes for its address bar, which compete with the page.
  args: ["--disable-gpu", "--disable-features=WebUIOmniboxPopup,WebUIOmniboxAimPopup,WebUIOmniboxFullPopup,InitialWebUI,WebUIReloadButton," +
    "PreloadTopChromeWebUI,SpareRendererForSitePerProcess,RenderDocument"],
});

/** @param {number} items of the table Bench */
async function startWith(items) {
  const data = `${directory}/data.console-${items}`;
  rmSync(data, { recursive: true, force: true });
  const server = await startServer([`${BUILD}/perilune`], ["--data", data, "--scripts", "bench/tables"]);
  const load = `--protocol line --port ${server.line} --load --operation put --keys ${items} --value-bytes 100 --connections 4 --pipeline 64`;
  execFileSync(`${BUILD}/bench/load`, load.split(" "));
  return { ...server, data, url: `http://127.0.0.1:${server.http}/console/` };
}

/** @param {{ url: string }} server @param {string} body a line */
const ask = async ({ url }, body) => (await fetch(`${url}lines`, { method: "POST", headers: { origin: new URL(url).origin }, body })).text();

/** A large store begins its checkpoint only after a pause, so an idle server may still have one ahead. @param {{ url: string, pid: number }} server */
async function untilFlushed(server) {
  for (const deadline = Date.now() + FLUSH_MS_MAX; JSON.parse((await ask(server, "STATS")).slice(3)).unflushed_bytes > 0; await pause(250))
    if (Date.now() > deadline) throw new Error("the server has not finished its checkpoint");
  await untilIdle(server);
}

/** The milliseconds that the requests take without a browser. @param {{ url: string }} server */
async function timeToAnswer(server) {
  const begun = performance.now();
  for (const line of OPENING) await ask(server, line);
  return performance.now() - begun;
}

/**
 * The milliseconds from the start of the navigation to the frame that shows an element, with an empty cache.
 * @param {string} url
 * @param {string} selector
 * @returns {Promise<number>}
 */
async function timeToShow(url, selector) {
  const page = await browser.newPage();
  await page.addInitScript((/** @type {string} */ wanted) => Object.assign(window, {
    shownMs: new Promise((resolve) => new MutationObserver(() => {
      if (document.querySelector(wanted)) requestAnimationFrame(() => setTimeout(() => resolve(performance.now())));
    }).observe(document, { childList: true, subtree: true })),
  }), selector);
  await pause(1000); // until the new window is idle
  await page.goto(url, { waitUntil: "commit" });
  const ms = await page.evaluate("shownMs");
  await page.close();
  return ms;
}

/** The CPU time that a process takes, in percent of a core. Clock ticks would be too coarse. @param {number} pid */
async function percentOfCore(pid) {
  const usedNs = () => readdirSync(`/proc/${pid}/task`).reduce((sum, task) => sum + parseInt(readFileSync(`/proc/${pid}/task/${task}/schedstat`, "latin1")), 0);
  const before = usedNs();
  await pause(WATCH_MS);
  return (usedNs() - before) / WATCH_MS / 1e4;
}

/** @param {string} what @param {string} result @param {string} goal @param {boolean} isReached */
const report = (what, result, goal, isReached) => console.log(`| ${what} | ${result} | ${goal} | ${isReached ? "reached" : "NOT REACHED"} |`);

const servers = [await startWith(ITEMS), await startWith(SMALL_ITEMS)], [large, small] = servers;
await Promise.all(servers.map(untilFlushed));
await timeToShow(small.url, "main tbody tr"); // the browser reads its own files and fonts
console.log(`medians of ${ROUNDS} loads with an empty cache\n\n| measure | result | goal | |\n|---|---|---|---|`);

const firstMs = [];
for (let round = 0; round < ROUNDS; round++) firstMs.push(await timeToShow(large.url, "main tbody tr"));
report("the first view", `${median(firstMs).toFixed(0)} ms`, "at most 300 ms", median(firstMs) <= 300);

/** @param {string} what @param {Awaited<ReturnType<typeof measurePairs>>} pairs */
const compare = (what, { medians, ratio, low, high }) => report(what,
  `${medians[0].toFixed(1)} and ${medians[1].toFixed(1)} ms, ratio ${ratio.toFixed(2)} (quartiles ${low.toFixed(2)} and ${high.toFixed(2)})`, "at most 1.1", ratio <= 1.1);

compare(`the items of a table of ${ITEMS}, and of ${SMALL_ITEMS}`,
  await measurePairs(ROUNDS, (which) => timeToShow(`${servers[which].url}#/items/Bench`, "main .grid tbody tr")));
compare("their requests without a browser", await measurePairs(20 * ROUNDS, (which) => timeToAnswer(servers[which])));
await small.stop();

const idle = await percentOfCore(large.pid), page = await browser.newPage();
for (const view of ["tables", "health", "live/BenchTrigger"]) {
  await page.goto(`${large.url}#/${view}`);
  await pause(1000);
  const percent = await percentOfCore(large.pid);
  report(`the server's CPU with #/${view} open`, `${percent.toFixed(2)} % of a core, ${idle.toFixed(2)} % without`, "under 1 % more", percent - idle < 1);
}
await browser.close();
await large.stop();
for (const { data } of servers) rmSync(data, { recursive: true });
