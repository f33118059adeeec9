--- Settings as people save, misspell and print them. config_test.c has every rule of the file.
local server = require "server"

local folder

local function write(name, text)
  local file = assert(io.open(folder .. "/" .. name, "wb"))
  file:write(text)
  file:close()
end

--- What --print-config says where it finds the test's perilune.conf. `environment` stands before the program.
local function print_config(flags, environment)
  return server.execute(("cd %s && %s %s serve %s --print-config"):format(folder, environment or "",
    server.quote(server.program), flags))
end

local function has(expected, said)
  assert(said:find(expected, 1, true), ("expected %q in: %s"):format(expected, said))
end

describe("perilune.conf", function()
  before_each(function() folder = server.new_folder() end)
  after_each(function() server.remove(folder) end)

  it("may be what --print-config printed", function()
    local printed, code = print_config "--data 'our data #1' --sync interval:100 --access-keys ida:secret"
    assert.are.equal(0, code, printed)
    write("perilune.conf", printed)
    local said
    said, code = print_config ""
    assert.are.equal(0, code, said)
    has("\nsync = interval:100  # file perilune.conf\n", said)
    has(assert(printed:match "data = [^\n]+  # ") .. "file perilune.conf\n", said)
  end)

  it("may come from any editor, with comments behind its values", function()
    write("perilune.conf", "\u{FEFF}# ours\r\nsync = never # for tests\r\nio-threads\u{A0}=\u{A0}'3'\r\n")
    local said, code = print_config ""
    assert.are.equal(0, code, said)
    has("sync = never  # file", said)
    has("io-threads = 3  # file", said)
  end)

  it("is refused with the cause when it is no UTF-8", function()
    for text, cause in pairs {
      ["\xFF\xFEs\0y\0n\0c\0"] = "perilune.conf: the file is not UTF-8: please save it as UTF-8",
      ["\ndata = caf\xE9\n"] = "perilune.conf:2: the value is not UTF-8: please save the file as UTF-8",
    } do
      write("perilune.conf", text)
      local said, code = print_config ""
      assert.are.equal(78, code, said)
      has(cause, said)
    end
  end)
end)

describe("a setting", function()
  before_each(function() folder = server.new_folder() end)
  after_each(function() server.remove(folder) end)

  it("that is misspelt is told with the name that was meant", function()
    has("did you mean --max-connections?", (print_config "--max-conections 7"))
    has("did you mean PERILUNE_SYNC?", (print_config("", "PERILUNE_SNYC=never")))
    write("perilune.conf", "io_threads = 3\n")
    has("did you mean io-threads?", (print_config ""))
  end)

  it("is none of the variables that a container platform sets for a service called perilune", function()
    local said, code = print_config("", "PERILUNE_SERVICE_HOST=10.0.0.7 PERILUNE_SERVICE_PORT=8000 " ..
      "PERILUNE_PORT=tcp://10.0.0.7:8000 PERILUNE_PORT_8000_TCP=tcp://10.0.0.7:8000 PERILUNE_SYNC=never")
    assert.are.equal(0, code, said)
    has("sync = never  # environment", said)
  end)
end)
