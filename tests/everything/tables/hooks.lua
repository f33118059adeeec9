return {
  table = "Hooks", partition_key = "P:S", sort_key = "No:N", stream = "new_image",
  triggers = {
    send = { ordered = false, on = { "insert" }, deliver = function(record, _, http)
      assert(http.request { url = record.new.Url, json = record.new.No })
    end },
  },
}
