// SPDX-License-Identifier: MIT
// Access keys: what each client may do, on both ports.
import assert from "node:assert/strict";
import { after, before, describe, it } from "node:test";
import * as dynamodb from "@aws-sdk/client-dynamodb";
import * as streams from "@aws-sdk/client-dynamodb-streams";
import { openLine } from "../lib/line.js";
import { startServer } from "../lib/server.js";

const KEYS = ["--access-keys", "app:correct-horse,reports:battery-staple"];
const OPEN_VERBS = ["PING", "HELLO", "HELP", "AUTH", "QUIT"];
const MISSING = "MissingAuthenticationTokenException";
const UNRECOGNIZED = "UnrecognizedClientException";

/**
 * What a client is told by the line protocol: "OK", or the error's code.
 * @param {{ id: string, secret: string }} [key] without it the client sends no AUTH
 */
async function askLine(server, key) {
  const line = await openLine(server.line);
  try {
    const verdict = key ? await line.authenticate(key.id, key.secret) : "OK";
    const reply = verdict === "OK" ? await line.ask("TABLES") : verdict;
    return /^ERR (\w+)/.exec(reply)?.[1] ?? "OK";
  } finally {
    line.close();
  }
}

/** The same by DynamoDB's API. Its clients sign with something, so one without a key has made one up. */
async function askHttp(server, key, sdk = dynamodb, name = "ListTablesCommand") {
  const client = new (sdk.DynamoDBClient ?? sdk.DynamoDBStreamsClient)({
    endpoint: server.endpoint,
    region: "us-east-1",
    maxAttempts: 1,
    credentials: { accessKeyId: key?.id ?? "any", secretAccessKey: key?.secret ?? "any" },
  });
  try {
    await client.send(new sdk[name]({}));
    return "OK";
  } catch (error) {
    return error.name;
  } finally {
    client.destroy();
  }
}

const RIGHT = { id: "app", secret: "correct-horse" };
const OTHER = { id: "reports", secret: "battery-staple" };
const MIXED = { id: "reports", secret: "correct-horse" };
const UNKNOWN = { id: "nobody", secret: "correct-horse" };

// Which ports of a server ask for keys, and what each client is told by HTTP and by the line protocol.
const SERVERS = [
  { what: "without keys", flags: [], clients: [["without a key", undefined, "OK", "OK"]] },
  {
    what: "with keys",
    flags: KEYS,
    httpAsks: true,
    lineAsks: true,
    clients: [
      ["without a key", undefined, UNRECOGNIZED, MISSING],
      ["with a key", RIGHT, "OK", "OK"],
      ["with another key", OTHER, "OK", "OK"],
      ["with the secret of another key", MIXED, "InvalidSignatureException", UNRECOGNIZED],
      ["with an unknown key", UNKNOWN, UNRECOGNIZED, UNRECOGNIZED],
    ],
  },
  {
    what: "with keys and an open line protocol",
    flags: [...KEYS, "--line-access", "open"],
    httpAsks: true,
    clients: [
      ["without a key", undefined, UNRECOGNIZED, "OK"],
      ["with a key", RIGHT, "OK", "ValidationException"], // AUTH is not needed
    ],
  },
];

for (const { what, flags, httpAsks = false, lineAsks = false, clients } of SERVERS) {
  describe(`a server ${what}`, () => {
    let server;
    before(async () => {
      server = await startServer(...flags);
    });
    after(() => server?.stop());

    for (const [who, key, http, line] of clients) {
      it(`tells a client ${who} by HTTP: ${http}`, async () => assert.equal(await askHttp(server, key), http));
      it(`tells a client ${who} by the line protocol: ${line}`, async () => assert.equal(await askLine(server, key), line));
    }

    it(`${lineAsks ? "refuses" : "carries out"} each verb without a key`, async () => {
      const first = await openLine(server.line);
      const verbs = (await first.askAll("HELP")).slice(0, -1).map((row) => JSON.parse(row.slice(4)).verb);
      assert.ok(verbs.length > 20 && OPEN_VERBS.every((verb) => verbs.includes(verb)));
      for (const verb of verbs) {
        const { example } = JSON.parse((await first.ask(`HELP ${verb}`)).replace(/^OK /, ""));
        const stranger = await openLine(server.line);
        const refused = (await stranger.ask(example)).startsWith(`ERR ${MISSING} `);
        stranger.close();
        assert.equal(refused, lineAsks && !OPEN_VERBS.includes(verb), verb);
        if (!lineAsks) continue;
        const known = await openLine(server.line);
        assert.equal(await known.authenticate(RIGHT.id, RIGHT.secret), "OK");
        assert.doesNotMatch(await known.ask(example), /^ERR (Missing|Unrecognized)/, verb);
        known.close();
      }
      first.close();
    });

    it(`${httpAsks ? "refuses" : "carries out"} each call of DynamoDB's API without a key`, async () => {
      let count = 0;
      for (const sdk of [dynamodb, streams])
        for (const name of Object.keys(sdk).filter((it) => /^[A-Z]\w+Command$/.test(it))) {
          const known = await askHttp(server, RIGHT, sdk, name);
          assert.notEqual(known, UNRECOGNIZED, name);
          if (known === "UnknownOperationException") continue;
          assert.equal((await askHttp(server, undefined, sdk, name)) === UNRECOGNIZED, httpAsks, name);
          count++;
        }
      assert.ok(count > 30, `${count} calls`);
    });
  });
}
