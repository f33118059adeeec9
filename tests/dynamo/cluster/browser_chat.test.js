// SPDX-License-Identifier: MIT
// The page of examples/chat-web, in two windows of headless Chromium.
import { once } from "node:events";
import { readFileSync } from "node:fs";
import { createServer } from "node:http";
import { it } from "node:test";
import { HOSTILE, eventually, inspect, open, press, resultOf, serve, suite } from "../../console/browser.js";
import { startNode } from "../lib/server.js";

const EXAMPLE = "examples/chat-web";

suite("the chat example's page", () => {
  it("lets two windows talk, shows text as text, and reports a refusal", async (t) => {
    const server = await serve(startNode("--scripts", EXAMPLE));
    const site = createServer(({ url }, response) => {
      const [file, type] = url.endsWith(".js") ? ["chat.js", "text/javascript"] : ["index.html", "text/html"];
      response.writeHead(200, { "Content-Type": type }).end(readFileSync(`${EXAMPLE}/${file}`));
    }).listen(0, "127.0.0.1").unref();
    await once(site, "listening");
    const enter = async (name) => {
      const page = await open(t, { endpoint: `http://127.0.0.1:${site.address().port}`, isProxy: true },
        `?port=${new URL(server.endpoint).port}`, { expected: /^asked \S+\/call\/|status of 422/ });
      await page.getByLabel("Name").fill(name);
      return page;
    };
    const say = async (page, text) => {
      await page.getByLabel("Message", { exact: true }).fill(text);
      await press(page, "Send");
    };
    const shows = (page, ...texts) => eventually(() => page.locator("#messages p").allTextContents(), texts);

    const ada = await enter("Ada"), bob = await enter("Bob");
    await eventually(async () => (await resultOf(server, "STATS")).procedures?.waiting, 2);
    await say(ada, "Soup or salad?");
    await shows(bob, "AdaSoup or salad?");
    await say(bob, HOSTILE);
    for (const page of [ada, bob]) await shows(page, "AdaSoup or salad?", `Bob${HOSTILE}`);
    await say(ada, " ");
    await ada.getByText("a message has 1 to 4000 characters").waitFor();
    await inspect(ada, "chat");
    await bob.reload();
    await shows(bob, "AdaSoup or salad?", `Bob${HOSTILE}`);
  });
});
