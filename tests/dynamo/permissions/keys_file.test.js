// SPDX-License-Identifier: MIT
// The keys file in a server's life: its start, SIGHUP, the log, perilune key new, and the commands that use a key.
import assert from "node:assert/strict";
import { spawnSync } from "node:child_process";
import { chmodSync, readFileSync, rmSync, statSync, writeFileSync } from "node:fs";
import { join, resolve } from "node:path";
import { after, afterEach, before, describe, it } from "node:test";
import { keysText, makeFolder, secretOf, signIn, until } from "../lib/keys.js";
import { openLine } from "../lib/line.js";
import { BINARY, startNode, startSpare } from "../lib/server.js";

const KEYS = { app: "read=Mine write=Mine", other: "read=Mine", writer: "write=Mine", ops: "admin=Mine*", backup: "read=*" };

function run(folder, words, env = {}) {
  const { status, stdout, stderr } = spawnSync(resolve(BINARY), words, { cwd: folder.path, env: { ...process.env, ...env }, encoding: "utf8", timeout: 120_000 });
  return { status, stdout, stderr };
}

for (const [what, start] of [["one node", (flags) => startNode(...flags, "--io-threads", "3")], ["a ring's node without data", startSpare]]) {
  describe(`the keys file of ${what}`, () => {
    let folder, server, root;
    const opened = [];
    const log = () => server.said.join("");
    const open = async (...key) => opened[opened.push(await signIn(server, ...key)) - 1];

    async function reload(text, event = "loaded the keys file") {
      const count = log().split(event).length;
      if (text === undefined) rmSync(folder.file);
      else writeFileSync(folder.file, text, { mode: 0o600 });
      process.kill(server.pid, "SIGHUP");
      await until(() => log().split(event).length > count);
    }

    async function tail(id) {
      const client = await open(id);
      client.send("TAIL Mine FROM oldest");
      assert.match(await client.next(), /^ROW /);
      return client;
    }

    async function assertClosed(client) {
      for (let line; (line = await client.next()) !== undefined;) assert.match(line, /^ROW /);
    }

    before(async () => {
      folder = makeFolder(KEYS);
      server = await start(folder.flags);
      root = await signIn(server, "root");
      assert.match(await root.ask('CREATE Mine {"partition_key":"p:S","stream":"new_image"}'), /^OK/);
      assert.equal(await root.ask('PUT Mine {"p":"a"}'), "OK");
    });
    afterEach(async () => {
      for (const client of opened.splice(0)) client.close();
      await reload(keysText(KEYS));
    });
    after(async () => {
      root?.close();
      await server?.stop();
      folder.remove();
      assert.doesNotMatch(log(), /secret-of-/);
    });

    it("closes the connections and tails of a key that is removed, and no others", async () => {
      const idle = [await open("app"), await open("app"), await open("app")];
      const [revoked, kept] = [await tail("app"), await tail("other")];
      await idle[0].call("DescribeTable", { TableName: "Mine" });
      await reload(keysText({ other: "read=Mine,More", added: "write=Mine" }));
      for (const client of [...idle, revoked]) await assertClosed(client);
      await assert.rejects(idle[0].call("DescribeTable", { TableName: "Mine" }), { name: "UnrecognizedClientException" });
      assert.equal(await (await open("added")).ask('PUT Mine {"p":"later"}'), "OK");
      while (!(await kept.next()).includes("later"));
      assert.equal(await root.ask("PING"), "OK");
      await until(() => log().includes("closed a connection: the access key app was revoked"));
    });

    it("treats a new secret as a revocation of the old one", async () => {
      const old = await open("app");
      await old.call("ListTables");
      await reload("app another-secret read=Mine\n");
      await assertClosed(old);
      await assert.rejects(old.call("ListTables"), { name: "InvalidSignatureException" });
      assert.deepEqual((await (await open("app", "another-secret")).call("ListTables")).TableNames, ["Mine"]);
    });

    it("applies other permissions to open connections, and ends a tail that may no longer read", async () => {
      const [client, following] = [await open("app"), await tail("app")];
      assert.equal(await client.ask('GET Mine {"p":"a"}'), 'OK {"p":"a"}');
      await reload(keysText({ app: "write=Mine call=*" }));
      await assertClosed(following);
      assert.equal(await client.ask('GET Mine {"p":"a"}'), "ERR AccessDeniedException the access key app needs read on Mine for this GET");
      assert.equal(await client.ask("CALL MineProc"), 'OK "done"');
    });

    it("forgets what was allowed when a connection changes its key", async () => {
      const client = await open("app");
      assert.equal(await client.ask('PUT Mine {"p":"a"}'), "OK");
      assert.equal(await client.authenticate("other", secretOf("other")), "OK");
      assert.match(await client.ask('PUT Mine {"p":"a"}'), /^ERR AccessDeniedException/);
    });

    it("applies the sound lines of a faulty file, and keeps the keys if the file is gone", async () => {
      const revoked = await open("app");
      await reload(`${keysText({ added: "admin=*" })}other ${secretOf("other")} reed=Mine\n`);
      assert.ok(log().includes(`the keys file has a faulty line: ${folder.file}:2: permission 1`));
      await assertClosed(revoked);
      await reload(undefined, "kept the old access keys");
      for (const id of ["other", "added"]) assert.equal(await (await open(id)).ask('GET Mine {"p":"a"}'), 'OK {"p":"a"}');
      await assert.rejects(open("app"), /UnrecognizedClientException/);
    });

    it("causes no error for requests that run during reloads", async () => {
      let isReloading = true;
      const load = async (client) => {
        while (isReloading) {
          assert.equal(await client.ask('PUT Mine {"p":"a"}'), "OK");
          assert.deepEqual((await client.call("ListTables")).TableNames, ["Mine"]);
        }
      };
      const loads = Promise.all([load(await open("app")), load(await open("writer"))]);
      for (let i = 0; i < 10; i++) await reload(keysText({ [`first${i}`]: "read=*", ...KEYS }));
      isReloading = false;
      await loads;
    });

    it("logs refusals and every administrative request with the key's id, and without items", async () => {
      const [app, ops] = [await open("app"), await open("ops")];
      await app.ask("DROP Mine");
      await app.ask('PUT Other {"p":"private"}');
      await assert.rejects(app.call("Scan", { TableName: "Other" }), { message: "the access key app needs read on Other for this Scan" });
      for (let i = 0; i < 25; i++) await ops.ask(`DROP MineMissing${i}`);
      for (let i = 0; i < 3; i++) await ops.ask('PUT Mine {"p":"private"} RAW');
      await assert.rejects(ops.call("DeleteTable", { TableName: "MineMissing" }));
      await ops.ask("RECOVERY RESTORE Mine AS MineCopy");
      await root.ask("RELOAD CHECK");
      await root.ask("BACKUP Mine");
      await until(() => log().includes("allowed an administrative request: id=root address=127.0.0.1 BACKUP Mine\n"));
      for (const [id, details] of [["app", "DROP needs admin on Mine"], ["app", "PUT needs write on Other"], ["app", "Scan needs read on Other"]])
        assert.ok(log().includes(`denied a request: id=${id} address=127.0.0.1 ${details}\n`), details);
      for (const [id, details] of [["ops", "DROP MineMissing24"], ["ops", "RAW Mine"], ["ops", "DeleteTable MineMissing"],
        ["ops", "RECOVERY RESTORE Mine AS MineCopy"], ["root", "RELOAD CHECK"]])
        assert.equal(log().split(`allowed an administrative request: id=${id} address=127.0.0.1 ${details}\n`).length, 2, details);
      assert.doesNotMatch(log(), /private/);
    });

    it("logs a wrong signature, but not a secret that was sent as the id", async () => {
      const line = await openLine(server.line);
      opened.push(line);
      assert.match(await line.authenticate(secretOf("app"), "app"), /^ERR Unrecognized/);
      await until(() => log().includes("refused an access key: id=*** address=127.0.0.1"));
      const client = await open("writer");
      await reload("writer changed write=Mine\n");
      await assertClosed(client);
      await assert.rejects(client.call("ListTables"));
      await until(() => log().includes("refused an access key: id=writer address=127.0.0.1"));
    });

    it("lets the commands do what their key may do, with the secret from the configured file", () => {
      const as = (id, command, ...words) => run(folder, [command, "--connect", server.line, "--user", id, ...words], { PERILUNE_KEYS_FILE: folder.file, XDG_STATE_HOME: folder.path });
      const succeeds = (...words) => {
        const { status, stderr } = as(...words);
        assert.equal(status, 0, stderr);
      };
      const lacks = (permission, ...words) => {
        const { status, stderr } = as(...words);
        assert.equal(status, 1);
        assert.ok(stderr.includes(`the access key ${words[0]} needs ${permission}`), stderr);
      };
      lacks("read on Mine", "writer", "export", "Mine", "mine.jsonl");
      succeeds("other", "export", "Mine", "mine.jsonl");
      lacks("write on Mine", "other", "import", "Mine", "mine.jsonl");
      succeeds("writer", "import", "Mine", "mine.jsonl");
      lacks("admin on Mine", "app", "import", "--raw", "Mine", "mine.jsonl");
      succeeds("ops", "import", "--raw", "Mine", "mine.jsonl");
      lacks("read on *", "ops", "backup", "refused");
      succeeds("backup", "backup", "saved");
      lacks("admin on MineCopy", "backup", "restore", "--table", "Mine", "--as", "MineCopy", "saved");
      succeeds("ops", "restore", "--table", "Mine", "--as", "MineCopy", "saved");
    });
  });
}

