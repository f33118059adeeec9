--- What the log says after a crash in a Lua function, and the manual's steps that end a series of crashes.
local cluster = require "cluster"
local json = require "ways.json"
local server = require "server"

local PLANTED = 'ASAN_OPTIONS="$ASAN_OPTIONS:verify_asan_link_order=0:handle_segv=0" ' ..
  'LD_PRELOAD="$PL_BUILD/tests/lua/crashes.so"'

local function orders(fields)
  return 'return { table = "Orders", partition_key = "Id:N", stream = "new_image", ' .. fields .. " }"
end

local function billing(is_paused)
  return orders(([[triggers = { bill = { paused = %s, run = function(records, db)
    for _, record in ipairs(records) do
      db:update("Bills", { Id = record.new.Id }, { add = { Times = 1, Early = record.new.Note < "m" and 1 or 0 } })
    end
  end } }]]):format(is_paused))
end

local function migrating(body)
  return orders(('migrations = { { name = "notes", run = function(item) %s end } }'):format(body))
end

describe("a crash #direct", function()
  local folder, nodes, environment

  local function save(name, text)
    local file <close> = assert(io.open(("%s/scripts/%s.lua"):format(folder, name), "w"))
    file:write(text)
  end

  local function last_line(name) return (server.execute(("tail -n 1 %s/%s.log"):format(folder, name))) end
  local function ask(line) return (nodes.n1:shell("-c", line)) end
  local function await(line, pattern)
    cluster.wait_until(line, function()
      local reply = ask(line)
      return reply:find(pattern), reply
    end)
  end

  local function serve(...)
    nodes.n1 = assert(server.start_with(environment .. " prlimit --core=0", folder .. "/n1.log",
      "--data", folder .. "/n1", "--scripts", folder .. "/scripts", ...))
  end

  local function crash_by(line)
    ask(line)
    assert.are_not.equal(0, cluster.wait_for_end "n1")
    return last_line "n1"
  end

  before_each(function()
    environment = PLANTED
    folder, nodes = cluster.open(function(_, line) return ("ulimit -c 0; exec env %s %s"):format(environment, line) end)
    server.execute(("mkdir %s/scripts"):format(folder))
    save("bills", [[return { table = "Bills", partition_key = "Id:N",
      procedures = { echo = function(_, args) return args.text < "m" end },
      jobs = { sum = { cron = "@daily", paused = true,
        run = function(db) print(db:get("Bills", { Id = 1 }).Note < "m") end } } }]])
  end)
  after_each(cluster.close)

  it("names a procedure or a job, also in JSON and after an overflow of the stack", function()
    serve()
    assert.matches("error the server has crashed: SIGABRT .* the procedure echo\n",
      crash_by 'CALL echo {"text":"planted abort"}')
    serve("--log-format", "json")
    ask 'PUT Bills {"Id":1,"Note":"planted overflow"}'
    assert.matches("^SIGSEGV .* the job sum$", json.read(crash_by "JOB sum").details)
  end)

  it("names a migration, which can be paused and resumed", function()
    save("orders", orders "")
    serve()
    ask 'PUT Orders {"Id":1,"Note":"planted abort"}'
    save("orders", migrating 'error("paused")')
    cluster.stop "n1"
    serve()
    cluster.wait_for("n1", "a migration has stopped")
    save("orders", migrating "return { Id = item.Id, Early = item.Note < 'm' }")
    assert.matches("the migration Orders/notes\n", crash_by "RELOAD")
    serve("--hold", "yes")
    assert.matches("planted abort", ask 'GET Orders {"Id":1}')
    save("orders", migrating 'error("paused")')
    assert.does_not.match("^ERR", ask "RELOAD")
    cluster.stop "n1"
    serve()
    save("orders", migrating "return { Id = item.Id, Length = 0 }")
    ask "RELOAD"
    await('GET Orders {"Id":1}', "Length")
  end)

  it("names a trigger, and three nodes come back with its whole backlog", function()
    local names = { "n1", "n2", "n3" }
    local function start(name, ...) cluster.start(name, { "--scripts", folder .. "/scripts", ... }) end
    local function reload(is_paused)
      save("orders", billing(is_paused))
      await("RELOAD", "^[^E]")
    end
    local function put(from, to)
      for id = from, to do await(('PUT Orders {"Id":%d,"Note":"fine"}'):format(id), "^OK") end
    end
    local function restart_in_turn()
      for _, name in ipairs(names) do
        cluster.wait_for_list "any one node may fail"
        cluster.stop(name)
        start(name)
      end
    end

    save("orders", billing(false))
    start("n1", "--bootstrap-expect", "1", "--name", "n1", "--partitions", "4")
    start("n2", "--join", nodes.n1.peer)
    start("n3", "--join", nodes.n1.peer)
    cluster.wait_for_list "any one node may fail"
    put(1, 10)
    ask 'PUT Orders {"Id":0,"Note":"planted abort"}'
    cluster.wait_until("two leaders have crashed", function()
      local count = 0
      for _, name in ipairs(names) do count = count + (last_line(name):find "the trigger Orders/bill\n" and 1 or 0) end
      return count >= 2
    end)

    for _, name in ipairs(names) do cluster.kill(name) end
    for _, name in ipairs(names) do start(name, "--hold", "yes") end
    put(11, 20)
    reload(true)
    restart_in_turn()
    put(21, 30)
    environment = ""
    restart_in_turn()
    reload(false)
    await("COUNT Bills FILTER Times = 1", '"count":31,')
  end)
end)
