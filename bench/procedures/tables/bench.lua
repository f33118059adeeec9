--- The procedure of bench/http/http.mjs and bench/instructions.mjs: one read and two writes.

---@type perilune.procedure
local function write_two(db, args)
  if not db:get("Bench", { K = args.k }) then return nil, "no such item" end
  db:put("Bench", { K = args.k .. "-0", V = args.v })
  db:put("Bench", { K = args.k .. "-1", V = args.v })
end

return { table = "Bench", partition_key = "K:S", procedures = { write_two = write_two } }
