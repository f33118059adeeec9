--- Webhooks for many tenants, with real receivers: `ordered = false` and `--script-proxy`.
local eventually = require "eventually"
local receiver = require "receiver"
local recovery = require "recovery"
local scratch = require "scratch"
local server = require "server"
local store = require "store"

local MODULE = [[return { table = "Events", partition_key = "Tenant:N", sort_key = "No:N", stream = "new_image",
  triggers = { send = { ordered = false, deliver = function(record, db, http)
    local moved = db:get("Moves", { Url = record.new.Url })
    assert(http.request { url = moved and moved.To or record.new.Url, json = record.keys, timeout_ms = 600000 })
  end } } }]]

describe("webhooks #direct #threads", function()
  local folder, scripts, web, running, db

  local function start(...)
    running = assert(server.start(folder .. "/log", "--data", folder .. "/data", "--scripts", scripts, ...))
    db = recovery.connect(running)
  end

  local function put(first, last, no, url)
    assert.is_nil(store.each(db.client, first, last, function(tenant)
      return ('PUT Events {"Tenant":%d,"No":%d,"Url":"%s"}'):format(tenant, no, url)
    end))
  end

  local function move(from, to) db:must('PUT Moves {"Url":"%s","To":"%s"}', web.url .. from, web.url .. to) end

  local function await(path, count)
    eventually(count .. " different events have come to " .. path, function()
      local seen, different = {}, 0
      for _, request in ipairs(web:requests(path)) do
        different, seen[request.body] = different + (seen[request.body] and 0 or 1), true
      end
      return different == count, different
    end)
  end

  before_each(function()
    folder, web = scratch.directory(), receiver.start "http"
    scripts = scratch.scripts {
      ["events.lua"] = MODULE,
      ["moves.lua"] = 'return { table = "Moves", partition_key = "Url:S" }',
    }
  end)

  after_each(function()
    local code = running:stop()
    web:stop()
    scratch.clean()
    assert.are.equal(0, code)
  end)

  it("reach 490 tenants while ten addresses are dead, also across a kill", function()
    start("--script-hosts", web.host)
    for no = 1, 2 do
      put(1, 5, no, web.url .. "/fail")
      put(6, 10, no, web.url .. "/close")
      put(11, 500, no, web.url .. "/ok")
      if no == 1 then await("/ok", 490) end
    end
    running:kill()
    start("--script-hosts", web.host)
    put(11, 500, 3, web.url .. "/ok")
    await("/ok", 3 * 490)
    db:wait_for("STATS Events", '"lag_records":20,')
    move("/fail", "/back")
    move("/close", "/back")
    await("/back", 20)
    db:wait_for("STATS Events", '"lag_records":0,')
  end)

  it("reach the others while retries hang", function()
    start("--script-hosts", web.host)
    put(1, 20, 1, web.url .. "/fail")
    await("/fail", 20)
    move("/fail", "/hold/retries")
    await("/hold/retries", 2)
    put(1, 20, 2, web.url .. "/ok")
    await("/ok", 20)
    web:release "retries"
    await("/hold/retries", 20)
  end)

  it("go through the proxy, and only then to any host", function()
    local proxy <close> = receiver.start "http"
    for message, flags in pairs {
      ["needs --script-proxy"] = { "--script-hosts", "*", "--script-proxy", "" },
      ["--script-proxy: expected"] = { "--script-hosts", "*", "--script-proxy", "env" },
    } do
      local said = server.run("serve", "--in-memory", "--listen", "127.0.0.1:0", "--http", "off", "--scripts", scripts,
        table.unpack(flags))
      assert.matches(message, said, 1, true)
    end
    start("--script-proxy", proxy.url)
    put(1, 1, 1, web.url .. "/ok")
    db:wait_for("STATS Events", "host is not allowed")
    assert.are.equal(0, running:stop())
    start("--script-proxy", proxy.url, "--script-hosts", "*")
    proxy:await(web.url .. "/ok", 1)
    assert.are.equal(0, web:connection_count())
  end)
end)
