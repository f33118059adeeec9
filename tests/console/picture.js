// SPDX-License-Identifier: MIT
// Makes the picture that the README shows: PL_BUILD=build/release node tests/console/picture.js docs/start/console.png
// It has the chat example after the requests of the README's quick start, and the query among them.
import { readFileSync } from "node:fs";
import { startNode } from "../dynamo/lib/server.js";
import { closeBrowser, open, run } from "./browser.js";

const server = await startNode("--scripts", "examples/chat"), ends = [];
try {
  for (const [, request] of readFileSync("README.md", "utf8").matchAll(/^> (\w+ Messages .*)$/gm)) await run(server, request);
  const search = new URLSearchParams({ where: '[{"name":"ChatID","test":"=","values":["chat#123"]}]', descending: "1" });
  const page = await open({ after: (end) => ends.push(end) }, server, `#/items/Messages?${search}`, { viewport: { width: 1280, height: 430 } });
  await page.getByRole("table", { name: "Items" }).waitFor();
  // The first request waits for the browser, which is still starting.
  await Promise.all([page.waitForResponse((response) => response.request().postData()?.startsWith("QUERY")), page.getByLabel("ChatID").press("Enter")]);
  await page.locator("form:not([aria-busy])").waitFor();
  await page.screenshot({ path: process.argv[2] ?? "docs/start/console.png" });
  for (const end of ends) await end();
} finally {
  await closeBrowser();
  await server.stop();
}
