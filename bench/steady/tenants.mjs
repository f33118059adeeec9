// The modules and the items of steady.mjs. One large tenant and many small ones share the table Issues.
import { mkdirSync, writeFileSync } from "node:fs";
import { PROGRAM, run } from "../support/nodes.mjs";

export const SMALL_TENANTS = 100;
const SMALL_ITEMS = 10;

/**
 * How often each has been deployed.
 * @typedef {{ migrations: number, rebuilds: number }} Release
 */

/** @param {Release} release @param {number} phaseMs */
const issues = ({ migrations, rebuilds }, phaseMs) => `
local function compute(ms)
  local ends = perilune.now() + ms / 1000
  while perilune.now() < ends do for _ = 1, 10000 do end end
end

local function raise_priority(old)
  local new = perilune.copy(old)
  new.Priority = (old.Priority or 0) + 1
  return new
end

return {
  table = "Issues", partition_key = "Tenant:S", sort_key = "No:N",
  indexes = {
    ByState = { sort_key = "State:S" },
    ByTitle = { sort_key = "Key:S", version = ${rebuilds + 1}, project = function(issue)
      for _ = 1, ${rebuilds > 0 ? 20000 : 0} do end
      return { Key = issue.Title:upper() }
    end },
  },
  migrations = { ${Array.from({ length: migrations }, (_, i) => `{ name = "m${i + 1}", run = raise_priority }`)} },
  procedures = {
    show = function(db, args) return db:get("Issues", { Tenant = args.tenant, No = args.no }).Title end,
    board = function(db, args) return db:query_page("Issues", { Tenant = args.tenant }, { limit = 3 }).items[1].Title end,
    overview = function(db, args)
      local titles = perilune.list()
      for i = 1, args.tenants do titles[i] = db:get("Issues", { Tenant = "small" .. i - 1, No = 0 }).Title end
      return titles
    end,

    large_open = function(db) return #db:query_page("Issues/ByState", { Tenant = "large" }, { limit = 20 }).items end,
    large_report = function(db, args)
      compute(args.ms)
      return db:get("Issues", { Tenant = "large", No = 1 }).Title
    end,
    large_view = function(db, args)
      compute(args.ms)
      return db:get("Issues", { Tenant = "large", No = 0 }).Title
    end,
  },
  jobs = { large_delete = { run = function(db)
    local hurries_at, keys = perilune.now() + ${phaseMs / 1000}, {}
    local function delete()
      db:batch_write { Issues = { delete = keys } }
      keys = {}
    end
    for key in db:query("Issues", { Tenant = "large" }, { project = { "Tenant", "No" } }) do
      keys[#keys + 1] = perilune.copy(key)
      if #keys == 25 or perilune.now() < hurries_at then delete() end -- single deletes alone would take minutes
    end
    if #keys > 0 then delete() end
  end } },
}`;

/** @param {string} directory of the modules @param {Release} release @param {number} phaseMs */
export function deploy(directory, release, phaseMs) {
  mkdirSync(directory, { recursive: true });
  writeFileSync(`${directory}/issues.lua`, issues(release, phaseMs));
}

/** @param {string} Tenant @param {number} No @param {string} Title */
export const issue = (Tenant, No, Title) => JSON.stringify({ Tenant, No, Title, State: "open", Text: "t".repeat(100) });

/** @param {number} turn */
export const smallTenant = (turn) => `small${turn % SMALL_TENANTS}`;

/** The request of a small tenant: by turns a short call, and a put that changes its board. @param {number} turn */
export function smallRequest(turn) {
  const tenant = smallTenant(turn >> 1);
  return turn % 2 ? `CALL show {"tenant":"${tenant}","no":${turn % SMALL_ITEMS}}` : `PUT Issues ${issue(tenant, 0, `title ${Date.now()}`)}`;
}

/** @param {string} directory for a file @param {number} port @param {number} largeItems */
export async function fill(directory, port, largeItems) {
  const rows = Array.from({ length: largeItems }, (_, no) => issue("large", no, `title ${no}`));
  for (let i = 0; i < SMALL_TENANTS * SMALL_ITEMS; i++) rows.push(issue(smallTenant(i), Math.floor(i / SMALL_TENANTS), "title"));
  writeFileSync(`${directory}/issues.jsonl`, `${rows.join("\n")}\n`);
  await run(PROGRAM, ["import", "Issues", `${directory}/issues.jsonl`, `--connect=127.0.0.1:${port}`],
    { env: { ...process.env, XDG_STATE_HOME: directory } });
}
