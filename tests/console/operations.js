// SPDX-License-Identifier: MIT
// The views Live, Health and Recovery.
import assert from "node:assert/strict";
import { execFileSync } from "node:child_process";
import { once } from "node:events";
import { writeFileSync } from "node:fs";
import { connect, createServer } from "node:net";
import { join } from "node:path";
import { after, before, it } from "node:test";
import { ask, jsonOf } from "../dynamo/lib/console.js";
import { makeFolder, secretOf, until } from "../dynamo/lib/keys.js";
import { folderWith } from "../dynamo/lib/local.js";
import { BINARY, startGroups, startNode, startSpare } from "../dynamo/lib/server.js";
import { HOSTILE, cellsOf, errorOf, eventually, inspect, intercept, open, press, resultOf, run, suite, visit } from "./browser.js";

const DIGITS = "12345678901234567890123456789012345678";
const QUOTED = JSON.stringify(HOSTILE);

const ORDERS = `return {
  table = "Orders", partition_key = "Id:S", stream = "new_and_old_images", recovery_days = 7,
  triggers = { mail = { retries = 0, run = function(records, db)
    for _, record in ipairs(records) do
      if record.new and record.new.Fails and not db:get("MineLua", { p = "fixed" }) then error(record.new.Fails) end
    end
  end } },
  jobs = { report = { cron = "0 0 29 2 *", run = function() error(${QUOTED}) end } },
}`;
const prices = (migrations) => `return { table = "Prices", partition_key = "Id:N", migrations = { ${migrations} } }`;

/**
 * A server and one page for a suite, because opening a page takes longer than most tests. The browser's log is checked at the end.
 * @param {(flags: string[]) => Promise<any>} start
 * @param {{ reader: string }} [keys]
 */
function serve(start, keys) {
  const at = { root: keys && "root", show: async (address) => (await visit(at.page, address), at.page) };
  let closePage;
  before(async () => {
    at.folder = makeFolder(keys ?? {});
    at.write = (name, text) => writeFileSync(join(at.folder.path, "tables", name), text);
    at.write("orders.lua", ORDERS);
    at.write("prices.lua", prices(""));
    at.server = await start(keys ? at.folder.flags : ["--scripts", join(at.folder.path, "tables")]);
    await until(async () => (await ask(at.server, "TABLES", { id: at.root })).length === 4);
    at.page = await open({ after: (end) => (closePage = end) }, at.server, "#/tables", { key: keys && "reader", timezoneId: "Asia/Tokyo" });
    await at.page.getByRole("link", { name: "Orders", exact: true }).waitFor();
  });
  after(async () => {
    try {
      await closePage?.();
    } finally {
      await at.server?.stop();
      at.folder.remove();
    }
  });
  return at;
}

const textsOf = (page, selector) => page.locator(selector).allTextContents();
const rowOf = async (page, table, name) => (await cellsOf(page, table)).find((cells) => cells[0] === name) ?? [];
const backupsOf = async (server, table, id) => (await resultOf(server, `RECOVERY LIST ${table}`, id)).backups;

/** The page shows the sentence of `perilune node list`. */
async function assertSameVerdict(page, server, id) {
  const env = { ...process.env, PERILUNE_ACCESS_KEYS: id && `${id}:${secretOf(id)}` };
  await eventually(async () => {
    const said = execFileSync(BINARY, ["node", "list", "--connect", server.line, ...(id ? ["--user", id] : [])], { env, encoding: "utf8" });
    const shown = await page.locator(".verdict").textContent();
    return said.includes(`\n  ${shown}\n`) || `${shown} is not in ${said}`;
  }, true);
}

async function confirm(page, name, action) {
  await page.getByLabel(`Type ${name} to confirm`).fill(name);
  await press(page.getByRole("dialog"), action);
}

