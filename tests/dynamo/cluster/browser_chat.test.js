// SPDX-License-Identifier: MIT
// examples/chat-web, as `perilune new --web` writes it, in two windows of headless Chromium.
import { it } from "node:test";
import { freePort } from "../../../bench/support/nodes.mjs";
import { HOSTILE, eventually, inspect, open, press, resultOf, serve, suite } from "../../console/browser.js";
import { newWebProject } from "../lib/packages.js";
import { BINARY, run } from "../lib/server.js";

suite("the chat example's page", () => {
  it("lets two windows talk, shows text as text, reports a refusal, and outlasts a restart", async (t) => {
    const project = await newWebProject(), address = `127.0.0.1:${await freePort()}`;
    const start = () => serve(run(BINARY, ["serve", "--scripts", `${project}/tables`, "--data", `${project}/data`, "--listen", "127.0.0.1:0", "--http", "127.0.0.1:0",
      "--gateway", address, "--gateway-files", `${project}/public`]));
    const server = await start();
    const enter = async (name) => {
      const page = await open(t, { endpoint: `http://${address}`, isProxy: true }, "../", { expected: /WebSocket connection/ });
      await page.getByLabel("Name").fill(name);
      return page;
    };
    const say = async (page, text) => {
      await page.getByLabel("Message", { exact: true }).fill(text);
      await press(page, "Send");
    };
    const shows = (page, ...texts) => eventually(() => page.locator("#messages p").allTextContents(), texts);

    const ada = await enter("Ada"), bob = await enter("Bob");
    await eventually(async () => (await resultOf(server, "STATS")).procedures?.waiting, 1);
    await say(ada, "Soup or salad?");
    await shows(bob, "AdaSoup or salad?");
    await say(bob, HOSTILE);
    for (const page of [ada, bob]) await shows(page, "AdaSoup or salad?", `Bob${HOSTILE}`);
    await say(ada, " ");
    await ada.getByText("a message needs a name and a text").waitFor();
    await inspect(ada, "chat");
    await bob.reload();
    await shows(bob, "AdaSoup or salad?", `Bob${HOSTILE}`);

    await server.stop();
    await bob.getByText("The database does not answer").waitFor();
    await say(ada, "Still there?");
    await start();
    await shows(bob, "AdaSoup or salad?", `Bob${HOSTILE}`, "AdaStill there?");
    await bob.getByText("The database does not answer").waitFor({ state: "hidden" });
  });
});
