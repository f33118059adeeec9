local join = require "join"

return {
  table = "Files",
  partition_key = "Name:S",
  indexes = {
    ByPath = { partition_key = "Path:S", project = function(item) return { Path = join("home", item.Name) } end },
  },
}
