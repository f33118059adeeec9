// SPDX-License-Identifier: MIT
// The grid of items, its search, the editor, and what leaves the page as a request or a file.
import assert from "node:assert/strict";
import { execFileSync } from "node:child_process";
import { readFileSync } from "node:fs";
import { after, before, it } from "node:test";
import { jsonOf, send } from "../dynamo/lib/console.js";
import { BINARY, startServer } from "../dynamo/lib/server.js";
import { HOSTILE, answerOnLeaving, cellsOf, closed, errorOf, eventually, inspect, open, press, resultOf, run, suite, visit } from "./browser.js";

const DIGITS = "12345678901234567890123456789012345678";
const ALL_TYPES = `"Big":${DIGITS},"Tiny":-0.${DIGITS},"Bytes":{"$binary":"AP8iXA=="},"Strings":{"$set":["a","b'c"]},"Numbers":{"$set":[1,${DIGITS}]},` +
  `"Blobs":{"$set":[{"$binary":"AA=="},{"$binary":"/w=="}]},"Nothing":null,"Yes":true,"Empty":"","Lines":"a\\r\\nb\\u0000é🌕","__proto__":1,"AND":[],` +
  `"Deep":{"list":[${DIGITS},{"$map":{"$set":1}},{}]},${JSON.stringify(HOSTILE)}:${JSON.stringify(HOSTILE)}`;

const addressOf = (table, key) => `#/items/${table}?${new URLSearchParams({ item: JSON.stringify(key) })}`;
const valueOf = (page, name) => page.getByLabel(`Value of ${name}`, { exact: true });

/** The words of a command, as a shell would pass them. */
const wordsOf = (command) => execFileSync("bash", ["-c", `aws() { printf '%s\\0' "$@"; }; ${command}`], { encoding: "utf8" }).split("\0").slice(0, -1);

