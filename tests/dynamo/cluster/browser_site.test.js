// SPDX-License-Identifier: MIT
// The manual's site in headless Chromium. `open` fails a test whose page asks another site for anything.
import assert from "node:assert/strict";
import { execFileSync } from "node:child_process";
import { once } from "node:events";
import { readFile } from "node:fs/promises";
import { createServer } from "node:http";
import { extname } from "node:path";
import { it } from "node:test";
import { eventually, open, suite } from "../../console/browser.js";

const TYPES = { ".html": "text/html", ".js": "text/javascript", ".css": "text/css" };
const FIRST_RESULTS = {
  trigger: "build/triggers",
  ttl: "build/tables",
  timezone: "build/dates",
  typescript: "build/clients",
  realtime: "build/live",
  "db:batch_get": "reference/db",
  "ERR ValidationException orders.lua:7: a transaction can make at most 10000 writes": "troubleshoot/lua",
};

async function serveSite() {
  execFileSync("./dev", ["docs"], { stdio: "pipe" });
  const site = createServer(({ url }, response) => {
    const path = new URL(url, "http://site").pathname.replace(/^\/console/, "");
    readFile(`build/site${path}`).then(
      (body) => response.writeHead(200, { "Content-Type": TYPES[extname(path)] ?? "text/plain" }).end(body),
      () => response.writeHead(404).end());
  }).listen(0, "127.0.0.1").unref();
  await once(site, "listening");
  return { endpoint: `http://127.0.0.1:${site.address().port}`, isProxy: true };
}

suite("the manual's site", () => {
  let site;
  const visit = async (t, path) => open(t, await (site ??= serveSite()), path);

  it("finds guides first, and no pages for developers", async (t) => {
    const page = await visit(t, "search.html?q=checkpoint");
    const places = page.locator("#mkdocs-search-results small");
    await places.first().waitFor();
    assert.deepEqual((await places.allTextContents()).filter((place) => place.startsWith("internals/")), []);
    for (const [query, place] of Object.entries(FIRST_RESULTS)) {
      await page.locator("#mkdocs-search-query").fill(query);
      await page.locator("#mkdocs-search-query").press("End");
      await eventually(() => places.first().textContent(), place);
    }
  });

  it("colours code, and fits its tables on a phone", async (t) => {
    const page = await visit(t, "reference/db.html");
    await page.setViewportSize({ width: 375, height: 800 });
    const colours = await page.locator("pre span").evaluateAll((all) => all.map((span) => globalThis.getComputedStyle(span).color));
    assert.ok(new Set(colours).size >= 4);
    const widths = await page.locator("table").evaluateAll((all) => all.map((table) => table.scrollWidth));
    assert.ok(widths.length > 0 && Math.max(...widths) < 375, String(widths));
  });
});