describe("a start with a keys file", () => {
  let folder;
  before(() => (folder = makeFolder(KEYS)));
  after(() => folder.remove());
  const serve = (...flags) => run(folder, ["serve", "--listen", "127.0.0.1:0", "--http", "off", ...flags]);

  it("ends with 78 and the file and line if the file is broken", () => {
    writeFileSync(folder.file, `# keys\n\napp ${secretOf("app")} reed=Mine\n`);
    const { status, stdout, stderr } = serve("--keys-file", "keys");
    assert.equal(status, 78);
    assert.match(stderr, /cannot start: keys:3: permission 1 does not begin with read=/);
    assert.doesNotMatch(stdout + stderr, /secret-of/);
    for (const path of ["missing", "tables"]) assert.equal(serve("--keys-file", path).status, 78);
  });

  it("needs a secret for a cluster, whose nodes trust each other", () => {
    writeFileSync(folder.file, keysText(KEYS));
    const { status, stderr } = serve("--keys-file", "keys", "--peer", "127.0.0.1:0");
    assert.equal(status, 78);
    assert.match(stderr, /--cluster-secret/);
  });

  it("ends with 78 if all users can read or write the file", () => {
    for (const mode of [0o644, 0o602]) {
      chmodSync(folder.file, mode);
      const { status, stderr } = serve("--keys-file", "keys");
      assert.equal(status, 78);
      assert.match(stderr, /chmod o-rw keys/);
    }
  });

  it("lets nobody in if the file has no key, and reloads it even if all users can read it", async () => {
    writeFileSync(folder.file, "");
    chmodSync(folder.file, 0o640);
    const server = await startNode("--keys-file", folder.file);
    const line = await openLine(server.line);
    try {
      assert.match(await line.ask("TABLES"), /^ERR MissingAuthenticationTokenException/);
      const { ListTablesCommand } = await import("@aws-sdk/client-dynamodb");
      await assert.rejects(server.client.send(new ListTablesCommand({})), { name: "UnrecognizedClientException" });
      writeFileSync(folder.file, keysText(KEYS));
      chmodSync(folder.file, 0o644);
      process.kill(server.pid, "SIGHUP");
      await until(() => /the keys file is open to all users[^]*loaded the keys file/.test(server.said.join("")));
      await until(async () => (await line.authenticate("app", secretOf("app"))) === "OK");
    } finally {
      line.close();
      await server.stop();
    }
  });
});

