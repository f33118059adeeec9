--- The accounts of tests/consistency/bank.h, with what auditor.h compares them to.
return {
  table         = "Accounts",
  partition_key = "Id:S",
  stream        = "new_and_old_images",

  indexes = {
    ByMoney = { partition_key = "Money:N" },
    ByRemainder = {
      partition_key = "Remainder:N",
      project = function(account) return { Remainder = account.Money % 7, Money = account.Money } end,
    },
  },

  triggers = {
    -- It adds differences, so a record that is lost or repeated leaves a wrong total.
    add_up = {
      run = function(records, db)
        for _, record in ipairs(records) do
          local difference = (record.new and record.new.Money or 0) - (record.old and record.old.Money or 0)
          db:update("Totals", { Id = record.keys.Id .. " total" }, "ADD Money :d", { values = { d = difference } })
        end
      end,
    },
  },

  procedures = {
    -- It writes what it has computed from its reads, so a conflict that is overlooked changes the bank's sum.
    share = function(db, args)
      local one, other = db:get("Accounts", { Id = args.one }), db:get("Accounts", { Id = args.other })
      local sum = (one and one.Money or 0) + (other and other.Money or 0)
      db:put("Accounts", { Id = args.one, Money = sum // 2 })
      db:put("Accounts", { Id = args.other, Money = sum - sum // 2 })
    end,
  },
}
