--- A region whose damaged journal was cut: it accepts no write that might never be replicated.
local cluster = require "cluster"
local regions = require "regions"
local server = require "server"

local ask, says, wait_for = regions.ask, cluster.says, regions.wait_for

for kind, flags in pairs { server = {}, ["cluster of one node"] = { nodes = 1 } } do
  describe("a region that is a " .. kind .. ", after its journal was cut,", function()
    local folder, nodes

    local function put(name, table_name, key) wait_for(name, ('PUT %s {"K":"%s"}'):format(table_name, key), "OK") end
    local function arrives(name, key) wait_for(name, ('GET Things {"K":"%s"}'):format(key), key) end

    local function is_refused(table_name)
      wait_for("us", ('PUT %s {"K":"refused"}'):format(table_name), "because the journal was cut")
    end

    local function start_without_links()
      regions.set_links("cut", "us")
      assert(regions.start_node "us")
    end

    --- Write to a local table in us, kill it, damage that write in its journal, cut there, and start it again.
    local function cut_local_write()
      local key = "doomed"
      put("us", "Local", key)
      put("us", "Local", "last")
      cluster.kill "us"
      local path = server.execute(("grep -lF %s %s/us/journal/0/*.journal"):format(key, folder)):match "%S+"
      local file = assert(io.open(path, "r+b"))
      assert(file:seek("set", file:read "a":find(key, 1, true)))
      assert(file:write "damage"):close()
      local said, code = server.run("check", "--cut-journal", folder .. "/us")
      assert.are.equal(0, code, said)
      start_without_links()
    end

    local function cut_without_loss()
      regions.set_links("cut", "us")
      put("us", "Things", "unsent")
      cut_local_write()
    end

    before_each(function()
      folder, nodes = regions.open { us = { "--partitions", "2", nodes = flags.nodes }, eu = { "--partitions", "4" } }
      regions.start()
      for _, name in ipairs { "Things", "Others", "Local" } do
        wait_for("us", ('CREATE %s {"partition_key":"K:S"}'):format(name), "OK")
      end
      for _, name in ipairs { "Things", "Others" } do
        wait_for("us", ("REGION ADD %s eu"):format(name), "OK")
        wait_for("us", ("REGION WAIT %s"):format(name), '],"done":true')
      end
    end)
    after_each(regions.close)

    it("refuses only writes to global tables until it has caught up, and sends what it had not sent", function()
      cut_without_loss()
      is_refused "Things"
      says(ask("us", 'GET Things {"K":"unsent"}'), "unsent")
      put("us", "Local", "accepted")
      wait_for("us", "REGION LIST Things", "It waits for eu")
      says(ask("us", "REGION WAIT Things 0"), "the journal was cut")
      cluster.stop "us"
      start_without_links()
      is_refused "Things"

      regions.set_links("up", "us")
      local count = 0
      cluster.wait_until("us accepts a write while eu keeps writing", function()
        count = count + 1
        put("eu", "Things", "busy-" .. count)
        return ask("us", 'PUT Things {"K":"later"}') == "OK"
      end)
      for _, key in ipairs { "unsent", "later" } do arrives("eu", key) end
      cluster.wait_until("the file is gone", function()
        return not server.execute("ls " .. folder .. "/us"):find "fence"
      end)
      cluster.stop "us"
      start_without_links()
      put("us", "Others", "accepted")
    end)

    it("accepts no write before it is detached, even if it hears the other region first", function()
      -- A checkpoint could save a write from the cut, so an older copy of the directory loses it.
      cluster.stop "us"
      server.execute(("cp -a %s/us %s/copy"):format(folder, folder))
      assert(regions.start_node "us")
      put("us", "Things", "lost")
      arrives("eu", "lost")
      cluster.stop "us"
      server.execute(("rm -r %s/us && mv %s/copy %s/us"):format(folder, folder, folder))
      start_without_links()
      cut_local_write()
      regions.set_links("up", "us", "eu", true)
      put("eu", "Things", "pulled")
      arrives("us", "pulled")
      put("us", "Others", "accepted")
      is_refused "Things"
      regions.set_links("up", "us")
      cluster.wait_until("the table is detached", function()
        local said = ask("us", 'PUT Things {"K":"refused"}')
        says(said, "ERR")
        return said:find "is detached", said
      end)
    end)

    it("accepts writes to the one table that an operator keeps, also after a restart", function()
      cut_without_loss()
      is_refused "Things"
      says(regions.command("us", "keep", "Things"), "may never be replicated")
      assert.are.equal(0, select(2, regions.command("us", "keep", "Things", "--force")))
      put("us", "Things", "forced")
      cluster.stop "us"
      start_without_links()
      put("us", "Things", "restarted")
      is_refused "Others"
      regions.set_links("up", "us")
      for _, key in ipairs { "unsent", "forced", "restarted" } do arrives("eu", key) end
    end)

    it("does not wait for a region that is removed or empty", function()
      cut_without_loss()
      wait_for("us", "REGION REMOVE Things eu FORCE", "OK")
      put("us", "Things", "alone")
      is_refused "Others"
      cluster.stop "eu"
      server.remove(folder .. "/eu")
      assert(regions.start_node "eu")
      regions.set_links("up", "us")
      put("us", "Others", "alone")
    end)

    it("waits for nobody if the journal was sound", function()
      cluster.stop "us"
      assert.are.equal(0, select(2, server.run("check", "--cut-journal", folder .. "/us")))
      start_without_links()
      put("us", "Things", "accepted")
      assert.is_nil(nodes.us:read_log():find "the journal was cut")
    end)
  end)
end
