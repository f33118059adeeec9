// One process of subscriptions.mjs: subscribers.mjs COUNT DAY ENDPOINT. A # in DAY stands for the subscriber's number.
// It prints each result when all its subscribers have it.
import { connect } from "../../clients/javascript/src/client.js";

const [count, day, endpoints] = process.argv.slice(2), db = connect({ endpoints });
/** By result. @type {Record<number, number>} */
const received = {};

/** @param {ReturnType<typeof db.subscribe>} results */
async function follow(results) {
  for await (const result of results) {
    received[result] = (received[result] ?? 0) + 1;
    if (received[result] === Number(count)) console.log(result);
  }
}

for (let i = 0; i < Number(count); i++) {
  const subscription = db.subscribe("day", { day: day.replace("#", `${i}`) });
  if (day.includes("#")) await subscription.refresh(); // so the connections open one by one
  follow(subscription);
}
