-- A price without Cents fails, until the item "open" exists. The sample's own copy of this file lacks `mail`.
return { table = "Prices", partition_key = "Id:S", stream = "new_image", triggers = {
  mail = { paused = true, run = function() end },
  copy = { retries = 0, run = function(records, db)
    for _, record in ipairs(records) do
      assert(record.new.Cents or db:get("Shop", { Id = "open" }), "closed")
      db:put("Shop", record.new)
    end
  end },
} }
