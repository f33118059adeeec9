--- Its trigger copies each item to Things, so that no request names the key that changes there.
return {
  table         = "Orders",
  partition_key = "P:S",
  sort_key      = "S:N",
  stream        = "new_image",

  triggers = {
    copy = {
      run = function(records, db)
        for _, record in ipairs(records) do db:put("Things", record.new) end
      end,
    },
  },
}
