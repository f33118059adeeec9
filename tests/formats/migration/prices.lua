-- The migration fails for an item that is marked as bad.
return { table = "Prices", partition_key = "P:S", sort_key = "K:N", stream = "new_image", migrations = {
  { name = "cents", run = function(item)
    assert(not item.Bad, "it is bad")
    return { P = item.P, K = item.K, N = item.N * 100 }
  end },
} }
