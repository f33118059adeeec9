// SPDX-License-Identifier: MIT
// Makes the picture that the README shows: PL_BUILD=build/release node tests/console/picture.js docs/start/console.png
import { startNode } from "../dynamo/lib/server.js";
import { closeBrowser, open, run } from "./browser.js";

const PRODUCTS = ["tea", "kettle", "mug", "honey", "teapot", "biscuits", "strainer"];
const STATES = ["shipped", "paid", "shipped", "delivered", "delivered", "returned", "delivered"];

const server = await startNode(), ends = [];
try {
  for (const table of ["Carts", "Customers", "Products", "Sessions"]) await run(server, `CREATE ${table} {"partition_key":"Id:S"}`);
  await run(server, 'CREATE Orders {"partition_key":"Customer:S","sort_key":"Placed:S","indexes":{"ByState":{"partition_key":"State:S"}}}');
  for (let n = 0; n < 28; n++) {
    await run(server, `PUT Orders ${JSON.stringify({
      Customer: "ada", Placed: new Date(Date.UTC(2026, 10, 28 - n)).toISOString().slice(0, 10), State: STATES[n % 7], Total: (1250 + (n * 3719) % 9000) / 100,
      Products: { $set: [PRODUCTS[n % 7], PRODUCTS[(n + 1 + (n % 3)) % 7]] }, Gift: n % 4 === 1, Address: { City: n % 5 === 2 ? "Turin" : "London" },
    })}`);
  }
  const search = new URLSearchParams({
    where: '[{"name":"Customer","test":"=","values":["ada"]},{"name":"Placed","test":"begins","values":["2026-11"]}]', descending: "1",
  });
  const page = await open({ after: (end) => ends.push(end) }, server, `#/items/Orders?${search}`, { viewport: { width: 1280, height: 680 } });
  await page.getByRole("table", { name: "Items" }).waitFor();
  // The first request waits for the browser, which is still starting.
  await Promise.all([page.waitForResponse((response) => response.request().postData()?.startsWith("QUERY")), page.getByLabel("Customer").press("Enter")]);
  await page.locator("form:not([aria-busy])").waitFor();
  await page.screenshot({ path: process.argv[2] ?? "docs/start/console.png" });
  for (const end of ends) await end();
} finally {
  await closeBrowser();
  await server.stop();
}