for (const [what, start] of Object.entries({ "one server": (flags) => startNode(...flags), "a ring": startGroups })) suite(`operating ${what}`, () => {
  const at = serve(start), isRing = what === "a ring";
  const send = (line) => run(at.server, line);
  /** The views look the same on a ring, except for Health. */
  const inspectOnce = (page, name) => isRing || inspect(page, name);

  it("follows a stream, and shows what each write has changed", async () => {
    await send('PUT Orders {"Id":"earlier"}');
    const page = await at.show("#/live/Orders");
    await page.getByText("Waiting for writes").waitFor();
    await send(`PUT Orders {"Id":${QUOTED},"Same":1,"Total":${DIGITS},"To":{"City":"Bern","Zip":3000},${QUOTED}:"gone"}`);
    await send(`PUT Orders {"Id":${QUOTED},"Same":1,"Total":${DIGITS.replace(/8$/, "9")},"To":{"City":${QUOTED},"Zip":3000}}`);
    await eventually(() => textsOf(page, ".record-head > .badge"), ["modify", "insert"]);
    const changed = page.locator(".record").first();
    assert.deepEqual(await textsOf(changed, "dt"), [HOSTILE, "To.City", "Total"]);
    assert.deepEqual(await textsOf(changed, "del"), ["gone", "Bern", DIGITS]);
    assert.deepEqual(await textsOf(changed, "ins"), [HOSTILE, DIGITS.replace(/8$/, "9")]);
    await inspectOnce(page, "live-stream");

    await press(page, "Pause");
    await send(`DEL Orders {"Id":${QUOTED}}`);
    await press(page, "Resume");
    await eventually(() => textsOf(page, ".record-head > .badge"), ["remove", "modify", "insert"]);
  });

  it("reads a stream from its oldest record, and lets none pass unseen", async () => {
    await send('CREATE Many {"partition_key":"n:N","stream":"keys_only"}');
    await send('EVAL "for n = 1, 60 do db:put(\'Many\', { n = n }) end"');
    await send('EVAL "for n = 61, 120 do db:put(\'Many\', { n = n }) end"');
    const page = await at.show("#/live/Many?from=oldest"), keys = () => textsOf(page, ".record-head .value-N");
    await page.getByText("paused").waitFor();
    const first = await keys();
    await press(page, "Read on");
    await page.getByText("120 records").waitFor();
    assert.deepEqual([first.length, new Set([...first, ...(await keys())]).size], [100, 120]);
  });

  it("shows the newest records after a backlog", async () => {
    await send('CREATE Backlog {"partition_key":"n:N","stream":"new_image"}');
    const page = await at.show("#/live/Backlog");
    await press(page, "Pause");
    for (let from = 0; from < 3000; from += 100) {
      await send(`EVAL "for n = ${from + 1}, ${from + 100} do db:put('Backlog', { n = n, text = ('x'):rep(1000) }) end"`);
      const written = Date.now();
      await until(() => Date.now() > written + 2); // records have their time in milliseconds
    }
    await press(page, "Resume");
    await page.getByText("3,000 records, of which the newest 100 are shown").waitFor();
    assert.deepEqual((await textsOf(page, ".record-head .value-N")).map(Number).sort(), Array.from({ length: 100 }, (_, i) => 2901 + i));
  });

  it("reads, replays and purges dead letters", async () => {
    for (const id of ["a", "b", "c", "d"]) await send(`PUT Orders {"Id":"${id}","Fails":${QUOTED}}`);
    const page = await at.show("#/live/Orders"), letters = page.locator(".record");
    await eventually(async () => (await rowOf(page, "Triggers", "mail"))[3], "4 to read");
    await until(async () => /failed.*dead letter/.test((await cellsOf(page, "Errors"))[0]?.[2]));
    assert.deepEqual((await cellsOf(page, "Errors")).map(([, error]) => error.endsWith(HOSTILE)), [true]);
    await page.getByRole("link", { name: "4 dead letters of mail" }).click();
    await eventually(() => letters.count(), 4);
    assert.ok((await textsOf(page, ".failure"))[0].endsWith(HOSTILE));
    await press(page, "Replay all");
    await page.getByText("0 dead letters replayed, and 4 failed again.").waitFor();
    await inspectOnce(page, "live-dead-letters");

    await letters.first().getByRole("button", { name: "Purge" }).click();
    await press(page.getByRole("dialog"), "Purge");
    assert.match(await errorOf(page.getByLabel("Type mail to confirm")), /not mail/);
    await confirm(page, "mail", "Purge");
    await eventually(() => letters.count(), 3);
    await send('PUT MineLua {"p":"fixed"}');
    await letters.first().getByRole("button", { name: "Replay" }).click();
    await eventually(() => letters.count(), 2);
    await press(page, "Purge all");
    await page.getByText("This deletes 2 dead letters").waitFor();
    await confirm(page, "mail", "Purge");
    await page.getByText("There are no dead letters").waitFor();
    assert.equal((await resultOf(at.server, "STATS Orders")).triggers.mail.dead_letters, 0);
  });

  it("replays an overtaken dead letter only on request, and says why an omitted trigger is paused", async () => {
    await send('DEL MineLua {"p":"fixed"}');
    await send('PUT Orders {"Id":"late","Fails":"no address"}');
    await send('PUT Orders {"Id":"late"}');
    await until(async () => {
      const { dead_letters, lag_records } = (await resultOf(at.server, "STATS Orders")).triggers.mail;
      return dead_letters === 1 && lag_records === 0;
    });
    await send('PUT MineLua {"p":"fixed"}');
    const page = await at.show("#/live/Orders");
    at.write("orders.lua", ORDERS.replace(/triggers = .*end \} \},\n(?= {2}jobs)/s, ""));
    await send("RELOAD");
    await eventually(async () => (await rowOf(page, "Triggers", "mail"))[1] ?? "", /^pausedIts module omits it/);
    at.write("orders.lua", ORDERS);
    await send("RELOAD");
    await eventually(async () => (await rowOf(page, "Triggers", "mail"))[1], "active");

    await page.getByRole("link", { name: "1 dead letter of mail" }).click();
    await press(page, "Replay all");
    await page.getByText("Kept 1 overtaken dead letter,").waitFor();
    await press(page, "Replay out of order…");
    await press(page.getByRole("dialog"), "Replay");
    await page.getByText("1 dead letter replayed.").waitFor();
    await page.getByText("There are no dead letters").waitFor();
  });

  it("shows a migration until it has finished, and runs jobs", async () => {
    await send(`PUT Prices {"Id":1,"Fails":${QUOTED}}`);
    const page = await at.show("#/live/Prices");
    await page.getByText("This table has no stream").waitFor();
    at.write("prices.lua", prices('{ name = "cents", run = function(item) error(item.Fails) end }'));
    await send("RELOAD");
    await eventually(async () => (await rowOf(page, "Migrations", "cents"))[1], "stopped");
    await until(async () => (await rowOf(page, "Migrations", "cents"))[3].includes(HOSTILE));
    await inspectOnce(page, "live-migration");
    await send('DEL Prices {"Id":1}');
    await eventually(async () => (await rowOf(page, "Migrations", "cents"))[1], "finished");

    await page.getByRole("link", { name: "Jobs" }).click();
    await press(page, "Run MineJob now");
    await eventually(async () => (await rowOf(page, "Jobs", "MineJob")).slice(1, 4), ["idle", "1", "0"]);
    await press(page, "Run report now");
    await eventually(async () => (await rowOf(page, "Jobs", "report")).slice(1, 4), ["failed", "1", "1"]);
    assert.ok((await rowOf(page, "Jobs", "report"))[6].endsWith(HOSTILE));
    await inspectOnce(page, "live-jobs");
  });

  it("begins Health with the problems, and never calls an incomplete list healthy", async () => {
    await ask(at.server, "JOB report");
    const page = await at.show("#/health");
    await until(async () => (await rowOf(page, "Problems", "job"))[2]?.endsWith(HOSTILE));
    assert.equal((await textsOf(page, "main h2"))[0], "Problems");
    await press(page, "Show the scripts' log");
    await page.getByText("The scripts have logged nothing.").waitFor();
    await inspectOnce(page, "health-problems");

    // ring_problems_spec.lua tests when the server gives these replies.
    for (const incomplete of [undefined, "n2 has not answered"]) {
      const body = `END ${JSON.stringify({ count: 0, incomplete })}\n`;
      await visit(page, "#/tables");
      const stop = await intercept(page, /^PROBLEMS$/, (route) => route.fulfill({ body }));
      await visit(page, "#/health");
      await page.getByText(incomplete ?? "No job, trigger").waitFor();
      assert.equal(await page.locator(".all-clear").count(), incomplete ? 0 : 1);
      stop();
    }
  });

  it("says on Health that the store is damaged", async () => {
    const page = await at.show("#/health"), notice = page.locator(".notice.bad", { hasText: "damaged" });
    const stop = await intercept(page, /^STATS$/, async (route) => {
      const response = await route.fetch();
      return route.fulfill({ response, body: (await response.text()).replace('"damaged":false', '"damaged":true') });
    });
    await notice.waitFor();
    stop();
    await notice.waitFor({ state: "detached" });
  });

  it("plots requests and errors from when the page was opened, and finds a hot key", async () => {
    const page = await at.show("#/tables");
    let samples = 0;
    page.on("response", (response) => (samples += response.request().postData() === "METRICS"));
    const makeLoad = () => Promise.all([...Array(10).fill(`GET Orders {"Id":${QUOTED}}`), "GET None {}"].map((line) => ask(at.server, line)));
    await until(async () => (await makeLoad(), samples >= 2));
    await visit(page, "#/health");
    const highest = (title) => page.getByRole("img", { name: `Plot: ${title}` }).evaluate((canvas) =>
      Math.max(0, ...window.Chart.getChart(canvas)?.data.datasets[0].data.map(({ y }) => y) ?? []));
    for (const title of ["Requests a second", "Latency", "Errors a second", "Memory", "Disk"])
      await until(async () => (await highest(title)) > 0 || void (await makeLoad()));
    await until(async () => (await cellsOf(page, "Hot keys"))[0]?.[1].startsWith(HOSTILE.slice(0, 50)) || void (await makeLoad()));
    await page.getByText("There are no global tables.").waitFor();
    await inspect(page, isRing ? "health-groups" : "health");
  });

  it("shows the busiest tables, slow requests, connections and the disk space", async () => {
    const [host, port] = at.server.line.split(":"), client = connect(Number(port), host);
    await send("CONFIG SET slow-ms 1");
    client.write(`PUT Orders {"Id":"large","Text":"${"x".repeat(300_000)}"}\nEVAL "for _ = 1, 5e6 do end"\n`);
    try {
      const page = await at.show("#/health");
      await page.getByLabel("Count requests by").selectOption("Tables");
      await until(async () => (await rowOf(page, "Requests", "Orders")).length > 0);
      await until(async () => (await cellsOf(page, "Slow requests")).some(([request]) => request.startsWith("EVAL")));
      await until(async () => (await cellsOf(page, "Connections")).some((cells) => cells[1] === `127.0.0.1:${client.localPort}`));
      await eventually(async () => (await rowOf(page, "Disk space", "Orders"))[2] ?? "", /^\d{3}(\.\d)? KiB$/);
      await inspectOnce(page, "health-activity");
    } finally {
      client.destroy();
      await send("CONFIG SET slow-ms 0");
    }
  });

  it("makes, restores and deletes a backup", async () => {
    await send('CREATE Notes {"partition_key":"Id:N"}');
    await send(`PUT Notes {"Id":${DIGITS}}`);
    const page = await at.show("#/recovery"), name = page.getByLabel("Name of the backup");
    await page.getByText("There are no backups").waitFor();
    await press(page, "Make a backup");
    await page.getByRole("dialog").getByLabel("Table").selectOption("Notes");
    await name.fill("<b>");
    await press(page, "Make the backup");
    assert.match(await errorOf(name), /name/i);
    await name.fill("first");
    await press(page, "Make the backup");
    await eventually(async () => (await rowOf(page, "Backups", "first"))[3], "available");
    await inspectOnce(page, "recovery");

    await send("DROP Notes");
    await press(page, "Restore first");
    await press(page.getByRole("dialog"), "Restore");
    await page.waitForURL(/#\/tables\/Notes-restored$/);
    await eventually(async () => (await ask(at.server, "SCAN Notes-restored CONSISTENT"))[0], `ROW {"Id":${DIGITS}}`);
    await visit(page, "#/recovery/Notes");
    await press(page, "Delete first");
    await confirm(page, "first", "Delete");
    await page.getByText("There are no backups").waitFor();
  });

  it("restores a table, and a dropped one, to a time in the browser's zone", async () => {
    await send('CREATE Stock {"partition_key":"Id:N","recovery_days":1,"stream":"keys_only"}');
    await send('PUT Stock {"Id":1,"Count":5}');
    const wantedMs = Math.round(jsonOf((await send("TAIL Stock FROM oldest"))[0]).at * 1000) + 5;
    await until(() => Date.now() > wantedMs + 50);
    await send('PUT Stock {"Id":1,"Count":0}');
    const page = await at.show("#/recovery/Stock");
    const time = page.getByLabel("Time, in your time zone"), name = page.getByLabel("Name of the new table");
    const choose = (ms) => time.evaluate((input, value) => ((input.valueAsNumber = value), input.dispatchEvent(new Event("input"))), ms + 9 * 3_600_000);
    async function restoreAs(table) {
      await name.fill(table);
      await press(page.getByRole("dialog"), "Restore");
      await page.waitForURL(new RegExp(`#/tables/${table}$`));
      await eventually(async () => (await ask(at.server, `SCAN ${table} CONSISTENT`))[0], 'ROW {"Count":5,"Id":1}');
    }

    await press(page, "Restore Stock to a time");
    await choose(wantedMs - 3_600_000);
    await press(page.getByRole("dialog"), "Restore");
    assert.match(await errorOf(time), /time/);
    await inspectOnce(page, "recovery-time");
    await choose(wantedMs);
    await page.getByText(`This is ${new Date(wantedMs).toISOString()}.`).waitFor();
    await name.fill("Orders");
    await press(page.getByRole("dialog"), "Restore");
    assert.match(await errorOf(name), /exists/);
    await restoreAs("Before");

    await visit(page, "#/recovery/Stock");
    await press(page, "Restore Stock to a time");
    const [, day, clock] = /The earliest is (\S+) (\S+)\./.exec(await page.getByText("The earliest is").innerText());
    await choose(Date.parse(`${day}T${clock}+09:00`));
    await name.fill("Earliest");
    await press(page.getByRole("dialog"), "Restore");
    await page.waitForURL(/#\/tables\/Earliest$/);

    await send("DROP Stock");
    await visit(page, "#/recovery");
    await press(page, "Restore Stock$DeletedTableBackup");
    await choose(wantedMs);
    await restoreAs("Stock");
  });

  if (isRing) it("draws the groups, and a partition that moves", async () => {
    await send("RING PAUSE");
    const page = await at.show("#/health"), arcs = () => textsOf(page, ".ring title");
    await assertSameVerdict(page, at.server);
    assert.equal((await arcs()).length, 8);
    const from = (await resultOf(at.server, "RING")).groups.find((group) => group.partitions.includes(7)).group, to = from === "g1" ? "g2" : "g1";
    await send(`RING MOVE 7 ${to}`);
    await until(async () => (await arcs()).includes(`Partition 7: ${to}, led by n1`));

    // A move of so little data is over between two polls, so this one is added to the reply.
    const ring = { ...(await resultOf(at.server, "RING")), moves: [{ partition: 7, from: to, to: from, percent: 40 }] };
    await page.route("**/lines", (route) => route.request().postData() === "RING LEADERS" ? route.fulfill({ body: `OK ${JSON.stringify(ring)}\n` }) : route.fallback());
    await page.getByText(`Partition 7 is moving from ${to} to ${from}`).waitFor();
    assert.equal(await page.locator(".ring .moving").count(), 1);
  });
});

