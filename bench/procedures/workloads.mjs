// The data, the requests and the expected totals of each workload. They are the same for all databases.

/**
 * @typedef {object} Table
 * @property {string} name
 * @property {string[]} columns
 * @property {string[]} types of the columns: bigint or text
 * @property {number} keys 1 if the key is Id, and 2 if it is Id and No
 * @property {(string | number)[][]} rows at the start
 */
/**
 * Arguments and lines are templates of the load generator: see bench/load/template.h.
 * @typedef {object} Workload
 * @property {Table[]} tables
 * @property {string | { name: string, args: Record<string, string | number> }} request a line for Perilune, or a call
 * @property {Record<string, number>} totals what each request adds to the sum of "Table.Column"
 * @property {number} [pipeline] the calls in flight on each connection, if there are several. Perilune's have tags
 * @property {string} [modules] the folder of Perilune's modules, if it is not tables/
 */

/**
 * @param {string} name
 * @param {number} count
 * @param {(id: number) => Record<string, string | number>} attributes of the item with this number, counted from 1
 * @returns {Table}
 */
function table(name, count, attributes) {
  const item = (/** @type {number} */ Id) => ({ Id, ...attributes(Id) });
  return {
    name,
    columns: Object.keys(item(1)),
    types: Object.values(item(1)).map((value) => (typeof value === "string" ? "text" : "bigint")),
    keys: "No" in item(1) ? 2 : 1,
    rows: Array.from({ length: count }, (_, i) => Object.values(item(i + 1))),
  };
}

const Info = "i".repeat(50);
const SALE = `{"Id":"sale-<id>","Customer":"customer-<20000>","Shop":<100>,"Created":<id>,"Cents":<50000>,"Currency":"EUR",
  "Status":"paid","Mail":"user<20000>@example.org","Name":"Firstname Lastname<900>","Gift":false,"Payment":"pay-<id>",
  "Tags":["web","campaign-<20>"],"Address":{"Street":"<200> Long Street","City":"City <500>","Zip":"<99999>","Country":"DE"},
  "Note":"Please leave the parcel with neighbour <99>",
  "Products":[{"Sku":"sku-<9999>","Count":<5>,"Cents":<9999>},{"Sku":"sku-<9999>","Count":<5>,"Cents":<9999>}]}`.replace(/\n */g, "");

/**
 * @param {number} size the number of accounts, which is a multiple of 1,000
 * @returns {Record<string, Workload>}
 */
export function workloadsOf(size) {
  const accounts = table("Accounts", size, () => ({ Cents: 1000000, Payments: 0, Info }));
  const entries = table("Entries", 100, (No) => ({ Id: 1, No, Cents: No, Info }));
  const [items, customers] = [size / 5, 3 * size / 1000];
  // The window neither ends nor fills up during the benchmark, so that every call writes.
  const limiter = { tables: [table("Windows", 1, () => ({ Ends: 1e10, Remaining: 1e9 }))], totals: { "Windows.Remaining": -1 } };
  const pipelined = (/** @type {string} */ account) => ({
    tables: [table("Accounts", size, () => ({ Cents: 1e9 }))],
    request: { name: "move", args: { from: account, to: account, cents: 1 } },
    totals: { "Accounts.Cents": 0 },
    pipeline: 40,
  });
  return {
    tpcb: {
      tables: [accounts, table("Tellers", 10, () => ({ Cents: 0 })), table("Branches", 1, () => ({ Cents: 0 })),
        table("History", 0, () => ({ Account: 0, Teller: 0, Branch: 0, Cents: 0, Created: 0 }))],
      request: { name: "tpcb", args: { account: `<${size}>`, teller: "<10>", branch: 1, cents: 7, id: "<id>" } },
      totals: { "Accounts.Cents": 7, "Tellers.Cents": 7, "Branches.Cents": 7, "History.Cents": 7 },
    },
    newOrder: {
      tables: [
        table("Warehouses", 4, () => ({ Tax: 5 })),
        table("Districts", 40, () => ({ Tax: 5, Orders: 0 })),
        table("Customers", 40 * customers, () => ({ Discount: 3, Info })),
        table("Items", items, (id) => ({ Cents: id % 100 + 1, Info })),
        table("Stock", 4 * items, () => ({ Quantity: 50, Sold: 0, Info })),
        table("Orders", 0, (No) => ({ No, Customer: 0, Lines: 0, Created: 0 })),
        table("NewOrders", 0, (No) => ({ No, Pending: 0 })),
        table("Lines", 0, (No) => ({ No, Item: 0, Quantity: 0, Cents: 0, Info })),
      ],
      // The seed chooses one item from each tenth of the items.
      request: { name: "new_order", args: { warehouse: "<4>", district: "<10>", customer: `<${customers}>`, seed: "<1000000>", stride: items / 10 } },
      totals: { "Districts.Orders": 1, "Orders.Lines": 10, "NewOrders.Pending": 1, "Lines.Quantity": 50, "Stock.Sold": 50 },
    },
    limiter: { ...limiter, request: { name: "allow", args: { user: 1 } } },
    tokens: { ...limiter, request: 'CALL allow {"user":1} TOKEN "<id>"' },
    // A taken message goes to the back of the queue and is still due, so the queue never becomes empty.
    queue: {
      tables: [table("Queue", 1000, (No) => ({ Id: 1, No, Due: No, Body: Info }))],
      request: { name: "take", args: { topic: 1, delay: 1000 } },
      totals: { "Queue.Due": 1000 },
    },
    transfer: {
      tables: [accounts],
      request: { name: "transfer", args: { from: `<${size}>`, to: `<${size}>`, cents: "<100>" } },
      totals: { "Accounts.Cents": 0, "Accounts.Payments": 1 },
    },
    evenMoves: pipelined(`<${size}>`),
    hotMoves: pipelined(`<~${size}>`),
    sum: { tables: [entries], request: { name: "sum", args: { id: 1 } }, totals: {} },
    updates: { tables: [entries], request: 'UPDATE Entries {"Id":1,"No":<100>} ADD Cents 1', totals: { "Entries.Cents": 1 } },
    puts: { tables: [], request: `PUT Bench {"K":"k<${size}>","V":"<id>${"v".repeat(245)}"}`, totals: {} },
    sales: { tables: [table("Totals", 0, () => ({ Sales: 0 }))], request: `PUT Sales ${SALE}`, totals: { "Totals.Sales": 1 }, modules: "trigger" },
  };
}

/** @param {string} verb put or get @param {number} count @returns {Workload} */
export const floats = (verb, count) =>
  ({ tables: [table("Vectors", 0, () => ({}))], request: { name: `${verb}_floats`, args: { count, seed: "<900000>" } }, totals: {} });
