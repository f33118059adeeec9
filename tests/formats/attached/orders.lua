return {
  table = "Orders", attach = true,
  before_write = function(_, new)
    if new and new.Bad then return nil, "bad" end
    return new or true
  end,
  triggers = { mail = { lambda = "http://127.0.0.1/", partial = true, concurrency = 3, batch = 7, paused = true } },
}