for (const [what, start] of Object.entries({ "one server": (flags) => startNode(...flags), "a ring": startSpare })) suite(`watching ${what} with a read-only key`, () => {
  const at = serve(start, { reader: "read=Orders" });

  async function assertDenied(page, name, permission) {
    const button = page.getByRole("button", { name, exact: true });
    assert.equal(await button.getAttribute("aria-disabled"), "true");
    assert.match(await page.locator(`#${await button.getAttribute("aria-describedby")}`).textContent(), new RegExp(`reader lacks the permission ${permission}`));
  }

  it("shows all that the key may read, and says why the rest is disabled", async () => {
    await run(at.server, "RECOVERY BACKUP Orders nightly", "root");
    await run(at.server, "RECOVERY BACKUP Prices hidden", "root");
    const page = await at.show("#/live/Orders");
    await page.getByText("Waiting for writes").waitFor();
    await run(at.server, 'PUT Orders {"Id":"a","Fails":"no address"}', "root");
    await eventually(() => textsOf(page, "ins"), ["no address"]);
    await page.getByRole("link", { name: "1 dead letter of mail" }).click();
    await page.locator(".record .failure").waitFor();
    for (const name of ["Replay all", "Purge all"]) await assertDenied(page, name, "admin=Orders");
    await page.getByRole("link", { name: "Jobs" }).click();
    await page.getByText("This key cannot see the jobs").waitFor();

    await until(async () => (await backupsOf(at.server, "Orders", "root"))[0].state === "available");
    await visit(page, "#/recovery");
    await eventually(async () => (await cellsOf(page, "Backups")).map(([name]) => name), ["nightly"]);
    for (const name of ["Make a backup", "Delete nightly", "Restore nightly", "Restore Orders to a time"]) await assertDenied(page, name, "admin=");

    await visit(page, "#/health");
    await page.getByText("This key cannot see the plots").waitFor();
    await page.getByText("There are no global tables.").waitFor();
    assert.deepEqual(await textsOf(page, ".notice.bad"), []);
    assert.doesNotMatch(at.server.said.join(""), /denied a request/);
  });

  if (what === "a ring") it("shows the zones, and a node that has gone, with the verdict of the command", async () => {
    const page = await at.show("#/health");
    await eventually(() => textsOf(page, ".zone h3"), ["Zone a", "Zone b", "Zone c"]);
    assert.deepEqual(await textsOf(page, ".zone:nth-child(2) .node b"), ["n2", "n4"]);
    assert.deepEqual(await textsOf(page, ".node:has(.leads) b"), ["n1"]);
    await at.server.nodes[2].stop();
    await page.getByText("n3 is missing", { exact: true }).waitFor();
    await assertSameVerdict(page, at.server, "root");
    await inspect(page, "health-ring");

    const refuse = (line) => page.route("**/lines", (route) =>
      (route.request().postData() === line ? route.fulfill({ body: `ERR ServiceUnavailable ${line} is refused\n` }) : route.fallback()));
    await refuse("RING LEADERS");
    await page.getByText("RING LEADERS is refused").waitFor();
    assert.ok(await page.locator(".verdict").isVisible());
    await refuse("HEALTH");
    await page.locator(".verdict").waitFor({ state: "hidden" });
  });
});