describe("perilune key new", () => {
  let folder;
  before(() => (folder = makeFolder({})));
  after(() => folder.remove());
  const keyNew = (...words) => run(folder, ["key", "new", ...words]);

  it("prints a line with a new secret each time", () => {
    const lines = [keyNew("app", "read=A*,B", "call=f").stdout, keyNew("app", "read=A*,B", "call=f").stdout];
    for (const line of lines) assert.match(line, /^app [0-9a-f]{40} read=A\*,B call=f\n$/);
    assert.notEqual(lines[0], lines[1]);
  });

  it("creates a file for its owner alone, with a key that a server accepts", async () => {
    const path = join(folder.path, "new");
    const { stdout } = keyNew("ops", "admin=*", "--keys-file", path);
    assert.equal(readFileSync(path, "utf8"), stdout);
    assert.equal(statSync(path).mode & 0o777, 0o600);
    const server = await startNode("--keys-file", path);
    try {
      const client = await signIn(server, "ops", stdout.split(" ")[1]);
      assert.match(await client.ask("STATS"), /^OK/);
      client.close();
    } finally {
      await server.stop();
    }
  });

  it("appends to a file whose last line has no end, and leaves a broken file or a used id alone", () => {
    writeFileSync(folder.file, "a b read=Mine");
    const text = `a b read=Mine\n${keyNew("c", "write=Mine", "--keys-file=keys").stdout}`;
    assert.deepEqual(keyNew("a", "read=*", "--keys-file", "keys"),
      { status: 1, stdout: "", stderr: "perilune key: keys already has a key a: remove its line, or choose another ID\n" });
    assert.equal(readFileSync(folder.file, "utf8"), text);
    writeFileSync(folder.file, "a b\n");
    assert.equal(keyNew("c", "read=*", "--keys-file", "keys").status, 78);
    assert.equal(readFileSync(folder.file, "utf8"), "a b\n");
    assert.equal(keyNew("c", "read=*", "--keys-file", "no/such/folder").status, 1);
  });

  it("refuses a wrong command line", () => {
    for (const words of [[], ["app"], ["read=*"], ["a/b", "read=*"], ["app", "read"], ["app", "read="], ["app", "read=A #\nx y admin=*"], ["app", "read=*", "--nope"]]) {
      const { status, stdout } = keyNew(...words);
      assert.deepEqual([status, stdout], [2, ""], words.join(" "));
    }
    assert.equal(run(folder, ["key"]).status, 2);
  });
});
