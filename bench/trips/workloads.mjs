// The data, the requests and the targets of bench/trips/trips.mjs.

/** @typedef {import("./ring.mjs").Ring} Ring */
/** @typedef {{ line: string, result?: number, adds?: Record<string, number> }} Request `adds` is by table, to the sum of N */
/**
 * @typedef {object} Workload
 * @property {(ring: Ring, apart: boolean) => Request} next `apart` puts a request's token and items into different groups
 * @property {number} [trips] the most round trips in sequence, with two groups
 * @property {number} [pace] the fewest calls that 32 clients finish in each round trip
 * @property {number} [cpu] the most CPU time for a call on the busiest of six nodes, where that of three nodes is 1
 */

const [ITEMS, DISTRICTS, FIRST_HOME] = [10000, 160, 500000];
/** A ring knows the groups of the keys up to this one. */
export const PLACED_KEYS = 700;
const json = JSON.stringify;
let serial = 0;

/** @param {number} count */
export const range = (count, first = 1) => Array.from({ length: count }, (_, i) => first + i);
/** @param {number} count */
export const any = (count) => 1 + Math.floor(Math.random() * count);
/** @param {number[]} items */
const priceOf = (items) => items.reduce((sum, id) => sum + id % 97 + 1, 0);
/** @param {boolean} apart */
const anyKey = (apart) => any(apart ? PLACED_KEYS : ITEMS);
/** @param {Ring} ring @param {boolean} apart @param {number} id */
const otherKey = (ring, apart, id) => apart ? ring.keyApart(id) : (id + any(ITEMS - 1)) % ITEMS || ITEMS;
/** @param {Ring} ring @param {boolean} apart @param {number} id */
const token = (ring, apart, id) => `TOKEN "${apart ? ring.tokenApart(id) : `t${++serial}`}"`;
/** @param {string} table @param {object} item */
const put = (table, item) => `PUT ${table} ${json(item)}`;
/** @param {string} names @param {object} fields */
const create = (names, fields) => names.split(" ").map((name) => `CREATE ${name} ${json({ partition_key: "Id:N", ...fields })}`);

export const TABLES = [
  ...create("Plain Counters Items Debits Credits", {}),
  ...create("Comments Friends Warehouses Districts Customers Orders NewOrders Stock Lines", { sort_key: "No:N" }),
  ...create("Posts Indexed", { indexes: { ByOwner: { partition_key: "Owner:N", sort_key: "Id:N", project: ["N"] } } }),
];

export const ROWS = [
  ...range(ITEMS).map((Id) => put("Items", { Id, N: priceOf([Id]), Info: "i".repeat(50) })),
  ...range(300).map((Id) => put("Posts", { Id, Owner: Id % 100, N: 1 })),
  ...range(50).flatMap((Id) => range(20, Id).map((No) => put("Friends", { Id, No }))),
  ...range(DISTRICTS).flatMap((district) => {
    const warehouse = Math.ceil(district / 10);
    return Object.entries({ Warehouses: [warehouse, 1], Districts: [district, 0], Customers: [1000 + district, 1] })
      .flatMap(([table, [no, N]]) => [put(table, { Id: no, No: 0, N }), put(table, { Id: FIRST_HOME + warehouse, No: no, N })]);
  }),
];

/** @param {Ring} ring @param {boolean} apart @param {number} from */
function transfer(ring, apart, from, to = from) {
  const actions = [["Debits", from], ["Credits", to]]
    .map(([update, Id]) => ({ update, key: { Id }, set: "ADD N 1", if: "attribute_not_exists(Closed)" }));
  return { line: `TRANSACT ${token(ring, apart, from)} ${json(actions)}`, adds: { Debits: 1, Credits: 1 } };
}

/** @param {Ring} ring @param {boolean} apart @param {number} id */
const count = (ring, apart, id) => ({ line: `CALL count ${json({ id })} ${token(ring, apart, id)}`, adds: { Counters: 1 } });

/** @param {number} size */
const gets = (size, first = any(ITEMS - size)) => ({ line: `CALL gets_${size} ${json({ first })}`, result: priceOf(range(size, first)) });

/** @param {string} procedure */
function order(procedure) {
  const district = any(DISTRICTS), warehouse = Math.ceil(district / 10), items = range(10, 0).map((i) => i * ITEMS / 10 + any(ITEMS / 10));
  return {
    line: `CALL ${procedure} ${json({ home: FIRST_HOME + warehouse, warehouse, district, customer: 1000 + district, items })}`,
    result: priceOf(items),
    adds: { Districts: 1, Orders: 1, NewOrders: 1, Stock: 10, Lines: 10 },
  };
}

/** @type {Record<string, Workload>} */
export const WORKLOADS = {
  "put": { trips: 2, cpu: 1.1, next: () => ({ line: put("Plain", { Id: any(ITEMS), V: `${++serial}`.padEnd(200, "v") }) }) },
  "indexed-put": { trips: 4,
    next: (ring, apart, Id = anyKey(apart)) => ({ line: put("Indexed", { Id, Owner: otherKey(ring, apart, Id), N: ++serial }) }) },
  "transact-one-group": { trips: 4, cpu: 1.25, next: (ring, apart) => transfer(ring, apart, anyKey(apart)) },
  "transact-two-groups": { trips: 6, next: (ring, apart, id = anyKey(apart)) => transfer(ring, apart, id, otherKey(ring, apart, id)) },
  "transact-hot": { pace: 4, next: (ring, apart) => transfer(ring, apart, 1) },
  "call": { trips: 2, next: () => ({ line: `CALL count ${json({ id: any(ITEMS) })}`, adds: { Counters: 1 } }) },
  "token-spread": { trips: 4, cpu: 1.25, next: (ring, apart) => count(ring, apart, anyKey(apart)) },
  "token-hot": { pace: 4, cpu: 1.6, next: (ring, apart) => count(ring, apart, 1) },
  "gets-10": { trips: 5, pace: 4, next: () => gets(10) },
  "gets-100": { trips: 5, cpu: 2, next: () => gets(100) },
  "gets-1000": { trips: 5, next: () => gets(1000) },
  "gets-6000": { trips: 5, next: () => gets(6000) },
  "comment": { trips: 5, pace: 3, next: (ring, apart, article = anyKey(apart)) =>
    ({ line: `CALL comment ${json({ article, user: otherKey(ring, apart, article), no: 1e6 + ++serial })}`, adds: { Comments: 1 } }) },
  "feed": { trips: 4, next: () => ({ line: `CALL feed ${json({ user: any(50) })}`, result: 60 }) },
  "new-order": { trips: 7, pace: 1, cpu: 1.6, next: () => order("new_order") },
  "warehouse-order": { trips: 5, cpu: 1.6, next: () => order("warehouse_order") },
};