suite("a ring of four nodes", () => {
  it("shows on Health that a node has stopped, and who leads its groups now", async (t) => {
    const secret = join(folderWith({}), "secret"), nodes = [];
    execFileSync(BINARY, ["secret", secret]);
    const add = async (zone, ...flags) => nodes.push(await startNode("--name", `n${nodes.length + 1}`, "--zone", zone, "--peer", "127.0.0.1:0",
      "--cluster-secret", secret, "--ring", "--groups", "2", "--partitions", "8", ...flags));
    await add("a", "--bootstrap-expect", "1");
    for (const zone of ["b", "c", "d"]) await add(zone, "--join", nodes[0].peer);
    const ringAt = async (node) => jsonOf((await ask(node, "RING LEADERS")).at(-1).replace(/^ERR.*/, "{}"));
    await until(async () => (await ringAt(nodes[0])).balanced && jsonOf((await ask(nodes[0], "HEALTH")).at(-1)).safe);

    // The node that stops leads g0, which keeps the list of nodes.
    const { leader } = (await ringAt(nodes[0])).groups[0], [stopped] = nodes.splice(Number(leader.slice(1)) - 1, 1);
    const page = await open(t, nodes.at(-1), "#/health");
    t.after(() => Promise.all([stopped, ...nodes].map((node) => node.stop())));
    await page.locator(".verdict.good").waitFor();
    await stopped.stop();
    await page.getByText(`${leader} is missing`, { exact: true }).first().waitFor();
    await eventually(async () => (await cellsOf(page, "Groups")).filter(([, now]) => now === leader || now === "none"), []);
    const states = () => page.locator(".node > .badges:first-child").evaluateAll((all) => all.map(({ children: [name, state] }) => `${name.textContent} ${state.textContent}`));
    await eventually(states, ["n1", "n2", "n3", "n4"].map((name) => `${name} ${name === leader ? "missing" : "up"}`));
    await assertSameVerdict(page, nodes.at(-1));
    await page.getByText(new RegExp(`This list is incomplete: .*${leader}`)).waitFor();
    await page.getByText("There are no global tables.").waitFor();
    await inspect(page, "health-stopped");
  });
});

