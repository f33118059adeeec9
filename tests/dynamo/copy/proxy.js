// SPDX-License-Identifier: MIT
// A proxy that gives a real server those habits of DynamoDB that it lacks.
import { once } from "node:events";
import { createServer } from "node:http";
import { json } from "node:stream/consumers";

export const failure = (type, message = "scripted") => ({ __type: `com.amazonaws.dynamodb.v20120810#${type}`, message });

/**
 * `script[operation](input, forward, request, response)` returns the response's body. Other calls are forwarded.
 * `script.Token(request)` plays the token service. The proxy ends with the test `t`.
 */
export async function startProxy(t, origin, script = {}) {
  const calls = [];
  const server = createServer(async (request, response) => {
    if (!request.headers["x-amz-target"]) return void response.end(await script.Token(request));
    const [service, operation] = request.headers["x-amz-target"].split(".");
    const headers = Object.fromEntries(["authorization", "content-type", "x-amz-date"].map((name) => [name, request.headers[name]]));
    const input = await json(request).catch(() => undefined);
    if (!input) return; // the command was killed
    const forward = async (body = input, name = operation) =>
      (await fetch(origin.endpoint, { method: "POST", headers: { ...headers, "x-amz-target": `${service}.${name}` }, body: JSON.stringify(body) })).json();
    calls.push({ operation, input });
    const output = await (script[operation] ? script[operation](input, forward, request, response) : forward());
    response.writeHead(!output.__type ? 200 : /Internal|Unavailable/.test(output.__type) ? 500 : 400).end(JSON.stringify(output));
  });
  await once(server.listen(0, "127.0.0.1"), "listening");
  t.after(() => (server.close(), server.closeAllConnections()));
  return { endpoint: `http://127.0.0.1:${server.address().port}`, script, calls, count: (name) => calls.filter((call) => call.operation === name).length };
}

/**
 * A script that shows the only shard of one stream as a chain of shards of `size` records. The first shard's parent is
 * deleted, a child is missing from the first listing after its parent closes, and a listing has two shards on a page.
 * Of five GetRecords on a shard, one is empty, one has expired and one is throttled. A shard's last page has records.
 */
export function splitStream(size) {
  const records = [], turns = [], seen = { pagedListings: 0, lateChildren: 0, lastPagesWithRecords: 0, resumptions: 0 };
  const idOf = (n) => `shardId-${String(n).padStart(24, "0")}`, numberOf = (n) => String(n).padStart(21, "0");
  let iterator, isDisabled = false, pulling = Promise.resolve(), known = 1, listed = 1, status;
  const pull = (forward) => (pulling = pulling.then(async () => {
    if (isDisabled) return;
    const page = await forward({ ShardIterator: iterator }, "GetRecords");
    for (const record of page.Records) records.push({ dynamodb: { ...record.dynamodb, SequenceNumber: numberOf(records.length) } });
    iterator = page.NextShardIterator;
    isDisabled = !iterator;
  }));
  const isClosed = (n) => isDisabled || records.length > (n + 1) * size;
  return {
    seen,
    async DescribeStream({ StreamArn, ExclusiveStartShardId }, forward) {
      if (ExclusiveStartShardId) seen.pagedListings++;
      else {
        const [{ ShardId }] = (await forward()).StreamDescription.Shards;
        iterator ??= (await forward({ StreamArn, ShardId, ShardIteratorType: "TRIM_HORIZON" }, "GetShardIterator")).ShardIterator;
        await pull(forward);
        const count = Math.max(1, Math.ceil(records.length / size));
        [listed, known, status] = [isDisabled ? count : known, count, isDisabled ? "DISABLED" : "ENABLED"];
        seen.lateChildren += listed < count;
      }
      const first = ExclusiveStartShardId ? Number(ExclusiveStartShardId.slice(8)) + 1 : 0;
      const Shards = [first, first + 1].filter((n) => n < listed).map((n) => ({
        ShardId: idOf(n),
        ParentShardId: idOf(n === 0 ? 999999 : n - 1),
        SequenceNumberRange: { StartingSequenceNumber: numberOf(n * size), EndingSequenceNumber: isClosed(n) ? numberOf((n + 1) * size - 1) : undefined },
      }));
      return { StreamDescription: { StreamStatus: status, Shards, LastEvaluatedShardId: first + 2 < listed ? idOf(first + 1) : undefined } };
    },
    GetShardIterator({ ShardId, ShardIteratorType, SequenceNumber }) {
      const n = Number(ShardId.slice(8)), at = Number(SequenceNumber);
      seen.resumptions += ShardIteratorType === "AFTER_SEQUENCE_NUMBER";
      return { ShardIterator: `${n} ${{ TRIM_HORIZON: n * size, AT_SEQUENCE_NUMBER: at, AFTER_SEQUENCE_NUMBER: at + 1 }[ShardIteratorType]}` };
    },
    async GetRecords({ ShardIterator }, forward) {
      const [n, at] = ShardIterator.split(" ").map(Number), turn = (turns[n] = ((turns[n] ?? n) + 1) % 5);
      if (turn === 1) return { Records: [], NextShardIterator: ShardIterator };
      if (turn === 3) return failure("ExpiredIteratorException");
      if (turn === 4) return failure("LimitExceededException");
      await pull(forward);
      const end = Math.min(records.length, (n + 1) * size), next = Math.min(end, at + size / 2), isLast = next === end && isClosed(n);
      seen.lastPagesWithRecords += isLast && next > at;
      return { Records: records.slice(at, next), NextShardIterator: isLast ? undefined : `${n} ${next}` };
    },
  };
}
