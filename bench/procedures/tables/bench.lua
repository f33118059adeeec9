--- The procedures of bench/http/http.mjs and bench/instructions.mjs.

---@type perilune.procedure
local function write_two(db, args)
  if not db:get("Bench", { K = args.k }) then return nil, "no such item" end
  db:put("Bench", { K = args.k .. "-0", V = args.v })
  db:put("Bench", { K = args.k .. "-1", V = args.v })
end

--- It only reads, so it always runs on a worker.
---@type perilune.procedure
local function read_one(db, args) return db:get("Bench", { K = args.k }).V end

return { table = "Bench", partition_key = "K:S", procedures = { write_two = write_two, read_one = read_one } }