suite("two regions", () => {
  it("shows the lag of the other region, and that its link is paused", async (t) => {
    let eu;
    const forwarder = createServer((from) => { // an address for a server that has not started yet
      if (!eu) return from.destroy();
      const to = connect(Number(eu.line.split(":")[1]), "127.0.0.1");
      for (const [a, b] of [[from, to], [to, from]]) a.on("error", () => b.destroy()).pipe(b);
    });
    await once(forwarder.listen(0, "127.0.0.1"), "listening");
    const us = await startNode("--partitions", "2", "--region", "us", "--regions", `eu=127.0.0.1:${forwarder.address().port}`);
    eu = await startNode("--partitions", "2", "--region", "eu", "--regions", `us=${us.line}`);
    const page = await open(t, us, "#/health");
    t.after(() => Promise.all([us.stop(), eu.stop(), forwarder.close()]));

    await run(us, 'CREATE People {"partition_key":"Name:S","stream":"new_and_old_images"}');
    await run(us, "REGION ADD People eu");
    await eventually(async () => (await rowOf(page, "Regions", "People")).slice(1, 4).join(), /^eu,active,[\d.]+ m?s$/);
    await run(us, "REGION PAUSE eu");
    await eventually(async () => (await rowOf(page, "Regions", "People"))[2], /paused/);
    await page.getByRole("heading", { name: "Regions" }).scrollIntoViewIfNeeded();
    await inspect(page, "health-regions");
  });
});
