--- Lists in pages, the newest first. Ids sort by time, so the last Id of a page says where the next one begins.
local pages = {}

---@class blog.paging
---@field limit? integer
---@field before? string the `next` of the previous page

--- The type of the argument `limit`.
pages.LIMIT = { type = "N?", integer = true, min = 1, max = 50 }

--- One page of the rows that several queries have together.
---@param db perilune.database
---@param source string a table or index whose sort key is Id
---@param partitions table[] the partition key of each query
---@param args blog.paging
---@return { items: table[], next: string? }
function pages.read(db, source, partitions, args)
  local limit, rows = args.limit or 20, {}
  for _, where in ipairs(partitions) do
    where.Id = args.before and perilune.lt(args.before)
    -- One more row shows whether another page follows. A list enforces no rule, so writes need not conflict with it.
    for row in db:query(source, where, { descending = true, limit = limit + 1, unvalidated = true }) do
      rows[#rows + 1] = row
    end
  end
  table.sort(rows, function(a, b) return a.Id > b.Id end)
  return { items = table.move(rows, 1, limit, 1, perilune.list()), next = rows[limit + 1] and rows[limit].Id }
end

return pages
