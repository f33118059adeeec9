--- A procedure with every kind of request. It adds 1 to each of three items.
return {
  table         = "Things",
  partition_key = "p:S",
  sort_key      = "s:S",
  indexes       = { ByN = { sort_key = "n:N" } },
  procedures    = {
    add = function(db, args)
      local a, b, c = { p = args.p, s = "a" }, { p = args.p, s = "b" }, { p = args.p, s = "c" }
      local before = db:count("Things", { p = args.p })
      db:update("Things", a, "ADD n 1")
      db:update("Things", b, "ADD n :n", { values = { n = db:get("Things", a).n }, returns = "ALL_NEW" })
      db:batch_write { Things = { put = { c } } }
      db:transact { { update = "Things", key = c, expression = "ADD n 1", condition = "attribute_exists(p)" } }
      assert(db:count("Things", { p = args.p }, { filter = "n = :n", values = { n = 1 } }) == 3)
      assert(db:count("Things/ByN", { p = args.p, n = 1 }) == 3)
      return { before, #db:batch_get({ Things = { a, b, c } }).Things }
    end,
  },
}
