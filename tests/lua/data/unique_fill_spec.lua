--- A unique index admits no duplicate while it is filled.
local line_client = require "line_client"
local eventually = require "eventually"
local scratch = require "scratch"
local server = require "server"

-- The migration fails for the item 0, and so the index waits until the test deletes that.
local GATE = "migrations = { { name = 'gate', run = function(item) assert(item.Id ~= 0) end } }"
local MODULE = "return { table = 'Staff', partition_key = 'Org:N', sort_key = 'Id:N', %s }"
local SMALL, LARGE = 1, 2

for kind, project in pairs { plain = "", computed = "project = function(item) return { Mail = item.Mail } end" } do
  describe(("a %s unique index that is being filled #direct"):format(kind), function()
    local running, client

    local function put(org, id, mail) return (client:ask('PUT Staff {"Org":%d,"Id":%d,"Mail":"%s"}', org, id, mail)) end
    local function puts(org, from, to, prefix)
      local all = {}
      for id = from, to do
        all[#all + 1] = ('{"put":"Staff","item":{"Org":%d,"Id":%d,"Mail":"%s%d"}}'):format(org, id, prefix, id)
      end
      return (client:ask("TRANSACT [%s]", table.concat(all, ",")))
    end

    setup(function()
      local scripts = scratch.scripts { ["staff.lua"] = MODULE:format "" }
      running = assert(server.start(scripts .. "/log", "--data", scratch.directory() .. "/db", "--scripts", scripts))
      client = line_client.connect(running.address)
      assert.matches("^OK", put(0, 0, "gate"))
      assert.matches("^OK", puts(SMALL, 1, 20, "m"))
      for from = 1, 4200, 100 do assert.matches("^OK", puts(LARGE, from, from + 99, "m")) end
      local index = ("indexes = { ByMail = { sort_key = 'Mail:S', unique = true, %s } }, "):format(project)
      scratch.write_scripts(scripts, { ["staff.lua"] = MODULE:format(index .. GATE) })
      assert.are.equal("OK", (client:ask "RELOAD"))
    end)
    teardown(function()
      client:close()
      running:stop()
      scratch.clean()
    end)

    it("refuses the value of an item that it has not reached", function()
      assert.matches("^ERR WriteRejectedException the unique index ByMail", put(SMALL, 100, "m7"))
      assert.matches("^ERR WriteRejectedException", put(SMALL, 8, "m7"))
      assert.matches("%[WriteRejected%]", client:ask(
        'TRANSACT [{"put":"Staff","item":{"Org":%d,"Id":100,"Mail":"m7"}}]', SMALL) .. "")
    end)

    it("takes new values, unchanged ones and swaps", function()
      assert.matches("^OK", put(SMALL, 101, "new"))
      assert.matches("^OK", (client:ask('PUT Staff {"Org":%d,"Id":4200,"Mail":"m4200","Age":1}', LARGE)))
      assert.matches("^OK", (client:ask('TRANSACT [{"put":"Staff","item":{"Org":1,"Id":1,"Mail":"m2"}},' ..
        '{"put":"Staff","item":{"Org":1,"Id":2,"Mail":"m1"}}]')))
    end)

    it("has a new value wait if its partition key has too many items, until it is active", function()
      assert.matches("^ERR RequestLimitExceeded the unique index ByMail is being filled", put(LARGE, 5000, "new"))
      assert.matches("^ERR RequestLimitExceeded the unique index ByMail", puts(LARGE, 5000, 5001, "new"))
      assert.matches("^OK", (client:ask 'DEL Staff {"Org":0,"Id":0}'))
      eventually("the index is active", function() return not client:ask "DESCRIBE Staff":find "backfilling" end)
      assert.matches("^OK", put(LARGE, 5000, "new"))
      assert.is_nil(client:ask "DESCRIBE Staff":find "duplicates")
    end)
  end)
end
