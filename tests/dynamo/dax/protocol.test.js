// SPDX-License-Identifier: MIT
// The DAX port: bad input, limits, access and attribute lists.
import assert from "node:assert/strict";
import { execFile, execFileSync, spawnSync } from "node:child_process";
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { after, before, describe, it } from "node:test";
import { fileURLToPath } from "node:url";
import { promisify } from "node:util";
import { keysText, makeFolder, secretOf, signIn, until } from "../lib/keys.js";
import { BINARY, run, startCache } from "../lib/server.js";
import { ANY_DAX_PORT, CLIENTS, daxUrl, openDax, startDax, tableInput } from "./clients.js";
import { GREETING, METHODS, authorize, encode, openWire, raw } from "./wire.js";

const TAB = Buffer.from("Tab"), KEY = Buffer.from("6161c11c0000", "hex"); // p = "a", s = 1
const Key = { p: { S: "a" }, s: { N: "1" } };
const options = (...pairs) => new Map(pairs);
const failure = (promise) => promise.then(() => "no error", (error) => error.code);

describe("the DAX port", () => {
  let dax, wire, list;
  const put = (...values) => wire.ask("put", TAB, KEY, encode(list, ...values), null);
  const stored = async () => (await dax.http("GetItem", { TableName: "Tab", Key })).Item.v;

  before(async () => {
    dax = await startDax("serve", "--admin", "127.0.0.1:0", "--provisioned-throughput", "enforced");
    await dax.http("CreateTable", tableInput("Tab", ["p:S", "s:N"]));
    wire = openWire(dax.url);
    list = (await wire.ask("numberOfList", ["v"])).result;
  });
  after(() => dax.stop());

  const request = (method, ...values) => Buffer.concat([GREETING, encode(1, method, ...values)]);
  for (const [what, bytes, type, message] of [
    ["a wrong greeting", Buffer.from("GET / HTTP/1.1\r\n\r\n"), "SerializationException", /connect with a DAX client/],
    ["an unknown method", request(12345), "UnknownOperationException", /no such DAX method/],
    ["another service", Buffer.concat([GREETING, encode(2, METHODS.endpoints)]), "SerializationException", /begins with the number 1/],
    ["bytes that are no CBOR", request(METHODS.get, raw("1c")), "SerializationException", /not valid CBOR/],
    ["a stray break", request(METHODS.get, raw("81ff")), "SerializationException", /not valid CBOR/],
    ["1,025 levels", request(METHODS.get, raw("81".repeat(1025))), "SerializationException", /deeper than 1024/],
    ["a string of more than 16 MiB", request(METHODS.get, raw("5a01000001")), "ValidationException", /longer than 16777216/],
    ["a string of 2^64 bytes", request(METHODS.get, raw("5bffffffffffffffff")), "ValidationException", /longer than/],
    ["a map of 2^63 pairs", request(METHODS.get, raw("bb8000000000000000")), "ValidationException", /longer than/],
    ["17 strings of 1 MiB", request(METHODS.get, Array(17).fill(Buffer.alloc(1 << 20))), "ValidationException", /longer than/],
  ]) {
    it(`answers ${what} with an error, and closes the connection`, async () => {
      const other = openWire(dax.url, bytes), reply = await other.reply();
      assert.equal(reply.type, type);
      assert.match(reply.message, message);
      await other.closed;
    });
  }

  const filter = (node, ...values) => options([4, encode([1, node, values])]);
  for (const [what, ask, type, message] of [
    ["a number as the table", () => wire.ask("get", 7, KEY, null), "SerializationException", /expected a string/],
    ["1,024 levels", () => wire.ask("get", raw(`${"81".repeat(1024)}00`), KEY, null), "SerializationException", /expected a string/],
    ["a key that is cut off", () => wire.ask("get", TAB, KEY.subarray(0, 4), null), "SerializationException", /sort key/],
    ["an unknown option", () => wire.ask("get", TAB, KEY, options([18, 1])), "SerializationException", /known option/],
    ["too few values", () => put(), "SerializationException", /CBOR value/],
    ["too many values", () => put(1, 2), "SerializationException", /as many values/],
    ["text that is not UTF-8", () => put(raw("61ff")), "SerializationException", /UTF-8/],
    ["a NaN", () => put(raw("f97e00")), "ValidationException", /./],
    ["a value of 100,000 levels", () => put(raw(`${"81".repeat(100_000)}00`)), "ValidationException", /Nesting/],
    ["a value that grows beyond 16 MiB", () => put(raw(`9f${"f6".repeat(2 << 20)}ff`)), "ValidationException", /as DynamoDB's JSON/],
    ["an expression of 100,000 levels", () => wire.ask("update", TAB, KEY, filter(raw("8208".repeat(100_000)))), "SerializationException", /1024/],
    ["a value that an expression lacks", () => wire.ask("update", TAB, KEY, filter([0, [18, "v"], [17, 1]], 5)), "SerializationException", /index/],
    ["an unknown attribute list", () => wire.ask("put", TAB, KEY, encode(2, "x"), null), "ValidationException", /list 2 is unknown/],
  ]) {
    it(`answers ${what} with an error, and goes on`, async () => {
      const reply = await ask();
      assert.equal(reply.type, type);
      assert.match(reply.message, message);
      assert.deepEqual((await wire.ask("keySchema", TAB)).result, new Map([["p", "S"], ["s", "N"]]));
    });
  }

  it("takes a double as its shortest decimal, and reads all other forms of CBOR", async () => {
    for (const [hex, value] of [["fb3fb999999999999a", { N: "0.1" }], ["f93e00", { N: "1.5" }], ["3bffffffffffffffff", { N: "-18446744073709551616" }],
      ["c48221c34101", { N: "-0.02" }], ["7f6161626263ff", { S: "abc" }], ["bf61619f01ffff", { M: { a: { L: [{ N: "1" }] } } }]]) {
      assert.equal((await put(raw(hex))).type, undefined);
      assert.deepEqual(await stored(), value);
    }
  });

  it("answers pipelined requests in order, however they are cut into packets", async () => {
    const pair = (i) => encode(1, METHODS.put, TAB, KEY, encode(list, i), null, 1, METHODS.get, TAB, KEY, raw("bfff"));
    const other = openWire(dax.url, Buffer.alloc(0));
    for (const byte of Buffer.concat([GREETING, pair(0)])) await new Promise((resolve) => other.socket.write(Buffer.of(byte), resolve));
    other.socket.write(Buffer.concat([...[1, 2, 3].map(pair), ...Array(200).fill(encode(1, METHODS.listOfNumber, list))]));
    for (let i = 0; i < 4; i++) assert.deepEqual([await other.reply(), await other.reply()], [{ result: options() }, { result: options([0, encode(list, i)]) }]);
    for (let i = 0; i < 200; i++) assert.deepEqual(await other.reply(), { result: ["v"] });
    other.socket.destroy();
  });

  it("outlives clients that leave during a request", async () => {
    for (let i = 0; i < 20; i++) {
      const other = openWire(dax.url);
      other.socket.end(encode(1, METHODS.numberOfList, [`left${i}`], 1, METHODS.get, Buffer.from("Absent"), KEY, null, 1, METHODS.get, TAB), () => other.socket.resetAndDestroy());
      await other.closed;
    }
    assert.equal((await wire.ask("get", TAB, KEY, null)).type, undefined);
  });

  it("names itself as the only node, at the address that the client has reached", async () => {
    const [node, ...others] = (await wire.ask("endpoints")).result;
    assert.deepEqual([node.get(2), node.get(3), node.get(4), others], [Buffer.of(127, 0, 0, 1), Number(new URL(dax.url).port), 1, []]);
  });

  // The table has 300 units in reserve. The first item takes more, so the others have to wait for the rest.
  async function writeThrottled(t, TableName, units) {
    await dax.http("CreateTable", tableInput(TableName, ["p:S"], { BillingMode: "PROVISIONED", ProvisionedThroughput: { ReadCapacityUnits: 1, WriteCapacityUnits: 1 } }));
    const client = openDax(CLIENTS[0], dax.url);
    t.after(() => client.close());
    const puts = [units * 1024 - 100, 1].map((length, i) => ({ PutRequest: { Item: { p: { S: `k${i}` }, v: { S: "x".repeat(length) } } } }));
    return [client, client.call("BatchWriteItem", { RequestItems: { [TableName]: puts }, ReturnConsumedCapacity: "TOTAL" })];
  }

  it("sends the unprocessed writes of a batch again, and returns unprocessed keys", async (t) => {
    const [client, written] = await writeThrottled(t, "Slow", 301);
    const { UnprocessedItems, ConsumedCapacity } = await written;
    assert.deepEqual([UnprocessedItems, ConsumedCapacity.reduce((sum, each) => sum + each.CapacityUnits, 0)], [{}, 302]);
    const Keys = [{ p: { S: "k0" } }, { p: { S: "k1" } }], read = () => client.call("BatchGetItem", { RequestItems: { Slow: { Keys, ConsistentRead: true } } });
    for (let i = 0; i < 3; i++) assert.equal((await read()).Responses.Slow.length, 2); // 77 units each
    assert.deepEqual((await read()).UnprocessedKeys, { Slow: { Keys: [Keys[1]], ConsistentRead: true } });
  });

  it("fails a batch whose writes stay unprocessed", { skip: Boolean(process.env.PL_QUICK) }, async (t) => {
    await assert.rejects((await writeThrottled(t, "Stuck", 390))[1], { code: "ProvisionedThroughputExceededException", message: /remain unprocessed/ });
  });

  it("closes a connection whose request comes too slowly", { skip: Boolean(process.env.PL_QUICK) }, async () => {
    const other = openWire(dax.url, request(METHODS.get, raw("9f"))), timer = setInterval(() => other.socket.write(encode(0)), 200);
    assert.equal((await other.reply().finally(() => clearInterval(timer))).type, "RequestTimeoutException");
    await other.closed;
  });

  it("counts requests", async () => {
    assert.equal((await wire.ask("get", TAB, KEY, null)).type, undefined);
    const metrics = await (await fetch(/http:\S+\/metrics/.exec(dax.process.said.join(""))[0])).text();
    for (const outcome of ["ok", "invalid"]) assert.match(metrics, new RegExp(`requests_total{protocol="dax",operation="GetItem",outcome="${outcome}"} [1-9]`));
  });

  const longNames = (i) => [..."abcdef"].map((letter) => `${i}`.padEnd(65_000, letter));

  it("forgets the oldest lists of replies beyond 16 MiB", async () => {
    const numbers = [];
    for (let i = 0; i < 45; i++) {
      await dax.http("PutItem", { TableName: "Tab", Item: { ...Key, ...Object.fromEntries(longNames(i).map((name) => [name, { NULL: true }])) } });
      numbers.push(raw((await wire.ask("get", TAB, KEY, null)).result.get(0).subarray(0, 9).toString("hex")));
    }
    assert.equal((await wire.ask("listOfNumber", numbers[0])).type, "ValidationException");
    assert.deepEqual((await wire.ask("listOfNumber", numbers[44])).result, longNames(44));
    assert.deepEqual((await wire.ask("listOfNumber", list)).result, ["v"]);
  });

  it("refuses new lists when the file is full, also after a restart, and keeps the old ones", async () => {
    for (let i = 0; i < 43; i++) assert.ok((await wire.ask("numberOfList", longNames(i))).result >= 2 ** 52);
    await dax.killAndStart();
    wire = openWire(dax.url);
    assert.equal((await wire.ask("numberOfList", longNames(43))).type, "LimitExceededException");
    assert.equal((await wire.ask("numberOfList", ["v"])).result, list);
    assert.deepEqual(readFileSync(dax.namesFile, "utf8").split("\n", 2), ["# Attribute lists of DAX clients", '["v"]']);
  });
});

describe("the DAX port of a cache with access keys", () => {
  it("refuses a key without permission, also if the item is cached", async (t) => {
    const folder = makeFolder({ reader: "read=Tab", writer: "write=Tab" });
    const dax = await startDax("cache", "--keys-file", folder.file);
    t.after(async () => (await dax.stop(), folder.remove()));
    await dax.http("CreateTable", tableInput("Tab", ["p:S", "s:N"]));
    const [reader, writer] = ["reader", "writer"].map((id) => openWire(dax.url, Buffer.concat([GREETING, authorize(id)])));
    for (let i = 0; i < 10; i++) {
      assert.equal((await writer.ask("get", TAB, KEY, null)).type, "AccessDeniedException");
      assert.equal((await reader.ask("get", TAB, KEY, null)).type, undefined);
    }
  });
});

describe("the DAX port with access keys", () => {
  const keys = { reader: "read=Tab", writer: "write=Tab", leaver: "read=* write=*", changer: "read=* write=*" };
  const clients = [], Item = { ...Key, v: { N: "1" } };
  let folder, dax;
  const open = (name, accessKeyId, secretAccessKey = secretOf(accessKeyId)) => clients[clients.push(openDax(name, dax.url, { credentials: { accessKeyId, secretAccessKey } })) - 1];

  before(async () => {
    folder = makeFolder(keys);
    dax = await startDax("serve", ...folder.flags);
    const root = await signIn(dax.process, "root");
    for (const name of ["Tab", "Other"]) await root.call("CreateTable", tableInput(name, ["p:S", "s:N"]));
    root.close();
  });
  after(async () => (clients.forEach((client) => client.close()), await dax.stop(), folder.remove()));

  for (const name of CLIENTS) {
    it(`applies the permissions of a key to ${name}`, async () => {
      const [reader, writer] = [open(name, "reader"), open(name, "writer")];
      await writer.call("PutItem", { TableName: "Tab", Item });
      assert.deepEqual((await reader.call("GetItem", { TableName: "Tab", Key })).Item, Item);
      for (const refused of [
        () => writer.call("GetItem", { TableName: "Tab", Key }),
        () => writer.call("PutItem", { TableName: "Tab", Item, ReturnValues: "ALL_OLD" }),
        () => reader.call("DeleteItem", { TableName: "Tab", Key }),
        () => reader.call("PutItem", { TableName: "Tab", Item: { ...Key, unsaved: { N: "1" } } }),
        () => reader.call("GetItem", { TableName: "Other", Key }),
        () => reader.call("GetItem", { TableName: "Absent", Key }),
      ]) assert.equal(await failure(refused()), "AccessDeniedException");
      assert.doesNotMatch(readFileSync(dax.namesFile, "utf8"), /unsaved/);
    });
  }

  it("refuses every request without a good and recent signature", async () => {
    const wire = openWire(dax.url), refusal = async () => (await wire.ask("get", TAB, KEY, null)).type;
    assert.equal((await wire.ask("endpoints")).type, "MissingAuthenticationTokenException");
    for (const [authorization, type] of [
      [authorize("reader"), undefined],
      [authorize("reader", "wrong"), "InvalidSignatureException"],
      [authorize("nobody"), "UnrecognizedClientException"],
      [authorize("reader", undefined, Date.now() - 3_600_000), "InvalidSignatureException"],
      [authorize("reader", undefined, undefined, "dynamodb"), "InvalidSignatureException"],
      [authorize("reader\r\nX-More: 1"), "IncompleteSignatureException"],
      [encode(1, METHODS.authorize, 1, 2, 3, 4, 5), "IncompleteSignatureException"],
    ]) {
      wire.socket.write(authorization);
      assert.equal(await refusal(), type);
    }
    assert.equal((await wire.ask("get", raw("5a00100000"))).type, "IncompleteSignatureException"); // it gets no memory either
    await wire.closed;
  });

  it("does not show by its refusal whether a table exists", async () => {
    const wire = openWire(dax.url, Buffer.concat([GREETING, authorize("reader")]));
    for (const table of ["Other", "Absent"]) assert.equal((await wire.ask("get", Buffer.from(table), Buffer.of(0xff), null)).type, "AccessDeniedException");
    wire.socket.destroy();
  });

  it("applies a new keys file to open connections", async () => {
    const wires = ["leaver", "changer", "reader", "writer"].map((id) => openWire(dax.url, Buffer.concat([GREETING, authorize(id)])));
    const refusals = () => Promise.all(wires.map(async (wire) => (await wire.ask("get", TAB, KEY, null)).type ?? "ok"));
    assert.deepEqual(await refusals(), ["ok", "ok", "ok", "AccessDeniedException"]);
    writeFileSync(folder.file, `${keysText({ reader: "read=Other", writer: "read=Tab" })}changer another-long-secret read=*\n`);
    process.kill(dax.process.pid, "SIGHUP");
    await until(async () => (await refusals()).join() === "UnrecognizedClientException,UnrecognizedClientException,AccessDeniedException,ok");
    wires.forEach((wire) => wire.socket.destroy());
  });
});

describe("the start of a DAX port", () => {
  const folder = mkdtempSync(join(tmpdir(), "perilune-dax-"));
  const serve = (name) => ["serve", "--data", join(folder, name), "--listen", "127.0.0.1:0", ...ANY_DAX_PORT];
  after(() => rmSync(folder, { recursive: true }));

  it("serves both clients with TLS and without the HTTP port", async () => {
    execFileSync(fileURLToPath(new URL("../../certificates", import.meta.url)), [folder], { stdio: "ignore" });
    const server = await run(BINARY, [...serve("tls"), "--http", "off", "--tls-cert", join(folder, "server.pem"), "--tls-key", join(folder, "server.key")],
      /line protocol +(?<line>\S+)[^]*DAX +daxs:\/\/(?<http>\S+)[^]*tables /);
    try {
      execFileSync(BINARY, ["shell", "--connect", server.line, "--tls-ca", join(folder, "ca.pem"), "-c", 'CREATE {"table":"Tab","partition_key":"p:S"}']);
      const program = `import { CLIENTS, openDax } from "${new URL("clients.js", import.meta.url)}";
        for (const name of CLIENTS) {
          const client = openDax(name, "${daxUrl(server)}");
          await client.call("PutItem", { TableName: "Tab", Item: { p: { S: "a" }, v: { S: name } } });
          console.log((await client.call("GetItem", { TableName: "Tab", Key: { p: { S: "a" } } })).Item.v.S);
          client.close();
        }
        process.exit();`;
      const env = { ...process.env, NODE_EXTRA_CA_CERTS: join(folder, "ca.pem") }; // Node.js reads it only when it starts
      assert.equal((await promisify(execFile)(process.execPath, ["--input-type=module", "-e", program], { env })).stdout, `${CLIENTS.join("\n")}\n`);
      assert.match((await openWire(daxUrl(server)).reply()).message, /use daxs:/);
    } finally {
      await server.stop();
    }
  });

  it("announces --advertise-dax, and ignores --idle-timeout", async () => {
    const server = await run(BINARY, [...serve("advertised"), "--http", "127.0.0.1:0", "--advertise-dax", "[::1]:1234", "--idle-timeout", "1"]);
    const wire = openWire(daxUrl(server));
    await wire.ask("endpoints");
    await openWire(`dax://${server.line}`, Buffer.alloc(0)).closed; // a later connection to the line port
    const [node] = (await wire.ask("endpoints")).result;
    await server.stop();
    assert.deepEqual([node.get(2).toString("hex"), node.get(3)], ["1".padStart(32, "0"), 1234]);
  });

  it("gives no number for a list that it cannot save, and shares its file with no other process", async (t) => {
    const dax = await startDax("cache"), limitFiles = (bytes) => execFileSync("prlimit", [`--pid=${dax.process.pid}`, `--fsize=${bytes}:`]);
    t.after(() => dax.stop());
    const wire = openWire(dax.url);
    limitFiles(readFileSync(dax.namesFile).length + 3);
    assert.match((await wire.ask("numberOfList", ["price"])).message, /cannot write/);
    limitFiles("unlimited");
    const { result } = await wire.ask("numberOfList", ["price"]);
    await dax.killAndStart();
    assert.deepEqual((await openWire(dax.url).ask("listOfNumber", result)).result, ["price"]);
    await assert.rejects(startCache({ endpoint: dax.process.endpoint }, ...ANY_DAX_PORT, "--dax-names", dax.namesFile), /another process uses/);
  });

  it("leaves alone a file that is no file of attribute lists", () => {
    const file = join(folder, "advertised", "dax.names");
    writeFileSync(file, "notes\n");
    const { status, stderr } = spawnSync(BINARY, [...serve("advertised"), "--http", "off"], { encoding: "utf8" });
    assert.deepEqual([status, readFileSync(file, "utf8")], [78, "notes\n"]);
    assert.match(stderr, /not a file of attribute lists/);
  });
});
