--- A lending library, whose procedures packaging/train calls. They differ from those of bench/ on purpose, so that
--- the benchmarks show what other programs gain.

---@type table<string, perilune.procedure>
local procedures = {}

-- Gets, an update and puts, in three tables.
function procedures.lend(db, args)
  local reader = db:get("Readers", { Name = args.reader }) or { Name = args.reader, Loans = 0 }
  local book = db:get("Books", { Isbn = args.isbn })
  if not book then return { lent = false } end
  db:update("Books", { Isbn = args.isbn }, { add = { Copies = -1 }, set = { LastReader = args.reader } })
  db:put("Loans", { Reader = args.reader, Number = args.number, Isbn = args.isbn, Due = os.time() + args.days * 86400 })
  reader.Loans = reader.Loans + 1
  db:put("Readers", reader)
  return { lent = true, title = book.Title }
end

-- The first item of an index, a delete and two updates.
function procedures.give_back(db, args)
  local loan = assert(db:query_page("Loans/ByDue", { Reader = args.reader }, { limit = 1 })).items[1]
  if not loan then return 0 end
  db:delete("Loans", { Reader = loan.Reader, Number = loan.Number })
  db:update("Books", { Isbn = loan.Isbn }, { add = { Copies = 1 } })
  db:update("Readers", { Name = loan.Reader }, { add = { Loans = -1 } })
  return 1
end

-- One hot item, which is read again after its update.
function procedures.count_visit(db, args)
  local key = { Name = "hall " .. args.hall }
  db:update("Readers", key, { add = { Visits = 1, Minutes = args.minutes } })
  return db:get("Readers", key).Visits
end

-- Nested values, strings and floats.
function procedures.review(db, args)
  local book = db:get("Books", { Isbn = args.isbn })
  if not book then return 0 end
  local reviews = (book.Reviews or {}) --[[@as table]]
  table.insert(reviews, 1, { By = args.reader, Stars = args.stars, Text = ("%d stars"):format(args.stars) })
  reviews[4] = nil
  book.Reviews, book.Rating = reviews, ((book.Rating or 3) * 3 + args.stars) / 4
  db:put("Books", book)
  return book.Rating
end

-- Only reads.
function procedures.overdue(db, args)
  local isbns = {}
  for loan in db:query("Loans", { Reader = args.reader }) do
    if loan.Due < os.time() + 7 * 86400 then isbns[#isbns + 1] = loan.Isbn end
  end
  return { count = #isbns, first = isbns[1] }
end

return {
  table = "Loans",
  partition_key = "Reader:S",
  sort_key = "Number:N",
  indexes = { ByDue = { sort_key = "Due:N" } },
  procedures = procedures,
}
