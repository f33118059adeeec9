// SPDX-License-Identifier: MIT
// Cases of other files once more, asked of a node that holds no data. `PL_SPARE=1 tests/dynamo/run` asks all of them.
process.env.PL_SPARE = "1";

await Promise.all(
  ["items/update_item", "query/query", "tables/recovery"]
    .slice(0, process.env.PL_QUICK ? 1 : Infinity)
    .map((name) => import(`../${name}.test.js`)),
);
