// BullMQ's worker for empty jobs: node rival.mjs PACKAGES REDIS_PORT COUNT AT_MS
// It adds that many jobs for that time, runs them, and prints the seconds from that time to the end of the last.
import { createRequire } from "node:module";

const [packages, port, count, atMs] = process.argv.slice(2);
const { Queue, Worker } = createRequire(`${packages}/`)("bullmq");
const BATCH = 1000, CONCURRENCY = 64, connection = { host: "127.0.0.1", port: Number(port) };

const queue = new Queue("work", { connection });
for (let first = 0; first < Number(count); first += BATCH) {
  const timestamp = Date.now(), opts = { timestamp, delay: Number(atMs) - timestamp, removeOnComplete: true };
  await queue.addBulk(Array.from({ length: Math.min(BATCH, Number(count) - first) }, (_, i) => ({ name: "work", data: { id: first + i }, opts })));
}
if (Date.now() > Number(atMs)) throw new Error("the jobs were due before all were added");

let done = 0;
new Worker("work", async () => {}, { connection, concurrency: CONCURRENCY }).on("completed", () => {
  if (++done < Number(count)) return;
  console.log((Date.now() - Number(atMs)) / 1000);
  process.exit(0);
});
