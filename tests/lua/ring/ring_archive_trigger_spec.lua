--- A `deliver` trigger writes to another group than the one that has its record and its progress. A restore keeps their
-- order only if their stamps do. Jobs and webhooks send their requests in the same way.
local archive = require "archive"
local cluster = require "cluster"
local ring = require "ring"
local server = require "server"
local surroundings = require "surroundings"

local AHEAD_MS = 60000 -- the nodes would correct a difference of up to 10 s
local MODULES = {
  copies = [[return {
    table = "Copies", partition_key = "Id:N",
    procedures = { has_copy = function(db, key) return db:get("Copies", key) and "yes" or "no" end },
  }]],
  orders = [[return {
    table = "Orders", partition_key = "Id:N", stream = "new_image",
    triggers = { copy = { on = { "insert" }, deliver = function(record, db)
      local key = { Id = record.new.Copy }
      if not record.new.Checks or db:call("has_copy", key) == "no" then assert(db:put("Copies", key)) end
    end } },
  }]],
}

--- The time of the last change in a reply to ARCHIVE LOG. A stamp without flags comes only before a change.
---@param reply string
---@return integer
local function last_write_ms(reply)
  local log = server.execute("echo " .. assert(reply:match '"data":"(.-)"', reply) .. " | base64 -d")
  local stamp_key = "\0\0\7\0\0\0\0"
  return (("<i8"):unpack(log, (assert(log:match(".*" .. ("<BI2I4"):pack(1, #stamp_key, 49) .. stamp_key .. "\0()")))))
end

describe("an archived ring in which one leader's clock is ahead", function()
  local scripts

  after_each(function()
    ring.close()
    server.remove(scripts)
  end)

  it("stamps a trigger's progress no earlier than its write, and that no earlier than its record", function()
    scripts = server.new_folder()
    for name, text in pairs(MODULES) do
      assert(io.open(("%s/%s.lua"):format(scripts, name), "w")):write(text):close()
    end
    local folder, nodes = ring.open("--voters", "1", "--partitions", "4", "--scripts", scripts)
    ring.start("n1", "--ring", "--bootstrap-expect", "1")
    ring.start "n2"
    ring.wait_for_balance("n1", 2)
    ring.must("n1", "RING GROUPS 1")
    cluster.wait_until("there is one group", function() return #cluster.ask("n1", "RING").groups == 1 end)
    nodes.n2:stop() -- it has taken n1's time when it joined
    surroundings.set_clock(folder .. "/n2.clock", AHEAD_MS / 1000)
    ring.start "n2"
    ring.must("n1", "RING GROUPS 2")
    local groups = {} -- by leader
    cluster.wait_until("each node leads a group", function()
      local now = cluster.ask("n1", "RING")
      for _, group in ipairs(now.groups) do groups[group.leader or ""] = group.group end
      return now.balanced and #now.groups == 2 and now.groups[1].leader ~= now.groups[2].leader, now.step
    end)

    local cursors, id = {}, 0
    local function ask(action, node, more)
      return ring.must("n1", ("ARCHIVE %s %s %s"):format(action, groups[node]:sub(2), more or ""))
    end
    local function new_id_at(node, name)
      repeat id = id + 1 until cluster.ask("n1", ('RING WHERE %s {"Id":%d}'):format(name, id)).group == groups[node]
      return id
    end
    for _, node in ipairs { "n1", "n2" } do
      ask("START", node, "here")
      cursors[node] = ask("PAGE", node):match '"cursor":"(.-)"'
    end

    -- The last write at n1 is the progress or the copy, and follows a write at n2. A call can tell the time by itself,
    -- so only the last order makes one.
    for _, way in ipairs { { "n1", "n2" }, { "n2", "n1" }, { "n1", "n2", checks = true } } do
      local order, copy = new_id_at(way[1], "Orders"), new_id_at(way[2], "Copies")
      local before_ms = archive.now_ms() + AHEAD_MS
      ring.must("n1", ('PUT Orders {"Id":%d,"Copy":%d,"Checks":%s}'):format(order, copy, way.checks or false))
      nodes.n1:wait_for_triggers "Orders"
      assert.matches('"Id":' .. copy, ring.must("n1", ('GET Copies {"Id":%d} CONSISTENT'):format(copy)))
      local late_ms = last_write_ms(ask("LOG", "n1", cursors.n1)) - before_ms
      assert(late_ms >= 0, ("from %s to %s, n1 is %d ms too early"):format(way[1], way[2], -late_ms))
    end
  end)
end)
