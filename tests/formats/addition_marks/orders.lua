-- The trigger makes a guarded addition in autocommit mode. Then it fails or waits, until the item "open" exists.
return { table = "Orders", partition_key = "Id:S", stream = "keys_only", triggers = { count = {
  batch = 1, retries = 0,
  run = function(records, db)
    local id = records[1].keys.Id
    db:update("Totals", { Id = "all" }, "ADD Orders 1 SET LastOrder = :id",
      { condition = "LastOrder <> :id", values = { id = id } })
    for i = 1, 101 do db:delete("Totals", { Id = "none" .. i }) end
    while not db:get("Totals", { Id = "open" }) do assert(id == "waits", "not yet") end
    db:put("Totals", records[1].keys)
  end,
} } }
