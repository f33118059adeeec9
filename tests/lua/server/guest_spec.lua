--- The embedded engine in a program that forks, runs commands, or opens many databases.
local scratch = require "scratch"
local server = require "server"

local HEAD = [[
  local perilune, process, socket = require "perilune", require "process", require "socket"
  io.stdout:setvbuf "no"
  local function open(path, options)
    options = options or {}
    options.path, options.log, options.sync = path and FOLDER .. "/" .. path, "off", options.sync or "never"
    local db = assert(perilune.open(options))
    db:create_table { table = "Notes", partition_key = "Id:N", stream = "keys_only" }
    return db
  end
  local function store(db, first, last, bytes)
    for id = first, last do assert(db:put("Notes", { Id = id, Text = ("x"):rep(bytes or 10) })) end
  end
  local function signal(name) io.open(FOLDER .. "/" .. name, "w"):close() end
  local function await(name)
    for _ = 1, 6000 do
      if os.remove(FOLDER .. "/" .. name) then return end
      socket.sleep(0.01)
    end
    error("no signal " .. name)
  end
  local function checksums()
    local pipe <close> = io.popen("find " .. FOLDER .. "/db -type f | sort | xargs cksum")
    return pipe:read "a"
  end
]]

local folder

-- A child leaves the inherited database's memory allocated.
local function run(source, limit_kb)
  scratch.write_scripts(folder, { ["program.lua"] = ("local FOLDER = %q\n"):format(folder) .. HEAD .. source })
  local limit = limit_kb and ("ulimit -v %d; "):format(limit_kb) or ""
  return (server.execute(('ulimit -n "$(ulimit -Hn)"; %sASAN_OPTIONS=$ASAN_OPTIONS:detect_leaks=0 "$PL_LUA" %s')
    :format(limit, folder .. "/program.lua")))
end

