--- One word means one thing, so retired words stay out of the sources. When you retire a name, add it here.
local server = require "server"

-- A Perl pattern, where it is retired, and what to write instead.
local RETIRED = {
  { "pl_fetcher|page_fetcher|pl_(txn|snapshot|rehearsal|router)_fetch", "server lua", "load" },
  { "(?<!atomic_)(?<!pre)fetch", "server/storage/store server/node/router server/node/replica", "load, from the disk" },
  { "(?<!atomic_)(?<!pre)fetch", "server/daemon/proxy server/daemon/cache", "fill, from a cache's origin" },
  { "pl_parking|pl_parked\\b|(op|attempt)(->|\\.)parked", "server lua", "cold" },
  { "\\bpark", "server/storage server/node/router server/daemon/rpc", "cold: only a call in db:wait is parked" },
  { "pl_deadline(_(in|passed|cond_init|begin|extend))?\\b", "server lua", "timed wait, or a function's time limit" },
  { "deadline", "server/engine/script/sandbox", "time limit: a deadline is an attempt's last time to commit" },
  { "pl_edition_|edition\\.h|edition_error|(check|of)_edition", "server lua", "rules, as in diagnostics/rules.h" },
}

local is_old = {}
for line in io.lines "tests/old-files" do is_old[line] = true end

describe("the sources do not say", function()
  for _, row in ipairs(RETIRED) do
    local pattern, folders, successor = table.unpack(row)
    it(("%s in %s"):format(pattern, folders), function()
      local said, code = server.execute(("grep -rniP --include='*.[ch]' %s %s"):format(server.quote(pattern), folders))
      assert(code <= 1, said)
      local found = {}
      for line, path in said:gmatch "(([^:\n]+):[^\n]*)" do
        if not is_old[path] then found[#found + 1] = line end
      end
      assert(#found == 0, ("write %s:\n%s"):format(successor, table.concat(found, "\n")))
    end)
  end
end)