suite("items", () => {
  let server;
  const stored = async (id) => (await run(server, `GET Things {"Id":${JSON.stringify(id)}} CONSISTENT`))[0];
  const put = (id, more = ALL_TYPES) => run(server, `PUT Things {"Id":${JSON.stringify(id)},${more}}`);

  before(async () => {
    server = await startServer();
    await run(server, 'CREATE Things {"partition_key":"Id:S"}');
    await run(server, 'CREATE Orders {"partition_key":"User:S","sort_key":"No:N","indexes":{"ByState":{"partition_key":"State:S","sort_key":"No:N","project":"keys_only"}}}');
    for (let from = 0; from < 300; from += 100) {
      await run(server, `EVAL ${JSON.stringify(`for n = ${from + 1}, ${from + 100} do
        db:put("Orders", { User = "u" .. n % 3, No = n, State = n % 100 == 0 and "open" or "paid", Ship = { Kg = n % 5 } }) end`)}`);
    }
    await eventually(async () => (await resultOf(server, "COUNT Orders/ByState")).count, 300);
  });
  after(() => server?.stop());

  it("saves a value of one line with Enter, and adds a line break only on request", async (t) => {
    await put("enter", '"One":"a","Many":"a"');
    const page = await open(t, server, addressOf("Things", { Id: "enter" }));
    for (const key of ["End", "Shift+Enter", "b", "Enter", "c"]) await valueOf(page, "Many").press(key);
    for (const key of ["End", "b", "Enter"]) await valueOf(page, "One").press(key);
    await closed(page);
    assert.deepEqual(jsonOf(await stored("enter")), { Id: "enter", One: "ab", Many: "a\nb\nc" });
    await run(server, 'DEL Things {"Id":"enter"}');
  });

  it("pages through scans and queries, with filters, and keeps them in the address", async (t) => {
    const page = await open(t, server, "#/items/Orders?consistent=1"), status = page.getByText(/read units?/);
    const numbers = async () => (await cellsOf(page, "Items")).map((cells) => Number(cells[1]));
    assert.match(await status.innerText(), /^50 items · [\d.]+ read units? · [\d.]+ m?s$/);

    await press(page, "Add filter");
    await page.getByLabel("Attribute").fill("Ship.Kg");
    await page.getByLabel("Comparison", { exact: true }).selectOption("<");
    await page.getByLabel("Type of the value").selectOption("N");
    await page.getByLabel("Value", { exact: true }).fill("two");
    await press(page, "Run");
    assert.match(await errorOf(page.getByLabel("Value", { exact: true })), /Enter a number/);
    await page.getByLabel("Value", { exact: true }).fill("2");
    await press(page, "Run");
    await eventually(() => status.innerText(), /^50 items · \d+ scanned ·/);
    const pages = [await numbers()];
    for (const size of [50, 20]) {
      await press(page, "Next");
      await eventually(async () => (await numbers()).filter((n) => !pages.flat().includes(n)).length, size);
      pages.push(await numbers());
    }
    assert.deepEqual(pages.flat().sort((a, b) => a - b), Array.from({ length: 300 }, (_, i) => i + 1).filter((n) => n % 5 < 2));
    assert.ok(await page.getByRole("button", { name: "Next" }).isDisabled());
    await press(page, "Previous");
    await eventually(numbers, pages[1]);

    await page.getByRole("radio", { name: "Query" }).check();
    await page.getByLabel("User", { exact: true }).fill("u0");
    await page.getByLabel("Comparison of No").selectOption("between");
    await page.getByLabel("No", { exact: true }).fill("30");
    await page.getByRole("textbox", { name: "Up to" }).fill("1");
    await page.getByLabel("Descending").check();
    await press(page, "Run");
    assert.match(await errorOf(page.getByLabel("No", { exact: true })), /BETWEEN/);
    await page.getByRole("textbox", { name: "Up to" }).fill("50");
    await page.keyboard.press("Enter");
    await eventually(numbers, [45, 36, 30]);
    await page.reload();
    await eventually(numbers, [45, 36, 30]);
    await inspect(page, "items");

    await press(page, "Remove the filter");
    await page.getByLabel("Table or index").selectOption("Index ByState");
    await page.getByLabel("State", { exact: true }).fill("open");
    await page.getByLabel("No", { exact: true }).fill("");
    await page.getByRole("textbox", { name: "Up to" }).fill("");
    await press(page, "Run");
    await eventually(numbers, [300, 200, 100]);
    await page.getByRole("link", { name: 'Open "u2",200' }).press("Enter");
    assert.equal(await valueOf(page, "Ship").inputValue(), '{"Kg": 0}'); // which the index does not have
    await page.keyboard.press("Escape");
    await closed(page);
    await visit(page, "#/items/Orders?filter=[1");
    await page.getByText("The parameter filter of this address is malformed").waitFor();
  });

  it("keeps every type and 38 digits when another attribute is edited", async (t) => {
    await put(HOSTILE, `"Note":"old",${ALL_TYPES}`);
    const before = await stored(HOSTILE), page = await open(t, server, addressOf("Things", { Id: HOSTILE }));
    assert.equal(await valueOf(page, "Big").inputValue(), DIGITS);
    await inspect(page, "editor");
    await valueOf(page, "Note").fill("new");
    await page.keyboard.press("Escape");
    await page.getByText("There are unsaved edits").waitFor();
    await press(page, "Save");
    await closed(page);
    assert.equal(await stored(HOSTILE), before.replace('"old"', '"new"'));

    // A copy is written from what the page holds, and here each value has been through its text and through JSON.
    await page.getByRole("cell", { name: "new", exact: true }).click();
    await press(page, "Duplicate");
    for (const name of ["Big", "Tiny", "Bytes", "Strings", "Numbers", "Blobs", "Yes", "Lines", "AND", "Deep"])
      await valueOf(page, name).fill(`${await valueOf(page, name).inputValue()} `);
    await press(page, "Save");
    assert.match(await errorOf(valueOf(page, "Id")), /exists already/);
    await valueOf(page, "Id").fill("copy");
    await page.getByRole("radio", { name: "JSON" }).check();
    await page.getByLabel("The item as JSON").press("Control+Enter");
    await closed(page);
    assert.equal(await stored("copy"), (await stored(HOSTILE)).replace(`"Id":${JSON.stringify(HOSTILE)}`, '"Id":"copy"'));
  });

  it("puts an error beside its field, and keeps the input", async (t) => {
    const page = await open(t, server, "#/items/Things");
    await press(page, "New item");
    await valueOf(page, "Id").fill("typed");
    await press(page, "Add attribute");
    await page.keyboard.insertText("Sum");
    await page.getByLabel("Type of Sum").selectOption("Number");
    for (const [text, message] of [["1,5", /Enter a number/], [`${DIGITS}9`, /38/]]) {
      await valueOf(page, "Sum").fill(text);
      await press(page, "Save");
      await eventually(() => errorOf(valueOf(page, "Sum")), message);
      assert.equal(await valueOf(page, "Sum").inputValue(), text);
    }
    await valueOf(page, "Sum").fill("+1.50");
    await press(page, "Save");
    await closed(page);
    assert.equal(await stored("typed"), 'OK {"Id":"typed","Sum":1.5}');
  });

  it("gives the second of two tabs a conflict, and overwrites nothing unseen", async (t) => {
    await put("shared", '"A":"a","B":"b","C":"c"');
    const first = await open(t, server, addressOf("Things", { Id: "shared" })), second = await first.context().newPage();
    await valueOf(first, "A").fill(HOSTILE);
    await second.goto(first.url());
    await valueOf(second, "B").fill("second");
    await press(second, "Remove C");
    await press(first, "Save");
    await closed(first);
    await press(second, "Save");
    await eventually(() => cellsOf(second, "Changes of the stored item"), [["A", "a", HOSTILE, "unchanged"]]);
    assert.match(await stored("shared"), /"B":"b","C":"c"/);
    await inspect(second, "conflict");
    await press(second, "Keep my edits on top of theirs");
    await run(server, 'UPDATE Things {"Id":"shared"} SET D = 1');
    await press(second, "Save");
    await eventually(() => cellsOf(second, "Changes of the stored item"), [["D", "absent", "1", "unchanged"]]);
    await press(second, "Keep my edits on top of theirs");
    await press(second, "Save");
    await closed(second);
    assert.deepEqual(await resultOf(server, 'GET Things {"Id":"shared"} CONSISTENT'), { Id: "shared", A: HOSTILE, B: "second", D: 1 });

    const remove = async () => {
      await press(first, "Delete");
      await press(first.getByRole("dialog", { name: "Delete this item?" }), "Delete");
    };
    await first.getByRole("link", { name: 'Open "shared"' }).click();
    await valueOf(first, "D").waitFor();
    await run(server, 'UPDATE Things {"Id":"shared"} SET E = 2');
    await remove();
    await press(first, "Discard my edits");
    assert.equal(await valueOf(first, "E").inputValue(), "2");
    await second.getByRole("link", { name: 'Open "shared"' }).click();
    await valueOf(second, "B").fill("too late");
    await remove();
    await eventually(() => stored("shared"), "OK");
    await press(second, "Save");
    await second.getByText("Somebody else has deleted this item").waitFor();
    assert.equal(await stored("shared"), "OK");
  });

  it("keeps an attribute that is added while a delete is on its way", async (t) => {
    await put("raced", '"A":1');
    const page = await open(t, server, addressOf("Things", { Id: "raced" }));
    await page.route("**/lines", async (route) => {
      if (route.request().postData().startsWith("DEL ")) await run(server, 'UPDATE Things {"Id":"raced"} SET Late = 2');
      await route.fallback();
    });
    await press(page, "Delete");
    await press(page.getByRole("dialog", { name: "Delete this item?" }), "Delete");
    await eventually(() => cellsOf(page, "Changes of the stored item"), [["Late", "absent", "2", "unchanged"]]);
    assert.equal(await stored("raced"), 'OK {"A":1,"Id":"raced","Late":2}');
  });

  it("compares and saves an item of any size, or writes nothing", async (t) => {
    const wide = (value) => ({ Id: "wide", ...Object.fromEntries(Array.from({ length: 400 }, (_, i) => [`a${1000 + i}`, value])), Long: "\u0001".repeat(390_000) });
    await run(server, `PUT Things ${JSON.stringify(wide(1))}`);
    const page = await open(t, server, addressOf("Things", { Id: "wide" })), json = page.getByLabel("The item as JSON");
    await valueOf(page, "a1000").fill("2");
    await run(server, 'UPDATE Things {"Id":"wide"} SET a1399 = 3');
    await valueOf(page, "a1000").press("Control+Enter");
    await eventually(() => cellsOf(page, "Changes of the stored item"), [["a1399", "1", "3", "unchanged"]]);
    await run(server, 'UPDATE Things {"Id":"wide"} REMOVE Long');
    await valueOf(page, "a1000").press("Control+Enter");
    await eventually(async () => (await cellsOf(page, "Changes of the stored item")).length, 2);
    await page.getByText("Discard my edits").click();
    await page.getByLabel("JSON", { exact: true }).check();
    await json.fill(JSON.stringify({ ...wide(4), Long: undefined }));
    await json.press("Control+Enter");
    await closed(page);
    assert.deepEqual({ ...jsonOf(await stored("wide")), Long: "" }, { ...wide(4), Long: "" });

    const deep = `"Deep":${"[".repeat(31)}1${"]".repeat(31)}`;
    await put("deep", `"A":1,${deep}`);
    await visit(page, addressOf("Things", { Id: "deep" }));
    await valueOf(page, "A").fill("2");
    await page.keyboard.press("Control+Enter");
    await page.getByText("Nothing was written. The editor handles up to 31 levels").waitFor();
    await page.getByText("Cancel", { exact: true }).click();
    await closed(page);
    for (const Id of ["wide", "deep"]) await run(server, `DEL Things {"Id":"${Id}"}`);

    // As a value, an object whose only name begins with $ would be a tag.
    await run(server, 'CREATE Tagged {"partition_key":"$set:S"}');
    await run(server, 'PUT Tagged {"$set":"a"}');
    await visit(page, "#/items/Tagged?consistent=1");
    await page.getByRole("link", { name: 'Open "a"' }).click();
    await press(page, "Delete");
    await press(page.getByRole("dialog", { name: "Delete this item?" }), "Delete");
    await page.getByText("This table has no items").waitFor();
  });

  it("asks before any way of leaving discards edits", async (t) => {
    await put("edited", '"A":"a"');
    const page = await open(t, server, "#/tables"), address = addressOf("Things", { Id: "edited" });
    const back = () => page.evaluate(() => history.back());
    await visit(page, address);
    await valueOf(page, "A").click(); // a browser asks only after the user has done something
    await valueOf(page, "A").fill("unsaved");
    for (let times = 0; times < 3; times++) await page.keyboard.press("Escape");
    assert.equal(await answerOnLeaving(page, "dismiss", back), "confirm");
    await eventually(() => page.evaluate(() => location.hash), address);
    assert.equal(await answerOnLeaving(page, "dismiss", () => page.evaluate(() => void setTimeout(() => location.reload()))), "beforeunload");
    await press(page.getByRole("dialog"), "Copy as…");
    await answerOnLeaving(page, "dismiss", () => page.getByRole("link", { name: "Open in the workbench" }).click());
    await page.keyboard.press("Escape");
    await page.getByRole("dialog", { name: "Copy the request" }).waitFor({ state: "detached" });
    assert.equal(await valueOf(page, "A").inputValue(), "unsaved");
    await answerOnLeaving(page, "accept", back);
    await page.getByRole("textbox", { name: "Line protocol" }).waitFor(); // the address that was declined last
    assert.equal(await stored("edited"), 'OK {"A":"a","Id":"edited"}');

    // Without edits nothing asks, or the test would fail at its end.
    await visit(page, address);
    await valueOf(page, "A").waitFor();
    await visit(page, "#/tables");
    await press(page, "Create table");
    await page.getByLabel("Name", { exact: true }).fill("Half");
    await answerOnLeaving(page, "dismiss", back);
    assert.equal(await page.getByLabel("Name", { exact: true }).inputValue(), "Half");
  });

  it("copies requests that work as a line, as Lua and as a command", async (t) => {
    await put("source");
    const page = await open(t, server, addressOf("Things", { Id: "source" }), { permissions: ["clipboard-read", "clipboard-write"] });
    const dialog = page.getByRole("dialog", { name: "Copy the request" });
    const senders = {
      "Line": (text) => run(server, text),
      "Lua": (text) => run(server, `EVAL ${JSON.stringify(text)}`),
      // The flags of the AWS CLI are the members of the call's input. The campaign `browser` runs the real program.
      "AWS CLI": async (text) => {
        if (process.env.PL_AWS) return [execFileSync("bash", ["-c", text], { encoding: "utf8", env: { ...process.env, AWS_ACCESS_KEY_ID: "a", AWS_SECRET_ACCESS_KEY: "b" } })];
        const [, command, ...words] = wordsOf(text), pascal = (word) => word.replace(/(?:^-*|-)(\w)/g, (_, letter) => letter.toUpperCase());
        const input = Object.fromEntries(words.flatMap((word, i) => (i % 2 ? [] : [[pascal(word), /^[{\d]/.test(words[i + 1]) ? JSON.parse(words[i + 1]) : words[i + 1]]])));
        assert.equal(new URL(input.EndpointUrl).href, new URL("..", page.url()).href);
        const { status, body } = await send(server, "/", JSON.stringify(input),
          { id: "any", headers: { "content-type": "application/x-amz-json-1.0", "x-amz-target": `DynamoDB_20120810.${pascal(command)}` } });
        assert.equal(status, 200, body);
        return [body];
      },
    };
    async function forEachCopy(within, check) {
      await press(within, "Copy as…");
      for (const [language, sendCopy] of Object.entries(senders)) {
        await dialog.getByRole("radio", { name: language }).check();
        const text = await dialog.getByLabel("Request", { exact: true }).textContent();
        await check(() => sendCopy(text));
      }
    }
    const original = await stored("source");
    await valueOf(page, "Empty").fill("it's full");
    await forEachCopy(page.getByRole("dialog"), async (sendCopy) => {
      await sendCopy();
      assert.equal(await stored("source"), original.replace('"Empty":""', '"Empty":"it\'s full"'));
      await put("source");
    });
    await press(dialog, "Copy");
    await dialog.getByText("Copied").waitFor();
    assert.match(await page.evaluate(() => navigator.clipboard.readText()), /^aws dynamodb update-item /);
    await inspect(page, "copy");
    await dialog.getByText("does not notice a new one").waitFor();
    await press(dialog, "Close");
    await press(page, "Cancel");
    await closed(page);

    await visit(page, `#/items/Orders?${new URLSearchParams({ index: "ByState", where: '[{"name":"State","test":"=","values":["open"]}]',
      filter: '[{"name":"User","test":"begins","values":["u2"]}]' })}`);
    await forEachCopy(page, async (sendCopy) => assert.deepEqual((await sendCopy()).join().match(/"u\d"/g), ['"u2"']));
  });

  it("downloads CSV in which text stays text, and which imports unchanged", async (t) => {
    const texts = ["=1+1", " +1", "-x", "@a", "\tb", "'quoted", "007", "Id", 'a,"b"\nc', ""];
    for (const name of ["Sheet", "Back"]) await run(server, `CREATE ${name} {"partition_key":"Id:N"}`);
    for (const [Id, Text] of texts.entries()) await run(server, `PUT Sheet ${JSON.stringify({ Id, Text, "=Mixed": Id % 2 ? -Id : Text })}`);
    await run(server, `PUT Sheet {"Id":99,${ALL_TYPES.replace(/"Lines":"[^"]*",/, "")}}`);
    const page = await open(t, server, "#/items/Sheet?consistent=1");
    await press(page, "Download");
    const [download] = await Promise.all([page.waitForEvent("download"), press(page.getByRole("dialog"), "Download")]);
    const csv = readFileSync(await download.path(), "utf8");
    assert.equal(download.suggestedFilename(), "Sheet.csv");
    for (const text of ["'=Mixed:JSON:escaped", "'=1+1", "' +1", "'-x", "'@a", "'\tb"]) assert.ok(csv.includes(text), text);
    execFileSync(BINARY, ["import", "--connect", server.line, "--format", "csv", "Back", await download.path()], { stdio: "pipe" });
    assert.deepEqual((await run(server, "SCAN Back CONSISTENT")).sort(), (await run(server, "SCAN Sheet CONSISTENT")).sort());
  });
});
