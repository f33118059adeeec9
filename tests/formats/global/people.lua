--- A global table whose trigger notes each conflict.
return {
  table = "People", partition_key = "Name:S", stream = "new_and_old_images", regions = { "us", "eu" },
  triggers = {
    rescue = { on = { "conflict" }, run = function(records, db)
      for _, record in ipairs(records) do
        db:put("People", { Name = "lost to " .. record.region, Was = record.old.In })
      end
    end },
  },
}