describe("an embedded database #direct", function()
  before_each(function() folder = scratch.directory() end)
  after_each(scratch.clean)

  for name, arguments in pairs { ["on a disk"] = '"db"', ["in memory"] = "nil, { memory = true }" } do
    it(name .. " refuses every use in a forked child", function()
      assert.are.equal("3\n", run(([[
        local db = open(%s)
        store(db, 1, 2)
        local tail = db:tail "Notes"
        if process.fork() == 0 then
          local uses = { tail, function() tail:position() end, function() db:put("Notes", { Id = 9 }) end }
          for name, method in pairs(getmetatable(db).__index) do
            if name ~= "close" then uses[name] = function() method(db, "Notes") end end
          end
          function uses.transact() db:transact(print) end
          function uses.query() db:query("Notes", { Id = 1 }) end
          function uses.query_page() db:query_page("Notes", { Id = 1 }) end
          for name, use in pairs(uses) do
            local _, message = pcall(use)
            if not tostring(message):find "opened before a fork" then print(name, message) end
          end
          assert(tail:close() and db:close())
          os.exit(true, true)
        end
        assert(process.wait())
        store(db, 3, 3)
        print((db:count "Notes"))
      ]]):format(arguments)))
    end)
  end

  it("is left untouched by a child that closes or collects it", function()
    assert.are.equal("30\n", run [[
      local db = open "db"
      store(db, 1, 20, 100000)
      local before = checksums()
      for _, closes in ipairs { true, false } do
        if process.fork() == 0 then return closes and db:close() end
        assert(process.wait())
      end
      assert(checksums() == before)
      store(db, 21, 30)
      db:close()
      print((open("db"):count "Notes"))
    ]])
  end)

  it("is left untouched by a child that returns from a function of the database", function()
    assert.are.equal(("refused\n"):rep(3) .. "3\n", run [[
      local db, is_child = open("db", { sync = "always" })
      local function fork()
        local before = checksums()
        is_child = process.fork() == 0
        assert(is_child or (process.wait() and checksums() == before))
      end
      assert(db:define { table = "Own", partition_key = "Id:N",
        before_write = function(_, new) if new.Id == 1 then fork() end return true end,
        procedures = { add = function(tx) tx:put("Own", { Id = 2 }) fork() end } })
      for _, use in ipairs {
        function() return db:put("Own", { Id = 1 }) end,
        function() return db:call "add" end,
        function() return db:transact(function(tx) tx:put("Own", { Id = 3 }) fork() end) end,
      } do
        local _, message = pcall(use)
        if is_child then
          print(tostring(message):find "opened before a fork" and "refused" or message)
          os.exit(true, true)
        end
      end
      print((db:count "Own"))
    ]])
  end)

  it("stays locked against a child, and can be opened again while that lives", function()
    assert.are.equal("in use\n20\n", run [[
      local db = open "db"
      if process.fork() == 0 then
        await "try"
        print((select(2, perilune.open(FOLDER .. "/db")):match "in use"))
        signal "tried"
        return await "end"
      end
      for id = 1, 20 do
        if process.fork() == 0 then os.exit(true) end
        db:close()
        db = open "db"
        store(db, id, id)
      end
      signal "try"
      await "tried"
      print((db:count "Notes"))
      signal "end"
    ]])
  end)

  it("can be opened by a daemon whose parent has ended without closing it", function()
    assert.are.equal("4\n", run [[
      local inherited = open "db"
      store(inherited, 1, 2)
      if process.fork() ~= 0 then os.exit(true) end
      local db
      for _ = 1, 6000 do
        db = perilune.open { path = FOLDER .. "/db", log = "off" }
        if db then break end
        socket.sleep(0.01)
      end
      store(db, 3, 3)
      inherited:close()
      assert(not perilune.open(FOLDER .. "/db"))
      store(db, 4, 4)
      db:close()
      print((open("db"):count "Notes"))
    ]])
  end)

  it("gives no descriptor to a command", function()
    local listing = run [[
      local db, other = open("db", { runs = "on" }), open(nil, { memory = true })
      store(db, 1, 10)
      store(other, 1, 10)
      os.execute "ls -l /proc/self/fd/"
    ]]
    assert.matches(" 1 %-> ", listing)
    assert.not_matches("/db/", listing)
    assert.not_matches("memfd", listing)
  end)

  local MANY = [[
    local all = {}
    for i = 1, 300 do
      all[i] = open("db" .. i)
      store(all[i], 1, 3)
    end
    print(#all, #("x"):rep(100e6))
    os.exit(true)
  ]]

  it("leaves the program its address space beside 299 others #long", function()
    assert.are.equal("300\t100000000\n", run(MANY))
  end)

  -- AddressSanitizer cannot start under a limit.
  if (os.getenv "PL_BUILD" or ""):find "release$" then
    it("does so under ulimit -v too #long", function()
      assert.are.equal("300\t100000000\n", run(MANY, 2000000))
    end)

    for way, source in pairs {
      puts = "store(db, 1, 400, 100000)",
      ["a load"] = "assert(db:load('Notes', coroutine.wrap(function() for id = 1, 400 do yield(note(id)) end end)))",
      procedures = "for id = 1, 400 do assert(db:call('add', { id = id })) end",
      transactions = "for id = 1, 400 do assert(db:transact(function(tx) add(tx, { id = id }) end)) end",
      ["a loop over a scan"] = "store(db, 1, 1) for _ in db:scan 'Notes' do store(db, 1, 400, 100000) break end",
      triggers = "for id = 1, 400 do assert(db:put('Own', { Id = id })) end db:run_due()",
      ["a job"] = "assert(db:run_job 'fill') db:run_due()",
    } do
      it(("grows under ulimit -v through %s #long"):format(way), function()
        assert.are.equal("400\n400\n", run(([[
          local db = open("db", { memory_bytes = 4 << 20 })
          local yield = coroutine.yield
          local function note(id) return { Id = id, Text = ("x"):rep(100000) } end
          local function add(tx, args) tx:get("Notes", { Id = 1 }) return tx:put("Notes", note(args.id)) end
          assert(db:define { table = "Own", partition_key = "Id:N", stream = "keys_only", procedures = { add = add },
            triggers = { add = { run = function(records, tx)
              for _, record in ipairs(records) do add(tx, { id = record.keys.Id }) end
            end } },
            jobs = { fill = { cron = "0 0 1 1 *", run = function(tx)
              for id = 1, 400 do assert(add(tx, { id = id })) end
            end } } })
          %s
          print((db:count "Notes"))
          os.exit(true)
        ]]):format(source), 400000) .. run("print((open('db'):count 'Notes'))", 400000))
      end)
    end
  end
end)
