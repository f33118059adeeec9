--- A table of features/registers.mjs. Its trigger counts each item's writes in the region where they were made.
---@param name string
---@param regions? string[]
---@return table module
return function(name, regions)
  return {
    table = name, partition_key = "P:S", sort_key = "S:N", regions = regions,
    indexes = {
      Global = { partition_key = "Bucket:N" },
      Local = { sort_key = "V:N" },
      Similar = { vector = "Embedding", dimensions = 8, distance = "euclidean", filters = { "Bucket:N" } },
      -- The next version keeps two of these entries, deletes one and adds one.
      Recent = { partition_key = "Version:N", version = 1, project = function(item)
        return item.V and { { Version = item.V }, { Version = item.V - 1 }, { Version = item.V - 2 } }
      end },
    },
    ttl = "ExpiresAt", recovery_days = 1, stream = "new_and_old_images",
    triggers = {
      tally = { run = function(records, db)
        for _, record in ipairs(records) do
          db:update("Tallies", { P = name .. "/" .. record.keys.P }, { add = { Writes = 1 } })
        end
      end },
    },
  }
end
