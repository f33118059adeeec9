// SPDX-License-Identifier: MIT
// examples/arena in two windows of headless Chromium.
import assert from "node:assert/strict";
import { createHmac } from "node:crypto";
import { mkdtempDisposableSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { it } from "node:test";
import { freePort } from "../../../bench/support/nodes.mjs";
import { eventually, inspect, open, press, serve, suite } from "../../console/browser.js";
import { startServer } from "../lib/server.js";

const MARKUP = "<img class=planted src=x> Bob", PASSWORD = "correct horse", SECRET = "shared";

suite("the arena's page", () => {
  it("takes two players from signing up to deleting an account", async (t) => {
    const address = `127.0.0.1:${await freePort()}`;
    using folder = mkdtempDisposableSync(`${tmpdir()}/arena-`);
    const settings = `${folder.path}/settings`;
    writeFileSync(settings, `payment_secret = ${SECRET}\n`, { mode: 0o600 });
    await serve(startServer("--scripts", "examples/arena/tables", "--script-settings", settings,
      "--gateway", address, "--gateway-files", "examples/arena/public"));
    const enter = async (page, handle, button) => {
      await page.getByLabel("Handle").fill(handle);
      await page.getByLabel("Password", { exact: true }).fill(PASSWORD);
      await press(page, button);
    };
    const shows = (page, selector, ...texts) => eventually(() => page.locator(selector).allTextContents(), texts);
    const [ada, bob] = await Promise.all([1, 2].map(() => open(t, { endpoint: `http://${address}`, isProxy: true }, "../")));

    await enter(ada, "Ada", "Sign up");
    await shows(ada, "dd", "0", "30", "0", "1");
    await enter(bob, "ADA", "Sign up");
    await bob.getByText("that handle is taken").waitFor();
    await inspect(bob, "arena-entrance");
    await enter(bob, MARKUP, "Sign up");

    await bob.getByLabel("Seconds of work").fill("1");
    await press(bob, "Build a floor");
    await shows(bob, "dd", "1", "21", "1", "1");
    await shows(ada, "#leaders li", `${MARKUP}: 1`);
    await shows(ada, "#rank", "2");
    await ada.getByLabel("Search").fill("bo");
    await shows(ada, "#found li", `${MARKUP} (floors: 1)`);

    const body = JSON.stringify({ id: "payment-1", player: await ada.locator("#id").textContent(), gold: 100 });
    const headers = { "payment-signature": createHmac("sha256", SECRET).update(body).digest("hex") };
    assert.equal((await fetch(`http://${address}/payments`, { method: "POST", headers, body })).status, 204);
    await shows(ada, "#gold", "130");
    await inspect(ada, "arena");

    await ada.getByLabel("Your password").fill(PASSWORD);
    await press(ada, "Sign out");
    await enter(ada, "ada", "Sign in");
    await ada.locator("#game").waitFor();
    assert.equal(await ada.getByLabel("Your password").inputValue(), "");
    await shows(ada, "#found li");
    await ada.reload();
    await shows(ada, "#gold", "130");

    await bob.getByLabel("Your password").fill(PASSWORD);
    await press(bob, "Delete the account");
    await bob.getByLabel("Handle").waitFor();
    await shows(ada, "#leaders li");
    await shows(ada, "#rank", "1");
  });
});
