--- A large import sorts its rows, and `--data` fills an empty table directly. Neither may change the result.
local mount = require "mount"
local perilune = require "perilune"
local workbench = require "workbench"

local SEED = math.tointeger(tonumber(os.getenv "PL_SEED")) or 146
local KEYS = 'partition_key = "P:S", sort_key = "S:N", attributes = { X = "N?" }, ttl = "E"'
local GLOBAL = 'ByG = { partition_key = "G:S", sort_key = "N:N", project = "keys_only" }'
local LOCAL = 'ByN = { sort_key = "N:N", project = { "G" } }'
local IN_FILE_ORDER = "before_write = function(_, new) return new or true end"

describe("the order of an import #direct", function()
  local at
  setup(function()
    at = workbench.open()
    math.randomseed(SEED)
  end)
  teardown(function() at:close() end)

  --- Long keys share their records in the store.
  local function some_text(count)
    local number = math.random(count)
    return number % 50 == 0 and ("k"):rep(700) .. number or "k" .. number
  end

  local function some_row(padding)
    local key, dice = ('"P":"%s","S":%d'):format(some_text(1500), math.random(8)), math.random(100)
    if dice <= 8 then return ('{"DeleteRequest":{"Key":{%s}}}'):format(key) end
    if dice == 9 then return ('{%s,"X":"no number"}'):format(key) end
    if dice == 10 then return ('{%s,"N":'):format(key) end
    if dice == 11 then return '{"S":1,"N":1}' end
    if dice == 12 then return ('{%s,"G":null,"N":1}'):format(key) end
    if dice <= 20 then return ('{%s}'):format(key) end
    if dice == 21 then return ('{"P":{"S":"%s"},"S":{"N":"1"},"E":{"N":"4000000000"}}'):format(some_text(1500)) end
    return ('{%s, "G":"%s","N":%d,"E":%d,"V":"%s"}')
      :format(key, some_text(200), math.random(3), 4000000000 + math.random(9), ("v"):rep(math.random(padding)))
  end

  --- The first 64 MB of a file are never sorted. Rows that are mostly spaces get past them quickly.
  local function write_file(name, count, padding)
    local file <close> = assert(io.open(at.folder .. "/" .. name, "w"))
    for i = 1, 65 do file:write(('{"P":"k%d",%s"S":1}\n'):format(i, (" "):rep(1 << 20))) end
    for _ = 1, count do file:write(some_row(padding), "\n") end
  end

  local function define(...)
    at:stop()
    at:run "rm -rf data tables rejected* progress && mkdir tables"
    at:write("tables/t.lua", ('return { table = "Things", %s }'):format(table.concat({ KEYS, ... }, ", ")))
  end

  local function serve() at:serve("data", "--scripts", at.folder .. "/tables") end

  local function command(flags, file)
    return ("perilune import --rejected rejected --progress progress %s Things %s"):format(flags, file or "rows")
  end

  local function outcome(said, code)
    assert.matches('"ok":true', at:ask "CHECK")
    local indexes = at:ask "DESCRIBE Things":match '"index_state":.*' or ""
    return {
      code = code,
      summary = said:match "imported %d+ items",
      deleted = said:match "and deleted %d+",
      replaced = said:match "%d+ rows? replaced" or said:match "skipped %d+",
      items = at:run "perilune export $AT Things 2>/dev/null | sort | md5sum",
      indexes = indexes:gsub('"id":%d+', ""),
      rejected = at:run "jq -c '[.line, .reason, .row]' rejected | md5sum",
    }
  end

  local function through_server(line, ...)
    define(...)
    serve()
    return outcome(at:execute(line))
  end

  local function at_rest(flags, prefix, ...)
    define(...)
    local said, code = at:execute(prefix .. command("--data data --scripts tables " .. flags))
    serve()
    return outcome(said, code)
  end

  describe("does not show in the items, the indexes, the rejected rows or the exit code", function()
    setup(function() write_file("rows", 25000, 3000) end)

    for _, case in ipairs {
      { "with a global index #long", "", GLOBAL },
      { "with --duplicates last, and both kinds of index", "--duplicates last", GLOBAL .. ", " .. LOCAL },
      { "with a local index #long", "", LOCAL },
      { "with --if-absent #long", "--if-absent", GLOBAL },
    } do
      it(case[1], function()
        local flags, indexes = case[2], ("indexes = { %s }"):format(case[3])
        local import = command("$AT " .. flags)
        local expected = through_server(import, indexes, IN_FILE_ORDER)
        assert.are.equal(1, expected.code)
        assert.is_true(tonumber(expected.summary:match "%d+") > 5000)
        assert.are.same(expected, through_server(import, indexes), "seed " .. SEED)
        assert.are.same(expected, through_server("TMPDIR=/no/folder " .. import, indexes), "seed " .. SEED)
        local pausing = "(head -n 9000 rows; sleep 1.5; tail -n +9001 rows) | " .. command("$AT " .. flags, "-")
        assert.are.same(expected, through_server(pausing, indexes), "seed " .. SEED)
        assert.are.same(expected, at_rest(flags, "", indexes), "seed " .. SEED)
        assert.are.same(expected, at_rest(flags, "TMPDIR=/no/folder ", indexes), "seed " .. SEED)
        assert.are.same(expected, at_rest(flags, "", indexes, 'stream = "keys_only"'), "seed " .. SEED)
      end)
    end

    it("if the temporary folder has little space #long", function()
      local disk, why_not = mount.new("tmpfs", 60)
      if not disk then return pending(why_not) end
      finally(function() disk:remove() end)
      write_file("large", 150000, 3000)
      local import = command("$AT", "large")
      local cramped = disk:command(("cd %s && TMPDIR=%s %s"):format(at.folder, disk.path, import))
      local function unordered(line, ...)
        local got = through_server(line, ...)
        got.rejected = at:run "jq -c '[.line, .reason, .row]' rejected | sort | md5sum"
        return got
      end
      assert.are.same(unordered(import, IN_FILE_ORDER), unordered(cramped), "seed " .. SEED)
      assert.are.equal("", (disk:execute("ls -A " .. disk.path)))
    end)

    it("if the file's end is damaged", function()
      at:run "gzip -1 <rows | head -c -20000 >cut"
      local expected = through_server(command("$AT", "cut"), IN_FILE_ORDER)
      assert.are.equal(1, expected.code)
      assert.is_nil(expected.summary)
      assert.are.same(expected, through_server(command("$AT", "cut")))
      define()
      local said, code = at:execute(command("--data data --scripts tables", "cut"))
      serve()
      assert.are.same(expected, outcome(said, code))
    end)

    it("nor in the stream records of each item", function()
      local function records(...)
        through_server(command "$AT --duplicates last", 'stream = "new_image"', ...)
        at:stop()
        local db <close> = assert(perilune.open { path = at.folder .. "/data" })
        local by_key, count = {}, 0
        for record in db:tail("Things", { from = "oldest" }) do
          local key = record.keys.P .. " " .. record.keys.S
          by_key[key] = ("%s %s %d"):format(by_key[key] or "", record.event, #(record.new and record.new.V or ""))
          count = count + 1
        end
        assert.is_true(count > 15000)
        return by_key
      end
      assert.are.same(records(IN_FILE_ORDER), records(), "seed " .. SEED)
    end)

    for _, case in ipairs { { "INT", "" }, { "KILL", "" }, { "INT", "TMPDIR=/no/folder " } } do
      it(("after a SIG%s, and %sthe same command"):format(case[1], case[2]), function()
        local import = command "$AT --duplicates last"
        local expected = through_server(import, IN_FILE_ORDER)
        expected.rejected = at:run "jq -c '[.line, .reason, .row]' rejected | sort | md5sum"
        define "throughput = { read = 1000000, write = 40 }" -- its reserve lasts for a quarter of the rows
        serve()
        at:execute(([[set -m; %s &
          until perilune shell $AT -c 'DESCRIBE Things' | jq -e '.items > 1500'; do sleep 0.05; done
          sleep 1.2; kill -%s $!; wait]]):format(import, case[1]))
        if case[1] == "INT" then assert.matches("\nsorted until 25065 ", at:read "progress") end
        at:write("tables/t.lua", ('return { table = "Things", %s }'):format(KEYS))
        serve()
        local got = outcome(at:execute(case[2] .. import))
        got.rejected = at:run "cat rejected* | jq -c '[.line, .reason, .row]' | sort -u | md5sum"
        got.replaced, expected.replaced = nil, nil -- it counts the rows that were sent twice
        assert.are.same(expected, got)
      end)
    end
  end)

  it("sends what it has sorted when a pipe pauses", function()
    write_file("few", 0, 0)
    define()
    serve()
    at:run([[(cat few; echo '{"P":"late","S":1}'; yes '' | head -c 70000
      until perilune shell $AT -c 'GET Things {"P":"late","S":1}' | grep -q late; do sleep 0.1; done) | ]]
      .. command("$AT", "-"))
  end)
end)
