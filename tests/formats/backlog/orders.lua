-- The trigger fails until the item "open" exists.
return { table = "Orders", partition_key = "Id:S", stream = "keys_only", triggers = { count = {
  on = { "insert" },
  run = function(records, db)
    assert(db:get("Totals", { Id = "open" }), "not yet")
    db:update("Totals", { Id = "all" }, { add = { Orders = #records } })
  end,
} } }
