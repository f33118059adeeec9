// SPDX-License-Identifier: MIT
// Cases of other files once more, asked of a follower. `PL_FOLLOWER=1 tests/dynamo/run` asks all of them.
process.env.PL_FOLLOWER = "1";

await Promise.all(
  [
    "items/update_item",
    "items/return_values",
    "batch/batch",
    "batch/transactions",
    "partiql/batch",
    "partiql/call",
    "partiql/transaction",
    "query/query",
    "tables/recovery",
    "tables/tags",
    "protocol/access_keys",
    "protocol/table_arns",
  ].slice(0, process.env.PL_QUICK ? 1 : Infinity).map((name) => import(`../${name}.test.js`)),
);
