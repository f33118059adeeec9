--- A stream position stays usable after a restore, and skips nothing that is written afterwards.
local perilune = require "perilune"
local server = require "server"

describe("a stream position", function()
  it("gives every later record after a restore, also after a second one of the same backup", function()
    local folder = server.new_folder()
    finally(function() server.remove(folder) end)
    local function run(...)
      local said, code = server.run(...)
      assert.are.equal(0, code, said)
    end
    local function read(db, from)
      local reader, values = assert(db:tail("Notes", { from = from })), {}
      for record in reader do values[#values + 1] = record.new.V end
      return reader:position(), table.concat(values, " ")
    end
    local function write(db, ...)
      for _, value in ipairs { ... } do assert(db:put("Notes", { Id = 1, V = value })) end
      return (read(db, "latest"))
    end

    local db = assert(perilune.open { path = folder .. "/old" })
    assert(db:create_table { table = "Notes", partition_key = "Id:N", stream = "new_image" })
    local covered = write(db, "first")
    write(db, "saved")
    db:close()
    run("backup", "--data", folder .. "/old", folder .. "/backup")
    db = assert(perilune.open { path = folder .. "/old" })
    local lost = write(db, "lost", "lost too")
    db:close()

    for _, name in ipairs { "/new", "/newer" } do
      run("restore", folder .. "/backup", folder .. name)
      db = assert(perilune.open { path = folder .. name })
      assert.is_nil((db:tail("Notes", { from = lost })))
      assert(db:create_table { table = "Other", partition_key = "Id:N" }) -- so that closing takes a checkpoint
      db:close()
      db = assert(perilune.open { path = folder .. name })
      local latest = write(db, "a", "b", "c")
      assert.are.equal("saved a b c", (select(2, read(db, covered))))
      assert.are.equal("a b c", (select(2, read(db, lost))))
      lost = latest
      db:close()
    end
  end)
end)
