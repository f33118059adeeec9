--- What is stored differs from what the request had.
return {
  table         = "Stamped",
  partition_key = "P:S",

  before_write = function(old, new)
    return not new or { P = new.P, V = new.V, Writes = (old and old.Writes or 0) + 1 }
  end,
}
